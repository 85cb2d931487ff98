//! The result of a cluster, and the assertions on it.

use std::ops::Range;

use seedbed_programs::harness::show::{Selection, Show};
use seedbed_programs::harness::verdict::Verdict;

use crate::case::Case;
use crate::definition::Definition;
use crate::simulation::{self, Finding, Simulation, Source};
use crate::{failure, regressions};

/// What the runs of a cluster have shown. If a test asserts nothing else about it, dropping it
/// [asserts that it holds](Report::assert_holds).
#[must_use = "a test should say what it expects of the report"]
pub struct Report(Option<Box<(Case, Simulation, Finding)>>);

impl Report {
    /// The report on a cluster in a node of a later one. It has not run, and all assertions pass.
    pub(crate) fn skipped() -> Report {
        Report(None)
    }

    /// Runs a cluster that has `position` others before it in the running test.
    #[track_caller]
    pub(crate) fn of(definition: &Definition, position: u32, seeds: Range<u64>) -> Report {
        let case = Case::begin(format!("cluster {} simulate", position + 1));
        match simulation::run(definition, position, seeds) {
            Ok((simulation, finding)) => Report(Some(Box::new((case, simulation, finding)))),
            Err(reason) => case.refuse(&reason),
        }
    }

    /// Asserts that no run violates a property, and that the runs have tested enough.
    ///
    /// # Panics
    /// If the verdict is violated, vacuous or incomplete. The message has the shrunk run, its
    /// files, and the commands that replay and keep it.
    #[track_caller]
    pub fn assert_holds(mut self) {
        self.assert_pass();
    }

    #[track_caller]
    fn assert_pass(&mut self) {
        let Some((case, simulation, finding)) = self.0.take().map(|parts| *parts) else { return };
        let related = (finding.verdict == Verdict::Holds).then(|| simulation.replay_related());
        let finding = match related.transpose() {
            Ok(failure) => failure.flatten().unwrap_or(finding),
            Err(reason) => case.refuse(&reason),
        };
        let report = Report(Some(Box::new((case, simulation, finding))));
        report.assert(&|finding| finding.verdict == Verdict::Holds, "");
    }

    /// Asserts that a run violates the [property](crate#properties) with this name.
    ///
    /// # Panics
    /// If the verdict is anything else, including a violation of another property.
    #[track_caller]
    pub fn assert_violated(self, property: &str) {
        let is_expected = |finding: &Finding| {
            finding.verdict.violation().is_some_and(|it| it.property == property)
        };
        self.assert(&is_expected, &format!("expected a violation of \"{property}\"\n"));
    }

    /// Asserts that a node panics in a run, with a message that contains `expected`.
    ///
    /// # Panics
    /// If the verdict is anything else, including a panic with another message.
    #[track_caller]
    pub fn assert_panics(self, expected: &str) {
        let is_expected = |finding: &Finding| {
            let trace = finding.trace.as_ref().filter(|_| finding.verdict.violation().is_some());
            trace.and_then(|it| it.run.panic()).is_some_and(|(_, it)| it.message.contains(expected))
        };
        self.assert(&is_expected, &format!("expected a panic with \"{expected}\"\n"));
    }

    /// Ends the test case. A failure's message begins with `expectation`.
    #[track_caller]
    fn assert(mut self, is_expected: &dyn Fn(&Finding) -> bool, expectation: &str) {
        let Some((case, mut simulation, finding)) = self.0.take().map(|parts| *parts) else {
            return;
        };
        if !is_expected(&finding) {
            case.fail(&format!("{expectation}{}", failure::message(&mut simulation, finding)));
        }
        case.end(None);
        let Finding { heading, notes, trace, source, .. } = &finding;
        match (source, trace) {
            (Source::Replay(_), Some(trace)) => {
                let listing = simulation.test.listing(trace, &Selection::all(true));
                regressions::warn(&failure::text(heading, notes, &listing));
            }
            _ => println!("{}", failure::text(heading, notes, &[])),
        }
    }
}

impl Drop for Report {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.assert_pass();
        }
    }
}
