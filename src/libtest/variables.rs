//! What environment variables ask of a test: other seeds, a replay, or to keep a trace.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use seedbed_support::parse::{ENDLESS, parse_duration, parse_open_seeds};

/// The value of a variable, if it is set and not empty.
///
/// # Panics
/// If the value is malformed.
pub fn variable<T>(name: &str, parse: impl Fn(&str) -> Result<T, String>) -> Option<T> {
    let text = std::env::var(name).ok().filter(|text| !text.is_empty())?;
    Some(parse(&text).unwrap_or_else(|wrong| panic!("{name}={text}: {wrong}")))
}

/// What `SEEDBED_KEEP` asks for.
#[derive(PartialEq)]
pub enum Keep {
    Nothing,
    /// The trace of each failure.
    Failures,
    /// This trace, as one of the test that runs.
    File(PathBuf),
}

pub fn keep() -> Keep {
    let value = std::env::var_os("SEEDBED_KEEP").unwrap_or_default();
    match value.to_string_lossy().trim().to_lowercase().as_str() {
        "" | "0" | "false" | "no" => Keep::Nothing,
        "1" | "true" | "yes" => Keep::Failures,
        _ => Keep::File(value.into()),
    }
}

/// Whether `SEEDBED_STRICT=1` makes a regression trace fail that may no longer detect its bug.
///
/// # Panics
/// If the value is neither yes nor no.
pub fn is_strict() -> bool {
    let parse = |text: &str| match text.trim().to_lowercase().as_str() {
        "0" | "false" | "no" => Ok(false),
        "1" | "true" | "yes" => Ok(true),
        _ => Err("the value must be 1 or 0".to_owned()),
    };
    variable("SEEDBED_STRICT", parse).unwrap_or(false)
}

/// The file of `SEEDBED_REPLAY=FILE`.
pub fn replay() -> Option<PathBuf> {
    std::env::var_os("SEEDBED_REPLAY").filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// The seeds of `SEEDBED_SEED=7` or `SEEDBED_SEEDS=0..20000`.
///
/// # Panics
/// If these are no seeds, or nothing limits them.
pub fn seeds() -> Option<Range<u64>> {
    let parse = |text: &str| match parse_open_seeds(text)? {
        seeds if seeds.end == ENDLESS && budget().is_none() => {
            Err("a range without an end needs a budget of time: set SEEDBED_FOR".to_owned())
        }
        seeds => Ok(seeds),
    };
    ["SEEDBED_SEED", "SEEDBED_SEEDS"].into_iter().find_map(|name| variable(name, parse))
}

/// The time of `SEEDBED_FOR=10m`.
///
/// # Panics
/// If that is no duration.
pub fn budget() -> Option<Duration> {
    variable("SEEDBED_FOR", parse_duration)
}
