//! What the driver has found. Its notes and errors are typed, and a front end has them worded.

use std::path::PathBuf;

use crate::harness::front_end::FrontEnd;
use crate::harness::incompatibility::Incompatibility;
use crate::harness::processor::Processor;
use crate::harness::regressions::{Kept, ReplayWarning};
use crate::harness::replays::Replays;
use crate::harness::show::{Files, Show};
use crate::harness::shrink::{Shrinking, Unshrinkable};
use crate::harness::test::{PlanOf, Summary, Trace};
use crate::harness::verdict::Verdict;

const LOST_AIM: &str = "a fault has not struck, because its crash point is spared or no longer \
                        reached: run the whole test too";

/// Where the run of an outcome comes from.
#[derive(Clone)]
pub enum Source {
    /// This seed. Shrinking may give the plan another one.
    Seed(u64),
    /// The regression trace in this file.
    Kept(PathBuf),
    /// The file that the user has named for a replay.
    Given(PathBuf),
}

/// The results of a test.
pub struct Outcome<T: Show> {
    /// What has become of each regression trace.
    pub regressions: Replays,
    /// The totals of the seeds. None has run in a replay, or after a kept trace has failed.
    pub summary: Summary<T>,
    /// The run that a report is about, if any has been made.
    pub trace: Option<Trace<T>>,
    pub source: Source,
    /// Whether one seed of a larger test has run again, and has neither failed nor been cut short.
    pub is_rerun: bool,
    pub notes: Vec<Note>,
    /// What shrinking has achieved, once the failure has been shrunk.
    pub shrinking: Option<Shrinking>,
    /// The plan that the failure had before shrinking was tried.
    pub(super) original: Option<PlanOf<T>>,
    /// Where the run was saved, once it has been.
    pub files: Option<Files>,
    /// The new regression trace, once the failure has been kept.
    pub kept: Option<Kept>,
}

impl<T: Show> Outcome<T> {
    pub(super) fn new(summary: Summary<T>) -> Outcome<T> {
        Outcome {
            regressions: Replays::default(),
            source: Source::Seed(summary.totals.seeds.start),
            summary,
            trace: None,
            is_rerun: false,
            notes: Vec::new(),
            shrinking: None,
            original: None,
            files: None,
            kept: None,
        }
    }

    /// The run, if it violates a property.
    pub fn failure(&self) -> Option<&Trace<T>> {
        self.trace.as_ref().filter(|trace| trace.property().is_some())
    }

    /// The verdict of the seeds, or of the trace that has run in their place.
    pub fn verdict_of_runs(&self) -> Verdict {
        match (&self.source, &self.trace) {
            (Source::Kept(_) | Source::Given(_), Some(trace)) => trace.verdict.clone(),
            (Source::Seed(_), Some(trace)) if self.is_rerun => trace.verdict.clone(),
            _ => self.summary.verdict(),
        }
    }

    /// The verdict of the whole test. It can't pass if a regression trace has no verdict.
    pub fn verdict(&self) -> Verdict {
        self.regressions.verdict(&self.verdict_of_runs())
    }

    /// Whether the failure could become a regression trace, and is none already.
    pub fn can_be_kept(&self, test: &T) -> bool {
        self.failure().is_some()
            && test.is_deterministic()
            && !matches!(self.source, Source::Kept(_))
    }
}

