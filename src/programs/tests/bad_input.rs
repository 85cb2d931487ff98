//! Bad options and misbehaving programs end with a message, and leave no process behind.

use std::fs;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use libtest_mimic::Trial;
use serde_json::Value;

use crate::clusters::store;
use crate::common::{Folder, test_of};

pub fn all() -> Vec<Trial> {
    trials![
        bad_options_are_refused_by_name,
        a_program_for_another_system_is_refused,
        a_misbehaving_program_is_named_with_its_step,
        a_limit_of_the_supervisor_is_no_violation,
        a_node_that_sends_to_itself_without_end_is_reported,
        no_process_outlives_an_interrupted_or_killed_test,
        no_process_outlives_a_test_that_is_killed_while_its_nodes_start,
        sigterm_leaves_no_folder_of_a_node_that_computes,
    ]
}

fn bad_options_are_refused_by_name() {
    let folder = Folder::new();
    folder.write("plain", "");
    for (options, message) in [
        ("./missing", "there is no program ./missing"),
        ("./plain", "./plain is not executable"),
        ("--node-count 0 true", "`--node-count` must be from 1 to 64"),
        ("--nodes 0 true", "must be from 1 to 64"),
        ("--nodes a,b,a true", "the name \"a\" occurs twice"),
        ("--nodes a,c1 true", "is that of a client or a service"),
        ("--nodes a,,b true", "must be a letter"),
        ("--nodes a --node-count 1 true", "cannot be used with"),
        ("--concurrency 2m true", "2n"),
        ("--rate NaN true", "`--rate` must be"),
        ("--rate 100000 true", "`--rate` times `--duration`"),
        ("--availability 2 true", "`--availability` must be"),
        ("--consistency-models serialisable true", "no model `serialisable`"),
        ("--partition-kinds ring true", "has no effect"),
        ("--nemesis loss --nemesis-targets one true", "has no effect"),
        ("--nodes 2 --nemesis crash --nemesis-targets one,minority true", "minority` hits no node"),
        ("--real-time --nemesis pause true", "not possible in real time"),
        ("--save run.html true", "must end in .json"),
    ] {
        folder.expect(&format!("test {options}"), 2, message);
    }
}

fn a_program_for_another_system_is_refused() {
    let (target, machine) = match std::env::consts::ARCH {
        "x86_64" => ("arm64", 183),
        _ => ("x86-64", 62),
    };
    let folder = Folder::new();
    // The copy is executable, and stays so when it is overwritten.
    fs::copy("/bin/true", folder.path("node")).unwrap();
    let mut foreign = fs::read("/bin/true").unwrap();
    foreign[18] = machine;
    let mut programs = vec![
        ("macOS", [0xcf, 0xfa, 0xed, 0xfe].repeat(8)),
        ("macOS", [0xca, 0xfe, 0xba, 0xbe, 0, 0, 0, 2].repeat(4)),
    ];
    // With an emulator, Linux executes the other processor's programs.
    fs::write(folder.path("node"), &foreign).unwrap();
    let is_emulated = std::process::Command::new(folder.path("node")).output().is_ok();
    if !is_emulated {
        programs.push((target, foreign));
    }
    folder.write("c.toml", &store("kv").replace("./self", "./node"));
    for (target, bytes) in programs {
        fs::write(folder.path("node"), bytes).unwrap();
        let message = format!("the program ./node is built for {target}, but this is Linux on");
        for command in ["test -w echo ./node", "test c.toml", "crash --check true -- ./node"] {
            folder.expect(command, 2, &message);
        }
    }
}

/// The number of processes whose working directory is a node's folder.
fn nodes_in(folder: &Folder) -> usize {
    let prefix = folder.path("seedbed-").display().to_string();
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let directories = processes.filter_map(|process| process.path().join("cwd").read_link().ok());
    directories.filter(|directory| directory.display().to_string().starts_with(&prefix)).count()
}

fn a_misbehaving_program_is_named_with_its_step() {
    const FUNCTIONS: &str = r#"
        reply() { echo '{"src":"n0","dest":"'$1'","body":{"type":"'$2'","in_reply_to":1}}'; }
        start() { read -r init; reply c1 init_ok; read -r request; }"#;
    for (script, message) in [
        ("sleep 100 & exit 3", "in step 1, n0 exits with status 3"),
        ("true", "in step 1, n0 gets `init`, and does not answer"),
        ("reply c1 error", "in step 1, n0 answers `init` with"),
        (
            "start; printf '\\033[2Jhello\\n'",
            "in step 2, n0 writes `\\u{1b}[2Jhello`, but it is no",
        ),
        ("start; printf '\\033[31mno\\033[0m disk\\n' >&2; exit 3", "stderr: no disk"),
        ("start; reply n7 gossip", "but there is no n7"),
        ("start; reply c0 read_ok", "its type must be `echo_ok` or `error`"),
        ("start; reply c0 echo_ok; reply c0 echo_ok", "n0 answers the request 1 of c0 a second"),
        ("start; while :; do :; done", "in step 2, n0 computes for more than"),
        ("start; yes >&2", "in step 2, n0 writes more than"),
        ("start; text=x; while :; do text=$text$text; done", "in step 2, n0 uses more than"),
    ] {
        let folder = Folder::new();
        folder.write("node.sh", &format!("{FUNCTIONS}\n{script}\ncat >/dev/null\n"));
        let limit = if message.contains("computes") { "--cpu-limit 0.5s" } else { "" };
        let test =
            format!("test -w echo --node-count 1 --seeds 0 --memory 100M {limit} sh node.sh");
        folder.expect(&test, 1, message);
        assert_eq!(nodes_in(&folder), 0, "{script}");
    }
}

