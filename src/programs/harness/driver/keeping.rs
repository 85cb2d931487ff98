//! Makes a regression trace of a failure, or of a saved trace.

use std::path::PathBuf;

use seedbed_support::output::unwritable;

use super::{Driver, Error, KeptTrace, Outcome};
use crate::harness::failure_rate::FailureRate;
use crate::harness::regressions::Kept;
use crate::harness::show::Show;
use crate::harness::test::Trace;

/// A failure that is ready to be kept.
pub struct Measured<T: Show> {
    failure_rate: FailureRate,
    /// The run from before shrinking, if that is to be kept in the place of the shrunk one.
    original: Option<Trace<T>>,
}

impl<T: Show> Driver<'_, T> {
    /// Measures under how many schedules the failure of `outcome` occurs; `None` if that can't be
    /// kept. If the shrunk run fails under less than half of them, the original one is measured
    /// too, and is chosen if it fails under more.
    pub fn measure(&self, outcome: &Outcome<T>) -> Result<Option<Measured<T>>, Error> {
        let Some(shrunk) = outcome.failure() else { return Ok(None) };
        if !outcome.can_be_kept(self.test) {
            return Ok(None);
        }
        let rate_of = |trace| self.replayer().failure_rate(trace).map_err(Error::NotKept);
        let failure_rate = rate_of(shrunk)?;
        if 2 * failure_rate.failures < failure_rate.schedules
            && let Some(plan) = outcome.original.as_ref().filter(|plan| **plan != shrunk.plan)
        {
            let original = Trace::record(self.test, self.programs, plan).map_err(Error::NotKept)?;
            let of_original = self.replayer().failure_rate(&original).map_err(Error::NotKept)?;
            if of_original.failures > failure_rate.failures {
                return Ok(Some(Measured { failure_rate: of_original, original: Some(original) }));
            }
        }
        Ok(Some(Measured { failure_rate, original: None }))
    }

    /// Writes the `measured` failure of `outcome` as a regression trace.
    pub fn keep(&self, measured: Measured<T>, outcome: &mut Outcome<T>) -> Result<(), Error> {
        let trace = measured.original.as_ref().or(outcome.failure()).expect("it was measured");
        let kept = self.write_kept(trace, measured.failure_rate, None)?;
        outcome.kept = Some(Kept { is_original: measured.original.is_some(), ..kept });
        Ok(())
    }

    /// Makes a saved trace a regression trace of this test, whether or not it fails now. A file
    /// that `is_kept` already is replaced.
    pub fn assign(&self, given: &KeptTrace<T>, is_kept: bool) -> Result<Kept, Error> {
        self.require_fit(given)?;
        let trace = &given.saved.trace;
        let failure_rate = match given.saved.failure_rate {
            Some(known) => known,
            None => self.replayer().failure_rate(trace).map_err(Error::NotKept)?,
        };
        let path = if is_kept { Some(given.path.clone()) } else { None };
        self.write_kept(trace, failure_rate, path)
    }

    /// Writes a regression trace at `path`, or else under its own name.
    fn write_kept(
        &self,
        trace: &Trace<T>,
        failure_rate: FailureRate,
        path: Option<PathBuf>,
    ) -> Result<Kept, Error> {
        let path = path.unwrap_or(self.request.regressions.join(self.test.file_name(trace)));
        let text = self.test.store(self.programs, trace, Some(failure_rate));
        let text = text.map_err(|error| Error::NotKept(unwritable(&path, &error)))?;
        T::write(&path, &(text + "\n")).map_err(Error::NotKept)?;
        Ok(Kept { path, failure_rate, is_original: false })
    }
}
