//! The breadth-first search of the compact engine, level by level, on any number of threads. It
//! searches our own worlds (`worker`) and stateright's actors (`crate::stateright`). Each brings
//! its own [`Worker`].
//!
//! A level is the same set of states in whatever order they are found, so neither counts nor paths
//! depend on the number of threads. States don't store how they were reached, and a level is just a
//! range of the store.

// This file has the levels. `expand` gives their states to each `worker`, whose successors reach
// the store through a `buffer`, which may copy its `discoveries`. `limits` and `audit` stop a
// search, and `paths` finds its traces by a `scan` of the stored levels.

mod audit;
mod buffer;
mod discoveries;
mod expand;
mod limits;
mod paths;
mod scan;
mod worker;

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use crate::check::Stop;
use crate::process::Progress;

use super::CheckOptions;
use super::store::{StorageMode, Store};
use audit::FULL_AUDIT_TRANSITIONS;
use buffer::SuccessorBuffer;
use discoveries::CopiedBlock;

pub use audit::All;
pub use expand::Block;
pub(super) use scan::Scan;
pub use worker::{Sink, Step, Worker};

/// A further thread is started only if each one gets packed states of this size, about 500 of them.
const BYTES_PER_THREAD: usize = 1 << 13;

/// The findings in one level.
#[derive(Debug, Default)]
pub struct Found {
    /// States of this level that may decide a property, with the property's number.
    pub here: Vec<(usize, Vec<u8>)>,
    /// States of the next level that may violate a property.
    pub ahead: Vec<Vec<u8>>,
}

impl Found {
    /// Adds the findings of other states.
    pub fn extend(&mut self, more: Found) {
        self.here.extend(more.here);
        self.ahead.extend(more.ahead);
    }
}

/// The counts of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Counts {
    /// Distinct states.
    pub states: usize,
    /// Transitions, including the initial states.
    pub transitions: usize,
}

/// The states of a running search, level by level.
pub struct Bfs {
    /// All states.
    pub store: Store,
    options: CheckOptions,
    progress: Progress,
    /// Where each level begins, and where the last one ends.
    ends: Vec<Vec<usize>>,
    /// The blocks of the next level, if they are copied.
    copies: Option<Mutex<Vec<CopiedBlock>>>,
    /// The transitions so far.
    transitions: AtomicUsize,
    /// The batches so far.
    batches: AtomicUsize,
    /// The counts before the last level was expanded.
    counts_before: Counts,
    /// Whether the last level was not expanded completely.
    is_cut: bool,
    /// The number of successors up to which every state is audited.
    full_audit_transitions: usize,
    stopped: AtomicBool,
    /// Set by another thread once the result is no longer needed.
    pub(super) is_cancelled: Option<Arc<AtomicBool>>,
    /// The limit because of which it stopped. Memory may be free again afterwards.
    reached_limit: OnceLock<Stop>,
    /// A difference between the cache and the interpreter, if there is one.
    audit_failure: Mutex<Option<Stop>>,
}

impl Bfs {
    /// Starts with the first level: the initial states.
    pub fn new(options: CheckOptions, starts: impl IntoIterator<Item = Vec<u8>>) -> Self {
        Bfs::with_storage(options, StorageMode::Whole, starts)
    }

    /// Starts a search from the initial states `starts`, and stores its states in `storage_mode`.
    fn with_storage(
        options: CheckOptions,
        storage_mode: StorageMode,
        starts: impl IntoIterator<Item = Vec<u8>>,
    ) -> Self {
        // A sleep set changes until its level ends, and a spilled search has no memory for copies.
        let is_spilling = matches!(storage_mode, StorageMode::Spilling(_));
        let is_copied = options.threads > 1 && !options.reduce.order() && !is_spilling;
        let store = Store::new(options.threads, options.fingerprints, storage_mode);
        let mut bfs = Bfs {
            ends: vec![store.ends()],
            store,
            options,
            progress: Progress::start("states", None, options.progress),
            copies: is_copied.then(Mutex::default),
            transitions: AtomicUsize::new(0),
            batches: AtomicUsize::new(0),
            counts_before: Counts::default(),
            is_cut: false,
            full_audit_transitions: FULL_AUDIT_TRANSITIONS,
            stopped: AtomicBool::new(false),
            is_cancelled: None,
            reached_limit: OnceLock::new(),
            audit_failure: Mutex::default(),
        };
        let mut buffer = SuccessorBuffer::new(&bfs, 0);
        for packed in starts {
            buffer.take(&packed, ());
        }
        buffer.finish();
        bfs.end_level();
        bfs.next_level();
        bfs
    }

