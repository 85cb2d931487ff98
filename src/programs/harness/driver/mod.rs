//! The driver of all tests of unchanged code: it replays the kept traces, runs the seeds, and
//! shrinks, saves and keeps a failure.
//!
//! A front end builds a [`Request`] and a [`Task`], says which traces are its own, and prints the
//! [`Outcome`]. It decides no verdict. [`Driver::find`] reaches the verdict, and
//! [`Driver::conclude`] does the rest, which a test that expects its failure can leave out.
//!
//! | module | contents |
//! |---|---|
//! | `outcome` | the results, with typed notes and errors |
//! | `replay` | kept traces, and one that the user names |
//! | `keeping` | a failure becomes a regression trace |
//! | `keep_going` | seeds after a failure |

#[cfg(feature = "cli")]
mod keep_going;
mod keeping;
mod outcome;
mod replay;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use super::campaign::{Campaign, Seeds};
use super::observer::Observer;
use super::options::Options;
use super::schedules::Replayer;
use super::show::{Files, Show};
use super::shrink::{self, Budget, Unshrinkable};
use super::test::Summary;
use super::verdict::Verdict;
#[cfg(feature = "cli")]
pub use keep_going::{Failures, Group};
pub use keeping::Measured;
pub use outcome::{Error, Note, Outcome, Source};
pub use replay::{KeptTrace, Owner};

/// The most calls and preemptions of a regression trace that is not shrunk again.
const SMALL: usize = 10;

/// What is to become of a test's failure.
pub struct Request {
    pub options: Options,
    /// The steps that all runs of shrinking may take together, unless an option says otherwise.
    pub shrinking_steps: u64,
    /// The folder for new regression traces.
    pub regressions: PathBuf,
    /// The folder for the trace of a failure.
    pub failures: PathBuf,
}

/// What a test is to run.
pub enum Task<'a, T: Show> {
    /// These regression traces, and then the seeds, unless a trace violates a property.
    Test(&'a [KeptTrace<T>], &'a Seeds),
    /// Only the trace that the user has named.
    Replay(&'a KeptTrace<T>),
}

/// The files that the user has named for a trace. A run that passes is saved only with one of them.
#[derive(Clone, Copy, Default)]
pub struct Paths<'a> {
    pub trace: Option<&'a Path>,
    pub page: Option<&'a Path>,
    /// The name of a failure's file in its folder, unless that has the digest of its plan.
    pub default_name: Option<&'a str>,
}

/// A test whose programs are found, and what its front end asks for.
pub struct Driver<'a, T: Show> {
    pub test: &'a T,
    pub programs: &'a T::Programs,
    pub request: &'a Request,
    pub observer: &'a dyn Observer,
}

