//! Each workload and each fault passes a correct node, and catches a broken one.

use libtest_mimic::Trial;
use serde_json::Value;

use crate::common::{Folder, SMALL, test_of};

pub fn all() -> Vec<Trial> {
    trials![
        each_workload_passes_a_correct_node_and_catches_a_broken_one,
        each_fault_breaks_a_node_that_passes_without_it,
        a_correct_node_survives_all_faults_together,
        a_register_that_was_never_written_may_be_read_as_zero,
        a_weaker_isolation_level_allows_more,
        the_report_counts_messages_and_latencies_of_25_nodes,
        a_node_that_refuses_everything_does_not_pass,
        a_node_without_a_final_read_does_not_pass,
        final_reads_may_differ_by_adds_of_unknown_outcome,
        values_are_drawn_as_in_maelstrom,
        a_response_has_only_the_fields_of_its_schema,
        nodes_boot_at_different_nanoseconds,
        nodes_may_have_names,
        real_time_gives_the_same_verdicts,
    ]
}

fn each_workload_passes_a_correct_node_and_catches_a_broken_one() {
    for (workload, bug, property) in [
        ("echo", "mumbles", "echo"),
        ("unique-ids", "local", "unique-ids"),
        ("broadcast", "sends-once", "eventual"),
        ("g-set", "sends-once", "eventual"),
        ("g-counter", "sends-once", "eventual"),
        ("pn-counter", "sends-once", "eventual"),
        ("lin-kv", "seq-kv", "linearizable"),
        ("lin-kv", "lww-kv", "linearizable"),
        ("lin-kv", "never-compares", "linearizable"),
        ("kafka", "local", "eventual"),
        ("txn-rw-register", "local", "strict-serializable"),
        ("txn-list-append", "local", "strict-serializable"),
    ] {
        // A third of the requests of `lin-kv` are `cas`, and most of them must fail.
        let share = if workload == "lin-kv" { 0.4 } else { 0.7 };
        let options = format!(
            "{SMALL} --nemesis partition --availability {share} --seeds 0..3 --max-steps 0"
        );
        let folder = Folder::new();
        folder.expect(&test_of(workload, &options, "none"), 0, "no violation in 3 runs");
        let violates = format!("violates \"{property}\"");
        let report = folder.expect(&test_of(workload, &options, bug), 1, &violates);
        let judge = report.lines().find_map(|line| Some(&line[line.find(" judge ")?..]));
        assert_eq!(judge.is_none(), workload == "echo");
        judge.inspect(|judge| drop(folder.expect(judge, 1, "violated")));
    }
}

fn each_fault_breaks_a_node_that_passes_without_it() {
    let alone = "--node-count 1 --time-limit 12 --rate 5 --nemesis-interval 6";
    let available = format!("{alone} --availability total");
    let folder = Folder::new();
    for (workload, options, fault, bug) in [
        ("broadcast", SMALL, "partition --partition-kinds one-way", "sends-once"),
        ("broadcast", SMALL, "partition --partition-kinds bridge", "sends-once"),
        ("broadcast", SMALL, "loss", "sends-once"),
        ("g-counter", SMALL, "duplication", "counts-copies"),
        ("g-set", alone, "crash", "forgetful"),
        ("unique-ids", alone, "clock-jump", "trusts-clock"),
        ("echo", &available, "pause", "none"),
    ] {
        let options = format!("{options} --seeds 0..4 --max-steps 0");
        folder.expect(&test_of(workload, &options, bug), 0, "no violation");
        folder.expect(
            &test_of(workload, &format!("{options} --nemesis {fault}"), bug),
            1,
            "violates",
        );
    }
    let crashes = format!("{alone} --seeds 0..4 --nemesis crash");
    folder.expect(&test_of("g-set", &crashes, "none"), 0, "no violation");
}

fn a_correct_node_survives_all_faults_together() {
    let faults = "partition,loss,duplication,pause,crash,clock-skew,clock-jump";
    let options = format!("{SMALL} --nemesis {faults} --latency 50 --latency-dist exponential");
    let options = format!("{options} --concurrency 2n --seeds 0..8 --repeat 2");
    Folder::new().expect(&test_of("broadcast", &options, "none"), 0, "no violation in 8 runs");
}

fn a_register_that_was_never_written_may_be_read_as_zero() {
    let options = format!("{SMALL} --seeds 0 --key-count 50 --full");
    Folder::new().expect(&test_of("txn-rw-register", &options, "reads-zero"), 0, ",0]");
}

fn a_weaker_isolation_level_allows_more() {
    let options = format!("{SMALL} --seeds 0..3 --consistency-models read-committed");
    Folder::new().expect(&test_of("txn-rw-register", &options, "local"), 0, "no violation");
}

