//! The lines of `seeds.list`: `COMMAND => ALL; FIRST`.
//!
//! `ALL` is the result of the command, and `FIRST` that of its first seeds. `cargo test` repeats
//! only the first seeds, and `.ci/run` also repeats all. If any seed fails, one of the first
//! seeds must fail, too. A line without `FIRST` is always repeated as a whole.

use seedbed::scenario::AnyScenario;
use seedbed::testing::script::seeds_in_a_line;

use crate::common::updates;

/// Computes a line again, or a part of it, and returns the line as it should be.
pub type Repeat = fn(&[AnyScenario], &str) -> Result<String, String>;

/// Whether this build has the runner of a line.
pub fn can_repeat(line: &str) -> bool {
    cfg!(madsim) || !line.split(' ').any(|word| word == "runner=madsim")
}

pub fn repeat_all(catalogue: &[AnyScenario], line: &str) -> Result<String, String> {
    let (command, results) = line.split_once(" => ").unwrap_or((line, ""));
    // `repeat_first` tests this part, so it is computed here only if it is to be rewritten.
    let recorded_first = results.split_once("; ").map(|(_, first)| first).filter(|_| !updates());
    let all = seeds_in_a_line(catalogue, command)?;
    let (failed, runs) = counts(&all)?;
    for part in [4, 2] {
        let first = match recorded_first {
            Some(first) if counts(first)?.1 == runs.div_ceil(part) => first.to_owned(),
            _ => first_seeds(catalogue, command, runs.div_ceil(part))?,
        };
        if failed == 0 || counts(&first)?.0 > 0 {
            return Ok(format!("{command} => {all}; {first}"));
        }
    }
    Ok(format!("{command} => {all}"))
}

pub fn repeat_first(catalogue: &[AnyScenario], line: &str) -> Result<String, String> {
    let (command, results) = line.split_once(" => ").unwrap_or((line, ""));
    Ok(match results.split_once("; ") {
        Some((all, first)) => {
            format!("{command} => {all}; {}", first_seeds(catalogue, command, counts(first)?.1)?)
        }
        None => format!("{command} => {}", seeds_in_a_line(catalogue, command)?),
    })
}

/// The result of `command` with only the first `runs` of its seeds.
fn first_seeds(catalogue: &[AnyScenario], command: &str, runs: u64) -> Result<String, String> {
    let shortened = |word: &str| {
        let start: u64 = word.strip_prefix("seeds=")?.split_once("..")?.0.parse().ok()?;
        Some(format!("seeds={start}..{}", start + runs))
    };
    let words = command.split(' ').map(|word| shortened(word).unwrap_or_else(|| word.to_owned()));
    seeds_in_a_line(catalogue, &Vec::from_iter(words).join(" "))
}

/// The numbers in a result that begins like `3 of 40 fail`.
fn counts(result: &str) -> Result<(u64, u64), String> {
    let mut numbers = result.split(' ').flat_map(str::parse);
    numbers.next().zip(numbers.next()).ok_or_else(|| format!("`{result}` is no result of seeds"))
}
