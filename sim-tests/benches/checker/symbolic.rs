//! The symbolic search on six large worlds with all their properties, on one thread. Each figure is
//! from one run in a process of its own.
//!
//! The explicit search and stateright can't finish these worlds quickly. So their rates are those
//! of their first transitions, without reductions.

use crate::catalogue::{check, stateright_states_per_second};

const WORLDS: [&str; 6] = [
    "lease-lock/paused --set clients=4 --set nodes=6",
    "lease-lock/fenced --set clients=3 --set nodes=5 --set ignored=deferred",
    "dsm/delayed --set calls=4",
    "pram/delayed --set calls=12",
    "sentinel/semi-sync --set delay=[0,1] --set calls=2",
    "eager-release/delayed --set pauses=1 --set pause=4",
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
}
