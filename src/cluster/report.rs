//! The result of a cluster, and the assertions on it.

use std::fmt;

use seedbed_libtest::warning::warn;
use seedbed_programs::harness::driver::Source;
use seedbed_programs::harness::show::{Selection, Show, explanation};
use seedbed_programs::harness::verdict::Verdict;

use crate::case::Case;
use crate::definition::Definition;
use crate::simulation::{self, Outcome, Seeds, Simulation};
use crate::{failure, verdict};

/// What the runs of a cluster have shown. If a test neither asserts anything about it nor reads its
/// [`verdict`](Report::verdict), dropping it [asserts that it holds](Report::assert_holds).
///
/// Its text has the verdict, the reason and the statistics. That text is for people, and is empty
/// [in the nodes of a later cluster](crate#each-node-runs-the-test-again).
#[must_use = "a test should say what it expects of the report"]
pub struct Report {
    /// The number of clusters before this one in its test.
    position: u32,
    /// `None` after an assertion, and in the nodes of a later cluster.
    result: Option<Box<(Case, Simulation, Outcome)>>,
}

impl Report {
    /// The report on a cluster in a node of a later one. It has not run, and all assertions pass.
    pub(crate) fn skipped(position: u32) -> Report {
        Report { position, result: None }
    }

    /// Runs a cluster that has `position` others before it in the running test.
    #[track_caller]
    pub(crate) fn of(definition: &Definition, position: u32, seeds: Seeds) -> Report {
        let case = Case::begin(format!("cluster {} simulate", position + 1));
        match simulation::run(definition, position, seeds) {
            Ok((simulation, outcome)) => {
                Report { position, result: Some(Box::new((case, simulation, outcome))) }
            }
            Err(reason) => case.refuse(&reason),
        }
    }

    /// The verdict. A test that reads it must itself fail if it expects another. Even after a
    /// violation, seedbed then saves no trace, and its JUnit report shows a pass.
    ///
    /// # Panics
    /// In a node, if the test itself has not read this verdict before that node's cluster.
    #[must_use = "a report whose verdict is read no longer asserts that it holds"]
    pub fn verdict(&self) -> verdict::Verdict {
        match self.result.as_deref() {
            Some((_, _, outcome)) => verdict::read(self.position, &outcome.verdict()),
            None => verdict::of_earlier(self.position).expect("a node does what its test has done"),
        }
    }

    /// The number of runs in which the script has [noted](crate::Script::note_outcome) the outcome
    /// with this `name`. It is 0 in the nodes of a later cluster, so read it after the test's last
    /// `simulate`.
    pub fn runs_with_outcome(&self, name: &str) -> u64 {
        let Some((_, _, outcome)) = self.result.as_deref() else { return 0 };
        outcome.summary.totals.statistics.outcomes.get(name).copied().unwrap_or(0)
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
        let Some((case, simulation, mut outcome)) = self.result.take().map(|parts| *parts) else {
            return;
        };
        if outcome.verdict() == Verdict::Holds {
            match simulation.replay_related() {
                Ok(failure) => outcome = failure.unwrap_or(outcome),
                Err(reason) => case.refuse(&reason),
            }
        }
        self.result = Some(Box::new((case, simulation, outcome)));
        self.assert(&|outcome| outcome.verdict() == Verdict::Holds, "");
    }

    /// Asserts that a run violates the [property](crate::property) with this name.
    ///
    /// # Panics
    /// If the verdict is anything else, including a violation of another property.
    #[track_caller]
    pub fn assert_violated(mut self, property: &str) {
        let is_expected = |outcome: &Outcome| {
            outcome.failure().is_some_and(|trace| trace.property() == Some(property))
        };
        self.assert(&is_expected, &format!("expected a violation of \"{property}\"\n"));
    }

    /// Asserts that a node panics in a run, with a message that contains `expected`.
    ///
    /// # Panics
    /// If the verdict is anything else, including a panic with another message.
    #[track_caller]
    pub fn assert_panics(mut self, expected: &str) {
        let is_expected = |outcome: &Outcome| {
            outcome
                .failure()
                .and_then(|it| it.run.panic())
                .is_some_and(|(_, it)| it.message.contains(expected))
        };
        self.assert(&is_expected, &format!("expected a panic with \"{expected}\"\n"));
    }

    /// Ends the test case. A failure's message begins with `expectation`.
    #[track_caller]
    fn assert(&mut self, is_expected: &dyn Fn(&Outcome) -> bool, expectation: &str) {
        let Some((case, simulation, outcome)) = self.result.take().map(|parts| *parts) else {
            return;
        };
        if !is_expected(&outcome) {
            case.fail(&format!("{expectation}{}", failure::message(&simulation, outcome)));
        }
        case.end(None);
        let (heading, notes) = failure::heading_and_notes(&simulation.test, &outcome);
        match (&outcome.source, &outcome.trace) {
            (Source::Given(_), Some(trace)) => {
                let listing = simulation.test.listing(trace, &Selection::all(true));
                warn(&failure::text(&heading, &notes, &listing));
            }
            _ => println!("{}", failure::text(&heading, &notes, &[])),
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((_, simulation, outcome)) = self.result.as_deref() else { return Ok(()) };
        let (heading, mut notes) = failure::heading_and_notes(&simulation.test, outcome);
        notes
            .extend(outcome.failure().into_iter().flat_map(|it| explanation(&simulation.test, it)));
        f.write_str(&failure::text(&heading, &notes, &[]))
    }
}

impl fmt::Debug for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Drop for Report {
    fn drop(&mut self) {
        if std::thread::panicking() {
            return;
        }
        let Some((_, _, outcome)) = self.result.as_deref() else { return };
        // A pass still has to replay the traces of related clusters.
        if verdict::is_read(self.position) && outcome.verdict() != Verdict::Holds {
            self.assert(&|_| true, "");
        } else {
            self.assert_pass();
        }
    }
}