fn a_limit_of_the_supervisor_is_no_violation() {
    let folder = Folder::new();
    let test = test_of("unique-ids", "--node-count 1 --time-limit 1 --seeds 0", "listens");
    folder.expect(&test, 3, "without faults, after the unsupported system call `socket`");
    let test = test_of("unique-ids", "--node-count 1 --seeds 0", "must-listen");
    folder.expect(&test, 3, "n0 exits with status 101, after the unsupported system call");
}

fn a_node_that_sends_to_itself_without_end_is_reported() {
    let folder = Folder::new();
    let test = |options: &str, rounds: &str| {
        let options = format!("--node-count 1 --seeds 0 --repeat 1 {options}");
        test_of("unique-ids", &options, &format!("sends-to-itself-{rounds}"))
    };
    folder.expect(&test("--rate 100", "forever"), 1, "n0 sends to itself without end");
    // All these self-send loops together are longer than the limit.
    let report = folder.expect(&test("--time-limit 10 --json", "130"), 0, "holds");
    let report: Value = serde_json::from_str(&report).unwrap();
    assert!(report["statistics"]["messages"].as_u64() > Some(4_600), "{report}");
}

fn eventually(condition: &dyn Fn() -> bool) -> bool {
    (0..6_000).inspect(|_| std::thread::sleep(Duration::from_millis(10))).any(|_| condition())
}

/// Sends a signal, and returns the exit status.
fn end_by(signal: &str, mut test: Child) -> Option<i32> {
    let kill = format!("kill -{signal} {}", test.id());
    assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
    test.wait().unwrap().code()
}

fn has_temporary_folder(folder: &Folder) -> bool {
    let mut entries = std::fs::read_dir(folder.path("")).unwrap().flatten();
    entries.any(|entry| entry.file_name().to_string_lossy().starts_with("seedbed-"))
}

/// The step outlasts the time that a run gets to end.
fn sigterm_leaves_no_folder_of_a_node_that_computes() {
    let folder = Folder::new();
    folder.write("started", "");
    folder.write("node.sh", "echo yes >\"$1\"; : >file; while :; do :; done");
    let mut command = folder.command("test -w echo --node-count 1 --seeds 0 sh node.sh started");
    let test = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let has_started = eventually(&|| !folder.read("started").is_empty());
    let had_folder = has_temporary_folder(&folder);
    assert_eq!(end_by("TERM", test), Some(3));
    assert!(has_started && had_folder && !has_temporary_folder(&folder));
}

fn no_process_outlives_an_interrupted_or_killed_test() {
    // Under `nohup`, the command would ignore SIGHUP too. No handler is inherited.
    #[cfg(unix)]
    signal_hook::flag::register(signal_hook::consts::SIGHUP, std::sync::Arc::default()).unwrap();
    for options in ["--for 1h", "--real-time"] {
        for (signal, status) in
            [("INT", Some(3)), ("TERM", Some(3)), ("HUP", Some(3)), ("KILL", None)]
        {
            let folder = Folder::new();
            let mut command = folder.command(&test_of("g-set", options, "none"));
            let test = command.stdout(Stdio::null()).spawn().unwrap();
            let has_started = eventually(&|| nodes_in(&folder) >= 5);
            assert_eq!(end_by(signal, test), status);
            assert!(signal == "KILL" || !has_temporary_folder(&folder), "{options}, {signal}");
            assert!(has_started && eventually(&|| nodes_in(&folder) == 0), "{options}, {signal}");
        }
    }
}

/// About one in six of these kills strikes between a `fork` and the child's first system calls.
fn no_process_outlives_a_test_that_is_killed_while_its_nodes_start() {
    let folder = Folder::new();
    folder.write("node.sh", "read -r init; read -r request");
    for milliseconds in 10..70 {
        let mut command = folder.command("test -w echo --node-count 25 --for 1h sh node.sh");
        let mut test = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        std::thread::sleep(Duration::from_millis(milliseconds));
        test.kill().unwrap();
        test.wait().unwrap();
    }
    assert!(eventually(&|| nodes_in(&folder) == 0));
}
