//! Replays a kept or a given trace, keeps a failure, and writes its core files.

use std::fs;

use seedbed_programs::harness::failure_rate::FailureRate;
use seedbed_programs::harness::regressions::{Kept, ReplayWarning};
use seedbed_programs::harness::schedules::{Replayer, Reschedule};
use seedbed_programs::harness::test::Test;
use seedbed_programs::harness::verdict::Verdict;
use seedbed_support::output::unwritable;

use super::symptom::Symptom;
use super::{Examination, UNREPEATABLE};
use crate::outcome::{Failure, Status};
use crate::simulation::{Simulation, Trace};
use crate::traces::{self, Saved};

impl Examination<'_> {
    pub(super) fn replayer(&self) -> Replayer<'_, Simulation> {
        Replayer { test: self.simulation, programs: &(), jobs: (self.pace.jobs)() }
    }

    /// The run of the plan of `saved` that fails, under its own schedule or another one.
    fn search(&mut self, saved: &Saved) -> Result<Option<Trace>, String> {
        // The plan as it is needs no coverage run.
        if saved.trace.processor.if_foreign().is_none() {
            let own = Trace::record(self.simulation, &(), &saved.trace.plan)?;
            if own.property().is_some() {
                return Ok(Some(Trace { from: saved.trace.from.clone(), ..own }));
            }
        }
        // Only a kept trace has a measured rate. A given one may be of a very rare failure.
        let may_be_rare = self.options.replay.is_some() && !self.simulation.needs_one_seed();
        let failure_rate = saved.failure_rate.or(may_be_rare.then(FailureRate::default));
        let found = self.replayer().search(&saved.trace, failure_rate)?;
        self.outcome.tally.lacks_evidence |= found.trace.run.lacks_evidence;
        let (path, schedules) = (saved.path.display(), found.schedules);
        let note = match &found.trace.verdict {
            Verdict::Violated(_) => return Ok(Some(found.trace)),
            Verdict::Incomplete { reason } => return Err(format!("{path}: {reason}")),
            _ if let Some(processor) = saved.trace.processor.if_foreign() => {
                ReplayWarning::OtherProcessor { processor, schedules }.to_string()
            }
            _ if found.has_lost_preemption => {
                ReplayWarning::LostPreemption { schedules }.to_string()
            }
            _ if !self.simulation.has_evidence(&found.trace) => {
                "may miss its bug: no run gets to all its preemptions".to_owned()
            }
            _ if self.options.replay.is_none() => return Ok(None),
            _ => format!("no longer fails, nor under {schedules} other schedules"),
        };
        self.outcome.notes.push(format!("{path} {note}"));
        Ok(None)
    }

    /// Replays `saved`, and returns whether it fails. That is then the outcome.
    pub(super) fn reproduces(&mut self, saved: &Saved) -> Result<bool, String> {
        self.outcome.replays += 1;
        let mut found = self.search(saved)?;
        // A saved hang has been confirmed already.
        if let Some(trace) = found.as_ref().filter(|it| it.property() != saved.trace.property())
            && self.simulation.refutes_hang(trace)?
        {
            found = self.search(saved)?;
        }
        let Some(trace) = found else {
            if self.options.replay.is_some() && (self.options.keep || self.options.debug) {
                self.outcome.notes.push("there is no failure to keep or to debug".to_owned());
            }
            return Ok(false);
        };
        let recorded = Symptom::of(&saved.trace);
        let replayed = Symptom::of(&trace);
        let path = saved.path.display();
        if recorded.resembles(&replayed) {
            self.outcome.status = Status::Reproduced;
            self.outcome.notes.extend(recorded.other_output(&replayed).map(|difference| {
                format!("{path} has other output, so it may be of another failure: {difference}")
            }));
        } else {
            self.outcome.status = Status::OtherFailure;
            self.outcome.notes.push(format!("{path} has recorded another failure: {recorded}"));
        }
        let is_given = self.options.replay.is_some();
        if is_given && saved.trace.processor.if_foreign().is_none() {
            let difference = self.simulation.difference(&saved.trace.run, &trace.run);
            self.outcome.notes.extend(difference.into_iter().flatten());
        }
        let (path, is_regression) =
            (Some(saved.path.clone()), !is_given || saved.failure_rate.is_some());
        let mut failure = Failure { path, is_regression, ..Failure::new(trace) };
        let result = self.complete(&mut failure);
        self.outcome.failure = Some(failure);
        result.map(|()| true)
    }

    /// Gives a replayed `failure` its stacks, and the files that the options ask for.
    fn complete(&self, failure: &mut Failure) -> Result<(), String> {
        if !self.simulation.repeat(&mut failure.trace)? {
            return Err(UNREPEATABLE.to_owned());
        }
        if self.options.keep && self.options.replay.is_some() {
            self.keep(failure, None)?;
        }
        if self.options.debug {
            let (case, mut machine) = (&self.simulation.case, self.simulation.machine());
            fs::create_dir_all(&case.failures)
                .map_err(|error| unwritable(&case.failures, &error))?;
            let path =
                traces::for_user(&case.failures).join(traces::file_name(&case.id, &failure.trace));
            machine.core_files = Some(["core", "last.core"].map(|it| path.with_extension(it)));
            failure.core_files = machine.run(&failure.trace.plan)?.core_files;
            failure.core_files.first().ok_or("it ends too suddenly for a core file")?;
        }
        Ok(())
    }

    /// Keeps `failure` as a regression trace. Its `failure_rate` is measured unless it is given.
    pub(super) fn keep(
        &self,
        failure: &mut Failure,
        failure_rate: Option<FailureRate>,
    ) -> Result<(), String> {
        let failure_rate =
            failure_rate.map_or_else(|| self.replayer().failure_rate(&failure.trace), Ok)?;
        let path = traces::save(&self.simulation.case, &failure.trace, Some(failure_rate))?;
        failure.kept = Some(Kept { path, failure_rate, is_original: false });
        Ok(())
    }
}
