//! Long faults, which outlast the timeouts of real programs.
//!
//! One seed in four prolongs one of its random faults. The further time is inserted into the load,
//! so the seed keeps all its other calls and faults.

use std::ops::RangeInclusive;

use super::period::{Period, PlannedFault};
use super::random::Random;
use super::settings::{Nemesis, Settings};
use super::time::{SECOND, Time};

/// The lengths of long faults.
pub const LENGTHS: RangeInclusive<Time> = 10 * SECOND..=120 * SECOND;

/// The most calls in the inserted time.
const CALLS_MAX: u64 = 4;

/// Whether `seed` has a long fault. Such a seed is even, because odd ones shorten some crashes.
fn has_long_fault(seed: u64) -> bool {
    seed % 4 == 2
}

/// Whether a request can wait for the end of a fault of this `kind`.
fn is_outage(kind: Nemesis) -> bool {
    kind.kills() || matches!(kind, Nemesis::Partition | Nemesis::Pause | Nemesis::Command)
}

/// Prolongs one of the `faults` of `seed`, if it has a long fault, and returns the inserted period.
/// That is an outage if the seed has any. Other faults end before the period, or begin after it.
pub fn prolong_one<F>(
    settings: &Settings,
    seed: u64,
    faults: &mut [PlannedFault<F>],
    kind_of: fn(&F) -> Nemesis,
) -> Period {
    if !settings.long_faults || !has_long_fault(seed) {
        return Period::default();
    }
    // The faults that hit several nodes together have the same key.
    let key = |it: &PlannedFault<F>| Some((kind_of(&it.fault), it.begin, it.end?));
    let mut candidates = Vec::from_iter(faults.iter().filter_map(key));
    candidates.dedup();
    if candidates.iter().any(|(kind, ..)| is_outage(*kind)) {
        candidates.retain(|(kind, ..)| is_outage(*kind));
    }
    let mut random = Random::new(seed, "long fault");
    let Some(&chosen @ (_, begin, start)) = candidates.get(random.index(candidates.len())) else {
        return Period::default();
    };
    let length = LENGTHS.start() + random.below(LENGTHS.end() - LENGTHS.start() + 1);
    let inserted = (begin + length).saturating_sub(start);
    for planned in faults {
        if planned.begin >= start {
            planned.begin += inserted;
        }
        let ends_later = planned.begin >= start || key(planned) == Some(chosen);
        planned.end =
            planned.end.map(|end| if ends_later { end + inserted } else { end.min(start) });
    }
    Period(start..start + inserted)
}

/// The length of the longest of `faults` that ends, if that is long. It counts up to 2 minutes.
pub fn longest<F>(faults: &[PlannedFault<F>]) -> Option<Time> {
    let longest = faults.iter().filter_map(|it| Some(it.end? - it.begin)).max()?;
    (longest >= *LENGTHS.start()).then(|| longest.min(*LENGTHS.end()))
}

/// The time of the call that follows one at `time`, usually after `gap`. The `inserted` period has
/// few calls, so that it is cheap.
pub fn next_call(Period(inserted): &Period, time: Time, gap: Time) -> Time {
    let usual = time.saturating_add(gap);
    let sparse = time + (inserted.end - inserted.start).div_ceil(CALLS_MAX);
    if inserted.contains(&time) { usual.max(sparse.min(inserted.end)) } else { usual }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::nemesis;

    #[test]
    fn one_seed_in_four_has_one_long_outage_with_few_calls() {
        let nemesis = vec![Nemesis::Loss, Nemesis::Partition, Nemesis::Crash, Nemesis::ClockSkew];
        let settings =
            Settings { nemesis, nemesis_interval: 1.0, long_faults: true, ..Settings::default() };
        let mut lengths = Vec::new();
        for seed in 0..400 {
            let mut faults = nemesis::faults(&settings, seed, 5 * SECOND);
            let inserted = prolong_one(&settings, seed, &mut faults, |it| it.kind(false));
            let duration = 5 * SECOND + inserted.length();
            assert!(faults.is_sorted_by_key(|it| it.begin));
            assert!(faults.iter().flat_map(PlannedFault::times).all(|time| time <= duration));
            faults.retain(|it| it.end > Some(it.begin + 2 * SECOND));
            faults.dedup_by_key(|it| (it.begin, it.end, it.fault.kind(false)));
            assert!(faults.len() <= 1 && faults.iter().all(|it| is_outage(it.fault.kind(false))));
            lengths.extend(faults.iter().map(|it| it.end.unwrap() - it.begin));
            let times =
                std::iter::successors(Some(0), |it| Some(next_call(&inserted, *it, 100_000)));
            assert!((50..=55).contains(&times.take_while(|time| *time < duration).count()));
        }
        lengths.sort_unstable();
        assert!(lengths.len() == 100 && lengths.iter().all(|it| LENGTHS.contains(it)));
        assert!(lengths[0] < 20 * SECOND && lengths[99] > 110 * SECOND);
    }
}
