//! Replays saved traces. Only the plan of a file is executed, and never a command in it.

use std::path::PathBuf;

use seedbed_support::interrupt::interrupted;

use super::{Driver, Error, Note, Outcome, Source};
use crate::harness::failure_rate::{FailureRate, MEASURED};
use crate::harness::regressions::ReplayWarning;
use crate::harness::replays::{Entry, Replayed};
use crate::harness::schedules::Search;
use crate::harness::show::Show;
use crate::harness::store::Saved;
use crate::harness::test::Trace;
use crate::harness::verdict::Verdict;

/// What a user does about a regression trace that could not have shown its bug.
const ADVICE_ON_VACUOUS: &str = "so it tests nothing. Replay it to see why. If that is due to an \
                                 edit that you want, find the failure again, or delete the trace";

/// Whose a regression trace is.
pub enum Owner {
    Own,
    /// A test with a similar name, whose code may have moved here. Only a violation counts, since
    /// any violation is a bug.
    Related,
    /// The test with this name, which no longer exists. It may have been renamed.
    Gone(String),
}

/// A saved trace that a front end claims for its test.
pub struct KeptTrace<T: Show> {
    pub path: PathBuf,
    pub saved: Saved<T>,
    pub owner: Owner,
    /// The settings of the recorded test that a bug may need, and that the test lacks now.
    pub lacking_settings: Vec<String>,
}

impl<T: Show> KeptTrace<T> {
    /// The test's own trace, from the file at `path`.
    pub fn own(path: PathBuf, saved: Saved<T>) -> KeptTrace<T> {
        KeptTrace { path, saved, owner: Owner::Own, lacking_settings: Vec::new() }
    }
}

/// The ways in which a search that has found no failure may have missed the bug of `recorded`.
fn warnings<T: Show>(test: &T, found: &Search<T>, recorded: &Trace<T>) -> Vec<ReplayWarning> {
    let mut all = Vec::new();
    if found.has_lost_preemption {
        all.push(ReplayWarning::LostPreemption { schedules: found.schedules });
    }
    if found.trace.plan.aims.faults.len() < recorded.plan.aims.faults.len() {
        all.push(ReplayWarning::LostAim);
    }
    if test.has_fewer_faults(&found.trace, recorded) {
        all.push(ReplayWarning::FewerFaults);
    }
    all
}

