//! The spellings of an option give the same result, and `replay` has two kinds of exit status.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::common::{command, read, root, temporary};

/// Runs a command line that must end with this status, and returns its standard output.
#[track_caller]
fn printed(folder: &Path, line: &str, status: i32) -> String {
    let words = Vec::from_iter(line.split_whitespace());
    let output = command(&words).current_dir(folder).output().expect("seedbed runs");
    assert_eq!(output.status.code(), Some(status), "{line}: {output:?}");
    String::from_utf8(output.stdout).expect("it is text")
}

#[test]
fn two_spellings_print_the_same() {
    let folder = temporary();
    for (line, old, new, status) in [
        ("check dsm/raw -q", "--threads 2", "--jobs 2", 0),
        ("check abd/lossy -q", "--max-states 10", "--max-transitions 10", 3),
        ("simulate abd/hasty --seeds 7..99 --no-time", "--until-failure", "--fail-fast", 0),
        ("replay lease-lock/unfenced", "--seeds 5", "--seed 5", 0),
        ("cover raft-node --json", "--seeds 3", "--seeds 0..3", 0),
        ("workload rw-register --count 20", "--keys 2", "--key-count 2", 0),
        ("workload rw-register --count 20", "--writes-per-key 2", "--max-writes-per-key 2", 0),
        ("workload rw-register --count 20", "--max-steps 2", "--max-txn-length 2", 0),
    ] {
        let with = |option| printed(folder.path(), &format!("{line} {option}"), status);
        assert_eq!(with(old), with(new), "{line} {new}");
    }
}

#[test]
fn a_timeout_may_have_a_unit() {
    for limit in ["--timeout 60", "--timeout 1m", "--timeout 0", "--timeout 0s", "--for 60000ms"] {
        printed(root(), &format!("judge examples/histories/kv.jsonl --object kv {limit}"), 1);
    }
}

/// The suggested command replaces the limit, however the user has spelt it.
#[test]
fn a_number_alone_keeps_its_unit_of_memory() {
    let folder = temporary();
    for limit in ["--max-bytes 1048576", "--max-bytes=1M", "--memory 1", "--memory 1024K"] {
        let line = format!("check abd/volatile --max-depth 3 {limit}");
        let stopped = printed(folder.path(), &line, 3);
        assert!(stopped.ends_with(" abd/volatile --max-depth 3 --memory 256M\n"), "{stopped}");
    }
}

#[test]
fn a_shard_records_that_its_seeds_run_twice() {
    let folder = temporary();
    let shard = |option: &str| {
        let line = format!("simulate abd/hasty --seed 1 --shard 0/1 --no-time {option}");
        printed(folder.path(), &line, 0);
        let text = read(folder.path().join("shard-0-of-1.json"));
        serde_json::from_str::<Value>(&text).expect("it is JSON")
    };
    let twice = shard("--repeat 2");
    let job = json!({
        "scenario": "abd/hasty", "seeds": { "start": 1, "end": 2 }, "runner": "fast",
        "refine": false, "check_determinism": true, "set": [],
    });
    assert_eq!(twice["job"]["simulate"], job);
    assert_eq!(twice, shard("--check-determinism"));
    assert_eq!(shard("")["job"]["simulate"]["check_determinism"], false);
}

#[test]
#[ignore = "slow"]
fn save_without_a_file_keeps_the_same_trace_as_keep() {
    let kept = |option: &str| {
        let folder = temporary();
        printed(folder.path(), &format!("simulate lease-lock/unfenced --seed 5 {option}"), 0);
        read(folder.path().join("reports/regressions/lease-lock-unfenced-seed-5.json"))
    };
    assert_eq!(kept("--save"), kept("--keep"));
}

#[test]
fn a_value_without_a_meaning_is_refused() {
    let folder = temporary();
    for line in [
        "simulate abd/hasty --repeat 3",
        "simulate abd/hasty --keep --shard 0/2",
        "check abd/hasty --memory 1G --max-bytes 1G",
        "cover raft-node --seeds 5..9",
    ] {
        printed(folder.path(), line, 2);
    }
}

#[test]
fn a_replay_fails_on_a_violation_only_on_request() {
    let folder = temporary();
    let folder = folder.path();
    printed(folder, "check lease-lock/unfenced --save bug.json", 0);
    let mut trace: Value = serde_json::from_str(&read(folder.join("bug.json"))).expect("JSON");
    trace["scenario"] = json!("lease-lock/fenced");
    fs::write(folder.join("fixed.json"), trace.to_string()).expect("it is written");
    let steps = trace["trace"].as_array_mut().expect("a trace has steps");
    steps[3..].fill(json!("n1's timer Flush fires"));
    fs::write(folder.join("stale.json"), trace.to_string()).expect("it is written");
    for (run, plain, on_request) in [
        ("bug.json", 0, 1),
        ("bug.json --json", 0, 1),
        ("bug.json --against lease-lock/fenced", 0, 0),
        ("fixed.json", 1, 0),
        ("stale.json", 3, 3),
        ("lease-lock/unfenced --seed 5", 0, 1),
        ("lease-lock/fenced --seed 5", 0, 0),
    ] {
        printed(folder, &format!("replay {run}"), plain);
        printed(folder, &format!("replay {run} --fail-on-violation"), on_request);
    }
}
