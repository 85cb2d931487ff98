//! No run passes without evidence: silent nodes fail, and skipped checks are reported.

use libtest_mimic::Trial;
use serde_json::{Value, json};

use crate::common::{Folder, test_of};

/// Options for a run of 20 calls.
const TINY: &str = "--node-count 1 --time-limit 2 --rate 10 --repeat 1";

const WITH_FINAL_PHASE: [&str; 5] = ["broadcast", "g-set", "g-counter", "pn-counter", "kafka"];
const OTHER_STORES: [&str; 3] = ["lin-kv", "txn-rw-register", "txn-list-append"];

pub fn all() -> Vec<Trial> {
    trials![
        a_node_that_stops_answering_fails_each_workload,
        a_node_that_stops_answering_one_type_of_request_fails,
        a_stuck_node_among_others_is_shrunk_and_replayed,
        a_node_that_answers_again_passes,
        a_node_must_answer_init_after_its_last_restart,
        each_way_to_skip_a_check_is_vacuous,
        a_fault_that_never_happens_is_vacuous,
        a_run_that_its_judge_finds_lacking_is_vacuous,
        a_skip_in_some_runs_is_in_the_first_line_and_is_saved,
    ]
}

fn a_node_that_stops_answering_fails_each_workload() {
    let folder = Folder::new();
    let options = format!("{TINY} --seeds 0 --max-steps 0");
    for workload in WITH_FINAL_PHASE.into_iter().chain(OTHER_STORES).chain(["unique-ids"]) {
        let violates = "violates \"nodes keep answering\"";
        folder.expect(&test_of(workload, &options, "gets-stuck"), 1, violates);
    }
    // These faults excuse single requests, but no silence after their end.
    let options = format!("{options} --nemesis pause --nemesis-interval 0.1");
    folder.expect(&test_of("echo", &options, "gets-stuck"), 1, "n0 answers no request from step");
}

fn a_node_that_stops_answering_one_type_of_request_fails() {
    let folder = Folder::new();
    let options = "--node-count 1 --concurrency 20 --time-limit 2 --rate 20 --repeat 1 --seeds 0 \
                   --max-steps 0";
    for (workload, kind, named) in [
        ("broadcast", "broadcast", "`broadcast`"),
        ("g-set", "add", "`add`"),
        ("g-counter", "read", "`read`"),
        ("lin-kv", "cas", "`cas`"),
        ("kafka", "send", "`send`"),
        ("kafka", "poll", "`poll`"),
        ("txn-list-append", "update", "`txn` that writes"),
        ("txn-rw-register", "query", "`txn` that only reads"),
    ] {
        let test = test_of(workload, options, &format!("hangs-on-{kind}"));
        folder.expect(&test, 1, &format!("n0 answers no {named} from step"));
    }
    let test = test_of("g-set", &format!("{options} --full"), "ignores-late-adds");
    folder.expect(&test, 0, "silent nodes are probed");
}

fn a_stuck_node_among_others_is_shrunk_and_replayed() {
    let folder = Folder::new();
    let options = "--node-count 2 --time-limit 2 --seeds 0 --save stuck.json";
    folder.expect(&test_of("lin-kv", options, "gets-stuck"), 1, "shrunk from");
    assert_eq!(folder.json("stuck.json")["plan"]["calls"].as_array().unwrap().len(), 1);
    folder.expect("replay stuck.json --confirm-command", 0, "silent nodes are probed");
    folder.expect("replay stuck.json -- ./self node lin-kv none", 1, "no longer occurs");
}

fn a_node_that_answers_again_passes() {
    let folder = Folder::new();
    for workload in ["unique-ids", "lin-kv", "txn-list-append"] {
        let options = "--node-count 1 --time-limit 1.2 --rate 50 --seeds 0 --repeat 1 --full";
        folder.expect(&test_of(workload, options, "dozes"), 0, "silent nodes are probed");
    }
}

fn a_node_must_answer_init_after_its_last_restart() {
    let options = format!("{TINY} --seeds 0 --max-steps 0 --nemesis crash --nemesis-interval 1");
    Folder::new().expect(&test_of("unique-ids", &options, "starts-once"), 1, "nodes answer init");
}

