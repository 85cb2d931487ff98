//! TiKV's `raft` crate, unchanged, with a replicated register on top.
//!
//! A term has one leader, a committed entry never changes, the register is linearizable, and the
//! crate does not panic. Each broken host forgets one duty: to save, to sync, to save before it
//! sends, to apply a call once, or to read through the leader.

mod config;
mod glue;
mod worlds;

use seedbed::check::{CheckOptions, Verdict};
use seedbed::library::Identity;
use seedbed::run::{Agreement, CheckReport, Runner, SimulateReport};
use seedbed::scenario::{AnyScenario, Expect, Links};
use seedbed::simulate::SimulateOptions;
use seedbed::trace::TraceFile;
use seedbed::trace::shrink::ShrinkOptions;

use config::Bug;
use worlds::{LINEARIZABLE, NO_PANIC, ONE_LEADER, RaftScenario, bounded, simulated};

fn check(scenario: RaftScenario, identity: Identity) -> CheckReport {
    let scenario = AnyScenario::from(scenario.schedule(|schedule| schedule.identity(identity)));
    scenario.check(&scenario.small, CheckOptions::default()).expect("it can be checked")
}

fn simulate(scenario: &AnyScenario, seeds: u64) -> SimulateReport {
    let options = SimulateOptions {
        seeds: 0..seeds,
        jobs: 1,
        until_failure: true,
        refine: 0,
        check_determinism: scenario.expect(&scenario.large) == Expect::Holds,
        progress: false,
    };
    scenario.simulate(&scenario.large, Runner::Fast, &options).expect("it can be simulated")
}

#[test]
#[ignore = "slow"]
fn small_worlds_hold_by_inputs() {
    // Its only call is a write, so every history is linearizable.
    let mut three_nodes = bounded().nodes(3).calls(1);
    three_nodes.properties.retain(|property| property.name() != LINEARIZABLE);
    for world in [three_nodes, worlds::bounded_with_faults(), worlds::bounded_with_features()] {
        let report = check(world, Identity::Inputs);
        assert!(matches!(report.verdict, Verdict::Holds) && report.exhausted, "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn check_finds_a_shortest_run_of_a_broken_host() {
    let crash = bounded().crashes(1);
    let two_elections = crash.clone().calls(1).rare_timers(2);
    let cases = [
        (Bug::ForgetsVote, ONE_LEADER, two_elections.clone().nodes(3), 8),
        (Bug::ForgetsLog, NO_PANIC, crash, 7),
        (Bug::NoSync, NO_PANIC, two_elections.clone().power_losses(1), 10),
        (Bug::SendBeforeSave, NO_PANIC, two_elections.torn(1), 9),
        (Bug::LocalRead, LINEARIZABLE, bounded(), 9),
    ];
    for (bug, property, world, steps) in cases {
        let report = check(world.breaks(bug, property), Identity::Inputs);
        let violated = report.verdict.violation().map(|violation| violation.property.as_str());
        assert_eq!(violated, Some(property), "{report}");
        assert_eq!(report.trace.len() - 1, steps, "{report}");
    }
}

/// The run has four calls and a late duplicate, which is too deep for a quick search by inputs.
#[test]
fn a_refined_view_finds_a_write_that_is_applied_twice() {
    let world = bounded().calls(4).duplicates(1).links(Links::Unordered);
    let report = check(world.breaks(Bug::AppliesTwice, LINEARIZABLE), Identity::RefinedView);
    let violated = report.verdict.violation().map(|violation| violation.property.as_str());
    assert_eq!(violated, Some(LINEARIZABLE), "{report}");
}

/// Each seed is run twice, because the crate calls `thread_rng` and walks hash tables.
#[test]
#[ignore = "slow"]
fn large_worlds_hold_under_all_faults() {
    let worlds =
        [simulated(), worlds::simulated_with_pre_votes(), worlds::simulated_with_features()];
    for world in worlds {
        let covers = world.covers.clone();
        let report = simulate(&world.into(), 30);
        assert!(report.violations.is_empty() && report.nondeterministic.is_empty(), "{report}");
        assert_eq!(report.agreement, Agreement::AsExpected, "{report}");
        assert!(covers.iter().all(|mark| report.marks.contains(mark)), "{report}");
        assert!(report.changed_by_faults * 3 > report.runs, "faults change too little: {report}");
    }
}

#[test]
#[ignore = "slow"]
fn seeds_find_each_broken_host() {
    let cases = [
        (Bug::ForgetsVote, ONE_LEADER),
        (Bug::ForgetsLog, NO_PANIC),
        (Bug::NoSync, NO_PANIC),
        (Bug::SendBeforeSave, NO_PANIC),
        (Bug::AppliesTwice, LINEARIZABLE),
        (Bug::LocalRead, LINEARIZABLE),
    ];
    for (bug, property) in cases {
        let report = simulate(&simulated().breaks(bug, property).into(), 2_000);
        let violated = report.violations.first().map(|seed| seed.violation.property.as_str());
        assert_eq!(violated, Some(property), "{report}");
    }
}

#[test]
fn a_failing_seed_is_saved_replayed_and_shrunk() {
    let scenario = AnyScenario::from(simulated().breaks(Bug::LocalRead, LINEARIZABLE));
    let report = simulate(&scenario, 100);
    let failure = report.violations.first().expect("a seed finds the stale read");

    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("failure.json");
    failure.file(&scenario.name).write(&path).unwrap();
    let saved = TraceFile::read(&path).unwrap();
    let violated = |file: &TraceFile| Some(scenario.replay(file).unwrap().violation?.property);
    assert_eq!(violated(&saved).as_deref(), Some(LINEARIZABLE));

    let options = ShrinkOptions { steps_max: 20_000, states_max: 0 };
    let shrunk = scenario.shrink(&saved, options).unwrap();
    assert!(shrunk.after.steps <= 20 && shrunk.before.steps > 100, "{shrunk:?}");
    assert_eq!(violated(shrunk.best()).as_deref(), Some(LINEARIZABLE));
}
