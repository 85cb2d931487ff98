//! The commands report in the protocol's words, name what holds, and point to the right command.

use serde_json::Value;

use crate::common::{command, temporary};

/// Runs a command line that must end with this status, and returns all that it printed.
fn printed(line: &str, status: i32) -> String {
    let (folder, args) = (temporary(), Vec::from_iter(line.split(' ')));
    let output = command(&args).current_dir(folder.path()).env_remove("COLUMNS").output();
    let output = output.expect("seedbed runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(status), "{line}: {text}");
    text
}

fn says(line: &str, status: i32, parts: &[&str]) -> String {
    let text = printed(line, status);
    for part in parts {
        assert!(text.contains(part), "`{line}` does not say `{part}`:\n{text}");
    }
    text
}

fn json(line: &str) -> Value {
    serde_json::from_str(&printed(&format!("{line} --json"), 0)).expect("it is JSON")
}

#[test]
fn a_pass_names_its_properties() {
    let listed = &json("list lease-lock/believed")["scenarios"][0]["properties"];
    let names = listed.as_array().expect("a list").iter().map(Value::to_string);
    let names = Vec::from_iter(names).join(", ");
    assert!(names.contains("\"one believer\""), "{names}");
    says("list lease-lock/believed", 0, &[&format!("\n  properties: {names}\n")]);
    says("check lease-lock/believed", 0, &[&format!(")\n  what holds: {names}\n")]);
    assert_eq!(json("check lease-lock/believed")["properties"], *listed);
    says(
        "simulate lease-lock/believed",
        0,
        &["expected\n  what holds in these runs: ", "one believer"],
    );
    says("check pram/mixed --property pram", 0, &["what holds: \"pram\"\n"]);
}

#[test]
fn nothing_is_said_to_hold_without_evidence() {
    for (line, status) in [
        ("check lease-lock/unfenced", 0),
        ("check lease-lock/believed --max-states 10", 3),
        ("simulate lease-lock/unfenced --seeds 5", 0),
        ("simulate lease-lock/unfenced --seeds 0", 3),
    ] {
        assert!(!printed(line, status).contains("what holds"), "{line}");
    }
    let report = json("simulate stable-leader/pre-vote --seeds 0..20");
    let [checked, liveness] =
        ["properties", "liveness"].map(|key| report[key].as_array().expect("a list").clone());
    assert!(!liveness.is_empty() && liveness.iter().all(|it| !checked.contains(it)), "{report}");
}

#[test]
fn a_weak_model_is_explained_by_the_calls_of_the_steps() {
    let reason = "  pram: p1#0 saw p0#1, but p1#1 then missed the earlier p0#0: it returned the \
                  initial value. The calls: p0#0 Write { var: 0, value: 1 } -> Done, p0#1 ";
    says("check pram/gives-up", 0, &[reason]);
    for line in ["simulate eager-release/hasty --seeds 4", "simulate pram/gives-up"] {
        let text = says(line, 0, &[" Write { var: "]);
        assert!(!text.contains("Op {") && !text.contains("process 0"), "{text}");
    }
}

#[test]
fn check_lists_results_lost_messages_and_changes_of_disks() {
    let stale = "p1#1 calls Read at processor 2\n        p1#1 ends: Ok(";
    says("check dsm/relies-on-timer", 0, &[stale]);
    says("check pram/gives-up", 0, &["   lost: "]);
    says("check lease-lock/unfenced", 0, &["\n        server's disk"]);
}

#[test]
fn check_takes_several_names() {
    let reports = json("check abd/hasty pram/gives-up abd/hasty");
    let names = reports["reports"].as_array().expect("a list").iter().map(|it| &it["scenario"]);
    assert_eq!(Vec::from_iter(names), ["abd/hasty", "pram/gives-up"]);
    says("check abd/hasty pram/nothing", 2, &["no scenario `pram/nothing`"]);
    says("check abd/hasty pram/gives-up --save a.json", 2, &["needs a single scenario"]);
}

#[test]
fn check_sends_seeds_to_simulate() {
    let text = says("check pram/mixed --seeds 0..10", 2, &[" simulate pram/mixed --seeds 0..10`"]);
    let options = "check abd/hasty --set calls=3 --seeds 0..5";
    says(options, 2, &[" simulate abd/hasty --set 'calls=3' --seeds 0..5`"]);
    assert!(!text.contains("--seed ") && !text.contains("--seed'"), "{text}");
    let note = ["`--seed 99` had no effect", " simulate pram/mixed --seed 99`"];
    says("check pram/mixed --seed 99", 0, &note);
    says("check pram/mixed --seed 99 --for 10m", 0, &note);
    says("check pram/gives-up --seed 0", 0, &["`--seed 0` had no effect"]);
    let by_novelty = "check pram/gives-up --novelty --seed 99 --max-states 100000";
    for line in ["check pram/mixed", by_novelty] {
        assert!(!printed(line, 0).contains("no effect"), "{line}");
    }
}

#[test]
fn a_word_of_a_description_suggests_its_protocol() {
    for command in ["list", "check", "simulate", "--only", "explore", "replay --seed 1"] {
        says(&format!("{command} atomic"), 2, &["did you mean `abd`", "`sequencer/not-atomic`"]);
    }
    says("list redlock", 2, &["did you mean `quorum-lock`, whose description has that word"]);
    assert!(!printed("list atomi", 2).contains("description"));
}

#[test]
fn the_summary_of_seeds_counts_only_what_happened() {
    assert!(!printed("simulate abd/hasty --seeds 0..=10", 0).contains("refined"));
    says("simulate abd/hasty --seeds 0..=10 --refine", 0, &[", 11 refined, "]);
    says("simulate abd/hasty --seeds 1000", 3, &[": 1 crash, 3 partitions, 2 pauses\n"]);
}
