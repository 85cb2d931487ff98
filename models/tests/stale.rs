//! The commands on what another program has left: stale checkpoints and shards, and traces of
//! another protocol. And the shard that a scheduler's variables mean.

use std::fs;
use std::path::Path;
use std::process::Output;

use serde_json::{Value, json};

use crate::common::{command, temporary};
use crate::scale::{assert_ends, counts, report, run, start};

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Changes the first line of a file, which is JSON.
fn edit(path: &Path, change: impl FnOnce(&mut Value)) {
    let bytes = fs::read(path).unwrap();
    let (line, rest) = bytes.split_at(bytes.iter().position(|byte| *byte == b'\n').unwrap());
    let mut value: Value = serde_json::from_slice(line).unwrap();
    change(&mut value);
    fs::write(path, [value.to_string().as_bytes(), rest].concat()).unwrap();
}

#[test]
#[ignore = "slow"]
fn a_checkpoint_of_an_earlier_form_of_the_scenario_is_stale() {
    let (folder, check) = (temporary(), "check lease-lock/lossy");
    let folder = folder.path();
    run(folder, &format!("{check} --checkpoint saved --max-depth 5"));
    let search = "lease-lock/lossy (nodes=3) --reduce dead in version 0.1.0+00000000";
    edit(&folder.join("saved/run-0-process-0"), |header| header["search"] = json!(search));
    assert_ends(&run(folder, "check lease-lock/unfenced --resume saved"), 2, "search `lease-lock");
    let resumed = run(folder, &format!("{check} --resume saved --processes 2"));
    assert!(resumed.status.success(), "{resumed:?}");
    assert!(stdout(&resumed).contains("the checkpoint in saved is stale"), "{resumed:?}");
    let again = run(folder, &format!("{check} --resume saved --json"));
    assert_eq!(report(&again), report(&run(folder, &format!("{check} --json"))));
}

#[test]
#[ignore = "slow"]
fn runs_at_the_same_time_leave_a_checkpoint_whole() {
    let (folder, check) = (temporary(), "check raft/votes --json");
    let folder = folder.path();
    let expected = counts(&run(folder, check));
    run(folder, &format!("{check} --checkpoint saved --max-depth 12"));
    let resume =
        |processes| start(folder, &format!("{check} --resume saved --processes {processes}"));
    for child in [1, 2, 1].map(resume) {
        assert_eq!(counts(&child.wait_with_output().unwrap()), expected);
    }
    assert_eq!(counts(&resume(1).wait_with_output().unwrap()), expected);
}

/// Turns a shard into one of a release that had no revisions, and other scenarios and results.
fn make_stale(shard: &mut Value) {
    shard.as_object_mut().unwrap().remove("rules").unwrap();
    shard["program"] = json!("0.1.0+00000000");
    for tally in shard["results"]["tallies"].as_array_mut().unwrap() {
        *tally = json!({ "seeds": tally["seeds"], "failed": [tally["seeds"]["start"]] });
    }
    for line in shard["results"]["lines"].as_array_mut().unwrap() {
        line[0]["simulated"]["failed"] = json!(77);
    }
}

const SHARDS: [&str; 2] = ["shard-0-of-2.json", "shard-1-of-2.json"];

fn write_shards(folder: &Path, line: &str) {
    for index in 0..SHARDS.len() {
        assert!(run(folder, &format!("{line} --shard {index}/2")).status.success());
    }
}

fn merge(folder: &Path, options: &str) -> Output {
    run(folder, &format!("merge {} {options}", SHARDS.join(" ")))
}

