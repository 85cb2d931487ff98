//! Runs the seeds of a simulation on several threads, and hands their results over in order.

use std::num::IntErrorKind;
use std::ops::{ControlFlow, Range};
use std::time::{Duration, Instant};

use crate::process::parallel::Pool;
use crate::process::{self, Progress};

use super::SimulateOptions;

/// The end of a range of seeds that only a budget of time limits.
#[doc(hidden)]
pub const ENDLESS: u64 = u64::MAX;

/// Parses a range of seeds: `A..B` (exclusive), `A..=B` (inclusive) or a single seed.
///
/// # Errors
/// If the text is malformed, or the range is empty or has more than 1,000,000,000 seeds.
pub fn parse_seeds(text: &str) -> Result<Range<u64>, String> {
    let number = |text: &str| match text.parse::<u64>() {
        Ok(seed) if seed < u64::MAX => Ok(seed),
        Err(wrong) if *wrong.kind() != IntErrorKind::PosOverflow => {
            Err(format!("`{text}` is not a seed: write 7, 0..100 or 0..=99"))
        }
        _ => Err(format!("{text} is too large: the last seed is {}", u64::MAX - 1)),
    };
    let (first, end) = match text.split_once("..") {
        None => (number(text)?, number(text)? + 1),
        Some((first, "")) if number(first).is_ok() => {
            return Err(format!("`{text}` has no end, which only `simulate --for` can do without"));
        }
        Some((first, last)) => match last.strip_prefix('=') {
            Some(last) => (number(first)?, number(last)? + 1),
            None => (number(first)?, number(last)?),
        },
    };
    if first >= end {
        return Err(format!("the range {first}..{end} is empty"));
    }
    if end - first > 1_000_000_000 {
        return Err("a range has at most 1,000,000,000 seeds".to_owned());
    }
    Ok(first..end)
}

/// Parses seeds like [`parse_seeds`], and also `A..` for all seeds from `A` on.
#[doc(hidden)]
pub fn parse_open_seeds(text: &str) -> Result<Range<u64>, String> {
    match text.strip_suffix("..").map(parse_seeds) {
        Some(Ok(first)) if !text.contains("...") && text.matches("..").count() == 1 => {
            Ok(first.start..ENDLESS)
        }
        _ => parse_seeds(text),
    }
}

/// Parses a duration with its unit, such as `500ms`, `60s`, `1.5m` or `8h`.
///
/// # Errors
/// If the text has no unit, or the duration is zero or longer than a year.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    const YEAR: f64 = 365.0 * 86_400.0;
    let text = text.trim();
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let malformed = || format!("`{text}` is not a duration: write 500ms, 60s, 10m or 8h");
    let number: f64 = number.trim().parse().map_err(|_| malformed())?;
    let seconds = number
        * match unit {
            "" => return Err(format!("`{text}` has no unit: write {text}s, {text}m or {text}h")),
            "ms" => 0.001,
            "s" => 1.0,
            "m" | "min" => 60.0,
            "h" => 3_600.0,
            "d" => 86_400.0,
            _ => return Err(malformed()),
        };
    if seconds <= 0.0 || seconds > YEAR {
        return Err(format!("`{text}` must be more than zero, and at most a year"));
    }
    Ok(Duration::from_secs_f64(seconds))
}

/// Runs `one` for the seeds, and passes the results to `take` in the order of the seeds, without a
/// gap. It ends early when `take` says so, after Ctrl-C, and when the budget of time is spent; the
/// first seed is run within any budget. Returns the reason if the result is incomplete.
pub(super) fn run_all<T: Send>(
    options: &SimulateOptions,
    budget: Option<Duration>,
    one: impl Fn(u64) -> T + Sync,
    take: impl FnMut(T) -> ControlFlow<()> + Send,
) -> Option<String> {
    let total = options.seeds.end.saturating_sub(options.seeds.start);
    let progress = match budget {
        Some(budget) => Progress::timed("seeds", budget, options.progress),
        None => Progress::start("seeds", Some(total), options.progress),
    };
    let deadline = budget.and_then(|budget| Instant::now().checked_add(budget));
    let pool = Pool { threads: options.jobs, deadline, progress: &progress };
    pool.in_order(options.seeds.clone(), one, take);
    process::interrupted().then(|| "it was interrupted".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_ranges_of_seeds_are_refused() {
        assert_eq!(["3..5", "3..=4", "3"].map(parse_seeds), [Ok(3..5), Ok(3..5), Ok(3..4)]);
        for invalid in ["", "..", "5..5", "5..3", "a..b", "-1..3", "0..99999999999", "1..2..3"] {
            assert!(parse_seeds(invalid).is_err(), "{invalid} was accepted");
            assert!(parse_open_seeds(invalid).is_err(), "{invalid} was accepted");
        }
        assert_eq!(parse_open_seeds("7.."), Ok(7..ENDLESS));
        assert!(parse_open_seeds("1..7..").is_err());
    }

    #[test]
    fn a_duration_has_a_unit() {
        let millis = |text| parse_duration(text).map(|duration| duration.as_millis());
        assert_eq!(
            ["250ms", "60s", "1.5m", "2 h"].map(millis),
            [250, 60_000, 90_000, 7_200_000].map(Ok)
        );
        assert_eq!(millis("60"), Err("`60` has no unit: write 60s, 60m or 60h".to_owned()));
        for invalid in ["", "s", "0s", "-1s", "1e99s", "infs", "NaN", "1m30s", "5 years", "400d"] {
            assert!(millis(invalid).is_err(), "{invalid} was accepted");
        }
    }
}
