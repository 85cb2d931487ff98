//! The strategies by which a seed chooses among the passes of a program's synchronisation points.
//!
//! The coverage run has counted the passes of each point, told apart by their callers. So a seed
//! can draw beforehand at which passes a thread stops, and only these instructions need a
//! breakpoint. The result is a plain list of preemptions, which a trace stores and shrinking
//! shortens.

use seedbed_supervisor::local::{SyncPoint, crate_of};
use seedbed_supervisor::{Preemption, Site, SiteKind};
use seedbed_support::small::SmallMap;

use super::random::Random;

/// The total weight below which an owner gains little from having few points.
const SMALL_OWNER: u64 = 200;

/// How a seed chooses the passes of one round, which is a call or the closure of a single node.
#[derive(Clone, Copy, PartialEq)]
pub enum Strategy {
    /// Up to three passes anywhere, as the priority change points of PCT.
    Pct,
    /// A chance at each sampled pass, which gives 4 to 32 preemptions.
    RandomWalk,
    /// Two to nine passes of points that use the same memory or follow each other. A race that
    /// needs two preemptions mostly needs both in one data structure.
    Neighbourhood,
    /// A pass of a point that few schedules reach, with the preemptions that have led there, and up
    /// to two passes of related points.
    RarePath,
}

/// The synchronisation points of a program, and how likely each is to be drawn.
#[derive(Default)]
pub struct SyncPoints {
    all: Vec<SyncPoint>,
    weights: Vec<u64>,
}

/// The crate, the package or else the file whose code synchronises at `site`; `None` if that is
/// only a language's runtime.
fn owner(site: &Site) -> Option<&str> {
    /// The function of the standard library into which rustc inlines the closure of a thread.
    const THREAD_BODY: &str = "::__rust_begin_short_backtrace";
    let function = if site.function.as_ref().is_some_and(|it| it.contains(THREAD_BODY)) {
        &site.file
    } else if site.is_in_runtime() {
        site.callers.first()?
    } else {
        site.function.as_ref().unwrap_or(&site.file)
    };
    crate_of(function).or(Some(function.split_once('.').map_or(&site.file, |(package, _)| package)))
}

/// The weight of `point`, one of `all`, among those of its owner.
///
/// A point weighs more if two threads use its memory, and if it is passed often. It weighs less in
/// a function of `Arc`, or in the setup of threads. Optimised code usually inlines the functions of
/// `Arc`, whose instructions then weigh like any others.
fn weight(point: &SyncPoint, all: &[SyncPoint]) -> u64 {
    /// The parts of Rust's standard library that count references and set threads up.
    const BOOKKEEPING: [&str; 5] = [
        "alloc::sync::",
        "std::sys::pal::",
        "std::sys::thread",
        "std::thread::id",
        "std::thread::lifecycle::spawn",
    ];
    let function = point.site.function.as_deref().unwrap_or_default().trim_start_matches('<');
    // A conflict with a plain store may only be due to the reuse of memory.
    let is_telling = |other: &SyncPoint| {
        other.is_synchronising || other.site.kind == SiteKind::Load && point.is_synchronising
    };
    let is_unlock = point.site.callers.iter().take(2).any(|name| name.contains("MutexGuard<"));
    let has_conflict = point.conflicts.iter().any(|index| is_telling(&all[*index]));
    let of_kind = if point.site.kind == SiteKind::AfterSystemCall {
        12
    } else if BOOKKEEPING.iter().any(|prefix| function.starts_with(prefix)) {
        1
    } else if has_conflict && (function.contains("Guard<") || is_unlock) {
        // A thread that is preempted with a lock mostly just blocks the others.
        4
    } else if has_conflict && (point.is_synchronising || point.site.kind == SiteKind::Load) {
        16
    } else if point.conflicts.is_empty() {
        2
    } else {
        4
    };
    of_kind * u64::from(point.passes.min(9) * 4).isqrt()
}

impl SyncPoints {
    /// Weighs `all` points. The share of an owner grows with the square root of its points, so that
    /// an executor does not drown the small crate that runs on it. A point in a function that a
    /// smaller crate calls directly weighs as one of that crate, since it ends a window there.
    pub fn new(all: Vec<SyncPoint>) -> SyncPoints {
        let mut totals = SmallMap::<_, u64>::new();
        for point in &all {
            *totals.entry(owner(&point.site)).or_default() += weight(point, &all);
        }
        let balanced = |point: &SyncPoint| {
            let owner = owner(&point.site);
            let caller = point.site.callers.get(usize::from(point.site.is_in_runtime()));
            let of_caller = caller.and_then(|it| totals.get(&Some(crate_of(it)?)));
            (if owner.is_some() { 4_000 } else { 2_000 }) * weight(point, &all)
                / (totals[&owner].min(*of_caller.unwrap_or(&u64::MAX)) + SMALL_OWNER).isqrt()
        };
        SyncPoints { weights: all.iter().map(balanced).collect(), all }
    }