#[test]
#[ignore = "slow"]
fn merge_does_the_work_of_stale_shards_again() {
    let lines = ["simulate lease-lock --seeds 0..40", "run raft-node --seeds 0..20"];
    for line in lines {
        let folder = temporary();
        let folder = folder.path();
        write_shards(folder, line);
        let current = merge(folder, "--no-time");
        for shard in SHARDS {
            edit(&folder.join(shard), make_stale);
            let merged = merge(folder, "--no-time");
            assert_ends(&merged, current.status.code().unwrap(), &format!("{shard} is stale"));
            assert_eq!(stdout(&merged), stdout(&current), "{line}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn stale_shards_of_a_missing_scenario_are_merged_without_a_verdict() {
    let merged = |line: &str| {
        let folder = temporary();
        write_shards(folder.path(), line);
        for shard in SHARDS.map(|shard| folder.path().join(shard)) {
            edit(&shard, make_stale);
            let text = fs::read_to_string(&shard).unwrap();
            fs::write(&shard, text.replace("lease-lock/unfenced", "gone/variant")).unwrap();
        }
        let merged = merge(folder.path(), "--json");
        let said = stdout(&merged) + &String::from_utf8_lossy(&merged.stderr);
        assert!(merged.status.code() == Some(3) && said.contains("no scenario `gone/"), "{said}");
        report(&merged)
    };
    assert_eq!(
        merged("simulate lease-lock/unfenced --seeds 0..40")["failed_seeds"],
        json!([0, 20])
    );
    let both = merged("run lease-lock/unfenced pram/fifo --seeds 0..20");
    let failed = |n: usize| &both["scenarios"][n]["simulated"]["failed"];
    assert_eq!([failed(0), failed(1)], [0, 77]);
    let alone = merged("run lease-lock/unfenced --seeds 0..20");
    assert_eq!(alone["scenarios"].as_array().unwrap().len(), 1);
}

/// Runs `--shard 4` with these variables. A short name stands for a variable of a Slurm array.
fn one_of_four(variables: &str) -> Output {
    let folder = temporary();
    let mut shard = command(&["simulate", "lease-lock/fenced", "--seeds", "0..4", "--shard", "4"]);
    shard.current_dir(folder.path()).env_clear();
    for (name, value) in variables.split(' ').filter_map(|variable| variable.split_once('=')) {
        let prefix = if name.contains('_') { "" } else { "SLURM_ARRAY_TASK_" };
        shard.env(format!("{prefix}{name}"), value);
    }
    shard.output().unwrap()
}

#[test]
fn a_task_of_an_array_writes_its_own_shard() {
    for (variables, shard) in [
        ("ID=2 MIN=0 MAX=3 COUNT=4 STEP=1", 2),
        ("ID=1 MIN=1 MAX=4 COUNT=4 STEP=1", 0),
        ("ID=4 MIN=1 MAX=4 COUNT=4 STEP=1", 3),
        ("ID=101 MIN=100 MAX=103", 1),
        ("ID=2 MIN=0 MAX=6 COUNT=4 STEP=2", 1),
        ("ID=40 MIN=10 MAX=40 COUNT=4 STEP=10", 3),
        // Some tasks are repeated.
        ("ID=3 MIN=1 MAX=3 COUNT=2 STEP=2", 3),
        ("ID=2 MIN=2", 2),
        ("ID=2 MIN=2 MAX=2 COUNT=1 STEP=1", 2),
        ("ID=1 MIN=1 MAX=1 COUNT=1 STEP=1", 1),
        ("ID=3 MIN=1 MAX=3 COUNT=2 STEP=1", 3),
        ("ID=3 MIN=0 MAX=3 COUNT=2 STEP=1", 3),
        ("JOB_COMPLETION_INDEX=2 ID=2", 2),
    ] {
        assert_ends(&one_of_four(variables), 0, &format!("shard-{shard}-of-4.json"));
    }
    for (variables, words) in [
        ("ID=3 MIN=0 MAX=6 COUNT=4 STEP=2", "outside of its Slurm array"),
        ("ID=2 MIN=0 MAX=4 COUNT=3 STEP=2", "there is no shard 4"),
        ("ID=4 MIN=4 MAX=4 COUNT=1 STEP=1", "there is no shard 4"),
        ("ID=1 MIN=1 MAX=4 COUNT=2 STEP=1", "there is no shard 4"),
        ("ID=1 MIN=1 MAX=7 COUNT=4 STEP=1", "there is no shard 7"),
        ("ID=102 MIN=102", "there is no shard 102"),
        ("ID=1 MIN=2", "outside of its Slurm array"),
        ("JOB_COMPLETION_INDEX=0 ID=2", "means shard 0"),
    ] {
        assert_ends(&one_of_four(variables), 2, words);
    }
}

/// Saves the trace of `lease-lock/unfenced` as `trace.json`, after a change.
fn save_trace(folder: &Path, change: impl FnOnce(&mut Value)) {
    assert!(run(folder, "check lease-lock/unfenced --save trace.json").status.success());
    let path = folder.join("trace.json");
    let mut trace: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    change(&mut trace);
    fs::write(path, trace.to_string()).unwrap();
}

/// Follows that trace in a scenario with both commands.
fn followed(folder: &Path, scenario: &str) -> [Output; 2] {
    let check = format!("check {scenario} --from trace.json");
    [check, format!("replay trace.json --against {scenario}")].map(|line| run(folder, &line))
}

#[test]
#[ignore = "slow"]
fn a_trace_of_another_protocol_is_refused() {
    let folder = temporary();
    for name in ["lease-lock/unfenced", "lease-lock/renamed", "renamed/unfenced"] {
        save_trace(folder.path(), |trace| trace["scenario"] = json!(name));
        for other in ["abd/no-write-back", "abd/single-writer"] {
            for output in followed(folder.path(), other) {
                assert_ends(&output, 2, "the trace is of another protocol");
            }
        }
        for output in followed(folder.path(), "lease-lock/unfenced") {
            assert!(output.status.success(), "{name}: {output:?}");
        }
        let [checked, replayed] = followed(folder.path(), "lease-lock/fenced");
        assert!(stdout(&checked).contains("begin with the 11 given steps"), "{name}: {checked:?}");
        assert!(replayed.status.success(), "{name}: {replayed:?}");
    }
}

#[test]
fn a_trace_of_which_little_is_left_does_not_pass() {
    let folder = temporary();
    save_trace(folder.path(), |trace| {
        let steps = trace["trace"].as_array_mut().unwrap();
        steps[3..].fill(json!("n1's timer Flush fires"));
    });
    for output in followed(folder.path(), "lease-lock/fenced") {
        assert_eq!(output.status.code(), Some(3), "{output:?}");
        assert!(stdout(&output).contains("can replay only 2 of the trace's 11"), "{output:?}");
    }
}
