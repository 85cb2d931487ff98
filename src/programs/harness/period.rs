//! Periods in a plan: those of its faults, and those that shrinking removes.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::time::Time;

/// A fault of the type `F`, and when it is present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedFault<F> {
    /// When the fault begins. The skew of a clock is there from the first boot on.
    pub begin: Time,
    /// When the fault ends; `None` if it never does.
    pub end: Option<Time>,
    pub fault: F,
}

impl<F> PlannedFault<F> {
    /// The times at which the fault begins and ends.
    pub fn times(&self) -> impl Iterator<Item = Time> {
        [self.begin].into_iter().chain(self.end)
    }
}

/// A range of times that is removed from a plan, or has been inserted into it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Period(pub Range<Time>);

impl Period {
    /// The period from `begin` to the end of a load that lasts `duration`. The period may be empty.
    pub fn rest(begin: Time, duration: Time) -> Period {
        Period(begin.min(duration)..duration)
    }

    pub fn length(&self) -> Time {
        self.0.end - self.0.start
    }

    /// The value of `time` after the period has been removed.
    pub fn moved(&self, time: Time) -> Time {
        time - (time.clamp(self.0.start, self.0.end) - self.0.start)
    }

    /// Drops the events within the period, and makes the later ones happen earlier by its length.
    pub fn remove_from_events<E>(&self, events: &mut Vec<E>, time_of: fn(&mut E) -> &mut Time) {
        events.retain_mut(|event| {
            let time = time_of(event);
            let is_kept = !self.0.contains(time);
            *time = self.moved(*time);
            is_kept
        });
    }

    /// Cuts this period out of a schedule of faults. A fault that overlaps the period gets shorter,
    /// a later one moves forward, and one within it is dropped.
    pub fn remove_from_faults<F>(&self, faults: &mut Vec<PlannedFault<F>>) {
        for fault in faults.iter_mut() {
            fault.begin = self.moved(fault.begin);
            fault.end = fault.end.map(|end| self.moved(end));
        }
        faults.retain(|fault| fault.end != Some(fault.begin));
    }
}
