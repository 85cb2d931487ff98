//! Ranges of seeds, shards, durations and sizes, as users write them.

use std::num::IntErrorKind;
use std::ops::Range;
use std::time::Duration;

use crate::shards::assigned_index;

/// The end of a range of seeds that only a budget of time limits.
pub const ENDLESS: u64 = u64::MAX;

const SHARDS_MAX: usize = 1_000_000;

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
pub fn parse_open_seeds(text: &str) -> Result<Range<u64>, String> {
    match text.strip_suffix("..").map(parse_seeds) {
        Some(Ok(first)) if !text.contains("...") && text.matches("..").count() == 1 => {
            Ok(first.start..ENDLESS)
        }
        _ => parse_seeds(text),
    }
}

/// Parses `I/N` into the index of a shard and the number of shards. With `N` alone, the index is
/// the one that Kubernetes or Slurm has assigned to this job.
///
/// # Errors
/// If the text is malformed, there is no such shard, or `N` stands alone outside of such a job.
pub fn parse_shard(text: &str) -> Result<(usize, usize), String> {
    let number = |text: &str| text.trim().parse().map_err(|_| format!("`{text}` is not a number"));
    let (index, count) = text.split_once('/').unzip();
    let index = index.map(number).transpose()?;
    let count = number(count.unwrap_or(text))?;
    let index = match index {
        Some(index) => index,
        None => assigned_index(count)?,
    };
    if count > SHARDS_MAX {
        return Err(format!("there are at most {SHARDS_MAX} shards"));
    } else if index >= count {
        return Err(format!("there is no shard {index} of {count}: shards are numbered from 0"));
    }
    Ok((index, count))
}

/// Parses a duration with its unit, such as `500ms`, `60s`, `1.5m` or `8h`.
///
/// # Errors
/// If the text has no unit, or the duration is zero or longer than a year.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    const YEAR: f64 = 365.0 * 86_400.0;
    let text = text.trim();
    let seconds = seconds_in(text)?;
    if seconds <= 0.0 || seconds > YEAR {
        return Err(format!("`{text}` must be more than zero, and at most a year"));
    }
    Ok(Duration::from_secs_f64(seconds))
}

/// Parses a time like [`parse_duration`], and also zero. A number alone counts `bare_unit`s.
///
/// # Errors
/// If the text is malformed, or the time is negative or longer than `u32::MAX` seconds.
pub fn parse_time(text: &str, bare_unit: Duration) -> Result<Duration, String> {
    let text = text.trim();
    let seconds = match text.parse::<f64>() {
        Ok(number) => number * bare_unit.as_secs_f64(),
        Err(_) => seconds_in(text)?,
    };
    if !(0.0..=f64::from(u32::MAX)).contains(&seconds) {
        return Err(format!("`{text}` must be from 0 to {} seconds", u32::MAX));
    }
    Ok(Duration::from_secs_f64(seconds))
}

/// The seconds in a number with a unit of time.
fn seconds_in(text: &str) -> Result<f64, String> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let malformed = || format!("`{text}` is not a duration: write 500ms, 60s, 10m or 8h");
    let number: f64 = number.trim().parse().map_err(|_| malformed())?;
    let seconds_per_unit = match unit {
        "" => return Err(format!("`{text}` has no unit: write {text}s, {text}m or {text}h")),
        "ms" => 0.001,
        "s" => 1.0,
        "m" | "min" => 60.0,
        "h" => 3_600.0,
        "d" => 86_400.0,
        _ => return Err(malformed()),
    };
    Ok(number * seconds_per_unit)
}

/// Parses a number of threads.
pub fn parse_threads(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(threads @ 1..=1024) => Ok(threads),
        _ => Err("the number must be from 1 to 1024".to_owned()),
    }
}

/// Parses a size, and returns its bytes. A number alone counts megabytes.
pub fn parse_size(text: &str) -> Result<u64, String> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let power = match unit.to_uppercase().trim_end_matches('B').trim_end_matches('I') {
        "K" => Some(10),
        "" if unit.is_empty() => Some(20),
        "M" => Some(20),
        "G" => Some(30),
        _ => None,
    };
    let number = number.trim().parse::<f64>().ok().filter(|number| *number > 0.0);
    let bytes = number.zip(power).map(|(number, power)| (number * f64::from(1 << power)) as u64);
    bytes.ok_or_else(|| "a size is a number with K, M or G, such as 500M".to_owned())
}
