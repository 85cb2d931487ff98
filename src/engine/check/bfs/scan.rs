//! A scan of stored levels: their states are divided into pieces, which threads claim in order.

use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::check::threads::enough_for;

use super::{BYTES_PER_THREAD, Bfs};

/// Consecutive states of one level and one shard.
struct Piece {
    level: usize,
    shard: usize,
    positions: Range<usize>,
}

/// The pieces of some levels, level by level.
pub struct Scan<'a> {
    bfs: &'a Bfs,
    pieces: Vec<Piece>,
    /// The index of the first piece that no thread has claimed.
    next: AtomicUsize,
    /// The first level that is no longer needed.
    end: AtomicUsize,
}

impl Bfs {
    /// Begins a scan of some levels. It has no states if only their fingerprints are stored.
    pub(in crate::check) fn scan(&self, levels: Range<usize>) -> Scan<'_> {
        let shards = if self.options.fingerprints { 0 } else { self.store.shards() };
        let mut pieces = Vec::new();
        for (level, shard) in levels.flat_map(|level| (0..shards).map(move |it| (level, it))) {
            let whole = self.ends[level][shard]..self.ends[level + 1][shard];
            let ranges = self.store.shard(shard).pieces(whole).into_iter();
            pieces.extend(ranges.map(|positions| Piece { level, shard, positions }));
        }
        Scan { bfs: self, pieces, next: AtomicUsize::new(0), end: AtomicUsize::new(usize::MAX) }
    }
}

impl Scan<'_> {
    /// As many of the workers as this scan can keep busy.
    pub fn workers<'w, W>(&self, workers: &'w mut [W]) -> &'w mut [W] {
        let bytes = self.pieces.iter().map(|piece| piece.positions.len()).sum();
        enough_for(workers, bytes, BYTES_PER_THREAD)
    }

    /// The level and the packed states of the next piece, if there is one.
    pub fn claim(&self) -> Option<(usize, Vec<u8>)> {
        let Piece { level, shard, positions } =
            self.pieces.get(self.next.fetch_add(1, Ordering::Relaxed))?;
        (*level < self.end.load(Ordering::Relaxed)).then(|| {
            let shard = self.bfs.store.shard(*shard);
            (*level, shard.packed_states(positions.start, positions.end).into_owned())
        })
    }

    /// Hands out no further piece of this level or a later one.
    pub fn end_before(&self, level: usize) {
        self.end.fetch_min(level, Ordering::Relaxed);
    }
}
