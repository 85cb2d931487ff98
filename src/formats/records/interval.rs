//! The times of a record: when its call was invoked, and when it returned.

use clojure_reader::edn::Edn;

use super::advice::unreadable;
use super::columns::{Cell, Columns, Row};
use super::fields::unit;
use super::proposals::{Cause, Detail};
use super::roles::Role;
use crate::edn::Form;
use crate::fractions::{self, Precision};
use crate::iso_time;

/// Times count in billionths, since some recorders write seconds with a fraction.
pub(super) const FINE: i128 = 1_000_000_000;

/// The return of a call that has none.
const NEVER: i128 = i64::MAX as i128 * FINE;

const RETURNS_TOO_EARLY: &str = "the call returns before it is invoked";

/// The forms that are accepted.
const TIMES: &str = "a number with all its digits, such as 1772359200.25, or a date such as \
                     2026-03-01T10:00:00.25Z";
const DURATIONS: &str = "one number, such as 62.5, which may end in ns, us, ms or s";

/// Reads the times of a history's records.
#[derive(Default)]
pub(super) struct Intervals {
    /// Whether the times so far were dates.
    has_dates: Option<bool>,
    /// Whether a duration and its call both had no unit.
    assumes_unit: bool,
    /// The columns of a call and its return, if only one of them has a unit.
    with_one_unit: Option<[usize; 2]>,
    /// The columns of a call and its return, if that is a whole number of a larger unit.
    with_coarse_return: Option<[usize; 2]>,
    /// The first line with a time or a duration such as `2E+03`.
    abbreviated: Option<usize>,
}

impl Intervals {
    /// The time of the call, and that of its `return` if it has one.
    pub fn read(
        &mut self,
        columns: &Columns<'_>,
        row: &Row,
    ) -> Result<(i128, Option<i128>), String> {
        let mut time = |role| {
            let text = row.get(role);
            let date = text.and_then(date);
            let time = date.map(|date| (date * FINE).min(NEVER)).or_else(|| number(text?));
            let time = time.ok_or_else(|| unreadable(role, "a time", TIMES, columns, row))?;
            if date.is_none() && text.is_some_and(omits_digits) {
                self.abbreviated.get_or_insert(row.line);
            }
            let is_set = role == Role::Call || time > 0 && time != NEVER;
            if is_set && *self.has_dates.get_or_insert(date.is_some()) != date.is_some() {
                return Err(iso_time::MIXED.to_owned());
            }
            Ok(time)
        };
        let invoked = time(Role::Call)?;
        if invoked.abs() >= NEVER {
            return Err("the time of the call has more than 63 bits".to_owned());
        }
        let returned = row.get(Role::Return).map(|_| time(Role::Return)).transpose()?;
        let returned = returned.filter(|time| *time != NEVER);
        let returned = returned.map(|time| self.in_unit_of_call(time, columns, row));
        let returned = returned.filter(|time| (*time > 0 || *time >= invoked) && *time != NEVER);
        if returned.is_some_and(|returned| returned < invoked) {
            return Err(RETURNS_TOO_EARLY.to_owned());
        }
        Ok((invoked, returned))
    }

    /// Converts the time of a record's `return`, if its unit differs from that of the call.
    fn in_unit_of_call(&mut self, time: i128, columns: &Columns<'_>, row: &Row) -> i128 {
        let both = row.cell(Role::Call).zip(row.cell(Role::Return));
        let Some((call, end)) = both.filter(|_| self.has_dates != Some(true)) else { return time };
        match (columns.all[call.column].unit, columns.all[end.column].unit) {
            (Some(of_call), Some(of_end)) if of_call != of_end => {
                if of_end > of_call && time % FINE == 0 {
                    self.with_coarse_return = Some([call.column, end.column]);
                }
                return (time * of_end / of_call).min(NEVER);
            }
            (Some(_), None) | (None, Some(_)) => {
                self.with_one_unit = Some([call.column, end.column]);
            }
            _ => (),
        }
        time
    }

