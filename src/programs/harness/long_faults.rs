//! Long faults, which outlast the timeouts of real programs.
//!
//! One seed in four prolongs one of its random faults. The further time is inserted into the load,
//! so the seed keeps all its other calls and faults. These seeds take turns at what else happens in
//! that time.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use seedbed_support::sorting::CompactSort;
use serde::{Deserialize, Serialize};

use super::front_end::FrontEnd;
use super::period::{Period, PlannedFault};
use super::random::Random;
use super::settings::{Nemesis, Settings};
use super::time::{self, SECOND, Time};

/// The lengths of long faults.
pub const LENGTHS: RangeInclusive<Time> = 10 * SECOND..=120 * SECOND;

/// The number of further faults that overlap a long one, if any do.
const OVERLAPS: u64 = 6;

/// What happens during a long fault.
#[derive(Clone, Copy, PartialEq)]
enum Activity {
    /// Next to nothing happens, so that idle connections time out.
    Idle,
    /// The load goes on at a lower rate, so that backlogs grow. The long fault is the last outage
    /// that ends, since a later restart might mend what it has broken.
    Load,
    /// The load goes on at a lower rate, and faults of other kinds come and go.
    LoadAndFaults,
}

impl Activity {
    /// The activity during the long fault of `seed`, if it has one. Such a seed is even, because
    /// odd ones shorten some crashes.
    fn of(seed: u64) -> Option<Activity> {
        const TURNS: [Activity; 4] =
            [Activity::Idle, Activity::LoadAndFaults, Activity::Load, Activity::LoadAndFaults];
        if seed % 4 == 2 { Some(TURNS[(seed / 4 % 4) as usize]) } else { None }
    }

    /// The most calls in the inserted time. Those that fail there lower the availability.
    fn calls_max(self, settings: &Settings) -> u64 {
        if self == Activity::Idle || settings.availability > 0.0 { 4 } else { 40 }
    }
}

/// What a fault does, and where.
#[derive(Clone, Copy)]
pub struct Impact {
    pub kind: Nemesis,
    /// The node that the fault hits, unless it hits links, or only the run finds its target.
    pub node: Option<usize>,
}

impl Impact {
    /// Whether this fault may kill the process that the `other` one pauses, which then never wakes.
    fn may_kill_paused(self, other: Impact) -> bool {
        let are_apart = self.node.zip(other.node).is_some_and(|(one, other)| one != other);
        self.kind.kills() && other.kind == Nemesis::Pause && !are_apart
    }
}

/// What the faults that hit several nodes together have in common.
#[derive(Clone, Copy, PartialEq)]
struct Occurrence {
    kind: Nemesis,
    begin: Time,
    end: Time,
}

