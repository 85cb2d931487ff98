//! The verdict on one test, with its evidence.

use std::path::PathBuf;
use std::time::Duration;

use seedbed_programs::harness::regressions::Kept;
use seedbed_programs::harness::stacks::Stacks;
use seedbed_programs::harness::verdict::{NO_VERDICT, Verdict};
use seedbed_supervisor::local::CoreFile;
use serde::Serialize;

use crate::case::Id;
use crate::difference::Cause;
use crate::kind::{Tally, Trace};
use crate::native::Native;

/// The verdict on a test. Of several, the greatest decides the exit status.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    Passed,
    Interrupted,
    /// A run has not got to the end of the test, or its threads are not preempted as a seed or a
    /// kept trace needs.
    Vacuous,
    /// The test is too long, or meets a limit of the supervisor.
    NotSimulated,
    /// The test passes natively, but fails under nearly every seed.
    Difference,
    /// The test has failed natively, but under no seed.
    FlakyNotRepeated,
    Flaky,
    /// A kept or a given trace fails, but not as it has recorded.
    OtherFailure,
    /// A kept or a given trace fails as it has recorded.
    Reproduced,
    /// The test always fails natively, or has never passed at all.
    Broken,
}

impl Status {
    /// The status of a test whose simulation has this `verdict`, and whose native runs pass.
    pub fn of_simulation(verdict: &Verdict) -> Status {
        match verdict {
            Verdict::Holds => Status::Passed,
            Verdict::Violated(_) => Status::Flaky,
            Verdict::Vacuous { .. } => Status::Vacuous,
            Verdict::Incomplete { .. } => Status::NotSimulated,
        }
    }

    pub fn exit_status(self) -> u8 {
        match self {
            Status::Passed => 0,
            Status::Interrupted | Status::Vacuous | Status::NotSimulated | Status::Difference => {
                NO_VERDICT
            }
            Status::FlakyNotRepeated
            | Status::Flaky
            | Status::OtherFailure
            | Status::Reproduced
            | Status::Broken => 1,
        }
    }

    pub fn is_failure(self) -> bool {
        self.exit_status() == 1
    }

    /// Whether the verdict is that of a kept or a given trace.
    pub fn is_of_trace(self) -> bool {
        matches!(self, Status::OtherFailure | Status::Reproduced)
    }

    /// The verdict at the start of a test's line.
    pub fn label(self) -> &'static str {
        match self {
            Status::Passed => "PASS",
            Status::Interrupted => "INTERRUPTED",
            Status::Vacuous => "VACUOUS",
            Status::NotSimulated => "NOT SIMULATED",
            Status::Difference => "DIFFERENCE",
            Status::FlakyNotRepeated => "NOT REPEATED",
            Status::Flaky => "FLAKY",
            Status::OtherFailure => "OTHER FAILURE",
            Status::Reproduced => "REPRODUCED",
            Status::Broken => "BROKEN",
        }
    }

    /// The verdict after a number of tests.
    pub fn words(self) -> &'static str {
        match self {
            Status::Passed => "passed",
            Status::Interrupted => "interrupted",
            Status::Vacuous => "vacuous",
            Status::NotSimulated => "not simulated",
            Status::Difference => "with a difference of the simulation",
            Status::FlakyNotRepeated => "flaky and not repeated",
            Status::Flaky => "flaky",
            Status::OtherFailure => "failed by a trace in another way",
            Status::Reproduced => "failed by a trace",
            Status::Broken => "broken",
        }
    }
}

/// A simulated run that has failed, and its files.
pub struct Failure {
    pub trace: Trace,
    /// The output, the preemptions and the stacks of the run.
    pub listing: Vec<String>,
    /// The file of the trace, if the run repeats.
    pub path: Option<PathBuf>,
    /// Whether that file is a regression trace.
    pub is_regression: bool,
    pub kept: Option<Kept>,
    pub core_files: Vec<CoreFile>,
}

/// All that is reported of one test.
pub struct Outcome {
    pub id: Id,
    pub status: Status,
    pub tally: Tally,
    pub native: Native,
    /// The number of traces that have been replayed.
    pub replays: usize,
    pub failure: Option<Failure>,
    pub cause: Option<Cause>,
    /// The threads of a run that was given up without a verdict.
    pub waiting: Stacks,
    /// Why the test has no verdict, and what limits its verdict.
    pub notes: Vec<String>,
    /// Whether the suite's time was over before this test had all its default seeds.
    pub is_short_of_time: bool,
    pub time: Duration,
    /// The part of the `time` up to the first seed that fails.
    pub time_to_failure: Option<Duration>,
}

impl Outcome {
    /// The outcome of a test that has not run.
    pub fn new(id: Id) -> Outcome {
        Outcome {
            id,
            status: Status::Interrupted,
            tally: Tally::default(),
            native: Native::default(),
            replays: 0,
            failure: None,
            cause: None,
            waiting: Stacks::default(),
            notes: Vec::new(),
            is_short_of_time: false,
            time: Duration::ZERO,
            time_to_failure: None,
        }
    }
}
