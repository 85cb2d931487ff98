//! The one type of virtual time. Only the public interface has plain numbers.
#![cfg_attr(not(supervised), allow(dead_code))]

use std::ops::{Add, Div, Rem, Sub};

/// A point in virtual time or a duration, in nanoseconds. A difference may be negative.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Time(i64);

pub(crate) const NANOSECOND: Time = Time(1);
pub(crate) const MICROSECOND: Time = NANOSECOND.times(1000);
pub(crate) const MILLISECOND: Time = MICROSECOND.times(1000);
pub(crate) const SECOND: Time = MILLISECOND.times(1000);
/// The time, after 73 years, from which on a deadline never comes. Sums of a few such times don't
/// overflow.
pub(crate) const FOREVER: Time = Time(i64::MAX / 4);

impl Time {
    pub const ZERO: Time = Time(0);
    pub const MAX: Time = Time(i64::MAX);

    pub const fn from_nanos(nanoseconds: i64) -> Time {
        Time(nanoseconds)
    }

    /// Converts the public interface's `nanoseconds` since the run began to a time of at most
    /// `FOREVER`.
    pub fn since_start(nanoseconds: u64) -> Time {
        nanoseconds.try_into().map_or(FOREVER, Time).min(FOREVER)
    }

    pub const fn nanos(self) -> i64 {
        self.0
    }

    /// This time in unsigned nanoseconds, as the public interface has it. The time must not be
    /// negative.
    pub const fn unsigned_nanos(self) -> u64 {
        self.0.cast_unsigned()
    }

    /// Multiplies this time by `factor`. The product saturates, since the supervised program
    /// chooses many factors.
    pub const fn times(self, factor: i64) -> Time {
        Time(self.0.saturating_mul(factor))
    }

    pub const fn saturating_add(self, other: Time) -> Time {
        Time(self.0.saturating_add(other.0))
    }
}

impl Add for Time {
    type Output = Time;

    fn add(self, other: Time) -> Time {
        Time(self.0 + other.0)
    }
}

impl Sub for Time {
    type Output = Time;

    fn sub(self, other: Time) -> Time {
        Time(self.0 - other.0)
    }
}

/// Dividing a time by a unit gives the number of whole units in the time.
impl Div for Time {
    type Output = i64;

    fn div(self, unit: Time) -> i64 {
        self.0 / unit.0
    }
}

impl Rem for Time {
    type Output = Time;

    fn rem(self, unit: Time) -> Time {
        Time(self.0 % unit.0)
    }
}
