//! Random walks after a search has run out of memory or time.
//!
//! A breadth-first search that stops has seen only short runs. Walks in the same world see some
//! long ones. They can find a violation, but they prove nothing.

use std::time::Duration;

use seedbed_support::plural::counted;

use crate::check::{CheckOutcome, Stop};
use crate::process::Shortage;
use crate::scenario::AnyScenario;
use crate::simulate::{self, Effort, SimulateOptions};
use crate::trace::shrink::ShrinkOptions;
use crate::world::Ignored;

use super::check_report::{Report, agreement_of_check};
use super::simulate_report::SeedFailure;

/// For how long walks go on.
const BUDGET: Duration = Duration::from_secs(2);

/// The most walks. A fast world needs less than the budget, and then always gives the same result.
const WALKS_MAX: u64 = 20_000;

/// The limits of shrinking. There is no search for a shortest run, since memory may be short.
const SHRINKING: ShrinkOptions = ShrinkOptions { steps_max: 100_000, states_max: 0 };

impl AnyScenario {
    /// If a search from the initial state has run out of memory or time, goes on with random walks
    /// for a moment. The verdict stays *incomplete*, unless a walk violates a property.
    pub(crate) fn with_walks(&self, mut report: Report, jobs: usize) -> Report {
        let CheckOutcome::Incomplete { reason } = &report.verdict else { return report };
        // The simulator knows neither prompt servers nor deferred messages.
        let is_simulated = !report.settings.prompt && report.settings.ignored == Ignored::UsedUp;
        let is_out_of_resources =
            matches!(reason.cause(), Stop::Shortage(it) if *it != Shortage::Interrupted);
        if !is_out_of_resources || !is_simulated || self.is_guided() {
            return report;
        }
        let instance = self.instantiate(&report.settings);
        let options =
            SimulateOptions { jobs, until_failure: true, ..SimulateOptions::of(0..WALKS_MAX) };
        let effort = Effort { budget: Some(BUDGET), ..Effort::default() };
        let walk = |seed| simulate::bounded_walk(&instance, seed);
        let (mut found, _) = simulate::simulate_seeds(&instance, &options, effort, walk);
        let (walks, steps) =
            (counted(found.seeds.end, "random walk"), counted(found.events, "step"));
        let Some(failure) = found.failures.pop().map(SeedFailure::of) else {
            report
                .notes
                .push(format!("after that, {walks} with {steps} in all found no violation"));
            return report;
        };
        let file = failure.counterexample(&self.name);
        let file = self.shrink_trace(&file, SHRINKING).map_or(file, |it| it.best().clone());
        report.notes.push(format!("the search of {} ended early: {reason}", report.settings));
        report.notes.push(format!(
            "the last of {walks} then found this run; it is shrunk, but a shorter one may exist"
        ));
        if instance.timed() && report.settings.horizon > 0 {
            report.notes.push("a walk, unlike a search, also goes beyond the horizon".to_owned());
        }
        let verdict = CheckOutcome::Violated(file.violation.unwrap_or(failure.violation));
        let agreement = agreement_of_check(instance.expect, &verdict);
        let (settings, trace, cycle) = (file.settings, file.trace, file.cycle);
        Report { verdict, agreement, settings, trace, cycle, ..report }
    }
}
