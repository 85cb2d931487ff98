//! Random walks after a search has run out of memory or time.
//!
//! A breadth-first search that stops has seen only short runs. Walks in the same world see some
//! long ones. They can find a violation, but they prove nothing.

use std::time::Duration;

use seedbed_support::plural::counted;

use crate::check::Verdict;
use crate::process;
use crate::scenario::AnyScenario;
use crate::simulate::{self, Effort, SimulateOptions};
use crate::trace::shrink::ShrinkOptions;
use crate::world::Ignored;

use super::check_report::{CheckReport, check_agrees};
use super::simulate_report::FailedSeed;

/// For how long walks go on.
const BUDGET: Duration = Duration::from_secs(2);

/// The most walks. A fast world needs less than the budget, and then always gives the same result.
const WALKS_MAX: u64 = 20_000;

/// The limits of shrinking. There is no search for a shortest run, since memory may be short.
const SHRINKING: ShrinkOptions = ShrinkOptions { steps_max: 100_000, states_max: 0 };

impl AnyScenario {
    /// If a search from the initial state has run out of memory or time, goes on with random walks
    /// for a moment. The verdict stays *incomplete*, unless a walk violates a property.
    pub(crate) fn with_walks(&self, mut report: CheckReport, jobs: usize) -> CheckReport {
        let Verdict::Incomplete { reason } = &report.verdict else { return report };
        // The simulator knows neither prompt servers nor deferred messages.
        let is_simulated = !report.params.prompt && report.params.ignored == Ignored::UsedUp;
        if !process::is_out_of_resources(reason) || !is_simulated || self.is_guided() {
            return report;
        }
        let instance = self.instance(&report.params);
        let options =
            SimulateOptions { jobs, until_failure: true, ..SimulateOptions::of(0..WALKS_MAX) };
        let effort = Effort { budget: Some(BUDGET), ..Effort::default() };
        let walk = |seed| simulate::bounded_walk(&instance, seed);
        let (mut found, _) = simulate::simulate_seeds(&instance, &options, effort, walk);
        let (walks, steps) =
            (counted(found.seeds.end, "random walk"), counted(found.events, "step"));
        let Some(failure) = found.failures.pop().map(FailedSeed::of) else {
            report
                .notes
                .push(format!("after that, {walks} with {steps} in all found no violation"));
            return report;
        };
        let file = failure.file(&self.name);
        let file = self.shrink(&file, SHRINKING).map_or(file, |it| it.best().clone());
        report.notes.push(format!("the search of {} ended early: {reason}", report.params));
        report.notes.push(format!(
            "the last of {walks} then found this run; it is shrunk, but a shorter one may exist"
        ));
        if instance.timed() && report.params.horizon > 0 {
            report.notes.push("a walk, unlike a search, also goes beyond the horizon".to_owned());
        }
        let verdict = Verdict::Violated(file.violation.unwrap_or(failure.violation));
        let agreement = check_agrees(instance.expect, &verdict);
        let (params, trace, cycle) = (file.params, file.trace, file.cycle);
        CheckReport { verdict, agreement, params, trace, cycle, ..report }
    }
}
