//! The values that options of several commands take.

use std::path::PathBuf;
use std::time::Duration;

pub use seedbed_support::parallel::cores;
use seedbed_support::parse::{parse_seeds, parse_time};

/// A number of threads.
pub fn threads(text: &str) -> Result<usize, String> {
    seedbed_support::parse::parse_threads(text)
}

/// Bytes. A number alone counts megabytes.
pub fn size(text: &str) -> Result<u64, String> {
    seedbed_support::parse::parse_size(text)
}

/// A number of bytes, or a size with its unit.
pub fn bytes(text: &str) -> Result<u64, String> {
    text.parse().or_else(|_| size(text))
}

/// A time, which may be zero. A number alone counts seconds.
pub fn time(text: &str) -> Result<Duration, String> {
    parse_time(text, Duration::from_secs(1))
}

/// The number of seeds in a range that begins at 0. A number alone is that number of seeds.
pub fn first_seeds(text: &str) -> Result<u64, String> {
    if let Ok(count) = text.parse() {
        return Ok(count);
    }
    let seeds = parse_seeds(text)?;
    if seeds.start != 0 {
        return Err("the range must begin at 0, as in 0..1000".to_owned());
    }
    Ok(seeds.end)
}

/// The file for a page. A page must not replace the trace that it shows.
pub fn page(text: &str) -> Result<PathBuf, String> {
    match text.ends_with(".json") {
        true => Err("a name that ends in .json is for a trace; end it in .html".to_owned()),
        false => Ok(PathBuf::from(text)),
    }
}

/// A node: 1 or n1.
pub fn node(text: &str) -> Result<usize, String> {
    text.trim_start_matches('n').parse().map_err(|_| "a node is a number, as in n1".to_owned())
}
