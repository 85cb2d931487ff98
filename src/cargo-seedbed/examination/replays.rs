//! The status of a test whose trace is replayed, and the core files of its failure.

use std::fs;

use seedbed_programs::harness::driver::{Error, Note, Paths, Task};
use seedbed_programs::harness::store::Store;
use seedbed_programs::harness::verdict::Verdict;
use seedbed_support::interrupt::interrupted;
use seedbed_support::output::unwritable;

use super::symptom::Symptom;
use super::{Examination, Found};
use crate::kind::Test;
use crate::outcome::{Failure, Status};
use crate::traces::Kept;

impl Examination<'_> {
    /// Replays the trace that `--replay` names. With `--keep`, a regression trace of a test with
    /// another name becomes one of this test.
    pub(super) fn replay(&mut self, given: &Kept) -> Result<(), Error> {
        let path = given.path.display();
        let id = &self.driver.test.id;
        let is_kept = given.saved.failure_rate.is_some();
        let is_assigned = self.options.shared.keep && is_kept && given.saved.test.id != *id;
        if is_assigned {
            self.driver.assign(given, true)?;
            self.outcome.notes.push(format!("{path} is kept for `{id}`"));
        }
        self.outcome.replays = 1;
        let mut found = self.driver.find(Task::Replay(given))?;
        for note in &found.notes {
            self.outcome.notes.push(match note {
                Note::ViolationGone { schedules, is_foreign: false, .. } => {
                    format!("{path} no longer fails, nor under {schedules} other schedules")
                }
                Note::MayMissBug(warning) => format!("{path} {warning}"),
                // Any edit changes a run, and `Symptom` says more about another failure.
                Note::UnexplainedDifference | Note::OtherViolation(_) => continue,
                Note::Difference(_) if found.failure().is_none() => continue,
                _ => note.text::<Test>(),
            });
        }
        let verdict = found.verdict();
        if verdict.violation().is_some() {
            if self.options.shared.keep
                && !is_assigned
                && self.driver.add_stacks(&mut found).is_ok()
                && let Some(measured) = self.driver.measure(&found)?
            {
                self.driver.keep(measured, &mut found)?;
            }
            return self.judge_replayed_failure(given, found);
        } else if interrupted() {
            return Ok(());
        }
        self.outcome.status = Status::of_simulation(&verdict);
        if let Verdict::Vacuous { reason, .. } | Verdict::Incomplete { reason } = verdict {
            self.outcome.notes.push(format!("{path}: {reason}"));
        }
        if self.options.shared.keep && !is_assigned || self.options.debug {
            self.outcome.notes.push("there is no failure to keep or to debug".to_owned());
        }
        Ok(())
    }

    /// Compares the failure that the driver has `found` with that which `kept` has recorded.
    pub(super) fn judge_replayed_failure(
        &mut self,
        kept: &Kept,
        mut found: Found,
    ) -> Result<(), Error> {
        let recorded = Symptom::of(&kept.saved.trace);
        let replayed = Symptom::of(found.failure().expect("the replay has failed"));
        let path = kept.path.display();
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
        let mut result = if is_given {
            self.driver.add_stacks(&mut found)
        } else {
            self.driver.conclude(&mut found, Paths::default())
        };
        let mut failure = self.failure_of(found).expect("the replay has failed");
        failure.path.get_or_insert(kept.path.clone());
        failure.is_regression = !is_given || kept.saved.failure_rate.is_some();
        if result.is_ok() && self.options.debug {
            result = self.write_core_files(&mut failure).map_err(Error::from);
        }
        self.outcome.failure = Some(failure);
        result
    }

    fn write_core_files(&self, failure: &mut Failure) -> Result<(), String> {
        let folder = &self.driver.request.failures;
        fs::create_dir_all(folder).map_err(|error| unwritable(folder, &error))?;
        let path = folder.join(self.driver.test.file_name(&failure.trace));
        let mut machine = self.simulation.machine();
        machine.core_files = Some(["core", "last.core"].map(|it| path.with_extension(it)));
        failure.core_files = machine.run(&failure.trace.plan)?.core_files;
        failure.core_files.first().ok_or("it ends too suddenly for a core file")?;
        Ok(())
    }
}