/// What a report should say besides its verdict.
pub enum Note {
    /// Each seed has given the same run so many times.
    Repeated {
        runs: u32,
    },
    NotShrunk(Unshrinkable),
    /// What the kind of test advises for its failure.
    Advice(String),
    /// The test or one of its files is not the recorded one, as the kind of test says.
    Changed(String),
    /// The replay is not the recorded run, although no known file has changed.
    UnexplainedDifference,
    /// One of the lines that show where the replay begins to differ from the recorded run.
    Difference(String),
    /// The trace is from this `processor`, so its plan has run under up to so many `schedules`.
    OtherProcessor {
        processor: Processor,
        schedules: u32,
    },
    /// The replay passes under the recorded schedule, but fails under another one.
    OtherSchedule,
    /// The code in which the trace preempts a thread is gone, but the replay fails with preemptions
    /// at similar instructions.
    SimilarInstructions,
    /// The replay violates another property than the recorded run, which violates this one.
    OtherViolation(String),
    /// The recorded run violates this `property`, but none of so many `schedules` does. Only those
    /// of a trace that `is_foreign` lack its own.
    ViolationGone {
        property: String,
        schedules: u32,
        is_foreign: bool,
    },
    /// A replay that passes may miss its bug.
    MayMissBug(ReplayWarning),
    /// The front end has written a core file, which this shell command opens.
    CoreFile(String),
}

impl Note {
    /// Whether the note compares a replay with the recorded run.
    pub fn is_comparison(&self) -> bool {
        matches!(self, Note::Changed(_) | Note::UnexplainedDifference | Note::Difference(_))
    }

    /// The note in the words of the kind of test `T`.
    pub fn text<T: Show>(&self) -> String {
        let recorded = |property| format!("the file records a violation of \"{property}\", which");
        match self {
            Note::Repeated { runs } => format!("each seed has given the same run {runs} times"),
            Note::NotShrunk(why) => format!("the run is not shrunk, because {why}"),
            Note::Advice(text) | Note::Changed(text) | Note::Difference(text) => text.clone(),
            Note::UnexplainedDifference => T::UNEXPLAINED_DIFFERENCE.to_owned(),
            Note::OtherProcessor { processor, schedules } => format!(
                "the trace is from {processor}, so its plan is replayed under up to {schedules} \
                 other schedules"
            ),
            Note::OtherSchedule => {
                "the recorded schedule passes now, but this one does not".to_owned()
            }
            Note::SimilarInstructions => {
                "the code has changed, so threads are preempted at similar instructions".to_owned()
            }
            Note::OtherViolation(property) => format!("{} no longer occurs", recorded(property)),
            Note::ViolationGone { property, schedules, is_foreign: false } => format!(
                "{} no longer occurs, not even under {schedules} other schedules",
                recorded(property)
            ),
            Note::ViolationGone { property, schedules, is_foreign: true } => format!(
                "{} {schedules} schedules don't show: they can miss a bug that is still there",
                recorded(property)
            ),
            Note::MayMissBug(ReplayWarning::LostAim) => LOST_AIM.to_owned(),
            Note::MayMissBug(warning) => format!("the trace {warning}"),
            Note::CoreFile(command) => format!("to open the core file, run: {command}"),
        }
    }
}

/// Why the driver has not done all its work.
pub enum Error {
    /// An edit has made the trace at `path` unfit for its test.
    Outdated { path: PathBuf, cause: Incompatibility },
    /// A further run of the failure's plan has not failed in the same way.
    Unrepeatable,
    /// The failure has not become a regression trace, for this reason.
    NotKept(String),
    /// A run can't be made or judged, or a file can't be written, for this reason.
    Environment(String),
}

impl From<String> for Error {
    fn from(reason: String) -> Error {
        Error::Environment(reason)
    }
}

impl Error {
    pub fn message(&self, front_end: FrontEnd) -> String {
        match self {
            Error::Outdated { path, cause } => format!(
                "{} does not fit the cluster: {}. {} its failure again, or delete it",
                path.display(),
                cause.clause(front_end),
                front_end.spell(
                    "Find",
                    "If its cluster has moved within the test, change `position` in the file. \
                     Otherwise find"
                )
            ),
            Error::Unrepeatable => {
                "its failure does not repeat: a file of your machine may have changed".to_owned()
            }
            Error::NotKept(reason) => format!("the trace is not kept: {reason}"),
            Error::Environment(reason) => reason.clone(),
        }
    }
}