/// Prolongs one of the `faults` of `seed`, if it has a long fault, and returns the inserted period.
/// That is an outage if the seed has any. Other faults end before the period, or begin after it,
/// but some seeds repeat them within it. `impact_of` gives `None` for a fault that has no
/// duration, which is neither prolonged nor repeated.
pub fn prolong_one<F: Clone>(
    settings: &Settings,
    seed: u64,
    faults: &mut Vec<PlannedFault<F>>,
    impact_of: &dyn Fn(&F) -> Option<Impact>,
) -> Period {
    let Some(activity) = Activity::of(seed).filter(|_| settings.long_faults) else {
        return Period::default();
    };
    let kind_of = |fault: &F| impact_of(fault).map(|impact| impact.kind);
    let occurrence_of = |it: &PlannedFault<F>| {
        Some(Occurrence { kind: kind_of(&it.fault)?, begin: it.begin, end: it.end? })
    };
    let mut all = Vec::from_iter(faults.iter().filter_map(occurrence_of));
    all.dedup();
    let mut random = Random::new(seed, "long fault");
    let Some(chosen) = choose(&all, activity, &mut random) else { return Period::default() };
    let length = LENGTHS.start() + random.below(LENGTHS.end() - LENGTHS.start() + 1);
    let start = chosen.end;
    let inserted = (chosen.begin + length).saturating_sub(start);
    let mut overlaps = Vec::new();
    if activity == Activity::LoadAndFaults {
        // Two faults of one kind would hit more nodes than the test allows.
        let is_present = |kind: Nemesis| {
            let mut endless = faults.iter().filter(|it| it.end.is_none() && it.begin < start);
            kind == chosen.kind
                || kind.kills() && endless.any(|it| kind_of(&it.fault) == Some(kind))
        };
        all.retain(|it| !is_present(it.kind));
        let impacts_of = |occurrence: Occurrence| {
            let own = faults.iter().filter(move |it| occurrence_of(it) == Some(occurrence));
            own.filter_map(|it| Some((&it.fault, impact_of(&it.fault)?)))
        };
        for (original, period) in repetitions(&all, &Period(start..start + inserted), &mut random) {
            for (fault, impact) in impacts_of(original) {
                if impacts_of(chosen).any(|(_, long)| impact.may_kill_paused(long)) {
                    continue;
                }
                let fault = fault.clone();
                overlaps.push(PlannedFault { begin: period.start, end: Some(period.end), fault });
            }
        }
    }
    for planned in faults.iter_mut() {
        let ends_later = planned.begin >= start || occurrence_of(planned) == Some(chosen);
        if planned.begin >= start {
            planned.begin += inserted;
        }
        planned.end =
            planned.end.map(|end| if ends_later { end + inserted } else { end.min(start) });
    }
    faults.extend(overlaps);
    faults.compact_sort_by_key(|planned| planned.begin);
    Period(start..start + inserted)
}

/// Chooses the one among `all` faults that becomes long, with this `activity`.
fn choose(all: &[Occurrence], activity: Activity, random: &mut Random) -> Option<Occurrence> {
    let mut candidates = all.to_vec();
    let mut prefer = |is_better: &dyn Fn(&Occurrence) -> bool| {
        if candidates.iter().any(is_better) {
            candidates.retain(is_better);
        }
    };
    prefer(&|it| it.kind.is_outage());
    match activity {
        Activity::Idle => {}
        Activity::Load => {
            prefer(&|it| !all.iter().any(|later| later.kind.is_outage() && later.begin >= it.end));
        }
        // Further faults do little to a node that is down.
        Activity::LoadAndFaults => prefer(&|it| !it.kind.kills()),
    }
    candidates.get(random.index(candidates.len())).copied()
}

/// Draws some of `all` faults, each with a part of the `inserted` period in which it is repeated.
/// These parts don't overlap each other.
fn repetitions(
    all: &[Occurrence],
    inserted: &Period,
    random: &mut Random,
) -> Vec<(Occurrence, Range<Time>)> {
    let slot = inserted.length() / OVERLAPS;
    if all.is_empty() || slot < 2 {
        return Vec::new();
    }
    let draw = |number| {
        let original = all[random.index(all.len())];
        let length = (original.end - original.begin).min(slot / 2);
        let begin = inserted.0.start + number * slot + random.below(slot - length);
        (original, begin..begin + length)
    };
    (0..OVERLAPS).map(draw).collect()
}

/// The length of the longest of `faults` that ends, if that is long. It counts up to 2 minutes.
pub fn longest<F>(faults: &[PlannedFault<F>]) -> Option<Time> {
    let longest = faults.iter().filter_map(|it| Some(it.end? - it.begin)).max()?;
    (longest >= *LENGTHS.start()).then(|| longest.min(*LENGTHS.end()))
}

