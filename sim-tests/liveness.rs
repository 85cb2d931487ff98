//! Liveness beyond the graph of all states: runs that end, livelocks that count, and fair choices.

mod backoff;
mod counting;
mod cycles;
mod ends;
mod fair_choices;
mod probes;

use seedbed::prelude::*;
use seedbed::testing::{Report, Suite, TestOptions};

/// A check with its tries, which gives up after this many transitions.
fn checked_up_to<P: Protocol>(scenario: &Scenario<P>, states_max: usize) -> Report {
    TestOptions::from(Suite { states_max, ..Suite::default() }).check(scenario.clone())
}

#[track_caller]
fn assert_says(report: &Report, phrases: &[&str]) {
    let text = report.to_string();
    println!("{text}");
    for phrase in phrases {
        assert!(text.contains(phrase), "`{phrase}` is missing");
    }
}
