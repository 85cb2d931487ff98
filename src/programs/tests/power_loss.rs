//! The nemesis `power-loss` finds missing syncs, and a pass says what it does not show.

use libtest_mimic::Trial;
use serde_json::{Value, json};

use crate::common::Folder;

pub fn all() -> Vec<Trial> {
    trials![
        a_node_that_syncs_survives_power_losses_and_crashes,
        a_missing_sync_is_found_shrunk_and_replayed,
        a_pass_names_what_no_power_loss_has_tested,
        a_pass_names_an_overflow_of_the_disk,
    ]
}

fn test(options: &str, bug: &str) -> String {
    format!("test -w g-set --node-count 1 --time-limit 1 {options} -- ./self durable-node {bug}")
}

fn a_node_that_syncs_survives_power_losses_and_crashes() {
    let folder = Folder::new();
    let faults = "--nemesis power-loss,crash --nemesis-interval 0.1";
    let options =
        format!("{faults} --rate 200 --concurrency 3 --seeds 0..5 --save run.json --json");
    let report: Value =
        serde_json::from_str(&folder.expect(&test(&options, "none"), 0, "holds")).unwrap();
    assert!(report["statistics"]["power_losses"]["dropped"].as_u64() > Some(0), "{report}");
    assert_eq!(report["uncovered"], json!([]));

    // A node that is down for two reasons starts once.
    let mut is_down = true;
    let mut overlaps = 0;
    for step in folder.json("run.json")["run"]["steps"].as_array().unwrap() {
        if step["event"] == "boot" {
            assert!(std::mem::take(&mut is_down));
        } else if step["event"].get("fault-begins").is_some() {
            overlaps += usize::from(std::mem::replace(&mut is_down, true));
        }
    }
    assert!(overlaps > 0);
}

fn a_missing_sync_is_found_shrunk_and_replayed() {
    let folder = Folder::new();
    for (bug, seeds, sentence) in [
        ("no-file-sync", "4..20", "n0 loses power: 1 unsynced operation is lost"),
        ("no-folder-sync", "0..20", "n0 loses power: 2 unsynced operations are lost"),
    ] {
        let options = |fault: &str| format!("--rate 20 --nemesis-interval 0.3 --nemesis {fault}");
        folder.expect(&test(&options("crash --seeds 0..3"), bug), 0, "no violation");
        let options = options(&format!("power-loss --seeds {seeds} --save run.json"));
        let printed = folder.expect(&test(&options, bug), 1, "violates \"eventual\"");
        assert!(printed.contains(sentence), "{printed}");
        assert!(folder.read("run.html").contains(sentence));
        assert_eq!(folder.json("run.json")["plan"]["faults"].as_array().unwrap().len(), 1);
        let replayed = folder.expect("replay run.json --confirm-command", 0, sentence);
        assert!(!replayed.contains("differ"), "{replayed}");
    }
}

fn a_pass_names_what_no_power_loss_has_tested() {
    let folder = Folder::new();
    let options = "--nemesis power-loss --nemesis-interval 0.3 --rate 20 --seeds 0..2";
    let note = "no power loss undoes writes to ../outside outside the node's folder";
    let printed = folder.expect(&test(options, "writes-outside"), 0, note);
    assert!(printed.lines().next().unwrap().contains("but power loss does not cover all writes"));
    let field = r#""uncovered":[{"outside-folder":"../outside"}]"#;
    folder.expect(&test(&format!("{options} --json"), "writes-outside"), 0, field);
    let echo =
        crate::common::test_of("echo", &format!("{options} --time-limit 1 --nodes 1"), "none");
    folder.expect(&echo, 0, "no power loss has found anything unsynced");
    let refusal = "`--faults power-loss` is not possible in real time";
    folder.expect(&test(&format!("{options} --real-time"), "none"), 2, refusal);
}

fn a_pass_names_an_overflow_of_the_disk() {
    let options = "--nemesis power-loss --nemesis-interval 0.3 --rate 20 --seeds 0..2";
    let note = "no power loss undoes the oldest unsynced writes beyond 4,096 operations";
    let printed = Folder::new().expect(&test(options, "overflows"), 0, note);
    assert!(printed.lines().next().unwrap().contains("power loss does not cover all writes"));
}