    /// Notes on the units that were assumed.
    pub fn notes(&self, columns: &Columns<'_>) -> impl Iterator<Item = String> {
        let of_durations = "The durations are taken to have the unit of `call`. Otherwise give \
                            both units, as in `--fields call=start:s,duration=duration:ms`.";
        let of_returns = self.with_one_unit.map(|both| {
            let [call, end] = both.map(|column| &columns.all[column].path);
            format!(
                "`{call}` and `{end}` are taken to have the same unit. Otherwise give both units, \
                 as in `--fields call={call}:s,return={end}:ms`."
            )
        });
        let of_rounding = self.with_coarse_return.map(|both| {
            let [call, end] = both.map(|column| &columns.all[column].path);
            format!(
                "Warning: `{end}` has a larger unit than `{call}`. If it is rounded down, calls \
                 that overlap may seem ordered, and cause a false violation. Round it up, or \
                 record both in one unit."
            )
        });
        let of_exponents = self.abbreviated.map(on_omitted_digits);
        let of_durations = self.assumes_unit.then(|| of_durations.to_owned());
        of_durations.into_iter().chain(of_returns).chain(of_rounding).chain(of_exponents)
    }

    /// The time at which the `duration` of a record ends.
    pub fn end(&mut self, columns: &Columns<'_>, row: &Row, invoked: i128) -> Result<i128, String> {
        let no_duration = || unreadable(Role::Duration, "a duration", DURATIONS, columns, row);
        let (call, duration) =
            row.cell(Role::Call).zip(row.cell(Role::Duration)).ok_or_else(no_duration)?;
        let (length, own_unit) = with_unit(&duration.value).ok_or_else(no_duration)?;
        if length < 0 {
            return Err(RETURNS_TOO_EARLY.to_owned());
        }
        if omits_digits(&duration.value) {
            self.abbreviated.get_or_insert(row.line);
        }
        let units = [call, duration].map(|cell| columns.all[cell.column].unit);
        let without_unit = |role: Role, cell: &Cell| {
            let path = &columns.all[cell.column].path;
            let advice = columns.advise_with(Cause::AbsentUnit, role, path, Detail::OpenUnit);
            format!("the unit of `{path}` is not known: give it as in {advice}, or ns, us or s")
        };
        let of_call = if self.has_dates == Some(true) { Some(1) } else { units[0] };
        let length = match (of_call, own_unit.or(units[1])) {
            (Some(of_call), Some(of_duration)) => length * of_duration / of_call,
            (None, Some(_)) => return Err(without_unit(Role::Call, call)),
            (Some(_), None) => return Err(without_unit(Role::Duration, duration)),
            (None, None) => {
                self.assumes_unit = true;
                length
            }
        };
        Ok((invoked + length).min(NEVER))
    }
}

/// Whether a time or a duration is written like `2E+03` or `2E+03ms`.
pub(super) fn omits_digits(value: &Form) -> bool {
    let Form::String(text) = value else { return false };
    fractions::precision(text.trim_end_matches(char::is_alphabetic)) == Precision::Doubtful
}

/// The warning for the first line with such a value.
pub(super) fn on_omitted_digits(line: usize) -> String {
    format!(
        "Warning: a time with an exponent omits digits, first on line {line}. If it is rounded, \
         the order of calls may be lost, and the verdict wrong. Save all digits."
    )
}

fn date(value: &Form) -> Option<i128> {
    if let Form::String(text) = value { iso_time::nanoseconds(text) } else { None }
}

fn number(value: &Form) -> Option<i128> {
    let parts = match value {
        Form::Integer(number) => Some(i128::from(*number) * FINE),
        Form::String(text) if fractions::precision(text) == Precision::Lost => None,
        Form::String(text) => fractions::in_parts(text.trim(), FINE as u64),
        Form::Other(Edn::Double(number)) => fractions::in_parts(&number.0.to_string(), FINE as u64),
        Form::Other(Edn::Symbol(digits)) => fractions::in_parts(digits, FINE as u64),
        _ => None,
    };
    parts.map(|parts| parts.clamp(-NEVER, NEVER))
}

/// A number, and the nanoseconds of its unit if it is written like `1.5ms`.
fn with_unit(value: &Form) -> Option<(i128, Option<i128>)> {
    let Form::String(text) = value else { return Some((number(value)?, None)) };
    let digits = text.trim_end_matches(char::is_alphabetic);
    let name = &text[digits.len()..];
    let unit = if name.is_empty() { None } else { Some(unit(name)?) };
    Some((number(&Form::String(digits.to_owned()))?, unit))
}
