//! Liveness beyond the graph of all states: runs that end, livelocks that count, bounds, and
//! fair and random choices.

mod backoff;
mod bound;
mod bounded_goals;
mod counting;
mod cycles;
mod election;
mod ends;
mod failover;
mod fair_choices;
mod kept;
mod probes;
mod random_choices;
mod views;

use seedbed::check::CheckOptions;
use seedbed::prelude::*;
use seedbed::run;
use seedbed::scenario::AnyScenario;
use seedbed::testing::{Report, Suite, TestOptions};

/// A check with its tries, which gives up after this many transitions.
fn checked_up_to<P: Protocol>(scenario: &Scenario<P>, states_max: usize) -> Report {
    TestOptions::from(Suite { states_max, ..Suite::default() }).check(scenario.clone())
}

/// A check without tries.
fn searched<P: Protocol>(scenario: &Scenario<P>, options: CheckOptions) -> run::Report {
    let scenario = AnyScenario::from(scenario.clone());
    let options = CheckOptions { states_max: Some(200_000), ..options };
    scenario.model_check(&scenario.small_settings(), options).expect("it can be checked")
}

/// Asserts that a check without tries violates a property, and that its counterexample replays.
#[track_caller]
fn assert_replays<P: Protocol>(scenario: &Scenario<P>, property: &str) -> run::Report {
    let report = searched(scenario, CheckOptions::default());
    assert_eq!(report.verdict.violation().map(|it| &*it.property), Some(property), "{report}");
    let trace = report.counterexample().expect("it is violated");
    let replayed = AnyScenario::from(scenario.clone()).replay_trace(&trace).expect("it is a run");
    assert_eq!(replayed.violation.expect("it replays").property, property);
    report
}

#[track_caller]
fn assert_says(report: &impl ToString, phrases: &[&str]) {
    let text = report.to_string();
    println!("{text}");
    for phrase in phrases {
        assert!(text.contains(phrase), "`{phrase}` is missing");
    }
}
