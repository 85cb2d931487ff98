//! The recorder's clock, which maps the logical times of a history to timestamps.
//!
//! Logical times only order events, and no two events share one. A recorder's clock may give
//! several events the same timestamp, and then the logical times run ahead of it. The timestamps of
//! those events are stored, so that durations are reported correctly.

use serde::Serialize;

/// The timestamps of a history in which every event has one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize)]
pub struct Clock {
    /// The logical times that differ from the measured time, each with its measured time; sorted.
    ahead: Vec<(u64, u64)>,
}

impl Clock {
    /// The timestamp that corresponds to a logical time.
    pub fn time(&self, moment: u64) -> u64 {
        let found = self.ahead.binary_search_by_key(&moment, |(moment, _)| *moment);
        found.map_or(moment, |at| self.ahead[at].1)
    }

    /// The clock of some events alone, given by their logical times.
    pub(super) fn restricted_to(&self, moments: impl Iterator<Item = u64>) -> Clock {
        let mut ahead: Vec<(u64, u64)> =
            moments.map(|moment| (moment, self.time(moment))).collect();
        ahead.retain(|(moment, time)| moment != time);
        ahead.sort_unstable();
        Clock { ahead }
    }

    /// Records an event's logical and measured time. Logical times only grow.
    pub(super) fn record(&mut self, moment: u64, time: u64) {
        if moment != time {
            self.ahead.push((moment, time));
        }
    }
}
