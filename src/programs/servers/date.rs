//! The date that the wall clocks of a cluster show when a run begins.

use std::fmt::{self, Display};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use toml::Value;

/// The date of the supervisor's clock, in seconds since 1970.
const DEFAULT: u64 = 1_700_000_000;
/// The beginning of the year 2100, in seconds since 1970.
const END: u64 = 4_102_444_800;

/// A time in UTC, in seconds since 1970.
#[derive(Clone, Copy)]
pub struct Date(u64);

impl Date {
    /// The date that the key `date` has, or else the default.
    pub fn of(key: Option<&Value>) -> Result<Date, String> {
        let text = match key {
            None => return Ok(Date(DEFAULT)),
            Some(Value::Datetime(date)) => date.to_string(),
            Some(other) => super::file::plain(other),
        };
        let parse = |suffix| humantime::parse_rfc3339_weak(&format!("{text}{suffix}")).ok();
        let date = parse("").or_else(|| parse("T00:00:00")).map(Date::from);
        date.filter(|date| date.0 < END).ok_or_else(|| {
            format!(
                "`date` must be like 2030-01-31 or 2030-01-31T12:00:00Z, and from 1970 to 2099, \
                 but is {text}"
            )
        })
    }

    /// The nanoseconds by which this date is ahead of the supervisor's clock.
    pub fn offset(self) -> i64 {
        (self.0.cast_signed() - DEFAULT.cast_signed()) * 1_000_000_000
    }
}

/// A time that is out of range gives a date that [`Date::of`] refuses.
impl From<SystemTime> for Date {
    fn from(time: SystemTime) -> Date {
        Date(time.duration_since(UNIX_EPOCH).map_or(END, |since| since.as_secs().min(END)))
    }
}

impl Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(self.0)).fmt(f)
    }
}
