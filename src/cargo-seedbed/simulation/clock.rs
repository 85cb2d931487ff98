//! The wall clock of a run: where it starts, and the coincidences that a seed plans for it.

use std::fmt::{self, Display};

use seedbed_programs::harness::date::Date;
use seedbed_programs::harness::random::Random;
use serde::{Deserialize, Serialize};

const NANOSECONDS_PER_SECOND: i64 = 1_000_000_000;
const MINUTE: i64 = 60 * NANOSECONDS_PER_SECOND;
/// The nanoseconds of a day.
pub const DAY: i64 = 86_400 * NANOSECONDS_PER_SECOND;
/// The least nanoseconds between two different readings.
const TICK: u64 = 1_000;

/// A unit of the calendar, in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unit {
    Second,
    Minute,
    Day,
    Year,
}

impl Unit {
    pub const ALL: [Unit; 4] = [Unit::Second, Unit::Minute, Unit::Day, Unit::Year];
}

/// Something that a real clock does now and then. Readings are numbered from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClockFault {
    /// A `unit` ends just after this `reading` of the wall clock.
    Boundary { unit: Unit, reading: u32 },
    /// The reading after this one of any clock has the same value, if little work lies between
    /// them.
    Repetition { reading: u32 },
}

impl ClockFault {
    /// The unit that ends, if this is a boundary.
    pub fn unit(self) -> Option<Unit> {
        match self {
            ClockFault::Boundary { unit, .. } => Some(unit),
            ClockFault::Repetition { .. } => None,
        }
    }
}

/// The fault as a condition, such as `two readings of the clock are equal`.
impl Display for ClockFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ClockFault::Boundary { unit, .. } = self else {
            return f.write_str("two readings of the clock are equal");
        };
        let unit = match unit {
            Unit::Second => "a second",
            Unit::Minute => "a minute",
            Unit::Day => "a day",
            Unit::Year => "a year",
        };
        write!(f, "{unit} ends just after a reading of the clock")
    }
}

/// The nanoseconds after its date at which the run of `seed` starts. Some generators of random
/// numbers are seeded from a clock.
pub fn time_of_day(seed: u64) -> i64 {
    Random::new(seed, "clock").below(DAY.cast_unsigned()).cast_signed()
}

/// The nanoseconds after its `date` at which the run of `seed` starts, so that a `unit` ends within
/// a tick after the time `reading` of the run.
pub fn start_before_boundary(date: Date, seed: u64, unit: Unit, reading: u64) -> i64 {
    let first = date.seconds().cast_signed() * NANOSECONDS_PER_SECOND;
    let usual = first + time_of_day(seed) + reading.cast_signed();
    let new_year = date.next_new_year().cast_signed() * NANOSECONDS_PER_SECOND;
    // No larger unit may end too, or else a report would name the wrong one.
    let next_multiple = |length: i64, is_larger: &dyn Fn(i64) -> bool| {
        let next = (usual / length + 1) * length;
        if is_larger(next) { next + length } else { next }
    };
    let boundary = match unit {
        Unit::Second => next_multiple(NANOSECONDS_PER_SECOND, &|time| time % MINUTE == 0),
        Unit::Minute => next_multiple(MINUTE, &|time| time % DAY == 0),
        Unit::Day => next_multiple(DAY, &|time| time == new_year),
        Unit::Year => new_year,
    };
    let lead = 1 + Random::new(seed, "boundary").below(TICK);
    boundary - (reading + lead).cast_signed() - first
}