/// The time of the call of `seed` that follows one at `time`, usually after `gap`. The `inserted`
/// period has few calls, so that it is cheap.
pub fn next_call(
    settings: &Settings,
    seed: u64,
    Period(inserted): &Period,
    time: Time,
    gap: Time,
) -> Time {
    let usual = time.saturating_add(gap);
    let Some(activity) = Activity::of(seed).filter(|_| inserted.contains(&time)) else {
        return usual;
    };
    let sparse = time + (inserted.end - inserted.start).div_ceil(activity.calls_max(settings));
    usual.max(sparse.min(inserted.end))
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

    fn impact_of(fault: &nemesis::Fault) -> Option<Impact> {
        Some(Impact { kind: fault.kind(false), node: fault.node() })
    }

    #[test]
    fn during_a_long_pause_only_other_nodes_crash() {
        let nemesis = vec![Nemesis::Pause, Nemesis::Crash];
        let usual = Settings { node_count: 3, nemesis_interval: 1.0, ..Settings::default() };
        let settings = Settings { nemesis, long_faults: true, ..usual };
        let mut crashes = 0;
        for seed in (6..400).step_by(8) {
            let mut faults = nemesis::faults(&settings, seed, 5 * SECOND);
            let Period(inserted) = prolong_one(&settings, seed, &mut faults, &impact_of);
            let long = faults.iter().filter(|it| it.end == Some(inserted.end));
            let paused = Vec::from_iter(long.filter(|it| it.fault.kind(false) == Nemesis::Pause));
            for crash in faults.iter().filter(|it| inserted.contains(&it.begin)) {
                assert!(paused.iter().all(|it| it.fault.node() != crash.fault.node()), "{seed}");
                crashes += 1;
            }
        }
        assert!(crashes > 50, "{crashes}");
    }

    #[test]
    fn one_seed_in_four_has_one_long_outage_and_some_have_load_and_other_faults() {
        let nemesis = vec![Nemesis::Loss, Nemesis::Partition, Nemesis::Crash, Nemesis::ClockSkew];
        let settings =
            Settings { nemesis, nemesis_interval: 1.0, long_faults: true, ..Settings::default() };
        let mut lengths = Vec::new();
        let mut calls = BTreeMap::new();
        let mut overlapped = 0;
        for seed in 0..400 {
            let mut faults = nemesis::faults(&settings, seed, 5 * SECOND);
            let inserted = prolong_one(&settings, seed, &mut faults, &impact_of);
            let duration = 5 * SECOND + inserted.length();
            assert!(faults.is_sorted_by_key(|it| it.begin));
            assert!(faults.iter().flat_map(PlannedFault::times).all(|time| time <= duration));
            for (index, one) in faults.iter().enumerate() {
                let mut later = faults[index + 1..].iter().filter(|it| it.begin != one.begin);
                let kind = one.fault.kind(false);
                assert!(!later.any(|it| it.fault.kind(false) == kind && Some(it.begin) < one.end));
            }
            overlapped += u32::from(faults.iter().any(|it| inserted.0.contains(&it.begin)));
            faults.retain(|it| it.end > Some(it.begin + 2 * SECOND));
            faults.dedup_by_key(|it| (it.begin, it.end, it.fault.kind(false)));
            assert!(faults.len() <= 1 && faults.iter().all(|it| it.fault.kind(false).is_outage()));
            lengths.extend(faults.iter().map(|it| it.end.unwrap() - it.begin));
            let times = std::iter::successors(Some(0), |it| {
                Some(next_call(&settings, seed, &inserted, *it, 100_000))
            });
            let count = times.take_while(|time| *time < duration).count();
            *calls.entry(count / 10 * 10).or_insert(0) += 1;
        }
        assert_eq!(calls.remove(&50), Some(325));
        assert!(calls.keys().all(|count| (80..=90).contains(count)), "{calls:?}");
        assert_eq!(overlapped, 50);
        lengths.sort_unstable();
        assert!(lengths.len() == 100 && lengths.iter().all(|it| LENGTHS.contains(it)));
        assert!(lengths[0] < 20 * SECOND && lengths[99] > 110 * SECOND);
    }
}
