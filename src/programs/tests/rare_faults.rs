//! Long faults with load and with other faults, and disk errors besides those of writes and syncs.

use libtest_mimic::Trial;

use crate::clusters::with_file;

pub fn all() -> Vec<Trial> {
    trials![
        some_long_faults_keep_the_load_and_some_overlap_other_faults,
        a_disk_error_also_hits_names_and_the_reads_of_a_recovery,
        some_disk_errors_end_without_a_restart_on_request,
    ]
}

const PAIR: &str = r#"
object = "set"
model = "eventual"
operations = ["add"]
[options]
duration = 5
rate = 10
faults = ["partition", "crash"]
fault-interval = 1
long-faults = true
[parameters]
bug = "none"
[[server]]
names = ["s1"]
command = "./self set-node replica s2 {bug}"
ready = { port = 7000 }
[[server]]
names = ["s2"]
command = "./self set-node replica s1 {bug}"
ready = { port = 7000 }
[[client]]
names = ["c1", "c2"]
command = "./self cluster-node client s{number}"
"#;

const SNAPSHOTS: &str = r#"
object = "set"
model = "eventual"
operations = ["add"]
recovery = 1
step-timeout = 10
[options]
duration = 3
rate = 8
faults = ["disk-error"]
fault-interval = 1
[parameters]
bug = "none"
[[server]]
names = ["s1"]
command = "./self set-node snapshots {bug}"
ready = { port = 7000 }
[[client]]
names = ["c1"]
command = "./self cluster-node client s1"
"#;

fn test(bug: &str, options: &str) -> String {
    format!("test c.toml --set bug={bug} --repeat 1 --no-shrink {options}")
}

fn some_long_faults_keep_the_load_and_some_overlap_other_faults() {
    let folder = with_file(PAIR);
    for bug in ["backlog", "unlogged"] {
        folder.expect(&test(bug, "--seeds 0..16"), 1, "violates \"eventual\"");
        // Seed 2 has a long fault with few calls and no other fault.
        folder.expect(&test(bug, "--seeds 2"), 0, "no violation");
    }
    folder.expect(&test("none", "--seeds 0..16"), 0, "no violation");
}

fn a_disk_error_also_hits_names_and_the_reads_of_a_recovery() {
    let folder = with_file(SNAPSHOTS);
    for bug in ["ignores-create", "ignores-rename", "ignores-read"] {
        folder.expect(&test(bug, "--seeds 0..12 --save run.json"), 1, "violates \"eventual\"");
        let replayed = folder.expect("replay run.json --confirm-command", 0, " gets E");
        assert!(!replayed.contains("differ"), "{replayed}");
    }
    let spared = "--seeds 0..12 --set spared-points=open,read";
    folder.expect(&test("ignores-read", spared), 0, "no violation");
    let passed = folder.expect(&test("none", "--seeds 0..12 --json"), 0, "holds");
    let passed: serde_json::Value = serde_json::from_str(&passed).unwrap();
    let hits = passed["statistics"]["points"]["hit"].as_array().unwrap();
    for kind in ["create", "rename", "open", "read"] {
        assert!(hits.iter().any(|point| point["call"]["kind"] == kind), "{kind}: {passed}");
    }
}

fn some_disk_errors_end_without_a_restart_on_request() {
    let note = "each disk error has ended with a restart: `survives-disk-errors` also tests";
    with_file(SNAPSHOTS).expect(&test("stuck", "--seeds 0..6"), 0, note);
    let folder = with_file(&format!("survives-disk-errors = true{SNAPSHOTS}"));
    let stuck = test("stuck", "--seeds 0..6 --save run.json");
    folder.expect(&stuck, 1, "s1's disk works again");
    let replayed = folder.expect("replay run.json --confirm-command", 0, "is violated");
    assert!(!replayed.contains("differ"), "{replayed}");
    // Most crashes restart the server before the final calls can show that it is stuck.
    let with_crashes = test("stuck", "--faults disk-error,crash,power-loss --seeds 2..4");
    folder.expect(&with_crashes, 1, "s1's disk works again");
    for sound in ["none", "exits-late"] {
        let passed = folder.expect(&test(sound, "--seeds 0..6"), 0, " without a forced restart");
        assert!(!passed.contains(note), "{passed}");
    }
    let vacuous = "no disk error has ended without a restart";
    let has_none = |seed| {
        let output = folder.command(&test("none", &format!("--seeds {seed}"))).output().unwrap();
        output.status.code() == Some(3) && String::from_utf8_lossy(&output.stdout).contains(vacuous)
    };
    assert!((0..12).any(has_none));
    folder.expect(&test("none", "--faults crash"), 2, "`survives-disk-errors` has no effect");
}
