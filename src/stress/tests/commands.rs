//! `stress`, which runs any one command.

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
    stress("echo >../log; echo >own").expect(0, &["has written 1 file of your machine", "/log"]);
    assert!(!project.path("own").exists());
    stress("echo >>../count; test $(wc -l <../count) = 1").expect(3, &["an earlier run has left"]);
    let changes = "its native runs may have changed 2 files of your machine (custom.rs, own)";
    project
        .run("cargo seedbed stress -- sh -c 'rm custom.rs; mkdir own; exit 1'")
        .expect(1, &[changes]);
}

pub fn shards_divide_the_seeds() {
    let line = "cargo seedbed stress --json --seeds 0..7 --shard 1/2 -- sleep 1000";
    assert_eq!(Project::new().run(line).expect(0, &[]).of_tests("/seeds"), [4]);
}
