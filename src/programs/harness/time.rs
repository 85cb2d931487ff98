//! The time of a run.

/// A point in time since the start of a run, or a duration, in microseconds.
pub type Time = u64;

/// The nanoseconds in one unit of [`Time`]. The supervisor counts in nanoseconds.
pub const NANOSECONDS: u64 = 1_000;

pub const MILLISECOND: Time = 1_000;
pub const SECOND: Time = 1_000_000;

pub fn from_seconds(seconds: f64) -> Time {
    (seconds * SECOND as f64) as Time
}

/// A time as reports show it, such as `1.250 s`.
pub fn shown(time: Time) -> String {
    format!("{:.3} s", in_seconds(time))
}

pub fn in_seconds(time: Time) -> f64 {
    time as f64 / SECOND as f64
}

/// A short time in the unit that suits it, such as `0.15 ms` or `2 s`.
pub fn in_unit(time: Time) -> String {
    if time < SECOND {
        format!("{} ms", time as f64 / MILLISECOND as f64)
    } else {
        format!("{} s", in_seconds(time))
    }
}
