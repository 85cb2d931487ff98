//! The date that the wall clocks of simulated machines show when a run begins.

use std::fmt::{self, Display};
use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use toml::value::{Datetime, Offset};

/// The date of the supervisor's clock, in seconds since 1970.
const DEFAULT: u64 = 1_700_000_000;
/// The beginning of the year 2100, in seconds since 1970.
const END: u64 = 4_102_444_800;

const DAY: u64 = 86_400;

/// The year, the month and the number of each day from 1970 on. Up to [`END`], every fourth year is
/// a leap year.
fn days() -> impl Iterator<Item = (u16, u8, u8)> {
    (1970..=2100_u16).flat_map(|year| {
        let february = if year.is_multiple_of(4) { 29 } else { 28 };
        let months = (1..).zip([31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]);
        months.flat_map(move |(month, length)| (1..=length).map(move |day| (year, month, day)))
    })
}

/// The seconds since 1970 of a date in TOML's syntax. Without an offset, it is in UTC.
fn seconds_of(text: &str) -> Option<u64> {
    let Datetime { date, time, offset } = text.parse().ok()?;
    let date = date.map(|it| (it.year, it.month, it.day))?;
    let time = time.map_or([0; 3], |it| [it.hour, it.minute, it.second.unwrap_or(0)]);
    let within_day = time.into_iter().fold(0, |sum, part| 60 * sum + u64::from(part));
    let ahead = if let Some(Offset::Custom { minutes }) = offset { minutes } else { 0 };
    let local = DAY * days().position(|day| day == date)? as u64 + within_day;
    local.checked_sub_signed(60 * i64::from(ahead))
}

/// A time in UTC, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Date(u64);

impl Date {
    /// Reads a date. The error completes a sentence that begins with the name of the setting.
    pub fn parse(text: &str) -> Result<Date, String> {
        seconds_of(text).filter(|seconds| *seconds < END).map(Date).ok_or_else(|| {
            format!(
                "must be like 2030-01-31 or 2030-01-31T12:00:00Z, and from 1970 to 2099, but is \
                 {text}"
            )
        })
    }

    /// The seconds since 1970.
    pub fn seconds(self) -> u64 {
        self.0
    }

    /// The beginning of the next year, in seconds since 1970.
    pub fn next_new_year(self) -> u64 {
        let later = (0..).zip(days()).skip_while(|(number, _)| number * DAY <= self.0);
        let mut first_days = later.filter(|(_, (_, month, day))| (*month, *day) == (1, 1));
        first_days.next().map_or(END, |(number, _)| number * DAY)
    }

    /// The nanoseconds by which this date is ahead of the supervisor's clock.
    pub fn offset(self) -> i64 {
        (self.0.cast_signed() - DEFAULT.cast_signed()) * 1_000_000_000
    }
}

impl Default for Date {
    fn default() -> Date {
        Date(DEFAULT)
    }
}

impl From<Date> for String {
    fn from(date: Date) -> String {
        date.to_string()
    }
}

impl TryFrom<String> for Date {
    type Error = String;

    fn try_from(text: String) -> Result<Date, String> {
        Date::parse(&text).map_err(|reason| format!("the date {reason}"))
    }
}

/// A time that is out of range gives a date that [`Date::parse`] refuses.
impl From<SystemTime> for Date {
    fn from(time: SystemTime) -> Date {
        Date(time.duration_since(UNIX_EPOCH).map_or(END, |since| since.as_secs().min(END)))
    }
}

impl Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (year, month, day) = days().nth((self.0 / DAY) as usize).ok_or(fmt::Error)?;
        let hour = self.0 / 3_600 % 24;
        let minute = self.0 / 60 % 60;
        let second = self.0 % 60;
        write!(f, "{year}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}Z")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The numbers are those of GNU's `date -u -d TEXT +%s`.
    #[test]
    fn dates_are_read_and_printed() {
        for (text, seconds) in [
            ("1970-01-01", 0),
            ("2000-02-29T01:02:03Z", 951_786_123),
            ("2028-03-01T00:30:00+02:00", 1_835_476_200),
            ("2099-12-31T23:59:59", 4_102_444_799),
        ] {
            assert_eq!(seconds_of(text), Some(seconds));
            assert_eq!(seconds_of(&Date(seconds).to_string()), Some(seconds));
        }
        for text in ["1969-12-31", "2100-01-01", "2027-02-29", "12:00:00", "today"] {
            assert!(Date::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_next_year_begins_after_the_date() {
        for (date, new_year) in [
            ("2023-11-14T22:13:20Z", "2024-01-01"),
            ("2024-01-01", "2025-01-01"),
            ("2099-12-31", "2100-01-01"),
        ] {
            assert_eq!(Some(Date::parse(date).unwrap().next_new_year()), seconds_of(new_year));
        }
    }
}
