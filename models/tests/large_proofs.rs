//! The five consistency models and the lease lock in large worlds, by the symbolic
//! search. All messages have delays. Each proof has a broken variant that fails at its size.
//!
//! With `--nocapture`, the tests print their reports.

use models::scenarios;
use seedbed::check::{CheckOptions, CheckOutcome, Engine};
use seedbed::run::Report;
use seedbed::scenario::{AnyScenario, named};

/// Proves a correct scenario with some settings, and finds the bug of a broken variant there.
/// Returns the report of the proof.
fn proved(correct: &str, settings: &[&str], broken: &str) -> Report {
    let catalogue = scenarios();
    let find = |name| named(&catalogue, name).expect("it is in the catalogue");
    let mut scenario = find(correct).with_engine(Engine::Symbolic);
    let settings = Vec::from_iter(settings.iter().map(|it| (*it).to_owned()));
    scenario.small = scenario.with_settings(&scenario.small, &settings).expect("it has them");
    let check = |scenario: &AnyScenario| {
        let report = scenario.model_check(&scenario.small_settings(), CheckOptions::default());
        report.expect("it can be checked")
    };
    let proof = check(&scenario);
    println!("{proof}");
    assert_eq!(proof.verdict, CheckOutcome::Holds, "{proof}");
    assert!(proof.settings.delay.is_some_and(|(least, most)| least < most), "{proof}");
    assert!(proof.states > 400_000, "{proof}");
    let broken = find(broken);
    let property = broken.expect(&broken.small).violated().expect("it is broken");
    let planted = scenario.with_bugs_of(broken).with_only_property(property);
    let found = check(&planted.expect("the correct variant has the property"));
    assert_eq!(found.verdict.violation().map(|it| &*it.property), Some(property), "{found}");
    proof
}

fn assert_proved_with_a_partition_and_a_pause(correct: &str, settings: &[&str], broken: &str) {
    let faults = proved(correct, settings, broken).settings.faults;
    assert!(faults.partitions > 0 && faults.pauses > 0, "{correct}");
}

#[test]
#[ignore = "slow"]
fn four_models_and_the_lease_lock_hold_under_a_partition_and_a_pause() {
    for (correct, setting, broken) in [
        ("dsm/delayed", &["pauses=1"][..], "dsm/relies-on-timer"),
        ("pram/delayed", &["pauses=1"], "pram/gives-up"),
        ("eager-release/delayed", &["pauses=1", "pause=4"], "eager-release/hasty"),
        ("abd/delayed", &["pauses=1"], "abd/hasty"),
        ("lease-lock/paused", &["partitions=1"], "lease-lock/unfenced"),
    ] {
        assert_proved_with_a_partition_and_a_pause(correct, setting, broken);
    }
}

#[test]
#[ignore = "slow"]
fn four_models_and_the_lease_lock_hold_with_more_calls_or_clients() {
    proved("dsm/delayed", &["calls=4"], "dsm/returns-first");
    proved("pram/delayed", &["calls=10"], "pram/gives-up");
    proved("eager-release/delayed", &["calls=6"], "eager-release/hasty");
    proved("abd/delayed", &["calls=2"], "abd/hasty");
    let lock = proved("lease-lock/paused", &["clients=4", "nodes=6"], "lease-lock/unfenced");
    assert_eq!(lock.states, 146_794_248);
}

#[test]
#[ignore = "nightly"]
fn nightly_master_slave_holds_under_a_partition_and_a_pause() {
    let broken = "master-slave/degrades-cut-off";
    assert_proved_with_a_partition_and_a_pause("master-slave/delayed", &["pauses=1"], broken);
}

#[test]
#[ignore = "nightly"]
fn nightly_master_slave_holds_with_more_calls() {
    proved("master-slave/delayed", &["calls=2"], "master-slave/degrades-cut-off");
}