impl<T: Show> Driver<'_, T> {
    fn replayer(&self) -> Replayer<'_, T> {
        Replayer { test: self.test, programs: self.programs, jobs: self.observer.jobs() }
    }

    /// Runs `task` up to its verdict.
    pub fn find(&self, task: Task<'_, T>) -> Result<Outcome<T>, Error> {
        let first = if let Task::Test(_, seeds) = task { seeds.range.start } else { 0 };
        let mut outcome = Outcome::new(Summary::new(self.test, self.programs, first));
        match task {
            Task::Replay(given) => self.replay_given(given, &mut outcome)?,
            Task::Test(traces, seeds) => {
                self.replay_kept(traces, &mut outcome)?;
                if outcome.failure().is_none() {
                    self.run_seeds(seeds, &mut outcome)?;
                }
            }
        }
        Ok(outcome)
    }

    fn run_seeds(&self, seeds: &Seeds, outcome: &mut Outcome<T>) -> Result<(), Error> {
        let Campaign { summary, shown } =
            Campaign::run(self.test, self.programs, seeds, self.observer)?;
        if let Some(trace) = &shown {
            outcome.source = Source::Seed(trace.plan.seed);
            if let Some(runs @ 2..) = seeds.repeat
                && summary.totals.difference.is_none()
                && trace.is_repeatable(self.test)
            {
                outcome.notes.push(Note::Repeated { runs });
            }
        }
        outcome.is_rerun = seeds.is_rerun && summary.totals.ending.is_none();
        outcome.summary = summary;
        outcome.trace = shown;
        Ok(())
    }

    /// Shrinks a failure, adds its stacks, saves it, and keeps it if the request says so. The
    /// outcome is worth printing even if a file can't be written.
    pub fn conclude(&self, outcome: &mut Outcome<T>, paths: Paths<'_>) -> Result<(), Error> {
        self.shrink_if_due(outcome);
        self.add_stacks(outcome)?;
        let saved = self.save(outcome, paths);
        if self.request.options.keep
            && let Some(measured) = self.measure(outcome)?
        {
            self.keep(measured, outcome)?;
        }
        saved
    }

    /// Adds stacks to the failure of `outcome`, if it has one. Shrinking would drop them.
    pub fn add_stacks(&self, outcome: &mut Outcome<T>) -> Result<(), Error> {
        if let Some(trace) = &mut outcome.trace
            && trace.property().is_some()
            && trace.is_repeatable(self.test)
            && !self.test.add_stacks(self.programs, trace)
        {
            return Err(Error::Unrepeatable);
        }
        Ok(())
    }

    fn shrinking_steps(&self) -> u64 {
        match self.request.options {
            Options { no_shrink: true, .. } => 0,
            Options { max_steps, .. } => max_steps.unwrap_or(self.request.shrinking_steps),
        }
    }

    /// Shrinks the failure of a seed, or of a large regression trace, unless that has been done.
    fn shrink_if_due(&self, outcome: &mut Outcome<T>) {
        let Some(failure) = outcome.failure() else { return };
        let is_due = match outcome.source {
            Source::Seed(_) => outcome.summary.totals.difference.is_none(),
            Source::Kept(_) => failure.plan.calls.len().max(failure.plan.preemptions.len()) > SMALL,
            Source::Given(_) => false,
        };
        if is_due && outcome.original.is_none() && self.shrinking_steps() > 0 {
            match self.shrink(outcome) {
                Ok(()) => {
                    let advice = outcome.failure().and_then(|it| self.test.advice(it));
                    outcome.notes.extend(advice.map(Note::Advice));
                }
                Err(why) => outcome.notes.push(Note::NotShrunk(why)),
            }
        }
    }

    /// Replaces the failure of `outcome` by the smallest one that is found.
    pub fn shrink(&self, outcome: &mut Outcome<T>) -> Result<(), Unshrinkable> {
        let trace = outcome.trace.as_mut().ok_or(Unshrinkable::NoViolation)?;
        self.observer.shrinking_begins(&trace.from, &trace.verdict);
        outcome.original = Some(trace.plan.clone());
        let progress = &Progress::start("smaller runs", None, self.observer.shows_progress());
        let budget = Budget { steps: self.shrinking_steps(), jobs: self.observer.jobs(), progress };
        outcome.shrinking = Some(shrink::shrink(self.test, self.programs, trace, budget)?);
        // The times and lines in the reason must be those of the saved files.
        match outcome.source {
            Source::Seed(_) => outcome.summary.totals.ending = Some(trace.verdict.clone()),
            Source::Kept(_) => outcome.regressions.replace_violation(&trace.verdict),
            Source::Given(_) => {}
        }
        Ok(())
    }

    /// Saves the run of a test that has not passed, unless that run was too large. With a path from
    /// the user, any run is saved.
    fn save(&self, outcome: &mut Outcome<T>, paths: Paths<'_>) -> Result<(), Error> {
        let Some(trace) = &outcome.trace else { return Ok(()) };
        let lacks_verdict = outcome.verdict_of_runs() != Verdict::Holds && !interrupted();
        let has_failed = trace.property().is_some() || lacks_verdict && !trace.is_too_large;
        if has_failed || paths.trace.is_some() || paths.page.is_some() {
            let name = paths.default_name.map_or_else(|| self.test.file_name(trace), Into::into);
            let default = self.request.failures.join(name);
            let path = paths.trace.unwrap_or(&default);
            outcome.files = Some(Files::save(self.test, self.programs, trace, path, paths.page)?);
        }
        Ok(())
    }
}
