//! Native runs, which do no more harm than `cargo test`.

use std::io::Read;
use std::net::TcpListener;
use std::process::{Child, Stdio};
use std::time::Duration;

use crate::project::Project;

/// The start of a script whose rest runs only natively. Only a simulated process has so high an id.
const ONLY_NATIVELY: &str = "test $$ -lt 5000000 || exit";

/// Starts `line`, and returns when one of its processes has written to the pipe `../started`.
fn start(project: &Project, line: &str) -> Child {
    project.run("mkfifo ../started").expect(0, &[]);
    let mut shell = project.shell(line);
    let child = shell.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    assert!(project.shell("timeout 120 cat ../started").output().unwrap().status.success());
    child
}

pub fn each_change_of_a_native_run_is_named_and_ends_the_loop() {
    let project = Project::new();
    project.run("mkdir closed old; touch a b old/c old/d").expect(0, &[]);
    let changes = "chmod 500 closed; echo >>a; touch -r b c; echo >b; touch -r c b; rm -r c old
                   mkdir -p new/inner";
    project.write("script", &format!("{ONLY_NATIVELY} 0; {changes}"));
    let named = "may have changed 5 files of your machine (a, b, closed, new, old)";
    let ended = project.run("cargo seedbed stress --json --seeds 0..20 -- sh script");
    assert_eq!(ended.expect(0, &[named]).of_tests("/native/passes"), [1]);
    assert_eq!(project.read("a"), "\n");

    project.write("script", &format!("{ONLY_NATIVELY} 0; touch new/file; rm new/file"));
    let ended = project.run("cargo seedbed stress --seeds 0..2 -- sh script").expect(0, &[]);
    assert!(!ended.stdout.contains("changed"), "{}", ended.stdout);
}

pub fn a_test_that_is_too_long_keeps_its_file() {
    let project = Project::new();
    project.write(
        "script",
        "dd if=/dev/zero of=/dev/null bs=1 count=900
                             mv lib.rs moved; sleep 9; mv moved lib.rs",
    );
    let line = "cargo seedbed stress --max-calls 1000 -- sh script";
    project.run(line).expect(3, &["NOT SIMULATED", "no native run"]);
    assert!(project.path("lib.rs").exists());
}

pub fn a_flaky_test_with_long_sleeps_starts_no_native_run() {
    let project = Project::new();
    project.write("script", "exec date >../time");
    project.run("cargo seedbed stress --no-native --seeds 0 -- sh script").expect(0, &[]);
    // Only seed 0 has this time of day.
    project.write("script", "date | cmp - ../time && sleep 3600");
    let ended = project.run("cargo seedbed stress --seeds 0..3 -- sh script");
    ended.expect(1, &["FLAKY", "no native run: it sleeps too long"]);
}

pub fn a_native_run_is_killed_if_it_is_blocked_but_not_if_it_is_slow() {
    let project = Project::new();
    // Each simulated run hangs. The first native run is slow, and the second is blocked.
    let script = "
        if [ $$ -ge 5000000 ]; then exec sleep infinity
        elif mkdir first; then mv lib.rs moved; sleep 8; mv moved lib.rs
        elif mkfifo second; then cat second
        fi";
    project.write("script", script);
    let ended = project.run("cargo seedbed stress --json --seeds 0 -- sh script").expect(1, &[]);
    assert_eq!(ended.of_tests("/native/passes"), [4]);
    assert_eq!(ended.of_tests("/native/failures"), [1]);
    assert!(project.path("lib.rs").exists());
}

pub fn a_native_run_that_waits_for_a_server_may_restore_its_file() {
    let project = Project::new();
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = server.local_addr().unwrap().port();
    // Each simulated run hangs, and the first native run waits for the server.
    let script = format!(
        "if [ $$ -ge 5000000 ]; then exec sleep infinity
         elif mkdir first; then mv lib.rs moved; read </dev/tcp/127.0.0.1/{port}; mv moved lib.rs
         fi"
    );
    project.write("script", &script);
    std::thread::spawn(move || {
        let _connection = server.accept();
        std::thread::sleep(Duration::from_secs(8));
    });
    let ended = project.run("cargo seedbed stress --json --seeds 0 -- bash script").expect(3, &[]);
    assert_eq!(ended.of_tests("/native/failures"), [0]);
    assert!(project.path("lib.rs").exists());
}

pub fn an_interrupted_native_run_may_clean_up() {
    let project = Project::new();
    let script = "trap 'mv moved lib.rs; exit' INT; mv lib.rs moved
                  sh -c 'echo >../started; exec sleep 100'";
    project.write("script", &format!("{ONLY_NATIVELY} 1; {script}"));
    let child = start(&project, "exec cargo-seedbed stress --seeds 0 -- sh script");
    assert!(project.shell(&format!("kill -INT {}", child.id())).status().unwrap().success());
    project.ended(child.wait_with_output().unwrap()).expect(3, &["INTERRUPTED"]);
    assert!(project.path("lib.rs").exists());
}

pub fn no_process_outlives_a_killed_command() {
    // The daemon has a session and variables of its own, and holds a lock for as long as it lives.
    let daemon = "setsid env -i flock ../lock sh -c 'echo >../started; sleep 100' & sleep 100";
    let command = r#"std::process::Command::new("sh").args(["-c", DAEMON]).status().unwrap()"#;
    let build_script = format!("const DAEMON: &str = {daemon:?}; fn main() {{ {command}; }}");
    for arguments in ["stress --seeds 0 -- sh script", "test"] {
        let project = Project::new();
        project.write("script", &format!("{ONLY_NATIVELY} 1; {daemon}"));
        project.write("build.rs", &build_script);
        let mut child = start(&project, &format!("exec cargo-seedbed {arguments}"));
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(project.shell("flock --timeout 20 ../lock true").status().unwrap().success());
        // The pipe closes when the last process that has inherited it is gone.
        child.stderr.take().unwrap().read_to_end(&mut Vec::new()).unwrap();
    }
}

pub fn all_runs_have_the_users_temporary_folder() {
    let project = Project::new();
    project.write("../own/fixture", "");
    project.write("script", r#"test -e "$TMPDIR/fixture" && mkdir "$TMPDIR/made""#);
    let line = r#"TMPDIR="$PWD/../own" cargo seedbed stress --json --seeds 0..5"#;
    project.run(&format!("{line} --no-native -- sh script")).expect(0, &[]);
    assert!(!project.path("../own/made").exists());
    let ended = project.run(&format!("{line} -- sh script")).expect(0, &[]);
    assert_eq!(ended.of_tests("/native/passes"), [1]);
    assert!(project.path("../own/made").exists());
}
