//! The time that TCP and other exponential backoffs need after a long fault.

use super::Simulation;
use crate::harness::time::{NANOSECONDS, SECOND, Time};

/// The longest wait of a backoff, which is that of TCP on Linux.
pub const BACKOFF_MAX: Time = 120 * SECOND;

impl Simulation<'_> {
    /// The time by which all that a long fault has stalled is tried again; `None` if the run has no
    /// such fault, or its recovery is fixed. A client with its own history times that by itself.
    pub(super) fn end_of_backoff(&self) -> Option<Time> {
        if !self.test.behaviours().awaits_backoff
            || !self.cluster.has_default_recovery
            || self.cluster.has_own_histories()
        {
            return None;
        }
        let long = self.run.long_faults();
        // A backoff that doubles its waits may wait for as long again as it has waited so far.
        let doubled = long.map(|it| it.end + BACKOFF_MAX.min(it.end - it.start)).max()?;
        // TCP's waits also add up over several faults.
        let of_tcp = self.machines.iter().filter_map(|it| it.interface.as_ref()?.end_of_backoff());
        Some(of_tcp.map(|time| time.div_ceil(NANOSECONDS)).fold(doubled, Time::max))
    }
}
