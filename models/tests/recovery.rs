//! A protocol that tolerates lost saves also tolerates a power loss after a restart.

use seedbed::check::CheckOptions;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, named};
use seedbed::world::Params;

use crate::common::until_failure;

fn with(scenario: &AnyScenario, params: &Params, settings: [&str; 3]) -> Params {
    scenario.with_settings(params, &settings.map(str::to_owned)).expect("the settings fit")
}

/// Each scenario of this test is violated under the faults that the test sets if its boot does not
/// sync.
#[test]
fn a_crash_before_a_sync_and_then_a_power_loss_break_no_small_world() {
    let catalogue = models::scenarios();
    for name in ["pram/lossy", "counter/crashes", "remote-channel/crashes", "service/durable"] {
        let scenario = named(&catalogue, name).expect("it is in the catalogue");
        let params = with(scenario, &scenario.small, ["crashes=2", "torn=1", "power_losses=1"]);
        let report = scenario.check(&params, CheckOptions::default()).expect("it is checkable");
        assert_eq!(report.verdict.word(), "holds", "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn seeds_with_many_crashes_break_only_a_boot_that_does_not_sync() {
    assert_only_an_unsynced_boot_fails(8);
}

#[test]
#[ignore = "nightly"]
fn nightly_more_seeds_with_many_crashes_break_only_a_boot_that_does_not_sync() {
    assert_only_an_unsynced_boot_fails(50);
}

fn assert_only_an_unsynced_boot_fails(seeds: u64) {
    let catalogue = models::scenarios();
    let fails = |scenario: &AnyScenario, seeds| {
        let mut large = scenario.large.clone();
        if scenario.name == "eager-release/all-faults" {
            // Its clients keep two calls in reserve for each crash.
            large.calls += 2 * 12;
        }
        let params = with(scenario, &large, ["crashes=12", "torn=12", "power_losses=12"]);
        let report = scenario.simulate(&params, Runner::Fast, &until_failure(seeds));
        report.expect("it can be simulated").violations.first().map(|failure| failure.seed)
    };
    let is_tolerant = |scenario: &&AnyScenario| {
        let large = &scenario.large;
        large.faults.lost_saves > 0 && scenario.expect(large).violated().is_none()
    };
    let tolerant: Vec<_> = catalogue.iter().filter(is_tolerant).collect();
    assert!(tolerant.len() > 40, "only {} scenarios lose saves", tolerant.len());
    for scenario in tolerant {
        assert_eq!(fails(scenario, 0..seeds), None, "{}", scenario.name);
    }
    let broken = named(&catalogue, "leader-follower/no-sync-at-boot").expect("it is a variant");
    assert!(fails(broken, 0..5_000).is_some());
}
