//! The limits of a symbolic search, its progress line, and when it collects garbage.
//!
//! Work is counted in visits of edges, so that no decision depends on a clock.

use std::sync::atomic::Ordering;

use crate::check::{CheckOptions, Stop};
use crate::process;

use super::halt::{Halt, MESSAGES_MAX, Obstacle};
use super::{Caches, Symbolic};

/// The work that takes about as long as one transition of the explicit search.
pub const WORK_PER_TRANSITION: u64 = 10;

/// The work that each state adds to an allowance. It is less than the explicit search would spend
/// on that state. Without clocks, many messages are dead, and so that search has far fewer states.
const WORK_PER_TIMED_STATE: u64 = 14;
const WORK_PER_UNTIMED_STATE: u64 = 1;

/// The work between two looks at the limits.
const WORK_PER_CHECK: u64 = 10_000;

/// Garbage is collected when the diagram has this many times the edges that the last collection has
/// kept, and at least `EDGES_MIN`.
const GROWTH: usize = 3;
const EDGES_MIN: usize = 1 << 21;

/// The most slots of a cache.
const CACHE_MAX: usize = 1 << 21;

/// Under a limit on memory, the garbage and each cache get less: one edge, and one slot, for so
/// many bytes of the limit.
const BYTES_PER_EDGE: u64 = 200;
const BYTES_PER_SLOT: u64 = 1_500;

/// The most edges. Their places have 32 bits, and one operation may add many.
const EDGES_MAX: usize = 3 << 30;

/// How much work a search may do before it gives way to the explicit search.
#[derive(Clone, Copy)]
pub struct Allowance {
    /// The work that it may do in any case. Each state that it finds adds some more.
    pub least: u64,
    /// The most work before all states are known. The world may be infinite.
    pub most: u64,
    /// Whether no explicit search looks for violations near the start, so that this one must.
    pub is_alone: bool,
}

impl Allowance {
    pub const UNLIMITED: Allowance = Allowance { least: u64::MAX, most: u64::MAX, is_alone: true };
}

/// The share of a limit on memory, if that is less than the usual number.
fn within_memory(options: CheckOptions, bytes_each: u64, usual: usize) -> usize {
    options.bytes_max.map_or(usual, |bytes| (bytes / bytes_each).clamp(1, usual as u64) as usize)
}

pub fn cache_max(options: CheckOptions) -> usize {
    within_memory(options, BYTES_PER_SLOT, CACHE_MAX)
}

impl Symbolic<'_> {
    /// Whether the search has not halted. Now and then, this looks at the limits.
    #[inline]
    pub(super) fn may_go_on(&mut self) -> bool {
        if self.diagram.work >= self.next_check && self.halt.is_none() {
            self.next_check = self.diagram.work + WORK_PER_CHECK;
            self.halt = self.exceeded_limit();
        }
        self.halt.is_none()
    }

    pub(super) fn check_limits(&mut self) -> Result<(), Halt> {
        self.may_go_on();
        self.halt.clone().map_or(Ok(()), Err)
    }

    #[cold]
    fn exceeded_limit(&self) -> Option<Halt> {
        let work = self.diagram.work;
        let states = self.states.saturating_add(self.states_in_progress);
        self.progress.at(states);
        let Allowance { least, most, .. } = self.allowance;
        let per_state =
            if self.instance.timed() { WORK_PER_TIMED_STATE } else { WORK_PER_UNTIMED_STATE };
        let mut earned = least.saturating_add(states.saturating_mul(per_state));
        // What follows the last state finds none, and needs work too.
        if self.is_exhausted {
            earned = earned.saturating_mul(2);
        }
        let is_spent = |limit: &usize| work / WORK_PER_TRANSITION >= *limit as u64;
        if self.encoding.links.longest > MESSAGES_MAX {
            Some(Obstacle::ManyMessages.into())
        } else if self.states == u64::MAX {
            Some(Obstacle::ManyStates.into())
        } else if self.evaluator.must_stop_merging() {
            Some(Halt::CannotMerge)
        } else if let Some(limit) = self.options.states_max.filter(is_spent) {
            Some(Halt::Stop(Stop::MaxStates(limit)))
        } else if work > earned || work > most && !self.is_exhausted {
            Some(Halt::Allowance)
        } else if self.diagram.len() > EDGES_MAX {
            Some(Halt::Stop(Stop::TablesFull))
        } else if self.is_cancelled.is_some_and(|flag| flag.load(Ordering::Relaxed)) {
            Some(Halt::Stop(Stop::Superseded))
        } else {
            let shortage = process::check_resources(self.options.bytes_max, 0).err();
            shortage.map(|shortage| Halt::Stop(shortage.into()))
        }
    }

    /// Fails if the search has halted. It may collect garbage, so all sets must be in regions.
    pub(super) fn between_keys(&mut self) -> Result<(), Halt> {
        self.diagram.work += 1;
        self.check_limits()?;
        let size = self.diagram.len() + self.caches.listed.len() + self.caches.offered.len();
        if size
            > within_memory(self.options, BYTES_PER_EDGE, EDGES_MIN).max(GROWTH * self.edges_kept)
        {
            self.caches = Caches::default();
            self.regions.collect_garbage(&mut self.diagram);
            self.edges_kept = self.diagram.len();
            process::measure_memory_anew();
        }
        Ok(())
    }
}