impl<T: Show> Driver<'_, T> {
    /// Refuses a trace that an edit has made unfit for the test.
    pub(super) fn require_fit(&self, kept: &KeptTrace<T>) -> Result<(), Error> {
        match self.test.incompatibility(&kept.saved) {
            Some(cause) if self.test.is_outdated(&kept.saved, &cause) => {
                Err(Error::Outdated { path: kept.path.clone(), cause })
            }
            _ => Ok(()),
        }
    }

    /// Replays the regression `traces`. The first run that violates a property becomes that of the
    /// `outcome`.
    pub(super) fn replay_kept(
        &self,
        traces: &[KeptTrace<T>],
        outcome: &mut Outcome<T>,
    ) -> Result<(), Error> {
        for kept in traces.iter().take_while(|_| !interrupted()) {
            let replayed = self.replay(kept, outcome)?;
            let is_violated = matches!(replayed, Replayed::Fails(Verdict::Violated(_)));
            if is_violated || !matches!(kept.owner, Owner::Related) {
                let file = kept.path.display().to_string();
                let kept_on = kept.saved.trace.processor.if_foreign();
                outcome.regressions.0.push(Entry { file, outcome: replayed, kept_on });
            }
        }
        Ok(())
    }

    /// Replays one regression trace under as many schedules as it needs.
    fn replay(&self, kept: &KeptTrace<T>, outcome: &mut Outcome<T>) -> Result<Replayed, Error> {
        let KeptTrace { path, saved, owner, lacking_settings } = kept;
        if !self.test.is_deterministic() {
            return Ok(Replayed::Skipped("the test runs in real time".to_owned()));
        } else if let Owner::Own = owner {
            self.require_fit(kept)?;
        }
        if let Some(cause) =
            self.test.incompatibility(saved).or_else(|| self.test.excluded_fault(saved))
        {
            let reason = cause.clause(self.test.front_end());
            return Ok(Replayed::Skipped(match owner {
                Owner::Gone(name) => format!("{name} is gone, and {reason}"),
                Owner::Own | Owner::Related => reason,
            }));
        }
        let needed = saved.failure_rate.map_or(MEASURED, FailureRate::needed);
        let found = self.replayer().search(&saved.trace, needed)?;
        let verdict = found.trace.verdict.clone();
        if let Verdict::Vacuous { kind, reason } = verdict {
            let reason = format!("{reason}, {ADVICE_ON_VACUOUS}");
            return Ok(Replayed::Fails(Verdict::vacuous(kind, reason)));
        } else if verdict != Verdict::Holds {
            if verdict.violation().is_some() && outcome.trace.is_none() {
                outcome.trace = Some(found.trace);
                outcome.source = Source::Kept(path.clone());
            }
            return Ok(Replayed::Fails(verdict));
        }
        let schedules = found.schedules;
        let mut all = Vec::new();
        if let Some(processor) = saved.trace.processor.if_foreign() {
            all.push(ReplayWarning::OtherProcessor { processor, schedules });
        }
        all.extend(warnings(self.test, &found, &saved.trace));
        all.extend(lacking_settings.iter().cloned().map(ReplayWarning::OtherSetting));
        if let Owner::Gone(name) = owner {
            all.push(ReplayWarning::OwnerGone(name.clone()));
        }
        let warnings = all.iter().map(ReplayWarning::to_string).collect();
        Ok(Replayed::Passes { schedules: schedules + 1, warnings })
    }

    /// Repeats the trace that the user has named. If its violation is gone, that may only be due to
    /// an edit that has shifted the run, so other schedules are tried.
    pub(super) fn replay_given(
        &self,
        given: &KeptTrace<T>,
        outcome: &mut Outcome<T>,
    ) -> Result<(), Error> {
        self.require_fit(given)?;
        outcome.source = Source::Given(given.path.clone());
        let recorded = &given.saved.trace;
        let notes = &mut outcome.notes;
        let foreign = recorded.processor.if_foreign();
        let mut own = None;
        if foreign.is_none() {
            let trace = self.repeat(&given.saved, notes)?;
            if trace.has_failed() || recorded.property().is_none() {
                note_other_violation(&trace, recorded, notes);
                outcome.trace = Some(trace);
                return Ok(());
            }
            own = Some(trace);
        }
        let needed = given.saved.failure_rate.map_or(T::EFFORT.replay_schedules, |it| it.needed());
        let found = self.replayer().search(recorded, needed)?;
        let schedules = found.schedules;
        notes.extend(foreign.map(|processor| Note::OtherProcessor { processor, schedules }));
        if interrupted() && found.trace.property().is_none() {
            outcome.trace = Some(found.trace);
            return Ok(());
        } else if found.trace.has_failed() {
            if found.has_lost_preemption {
                notes.push(Note::SimilarInstructions);
            } else if foreign.is_none() {
                notes.push(Note::OtherSchedule);
            }
            note_other_violation(&found.trace, recorded, notes);
            outcome.trace = Some(found.trace);
            return Ok(());
        }
        if let Some(property) = recorded.property() {
            let is_foreign = foreign.is_some();
            notes.push(Note::ViolationGone { property: property.into(), schedules, is_foreign });
        }
        notes.extend(warnings(self.test, &found, recorded).into_iter().map(Note::MayMissBug));
        if let Some(own) = &mut own {
            self.replayer().judge_replay(own, recorded);
        }
        outcome.trace = own.filter(|own| own.verdict == Verdict::Holds).or(Some(found.trace));
        Ok(())
    }

    /// Executes the plan of a trace from this processor, and notes how the run differs from the
    /// recorded one.
    fn repeat(&self, saved: &Saved<T>, notes: &mut Vec<Note>) -> Result<Trace<T>, String> {
        let Driver { test, programs, .. } = *self;
        let recorded = &saved.trace;
        let mut trace = recorded.repeated(test, programs, &recorded.plan)?;
        let is_new = trace.property().is_some_and(|it| Some(it) != recorded.property());
        if is_new && test.refutes(programs, &trace)? {
            trace = recorded.repeated(test, programs, &recorded.plan)?;
        }
        notes.extend(test.changes(programs, &trace, saved).into_iter().map(Note::Changed));
        if recorded.is_repeatable(&saved.test)
            && !interrupted()
            && let Some(difference) = test.difference(&recorded.run, &trace.run)
        {
            if notes.is_empty() {
                notes.push(Note::UnexplainedDifference);
            }
            notes.extend(difference.into_iter().map(Note::Difference));
            let mut whole = recorded.plan.clone();
            if T::forget_run(&mut whole) {
                return recorded.repeated(test, programs, &whole);
            }
        }
        Ok(trace)
    }
}

fn note_other_violation<T: Show>(replay: &Trace<T>, recorded: &Trace<T>, notes: &mut Vec<Note>) {
    if let Some((new, old)) = replay.property().zip(recorded.property())
        && new != old
    {
        notes.push(Note::OtherViolation(old.to_owned()));
    }
}