    pub fn sites(&self) -> impl Iterator<Item = &Site> {
        self.all.iter().map(|point| &point.site)
    }

    /// Draws one of the points with these `indices` by its weight.
    fn draw_point(&self, indices: &[usize], random: &mut Random) -> Option<usize> {
        let mut rest = random.below(indices.iter().map(|index| self.weights[*index]).sum());
        indices.iter().copied().find(|index| {
            let is_drawn = rest < self.weights[*index];
            rest = rest.saturating_sub(self.weights[*index]);
            is_drawn
        })
    }

    /// Draws a pass of the point with `index`, and returns its causes too.
    fn draw_pass(&self, index: usize, random: &mut Random) -> (Preemption, &[Preemption]) {
        let SyncPoint { site, samples, .. } = &self.all[index];
        let sample = &samples[random.index(samples.len())];
        // A late sample stands for the passes before it.
        let earlier = if sample.skips > 8 && random.one_in(2) { sample.skips / 2 } else { 0 };
        let skips = sample.skips - random.below(earlier.into()) as u32;
        (Preemption::new(Some(site.clone()), skips, 0), &sample.causes)
    }

    /// Draws up to `size` points that are connected to the point `first`.
    fn draw_neighbourhood(&self, first: usize, size: usize, random: &mut Random) -> Vec<usize> {
        let mut members = vec![first];
        for _ in 0..4 * size {
            let point = &self.all[members[random.index(members.len())]];
            let related = if random.one_in(2) { &point.conflicts } else { &point.neighbours };
            let others = Vec::from_iter(related.iter().copied().filter(|it| !members.contains(it)));
            if let Some(other) = self.draw_point(&others, random)
                && members.len() < size
            {
                members.push(other);
            }
        }
        members
    }

    /// Draws the preemptions of one round, of which only the causes have delays yet.
    pub fn draw(&self, strategy: Strategy, random: &mut Random) -> Vec<Preemption> {
        let mut indices = Vec::from_iter(0..self.all.len());
        if strategy == Strategy::RarePath {
            let rounds = self.all.iter().map(|point| point.rounds).max().unwrap_or(0);
            let most = rounds.div_ceil(2 << random.index(3));
            let rare =
                Vec::from_iter(indices.iter().copied().filter(|it| self.all[*it].rounds <= most));
            indices = if rare.is_empty() { indices } else { rare };
        }
        let Some(first) = self.draw_point(&indices, random) else { return Vec::new() };
        let further = match strategy {
            Strategy::Pct => random.index(3),
            Strategy::RandomWalk => (4 << random.index(4)) - 1,
            Strategy::RarePath => {
                indices = self.draw_neighbourhood(first, 6, random);
                random.index(3)
            }
            Strategy::Neighbourhood => {
                let size = 4 << random.index(3);
                indices = self.draw_neighbourhood(first, size, random);
                1 + random.index(size / 2)
            }
        };
        let (preemption, causes) = self.draw_pass(first, random);
        let mut all = vec![preemption];
        // A point may be reached only after the preemptions that its coverage run had before it.
        if strategy == Strategy::RarePath || random.one_in(3) {
            all.extend_from_slice(causes);
        }
        all.extend(self.draw_passes(&indices, further, random));
        all
    }

    /// Draws `count` passes of the points with these `indices`.
    fn draw_passes(&self, indices: &[usize], count: usize, random: &mut Random) -> Vec<Preemption> {
        (0..count)
            .filter_map(|_| Some(self.draw_pass(self.draw_point(indices, random)?, random).0))
            .collect()
    }

    /// The points after the wake-ups that at least a quarter of the coverage runs have had.
    pub fn usual_wake_ups(&self) -> impl Iterator<Item = &Site> + Clone {
        let rounds = self.all.iter().map(|point| point.rounds).max().unwrap_or(0);
        let usual = self.all.iter().filter(move |it| it.follows_wake_up && 4 * it.rounds >= rounds);
        usual.map(|point| &point.site)
    }

    /// Draws a preemption after one in `odds` of the first wake-ups. Linux often lets a thread run
    /// at once that another one has woken or started.
    pub fn draw_after_wake_ups(&self, odds: u64, random: &mut Random) -> Vec<Preemption> {
        let mut all = Vec::new();
        for point in self.all.iter().filter(|point| point.follows_wake_up) {
            for skips in 0..point.passes.min(8) {
                if random.one_in(odds) {
                    all.push(Preemption::new(Some(point.site.clone()), skips, 0));
                }
            }
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_inlined_closure_of_a_thread_belongs_to_the_program() {
        let site = |function: &str| -> Site {
            let json = serde_json::json!({
                "address": 0, "code": 0, "file": "test", "offset": 0, "function": function,
                "kind": "atomic",
            });
            serde_json::from_value(json).unwrap()
        };
        assert_eq!(owner(&site("std::sys::backtrace::__rust_begin_short_backtrace")), Some("test"));
        assert_eq!(owner(&site("std::thread::park")), None);
    }
}