fn the_report_counts_messages_and_latencies_of_25_nodes() {
    let line = "test -w broadcast --bin self node broadcast sends-once --node-count 25 \
                --time-limit 0.4 --rate 100 --latency 100 --topology tree4 --test-count 1 --json";
    let report: Value = serde_json::from_str(&Folder::new().expect(line, 0, "holds")).unwrap();
    let statistics = &report["statistics"];
    let broadcasts = statistics["requests"]["broadcast"]["ok"].as_u64().unwrap();
    assert_eq!(statistics["messages"], 24 * broadcasts);
    assert_eq!(statistics["availability"], 1.0);
    assert_eq!(statistics["latency_ms"]["maximum"], 0);
    let stable = statistics["stable_latency_ms"]["maximum"].as_u64().unwrap();
    assert!((90..=100).contains(&stable), "{stable}");
}

fn a_node_that_refuses_everything_does_not_pass() {
    let options = format!("{SMALL} --seeds 0");
    let folder = Folder::new();
    folder.expect(&test_of("lin-kv", &options, "refuses"), 3, "no request succeeds");
    let options = format!("{options} --availability 0.5");
    folder.expect(&test_of("lin-kv", &options, "refuses"), 1, "violates \"availability\"");
}

fn a_node_without_a_final_read_does_not_pass() {
    let folder = Folder::new();
    let options = format!("{SMALL} --seeds 0");
    folder.expect(&test_of("g-set", &options, "hides"), 3, "the final read at n0 fails");
    let options = "--node-count 1 --time-limit 5 --seeds 0";
    folder.expect(&test_of("kafka", options, "hides"), 3, "no final read succeeds");
}

fn final_reads_may_differ_by_adds_of_unknown_outcome() {
    let options = format!("{SMALL} --seeds 0..3");
    Folder::new().expect(&test_of("g-counter", &options, "doubts"), 0, "no violation");
}

fn values_are_drawn_as_in_maelstrom() {
    let folder = Folder::new();
    let options = "--node-count 1 --time-limit 2 --rate 40 --seeds 0..3 --max-steps 0 --repeat 1";
    folder.expect(&test_of("lin-kv", options, "compares-loosely"), 1, "violates \"linearizable\"");
    for (workload, lost) in [("broadcast", "The message 0 is"), ("g-set", "The element 0 is")] {
        let printed = folder.expect(&test_of(workload, options, "drops-zero"), 1, lost);
        assert!(!printed.contains("are missing"), "{printed}");
    }
    let options = "--node-count 1 --time-limit 1 --rate 20 --seeds 0 --repeat 1 --full";
    let sends = folder.expect(&test_of("kafka", options, "none"), 0, "no violation");
    assert!(sends.matches(", msg: 1} at n0").count() > 1, "each key has the message 1: {sends}");
}

fn a_response_has_only_the_fields_of_its_schema() {
    let folder = Folder::new();
    let options = "--node-count 1 --time-limit 1 --rate 20 --seeds 0 --max-steps 0 --repeat 1";
    for (workload, kind) in [
        ("broadcast", "topology"),
        ("broadcast", "broadcast"),
        ("g-set", "read"),
        ("kafka", "send"),
    ] {
        let test = test_of(workload, options, &format!("adds-field-to-{kind}"));
        folder.expect(&test, 1, &format!("but `{kind}_ok` has no field `extra`"));
    }
    folder.expect(&test_of("echo", options, "adds-field-to-init"), 0, "no violation");
    folder.expect(&test_of("unique-ids", options, "null-msg-id"), 1, "must be an integer");
}

fn nodes_boot_at_different_nanoseconds() {
    let folder = Folder::new();
    let options = "--nodes 3 --time-limit 0.5 --rate 20 --seeds 0..5 --repeat 1 --save run.json";
    folder.expect(&test_of("unique-ids", options, "seeds-with-clock"), 0, "no violation");
    let history = folder.read("run.history.jsonl");
    assert!(history.contains("[\"17") && !history.contains("000\","), "{history}");
}

fn nodes_may_have_names() {
    let folder = Folder::new();
    let options = "--nodes n1 --time-limit 1 --seeds 0 --full";
    assert!(!folder.expect(&test_of("echo", options, "none"), 0, "n1 starts").contains("n0"));
    let options = "--nodes left,right --time-limit 2 --nemesis partition --seeds 0..3 \
                   --max-steps 0 --save run.json";
    folder.expect(&test_of("broadcast", options, "none"), 0, "no violation");
    let report = folder.expect(&test_of("broadcast", options, "sends-once"), 1, "gets topology");
    let replay = folder.expect("replay run.json --node right --confirm-command", 0, "at right");
    folder.expect("export run.json --to text", 0, "n0 = left, n1 = right");
    for text in [report, replay] {
        assert!(![" n0", " n1", "difference"].iter().any(|word| text.contains(word)), "{text}");
    }
}

fn real_time_gives_the_same_verdicts() {
    let options = "--node-count 2 --time-limit 1 --rate 100 --real-time --save run.json";
    let folder = Folder::new();
    folder.expect(&test_of("unique-ids", options, "none"), 0, "seeds don't reproduce");
    folder.expect(&test_of("unique-ids", options, "local"), 1, "violates \"unique-ids\"");
    folder.expect("replay run.json --confirm-command", 2, "made in real time");
}
