//! Determinism, shrinking, replay and export.

use libtest_mimic::Trial;
use serde_json::json;

use crate::common::{Folder, SMALL, test_of};

pub fn all() -> Vec<Trial> {
    trials![
        twenty_runs_of_a_seed_have_the_same_bytes,
        a_nondeterministic_program_is_named_with_its_first_difference,
        a_lost_broadcast_shrinks_to_one_call_and_one_partition,
        a_stale_read_is_cut_down_to_its_causal_past,
        a_crash_is_shrunk_with_all_its_nodes,
        the_command_of_a_file_runs_only_with_permission,
        a_damaged_trace_is_refused,
        a_trace_of_version_1_keeps_its_boot_times_and_rules,
    ]
}

fn twenty_runs_of_a_seed_have_the_same_bytes() {
    let folder = Folder::new();
    let run = |options: &str| {
        let options = format!("{SMALL} --nemesis partition,crash {options} --save run.json");
        folder.expect(&test_of("broadcast", &options, "none"), 0, "no violation");
        folder.read("run.json")
    };
    let first = run("--seeds 7 --repeat 20");
    assert_eq!(run("--seeds 5..8 --jobs 2"), first);
    assert_ne!(run("--seeds 8"), first);
}

fn a_nondeterministic_program_is_named_with_its_first_difference() {
    let folder = Folder::new();
    folder.write("starts", "");
    folder.write("node.sh", "echo >>\"$1\"; wc -l <\"$1\" >&2; exec \"$2\" node echo none");
    let line = "test -w echo --node-count 1 --time-limit 1 --seeds 0 -- sh node.sh starts self";
    let report = folder.expect(line, 3, "seed 0 is nondeterministic");
    assert!(report.contains("first run:  stderr: 1\n    second run: stderr: 2"), "{report}");
}

fn a_lost_broadcast_shrinks_to_one_call_and_one_partition() {
    let folder = Folder::new();
    let test = |options: &str| {
        let options = format!("{SMALL} --nemesis partition --seeds 0..5 {options}");
        folder.expect(&test_of("broadcast", &options, "sends-once"), 1, "(lost)");
    };
    test("--jobs 1 --save one.json");
    test("--max-steps 0 --save two.json");
    folder.expect("shrink two.json --jobs 2 --confirm-command", 0, "3 nodes to 2");
    assert_eq!(folder.read("one.json"), folder.read("two.min.json"));
    let plan = &folder.json("one.json")["plan"];
    assert_eq!(["calls", "faults"].map(|part| plan[part].as_array().unwrap().len()), [1, 1]);

    let same = folder.expect("replay one.json --confirm-command", 0, "stderr: <b>broadcast</b>");
    assert!(!same.contains("difference"), "{same}");
    folder.expect("replay one.json -- ./self node broadcast none", 1, "no longer occurs");
    for form in ["html", "svg", "text", "shiviz"] {
        let drawn = folder.expect(&format!("export one.json --to {form}"), 0, "broadcast");
        assert!(!drawn.contains("<b>broadcast"), "standard error is markup in {form}");
    }
}

fn a_stale_read_is_cut_down_to_its_causal_past() {
    let folder = Folder::new();
    let options = format!("{SMALL} --seeds 0..5 --max-steps 0 --save stale.json");
    folder.expect(&test_of("lin-kv", &options, "seq-kv"), 1, "linearizable");
    folder.expect("shrink stale.json --max-steps 0 --confirm-command", 0, "tried 0 runs");
    assert!(folder.json("stale.min.json")["plan"]["cut"].is_object());
    let same = folder.expect("replay stale.min.json --confirm-command", 0, "is violated");
    assert!(!same.contains("difference"), "{same}");
    folder.expect("replay stale.min.json -- ./self node lin-kv none", 1, "no property is violated");
}

fn a_crash_is_shrunk_with_all_its_nodes() {
    let shrunk = "calls to 3, 0 faults to 0, 3 nodes to 3";
    Folder::new().expect(&test_of("echo", &format!("{SMALL} --seeds 0"), "exits"), 1, shrunk);
}

fn the_command_of_a_file_runs_only_with_permission() {
    let folder = Folder::new();
    folder.expect("test -w echo --node-count 1 --save exit.json -- true", 1, "exits");
    let mut trace = folder.json("exit.json");
    trace["command"] = json!(["touch", folder.path("ran")]);
    folder.write("exit.json", &trace.to_string());
    folder.expect("replay exit.json", 3, "--confirm-command");
    folder.expect("shrink exit.json", 2, "--confirm-command");
    folder.expect("export exit.json --to text", 0, "n0 starts");
    assert!(!folder.path("ran").exists());
    folder.expect("replay exit.json --confirm-command", 0, "the program has changed");
    assert!(folder.path("ran").exists());
}

fn a_trace_of_version_1_keeps_its_boot_times_and_rules() {
    let folder = Folder::new();
    let options = "--node-count 2 --time-limit 1 --seeds 0 --save run.json";
    folder.expect(&test_of("g-set", options, "none"), 0, "no violation");
    let mut trace = folder.json("run.json");
    trace["program_trace_version"] = 1.into();
    trace.as_object_mut().unwrap().remove("revision");
    let later = ["boots", "is_strict", "interleaving", "preemptions"];
    trace["plan"].as_object_mut().unwrap().retain(|key, _| !later.contains(&key.as_str()));
    folder.write("old.json", &trace.to_string());
    let replay = |file: &str| format!("replay {file} -- ./self node g-set adds-field-to-read");
    folder.expect(&replay("old.json"), 0, "0.000 s  n1 starts");
    folder.expect(&replay("run.json"), 1, "has no field `extra`");
}

fn a_damaged_trace_is_refused() {
    let folder = Folder::new();
    folder.expect("test -w echo --node-count 1 --save exit.json -- true", 1, "exits");
    let text = folder.read("exit.json");
    for (changed, status, message) in [
        (format!("\u{feff}{}", text.replace('\n', "\r\n")), 0, "nodes keep running"),
        (text[..text.len() / 2].to_owned(), 2, "damaged"),
        (text.replace("\"n0\"", "\"n9\""), 2, "out of range"),
        (text.replace("version\": 6", "version\": 7"), 2, "has version 7"),
        (text.replace("\"boots\": [", "\"boots\": [0,"), 2, "out of range"),
    ] {
        folder.write("changed.json", &changed);
        folder.expect("replay changed.json -- true", status, message);
    }
    folder.expect("replay exit.json --against other", 2, "`--against` does not apply");
}
