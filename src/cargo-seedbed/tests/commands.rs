//! `stress`, which runs any one command.

use std::fs;

use tempfile::TempDir;

use crate::project::Project;

pub fn preemptions_reach_a_program_that_a_shell_forks_and_executes() {
    let project = Project::new();
    project
        .run("CARGO_MANIFEST_DIR=. rustc --edition 2024 --test -g lib.rs -o test")
        .expect(0, &[]);
    let line = "cargo seedbed stress --seeds 0..3000 -- sh -c './test race_loses; exit $?'";
    let parts = ["an update is lost", "lib::increment"];
    let found = project.run(line).expect(1, &parts);
    project.run(found.after("replay:")).expect(1, &parts);
}

pub fn a_write_outside_the_folder_is_named_and_blames_no_later_run() {
    let project = Project::new();
    let stress = |script| {
        project.run(&format!("cargo seedbed stress --no-native --seeds 0..3 -- sh -c '{script}'"))
    };
    stress("echo >../log; echo >own").expect(0, &["has changed 1 file of your machine", "/log"]);
    assert!(!project.path("own").exists());
    stress("echo >>../count; test $(wc -l <../count) = 1").expect(3, &["an earlier run has left"]);
    let changes = "its native runs may have changed 2 files of your machine (custom.rs, own)";
    project
        .run("cargo seedbed stress --seeds 0..3 -- sh -c 'rm custom.rs; mkdir own; exit 1'")
        .expect(1, &[changes]);
}

pub fn shards_divide_the_seeds() {
    let line = "cargo seedbed stress --json --seeds 0..7 --shard 1/2 -- sleep 1000";
    assert_eq!(Project::new().run(line).expect(0, &[]).of_tests("/seeds"), [4]);
}

pub fn symbolic_links_lead_to_the_private_files_as_they_do_natively() {
    let project = Project::new();
    let links =
        "mkdir data; echo old >data/a; ln -s data near; ln -s crate ../far; ln -s gone open";
    project.run(links).expect(0, &[]);
    let script = r#"
        has() { read -r line <"$1"; test "$line" = "$2"; }
        echo 1 >../far/data/a; has data/a 1
        echo 2 >data/a; has near/a 2; has ../far/near/a 2
        echo 3 >near/b; has data/b 3; test "$(echo near/*)" = 'near/a near/b'
        echo 4 >open; has gone 4
        ln -s "$PWD" whole; test -f whole/lib.rs; echo 5 >whole/near/a; has data/a 5
        ln -s ../custom.rs data/up; test -s near/up; test -f near/../lib.rs
        mv near moved; test "$(readlink moved)" = data
        ln -sf /dev/null data/a; echo 6 >../far/data/a
        rm moved/a; test ! -e data/a
    "#;
    project.write("script", script);
    project.run("cargo seedbed stress --no-native --seeds 0..10 -- sh -ex script").expect(0, &[]);
    assert_eq!(fs::read_to_string(project.path("data/a")).unwrap(), "old\n");
    project.run("sh -ex script").expect(0, &[]);
    let line = r#"cargo seedbed stress --seeds 0 -- sh -c 'ln -sf "$PWD" data/root; exit 1'"#;
    // The second native run follows the link of the first.
    project.run(line).expect(1, &["may have changed 2 files of your machine (crate, data/root)"]);
}

pub fn a_native_run_leaves_no_daemon() {
    let project = Project::new();
    let script = "setsid flock -s lock sh -c 'echo; sleep 100' >pipe & read -r _ <pipe; exit 1";
    project.write("script", &format!("rm -f pipe; mkfifo pipe; {script}"));
    project.run("cargo seedbed stress --seeds 0 -- sh script").expect(1, &["fails 5 of 5 runs"]);
    project.run("test -e lock && flock --timeout 20 lock true").expect(0, &[]);
}

pub fn the_output_is_a_pipe_in_native_runs_too() {
    let line = "cargo seedbed stress --json --seeds 0..2 -- test -p /proc/self/fd/1";
    assert_ne!(Project::new().run(line).expect(0, &[]).of_tests("/native/passes"), [0]);
}

pub fn a_pass_without_a_native_run_says_so() {
    let project = Project::new();
    let stress = |command| project.run(&format!("cargo seedbed stress --seeds 0..2 -- {command}"));
    let note = "only simulated: 1 test";
    stress("sleep 2").expect(0, &["no native run: it sleeps too long", note]);
    stress("touch new").expect(0, &["no native run: it leaves files changed", note]);
    assert!(!stress("sleep 0.5").expect(0, &[]).stdout.contains(note));
}

pub fn native_runs_spoil_no_report_and_their_leftovers_are_named() {
    let project = Project::new();
    let line = "cargo seedbed stress --seeds 0..2 -- sh -e script";
    project.write("script", "rm custom.rs; echo removed; exit 7");
    project.run(line).expect(1, &["BROKEN", "seed 0: it exits with status 7", "removed"]);
    // Only a simulated process has so high an id.
    project.write("script", "mkdir work; test $$ -ge 5000000; rmdir work");
    project.run(line).expect(1, &["may have changed 1 file of your machine (work)"]);
}

pub fn a_listing_of_the_temporary_folder_has_no_private_files() {
    let project = Project::new();
    let script = r#"
        cd "$TMPDIR"
        mkdir seedbed-run-made
        found=$(find . -mindepth 1)
        test "$(echo $(echo "$found" | sort))" = './seedbed-output ./seedbed-run-made'
    "#;
    project.write("script", script);
    let in_tmp = TempDir::new_in("/tmp").unwrap();
    for folder in [project.path("../outside"), project.path("inside"), in_tmp.path().to_owned()] {
        // The first folder is the user's, and the second stands for a run of another command.
        for name in ["seedbed-output", "seedbed-run-Ab12Cd"] {
            fs::create_dir_all(folder.join(name)).unwrap();
        }
        let mut shell =
            project.shell("cargo seedbed stress --no-native --seeds 0..4 -- sh -ex script");
        project.ended(shell.env("TMPDIR", folder).output().unwrap()).expect(0, &[]);
    }
}
