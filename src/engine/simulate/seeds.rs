//! Runs the seeds of a simulation on several threads, and hands their results over in order.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

#[doc(hidden)]
pub use seedbed_support::parse::{ENDLESS, parse_open_seeds};
pub use seedbed_support::parse::{parse_duration, parse_seeds};

use crate::process::parallel::Pool;
use crate::process::{self, Progress};

use super::SimulateOptions;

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
    let run = |seed| {
        process::unoptimised::note_if_slow(&progress);
        one(seed)
    };
    pool.in_order(options.seeds.clone(), run, take);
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
