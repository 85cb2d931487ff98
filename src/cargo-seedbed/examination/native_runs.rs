//! The native runs of an examined test: a loop before its seeds and after them, and the runs that
//! the report of a failure needs.

use std::time::Duration;

use seedbed_programs::harness::verdict::Verdict;

use super::Examination;
use crate::budget::TEST_TIME;
use crate::case::Case;
use crate::native::ending::RunLimit;
use crate::native::{Conditions, Omission};
use crate::simulation::run::ENDS;

/// A native loop gets one part in `NATIVE_PART` of the time of the test's seeds.
const NATIVE_PART: u32 = 10;
/// The most runs of the loop before the seeds.
const FIRST_RUNS_MAX: u32 = 20;
/// The time for which a native run may be blocked, if the test hangs under a seed too.
const BLOCKED_AFTER_HANG: Duration = Duration::from_secs(2);
/// The time for which it may be blocked if the test passes a seed, and so needs no outside event.
const BLOCKED_AFTER_PASS: Duration = Duration::from_secs(10);
/// The time for which it may poll or spin, if the test hangs under a seed.
const POLLING_AFTER_HANG: Duration = Duration::from_secs(30);
/// The simulated time of a passing run beyond which a failure is reported without native runs.
const CHECKED_SLEEP_MAX: Duration = Duration::from_secs(30);

impl Examination<'_> {
    /// The conditions of a native run of a test that `hangs` under a seed, or does not.
    ///
    /// The times after which that run counts as a hang grow by twice the simulated time and ten
    /// times the real time of seed 0.
    fn conditions(&self, hangs: bool) -> Conditions {
        let baseline = &self.simulation.baseline;
        // A thread may wait for an alarm, or for a socket's timeout. A run that was given up does
        // not tell how long that takes.
        let waits = if baseline.run.is_given_up { 0 } else { baseline.run.end };
        let usual = 2 * Duration::from_micros(waits) + 10 * baseline.time;
        let run_limit = if hangs {
            RunLimit {
                blocked: BLOCKED_AFTER_HANG + usual,
                polling: Some(POLLING_AFTER_HANG + usual),
            }
        } else if self.simulation.passing().is_some() {
            RunLimit { blocked: BLOCKED_AFTER_PASS + usual, polling: None }
        } else {
            RunLimit::LONGEST
        };
        Conditions {
            run_limit,
            // A run that fails early does not tell what the test writes.
            writes_files: self.simulation.passing().is_none()
                || !self.outcome.tally.writes.is_empty()
                || !baseline.run.writes.is_empty()
                || baseline.run.uses_temporary_files,
        }
    }

    /// Makes the native runs of `case` that the report of a failure with this `verdict` needs.
    pub(super) fn check_natively(&mut self, case: &Case, verdict: &Verdict) -> Result<(), String> {
        if self.options.no_native {
            return Ok(());
        }
        // Seed 0 has shown that the test can pass, so its sleeps are not worth waiting for.
        let sleeps = self.simulation.passing().map(|run| Duration::from_micros(run.end));
        if sleeps > Some(CHECKED_SLEEP_MAX) {
            self.outcome.native.omission = Some(Omission::Sleeps);
            return Ok(());
        }
        self.outcome.native.omission = None;
        let conditions = self.conditions(verdict.violation().is_some_and(|it| it.property == ENDS));
        self.confirm(case, conditions)
    }

    /// Makes the native runs that tell a broken test from a flaky one.
    fn confirm(&mut self, case: &Case, conditions: Conditions) -> Result<(), String> {
        self.outcome.native.check(case, conditions)?;
        if self.simulation.passing().is_some() && !self.outcome.id.is_together {
            self.outcome.native.look_for_pass(case, conditions)?;
        }
        Ok(())
    }

    /// Runs a native loop of at most `runs_max` runs within the time `budget`, unless the test is
    /// unfit for one.
    fn search_natively(&mut self, budget: Duration, runs_max: u32) -> Result<(), String> {
        let case = &self.simulation.case;
        let run = &self.simulation.baseline.run;
        let conditions = self.conditions(false);
        let native = &mut self.outcome.native;
        if self.options.no_native || native.failures > 0 {
            return Ok(());
        }
        native.omission = match Duration::from_micros(run.end) {
            _ if self.simulation.passing().is_none() => Some(Omission::MayNotEnd),
            _ if !run.changes.is_empty() => Some(Omission::ChangesFiles),
            // Threads that only poll take simulated time too, but hardly any real time.
            sleep if run.usage.has_timer && sleep >= budget.max(self.allowance.sleep_max) => {
                Some(Omission::Sleeps)
            }
            _ => None,
        };
        if native.omission.is_some() {
            return Ok(());
        }
        // A second run would find the files of the first, and a loop would pile them up.
        let runs_max = if run.leaves_temporary_files { 1 } else { runs_max };
        native.search(case, conditions, budget, runs_max)?;
        if native.failures > 0 {
            self.confirm(case, conditions)?;
        }
        Ok(())
    }

    /// Runs a short loop, unless it could leave files that the seeds would see. It shows cheaply
    /// which tests deserve more seeds.
    pub(super) fn search_before_seeds(&mut self) -> Result<(), String> {
        if self.conditions(false).writes_files || self.outcome.id.is_together {
            return Ok(());
        }
        let time = self.allowance.time.unwrap_or(TEST_TIME);
        self.search_natively(time / NATIVE_PART, FIRST_RUNS_MAX)
    }

    /// Goes on with the loop of a test whose seeds have passed. A plain loop finds some races
    /// sooner than seeds do.
    pub(super) fn search_after_seeds(&mut self) -> Result<(), String> {
        self.search_natively(self.begin.elapsed() / NATIVE_PART, u32::MAX)
    }
}
