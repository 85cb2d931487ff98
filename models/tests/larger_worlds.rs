//! A correct protocol is never blamed for its workload: with one more call, client or node, a
//! correct scenario holds or is refused. `verdicts/claimed_faults.rs` does the same for faults.

use seedbed::check::CheckOptions;
use seedbed::report::fault_matrix::Fault;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, Expect, Params, named};

use crate::common::until_failure;

/// The world with a setting, or the reason why the scenario refuses it.
fn world(scenario: &AnyScenario, base: &Params, setting: &str) -> Result<Params, String> {
    let world = scenario.with_settings(base, &[setting.to_owned()]);
    let fitting = world.and_then(|world| scenario.fitted(&world).map(|_| world));
    fitting.map_err(|refusal| refusal.to_string())
}

/// Simulates each correct scenario with one more call, client and node, for `seeds` seeds.
fn assert_none_is_blamed(seeds: u64) {
    let (mut blamed, mut simulated) = (Vec::new(), [0; 3]);
    for scenario in models::scenarios().iter().filter(|it| it.expect(&it.large) == Expect::Holds) {
        let Params { calls, clients, nodes, .. } = scenario.large;
        let sizes = [("calls", calls), ("clients", clients), ("nodes", nodes)];
        for (kind, (name, size)) in sizes.into_iter().enumerate() {
            let setting = format!("{name}={}", size + 1);
            let Ok(world) = world(scenario, &scenario.large, &setting) else { continue };
            let report = scenario.simulate(&world, Runner::Fast, &until_failure(0..seeds));
            simulated[kind] += 1;
            if !report.expect("it can be simulated").violations.is_empty() {
                blamed.push(format!("simulate {} --set {setting}", scenario.name));
            }
        }
    }
    assert!(blamed.is_empty(), "{blamed:#?}");
    assert!(simulated.iter().all(|count| *count > 200), "too many are refused: {simulated:?}");
}

#[test]
#[ignore = "slow"]
fn one_more_call_client_or_node_breaks_no_correct_scenario() {
    assert_none_is_blamed(1);
}

#[test]
#[ignore = "nightly"]
fn nightly_more_seeds_with_one_more_call_client_or_node_break_no_correct_scenario() {
    assert_none_is_blamed(4);
}

#[test]
#[ignore = "slow"]
fn small_worlds_hold_with_a_claimed_fault_or_an_unfinished_round() {
    let catalogue = models::scenarios();
    for (name, setting) in [
        ("master-slave/one-way", "crashes=1"),
        ("zookeeper-lock/mutex", "calls=2"),
        ("lazy-release/uncontended", "calls=7"),
        ("craq/apportioned", "cancels=1"),
        ("etcd-barrier/released", "calls=5"),
        ("memcached/same-list", "cancels=1"),
    ] {
        let scenario = named(&catalogue, name).expect("it is in the catalogue");
        let world = world(scenario, &scenario.small, setting).expect("it is not refused");
        let report = scenario.check(&world, CheckOptions::default()).expect("it is checkable");
        assert_eq!(report.verdict.word(), "holds", "{report}");
    }
}

#[test]
fn a_refusal_names_its_rule() {
    let catalogue = models::scenarios();
    for (name, setting, rule) in [
        ("wal/correct", "nodes=2", "one node"),
        ("etcd-over-raft/handed-over", "nodes=6", "a single member"),
        ("eager-release/all-faults", "cancels=2", "at least 3 + 2 (`crashes` + `cancels`)"),
        ("lazy-release/lossy", "calls=4", "a lock changes hands"),
        ("kv-lock/over-paxos", "clients=3", "two servers"),
        ("lazy-release/correct", "calls=2", "to release a lock"),
    ] {
        let scenario = named(&catalogue, name).expect("it is in the catalogue");
        let refusal = world(scenario, &scenario.small, setting).expect_err("it is refused");
        assert!(refusal.contains(rule), "{refusal}");
    }
}

/// Some goals are owed only without faults, and few seeds of a large world have none.
#[test]
#[ignore = "slow"]
fn no_correct_scenario_misses_a_goal_in_seeds_without_faults() {
    let mut simulated = 0;
    for scenario in models::scenarios() {
        let calm = Fault::None.alone(&scenario.large).expect("it needs no budget");
        let calm = Params { links: scenario.large.links, ..calm };
        if scenario.expect(&scenario.large) == Expect::Holds
            && scenario.instance(&calm).liveness().next().is_some()
        {
            let report = scenario.simulate(&calm, Runner::Fast, &until_failure(0..40));
            let report = report.expect("it can be simulated");
            assert!(report.violations.is_empty(), "{report}");
            simulated += 1;
        }
    }
    assert!(simulated > 20, "{simulated}");
}
