//! The share of schedules under which a plan fails, and how many a regression test therefore needs.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

/// The chance that a regression test may have to miss its bug.
const MISS: f64 = 0.01;
/// The number of schedules under which a failure is measured, or replayed if it never was measured.
pub const MEASURED: u32 = 32;
/// The fewest other schedules under which a regression test runs.
const SCHEDULES_MIN: u32 = 4;
/// The most other schedules under which a regression test runs.
pub const SCHEDULES_MAX: u32 = 200;

/// Under how many other schedules a plan has failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureRate {
    pub failures: u32,
    pub schedules: u32,
}

impl FailureRate {
    /// The number of other schedules under which a regression test runs, so that one probably fails
    /// while the bug is there.
    pub fn needed(self) -> u32 {
        // The measured share may be too high by chance.
        let share = (f64::from(self.failures) - 0.5).max(0.0) / (f64::from(self.schedules) + 1.0);
        let misses = std::iter::successors(Some(1.0), |miss| Some(miss * (1.0 - share)));
        let needed = misses.take(SCHEDULES_MAX as usize).take_while(|miss| *miss > MISS).count();
        SCHEDULES_MIN.max(needed as u32)
    }

    /// Whether so few schedules fail that a regression test may miss the bug.
    pub fn is_fragile(self) -> bool {
        self.failures.saturating_mul(10) < self.schedules
    }
}

/// The sentences that say how well a regression trace guards against its bug.
impl Display for FailureRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FailureRate { failures, schedules } = self;
        write!(f, "It fails under {failures} of {schedules} other schedules, ")?;
        write!(f, "so the test replays it under {}.", self.needed())?;
        if self.is_fragile() {
            f.write_str(
                " It is fragile: after an edit, the test may pass although the bug is back.",
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rarer_failure_gets_more_schedules() {
        let shares = [32, 16, 4, 3, 0].map(|failures| FailureRate { failures, schedules: 32 });
        assert_eq!(shares.map(FailureRate::needed), [4, 8, 42, 59, 200]);
        assert_eq!(shares.map(FailureRate::is_fragile), [false, false, false, true, true]);
    }
}