    /// Forgets all states, and starts with these. What was audited still counts.
    pub fn begin(
        &mut self,
        options: CheckOptions,
        storage_mode: StorageMode,
        starts: impl IntoIterator<Item = Vec<u8>>,
    ) {
        let full_audit_transitions =
            self.full_audit_transitions.saturating_sub(self.running_counts().transitions);
        *self = Bfs { full_audit_transitions, ..Bfs::with_storage(options, storage_mode, starts) };
    }

    /// Starts the next level with the new states.
    pub fn next_level(&mut self) {
        self.store.discard_before(self.ends.last().expect("there is a level"));
        self.ends.push(self.store.ends());
        self.counts_before = self.running_counts();
    }

    /// The counts so far, with those of a level that is not whole.
    pub fn running_counts(&self) -> Counts {
        let transitions = self.transitions.load(Ordering::Relaxed);
        Counts { states: self.store.states(), transitions }
    }

    /// The counts. If a limit stopped the search, the successors of the last level don't count.
    pub fn counts(&self) -> Counts {
        if self.is_cut { self.counts_before } else { self.running_counts() }
    }

    /// The number of levels.
    pub fn depth(&self) -> usize {
        self.ends.len() - 1
    }

    /// Whether the last level is not to be expanded.
    pub fn is_too_deep(&self) -> bool {
        self.options.depth_max.is_some_and(|deepest| self.depth() >= deepest)
    }

    /// Whether the last level led to no new states.
    pub fn is_done(&self) -> bool {
        self.ends.last() == Some(&self.store.ends())
    }

    /// Says that all successors of the last level are added.
    pub fn end_level(&self) {
        if !self.has_stopped() {
            self.store.settle();
        }
        if let Some(failure) = self.store.failure() {
            self.stop_at(Stop::Io(failure));
        }
    }

    /// Adds states to the next level that were found elsewhere. They count as no transitions.
    pub fn add(&self, each: impl FnOnce(&mut dyn FnMut(&[u8]))) {
        let mut buffer = SuccessorBuffer::new(self, 0);
        each(&mut |packed| buffer.push(packed, ()));
        buffer.check_limits();
        buffer.finish();
    }

    /// Counts transitions whose states are kept elsewhere.
    pub fn count(&self, transitions: usize) {
        self.transitions.fetch_add(transitions, Ordering::Relaxed);
    }

    /// The packed states that the last level has led to, in pieces of up to `blocks` blocks.
    pub fn newest(&self, blocks: usize) -> impl Iterator<Item = Vec<u8>> {
        (0..self.store.shards()).flat_map(move |shard| {
            let bounds = self.store.shard(shard).frontier_bounds(blocks);
            (1..bounds.len()).map(move |n| {
                self.store.shard(shard).packed_states(bounds[n - 1], bounds[n]).to_vec()
            })
        })
    }

    /// The packed states of a level in one string for each shard, if they are still stored.
    pub fn level(&self, n: usize) -> impl Iterator<Item = Vec<u8>> {
        let shards = if self.options.fingerprints { 0 } else { self.store.shards() };
        (0..shards).map(move |shard| {
            let (begin, end) = (self.ends[n][shard], self.ends[n + 1][shard]);
            self.store.shard(shard).packed_states(begin, end).into_owned()
        })
    }
}

/// The probability that two of `states` states have the same fingerprint of 64 bits.
pub fn omission(states: usize) -> f64 {
    let states = states as f64;
    (states * states / 2.0 / 2.0_f64.powi(64)).min(1.0)
}