fn each_way_to_skip_a_check_is_vacuous() {
    let folder = Folder::new();
    let expect = |workload: &str, bug: &str, kind: &str| {
        let line = test_of(workload, &format!("{TINY} --seeds 0 --json"), bug);
        let report: Value = serde_json::from_str(&folder.expect(&line, 3, "vacuous")).unwrap();
        let found = json!([report["evaluated"], report["skipped"], report["skips"][0]["kind"]]);
        assert_eq!(found, json!([0, 1, kind]), "{line}");
    };
    for workload in WITH_FINAL_PHASE.into_iter().chain(OTHER_STORES) {
        expect(workload, "refuses-writes", "no-write-succeeds");
    }
    for workload in WITH_FINAL_PHASE {
        expect(workload, "refuses-reads", "no-final-read-succeeds");
        let options = "--node-count 2 --time-limit 1 --rate 10 --seeds 0 --repeat 1";
        folder.expect(&test_of(workload, options, "hides"), 3, "the final read at n0 fails");
    }
    for workload in OTHER_STORES {
        expect(workload, "refuses-reads", "no-read-succeeds");
    }
    expect("unique-ids", "refuses", "no-request-succeeds");
    expect("unique-ids", "refuses-all-but-one", "one-id-only");
    folder.expect(&test_of("echo", "--node-count 1 --rate 0 --seeds 0", "none"), 3, "no request");
    let options = format!("{TINY} --seeds 0");
    let printed =
        folder.expect(&test_of("lin-kv", &options, "refuses-cas"), 3, "no `cas` succeeds");
    assert!(printed.contains("calls cas"), "{printed}");
}

fn a_fault_that_never_happens_is_vacuous() {
    let folder = Folder::new();
    for (nodes, faults, status, text) in [
        (1, "partition", 3, "no partition happens"),
        (1, "pause,partition --json", 3, r#""kind":"fault-never-happens""#),
        (2, "partition --partition-kinds bridge", 3, "because it needs more nodes"),
        (3, "partition --partition-kinds minority-third", 3, "because it needs more nodes"),
        (1, "loss", 3, "no loss happens"),
        (1, "duplication", 3, "no duplication happens"),
        (2, "partition,loss,duplication", 0, "no violation"),
    ] {
        let options =
            format!("--nodes {nodes} --time-limit 1 --repeat 1 --seeds 0 --nemesis {faults}");
        folder.expect(&test_of("echo", &options, "none"), status, text);
    }
}

/// Only a run that is cut short, as in shrinking, gets past the workload's own rules.
fn a_run_that_its_judge_finds_lacking_is_vacuous() {
    let folder = Folder::new();
    let options = format!("{TINY} --seeds 0 --save run.json");
    folder.expect(&test_of("g-counter", &options, "none"), 0, "no violation");
    let mut trace = folder.json("run.json");
    let call = |time, body| json!({ "time": time, "client": 0, "operation": { "request": body } });
    let read = json!({ "type": "read" });
    let add = json!({ "type": "add", "delta": 1 });
    trace["plan"]["calls"] = json!([call(0, read), call(100_000, add)]);
    trace["plan"]["cut"] = json!({ "n0": 3 });
    // The recorded steps of an incomplete run are not compared with the new ones.
    trace["verdict"] = json!({ "incomplete": { "reason": "" } });
    folder.write("run.json", &trace.to_string());
    folder.expect("replay run.json --confirm-command --json", 3, r#""kind":"not-applicable""#);
    folder.expect("replay run.json --confirm-command", 3, "the run has no verdict: no final read");
}

fn a_skip_in_some_runs_is_in_the_first_line_and_is_saved() {
    let folder = Folder::new();
    let test = |more: &str| {
        test_of("unique-ids", &format!("{TINY} --seeds 0..6 {more}"), "refuses-in-some-runs")
    };
    let report: Value = serde_json::from_str(&folder.expect(&test("--json"), 0, "holds")).unwrap();
    let evaluated = report["evaluated"].as_u64().unwrap();
    let skipped = report["skipped"].as_u64().unwrap();
    assert!(evaluated > 0 && skipped > 0 && evaluated + skipped == 6, "{report}");
    assert_eq!(report["skips"][0]["runs"], skipped);

    let seed = &report["skips"][0]["seed"];
    let shown = format!("this run of seed {seed}: no request succeeds");
    let printed = folder.expect(&test("--save skip.json"), 0, &shown);
    let heading = printed.lines().next().unwrap();
    assert!(heading.contains(&format!("but the check is skipped in {skipped} ")), "{heading}");
    assert!(printed.contains("c0#1 calls generate"), "{printed}");
    assert_eq!(&folder.json("skip.json")["plan"]["seed"], seed);
    folder.expect("replay skip.json --confirm-command", 3, "the run is vacuous");
}
