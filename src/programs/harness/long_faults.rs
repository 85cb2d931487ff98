//! Long faults, which outlast the timeouts of real programs.
//!
//! One seed in four prolongs one of its random faults. The further time is inserted into the load,
//! so the seed keeps all its other calls and faults.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::front_end::FrontEnd;
use super::period::{Period, PlannedFault};
use super::random::Random;
use super::settings::{Nemesis, Settings};
use super::time::{self, SECOND, Time};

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
/// `kind_of` gives `None` for a fault that has no duration, which is never prolonged.
pub fn prolong_one<F>(
    settings: &Settings,
    seed: u64,
    faults: &mut [PlannedFault<F>],
    kind_of: &dyn Fn(&F) -> Option<Nemesis>,
) -> Period {
    if !settings.long_faults || !has_long_fault(seed) {
        return Period::default();
    }
    // The faults that hit several nodes together have the same key.
    let key = |it: &PlannedFault<F>| Some((kind_of(&it.fault)?, it.begin, it.end?));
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

/// For each kind of fault, the length of the longest one after which a call has succeeded.
#[derive(Default, Serialize, Deserialize)]
pub struct LongestFaults(BTreeMap<Nemesis, Time>);

impl LongestFaults {
    pub fn note(&mut self, kind: Nemesis, length: Time) {
        let longest = self.0.entry(kind).or_default();
        *longest = length.max(*longest);
    }

    pub fn add(&mut self, next: LongestFaults) {
        for (kind, length) in next.0 {
            self.note(kind, length);
        }
    }

    /// The length of the longest fault of any kind, or else 0.
    pub fn of_any_kind(&self) -> Time {
        self.0.values().copied().max().unwrap_or(0)
    }

    /// The line of a report that names the lengths, if there are several kinds.
    pub fn line(&self, front_end: FrontEnd) -> Option<String> {
        if self.0.len() < 2 {
            return None;
        }
        let lengths = (self.0.iter())
            .map(|(kind, length)| format!("{} {}", kind.name(front_end), time::shown(*length)));
        Some(format!("the longest of each kind: {}", Vec::from_iter(lengths).join(", ")))
    }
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
            let inserted = prolong_one(&settings, seed, &mut faults, &|it| Some(it.kind(false)));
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
