//! The successor buffer of one thread, which has a batch for each shard of the store.

use std::sync::atomic::Ordering;
use std::time::Instant;

use crate::check::state::vector::hash_of;
use crate::check::store::{BATCH_BYTES_MAX, Batch, Discovery};

use super::discoveries::{CopiedBlock, Discoveries};
use super::worker::{Sink, Step};
use super::{Bfs, Found};

/// Collects the successors of one level and adds them to the store in batches.
pub(super) struct SuccessorBuffer<'a> {
    bfs: &'a Bfs,
    batches: Vec<Batch>,
    /// The index of the worker that fills this buffer.
    worker: usize,
    /// Whether states have sleep sets.
    has_sleep_sets: bool,
    /// The successors so far, modulo 2³², and those that were new if the search copies them.
    rank: u32,
    discoveries: Option<Discoveries>,
    pub found: Found,
    /// The transitions that are not yet in the shared count.
    pub transitions: usize,
    /// The size of the packed states since the limits were checked.
    bytes: usize,
    pub limits_checked_at: Instant,
}

impl<S: Step> Sink<S> for SuccessorBuffer<'_> {
    #[inline(always)]
    fn take(&mut self, packed: &[u8], step: S) {
        self.transitions += 1;
        self.push(packed, step);
    }
}

impl<'a> SuccessorBuffer<'a> {
    pub fn new(bfs: &'a Bfs, worker: usize) -> Self {
        let batches = std::iter::repeat_with(Batch::default).take(bfs.store.shards()).collect();
        SuccessorBuffer {
            bfs,
            batches,
            worker,
            has_sleep_sets: bfs.options.reduce.order(),
            rank: 0,
            discoveries: bfs.copies.as_ref().map(|_| Discoveries::default()),
            found: Found::default(),
            transitions: 0,
            bytes: 0,
            limits_checked_at: Instant::now(),
        }
    }

    /// Buffers a state, and counts no transition.
    #[inline(always)]
    pub fn push(&mut self, packed: &[u8], step: impl Step) {
        let hash = hash_of(packed);
        let shard = self.bfs.store.shard_of(hash);
        let batch = &mut self.batches[shard];
        batch.push(hash, packed, self.rank);
        self.rank = self.rank.wrapping_add(1);
        if self.has_sleep_sets {
            batch.push_sleep_set(step.asleep());
        }
        if batch.is_full() {
            self.flush(shard, true);
        }
        if step.is_candidate() {
            self.add_candidate(packed);
        }
    }

    #[cold]
    fn add_candidate(&mut self, packed: &[u8]) {
        self.found.ahead.push(packed.to_vec());
    }

    /// Adds a batch to its shard. With `may_wait`, that is left for later if the shard is locked.
    #[inline(never)]
    fn flush(&mut self, n: usize, may_wait: bool) {
        // Long states use up the memory in few transitions, so their size triggers a check too.
        if self.bytes + self.batches[n].bytes() >= BATCH_BYTES_MAX {
            self.check_limits();
        }
        let store = &self.bfs.store;
        let batch = &mut self.batches[n];
        if self.bfs.has_stopped() {
            // No state is stored beyond a limit.
            batch.clear();
            return;
        }
        let mut shard = match store.try_shard(n) {
            Some(shard) => shard,
            None if may_wait && batch.can_wait(store.shards()) => return,
            None => store.shard(n),
        };
        self.bytes += batch.bytes();
        let number = self.bfs.batches.fetch_add(1, Ordering::Relaxed);
        shard.insert_batch(batch, Discovery { worker: self.worker, batch: number });
        drop(shard);
        if let Some(discoveries) = &mut self.discoveries {
            discoveries.extend(batch);
        }
        batch.clear();
    }

    /// Updates the shared count, and checks the limits.
    pub fn check_limits(&mut self) {
        self.bytes = 0;
        self.limits_checked_at = Instant::now();
        self.bfs.count(std::mem::take(&mut self.transitions));
        self.bfs.progress.update(|| self.bfs.store.recent_usage().states as u64);
        crate::process::unoptimised::note_if_slow(&self.bfs.progress);
        if let Some(limit) = self.bfs.exceeded_limit() {
            self.bfs.stop_at(limit);
        }
    }

    /// Adds all remaining states to the store, and returns the findings.
    pub fn finish(mut self) -> Found {
        self.bfs.count(std::mem::take(&mut self.transitions));
        for shard in 0..self.batches.len() {
            if !self.batches[shard].is_empty() {
                self.flush(shard, false);
            }
        }
        if let Some((own, all)) = self.discoveries.zip(self.bfs.copies.as_ref()) {
            let block = |packed_states| CopiedBlock { worker: self.worker, packed_states };
            let blocks = own.into_blocks().into_iter().map(block);
            all.lock().expect("no thread panics with them").extend(blocks);
        }
        self.found
    }
}
