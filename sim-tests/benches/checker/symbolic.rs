//! The symbolic search on six large worlds with all their properties, on one thread. Each figure is
//! from one run in a process of its own.
//!
//! The explicit search and stateright can't finish these worlds quickly. So their rates are those
//! of their first transitions, without reductions.
//!
//! If `BEFORE` names the command `seedbed` of an earlier commit, a second table compares the times
//! in which both prove the safety properties of seven timed worlds.

use std::path::Path;

use crate::catalogue::{check, check_with, median, stateright_states_per_second};

const WORLDS: [&str; 6] = [
    "lease-lock/paused --set clients=4 --set nodes=6",
    "lease-lock/fenced --set clients=3 --set nodes=5 --set ignored=deferred",
    "dsm/delayed --set calls=4",
    "pram/delayed --set calls=12",
    "sentinel/semi-sync --set delay=[0,1] --set calls=2",
    "eager-release/delayed --set pauses=1 --set pause=4",
];

/// Timed worlds that the explicit search can finish. Of a world that has properties of whole runs,
/// only the given safety property is checked.
const SAFETY_PROOFS: [(&str, Option<&str>); 7] = [
    ("dsm/delayed --set calls=4", None),
    ("dsm/delayed --set calls=3", None),
    ("lease-lock/paused --set clients=3 --set nodes=5", Some("writes land in grant order")),
    ("pram/delayed --set calls=10", Some("pram")),
    ("abd/delayed --set calls=2", None),
    ("sentinel/semi-sync --set delay=[0,1]", Some("one master per epoch")),
    ("eager-release/delayed --set pauses=1 --set pause=4", None),
];

/// A depth that no search reaches turns the side searches off.
const EXPLICIT: &str = "--engine compact --reduce none --max-depth 1000 --max-transitions 5000000";

pub fn table() {
    let program = std::env::current_exe().expect("a program has a path");
    println!("the symbolic search; its states per second as ratios to the other two searches");
    println!(
        "world                       states  seconds   MB  explicit  stateright  auto: seconds   MB"
    );
    for world in WORLDS {
        let measure = |options: &str| {
            let report = check(&program, &format!("{world} {options}"));
            assert!(options == EXPLICIT || report["verdict"] == "holds", "{report}");
            ["states", "seconds", "peak_bytes"].map(|key| report[key].as_f64().expect("a number"))
        };
        let [states, seconds, bytes] = measure("--engine symbolic");
        let [explicit_states, explicit_seconds, _] = measure(EXPLICIT);
        let [_, chosen_seconds, chosen_bytes] = measure("--engine auto");
        let speed = states / seconds;
        println!(
            "{:23}{states:>11}{seconds:>9.1}{:>5.0}{:>10.1}{:>12.0}{chosen_seconds:>15.1}{:>5.0}",
            world.split(' ').next().expect("it has a name"),
            bytes / 1e6,
            speed / (explicit_states / explicit_seconds),
            speed / stateright_states_per_second(world),
            chosen_bytes / 1e6,
        );
    }
    if let Some(before) = std::env::var_os("BEFORE") {
        compare_safety_proofs(&program, Path::new(&before));
    }
}

/// Prints how many times as fast as `before` the `program` is, with the search that it chooses and
/// with the symbolic one.
fn compare_safety_proofs(program: &Path, before: &Path) {
    println!("safety only; the speeds as ratios to the earlier commit");
    println!("{:52}its seconds    auto  symbolic", "world");
    let mut chosen_ratios = Vec::new();
    let mut symbolic_ratios = Vec::new();
    for (world, property) in SAFETY_PROOFS {
        let seconds = |program: &Path, options: &[&str]| {
            let mut arguments = Vec::from_iter(world.split(' '));
            arguments.extend(options);
            arguments.extend(property.iter().flat_map(|name| ["--property", name]));
            let report = check_with(program, &arguments);
            assert_eq!(report["verdict"], "holds", "{world}");
            report["seconds"].as_f64().expect("a number")
        };
        let earlier = seconds(before, &[]);
        let chosen = earlier / seconds(program, &[]);
        let symbolic = earlier / seconds(program, &["--engine", "symbolic"]);
        println!("{world:52}{earlier:>11.1}{chosen:>8.1}{symbolic:>10.1}");
        chosen_ratios.push(chosen);
        symbolic_ratios.push(symbolic);
    }
    println!("{:63}{:>8.1}{:>10.1}", "the median", median(chosen_ratios), median(symbolic_ratios));
}
