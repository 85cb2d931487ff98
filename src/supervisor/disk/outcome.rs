//! The crash outcomes of unsynced operations: what they are, and how a seed draws them for whole
//! operations. `writeback` draws them for sectors.

use std::ops::Range;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

pub(super) const SECTOR: u64 = 512;
/// The size of a page, in bytes.
pub(crate) const PAGE: u64 = 4096;

/// The most unsynced operations that a search singles out at one point.
const SINGLED_OUT_MAX: usize = 4;
/// The number of random power losses that a search tries at one point.
pub(super) const DRAWN: usize = 3;

/// What a power loss does to one unsynced operation.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum CrashOutcome {
    /// The operation has reached the disk.
    Kept,
    /// The operation is lost.
    Dropped,
    /// Only a part of a write has reached the disk.
    Torn {
        /// The byte ranges of the file that are written.
        pieces: Vec<Range<u64>>,
        /// The length that the file has at least.
        length: u64,
    },
}

/// A write to a file, which a power loss can tear.
pub(super) struct Write {
    /// The byte range of the file that is written.
    pub bytes: Range<u64>,
    pub extends_file: bool,
}

/// The random generator that draws the crash outcomes of one power loss.
pub(super) struct SeededRng(ChaCha8Rng);

/// An unsynced operation, as far as its crash outcome depends on it.
pub(super) enum Shape {
    /// An operation that is kept or lost as a whole.
    Atomic,
    Write(Write),
    /// A page that was written through a mapping. It is kept or lost as a whole, and in no order.
    Page,
}

/// Draws a crash outcome for each of `operations`, in their order. With `is_ordered`, only a prefix
/// of the operations survives, apart from pages.
pub(super) fn draw(seed: u64, is_ordered: bool, operations: &[Shape]) -> Vec<CrashOutcome> {
    let mut rng = SeededRng::new(seed);
    match rng.below(4) {
        0 => operations.iter().map(|_| CrashOutcome::Dropped).collect(),
        roll if roll == 1 || is_ordered => rng.prefix(operations, is_ordered),
        _ => operations.iter().map(|shape| rng.any(shape)).collect(),
    }
}

impl SeededRng {
    pub fn new(seed: u64) -> Self {
        SeededRng(ChaCha8Rng::seed_from_u64(seed))
    }

    /// Those of the operations with these `indices` that a search singles out.
    pub fn singled_out(&mut self, mut indices: Vec<usize>) -> Vec<usize> {
        while indices.len() > SINGLED_OUT_MAX {
            // Earlier points have had a chance at the older operations.
            indices.remove(self.index(indices.len() - 2));
        }
        indices
    }

    pub fn index(&mut self, bound: usize) -> usize {
        self.below(bound as u64) as usize
    }

    pub fn below(&mut self, bound: u64) -> u64 {
        self.0.next_u64() % bound
    }

    pub fn flip(&mut self) -> bool {
        self.below(2) == 0
    }

    fn kept_or_dropped(&mut self) -> CrashOutcome {
        if self.flip() { CrashOutcome::Kept } else { CrashOutcome::Dropped }
    }

    fn prefix(&mut self, operations: &[Shape], is_ordered: bool) -> Vec<CrashOutcome> {
        let kept = self.below(operations.len() as u64 + 1) as usize;
        let outcomes = operations.iter().enumerate().map(|(index, shape)| match shape {
            Shape::Page => self.kept_or_dropped(),
            _ if index < kept => CrashOutcome::Kept,
            Shape::Write(write) if index == kept && self.flip() => {
                let torn = if is_ordered { self.cut(write) } else { self.tear(write) };
                torn.unwrap_or(CrashOutcome::Dropped)
            }
            _ => CrashOutcome::Dropped,
        });
        outcomes.collect()
    }

    fn any(&mut self, shape: &Shape) -> CrashOutcome {
        let torn = match shape {
            Shape::Write(write) if self.below(3) == 0 => self.tear(write),
            _ => None,
        };
        torn.unwrap_or_else(|| self.kept_or_dropped())
    }

    /// A crash outcome that keeps only the first sectors of `write`; `None` if the write has one
    /// sector.
    fn cut(&mut self, write: &Write) -> Option<CrashOutcome> {
        let sectors = sectors(write);
        let count = sectors.end - sectors.start;
        let length = (count > 1).then(|| sectors.start + 1 + self.below(count - 1))? * SECTOR;
        Some(CrashOutcome::Torn { pieces: Vec::from_iter(Some(write.bytes.start..length)), length })
    }

    /// A crash outcome that cuts `write` short, or keeps some of its sectors. It is `None` if
    /// nothing of the write remains, so overwriting a single sector is atomic.
    fn tear(&mut self, write: &Write) -> Option<CrashOutcome> {
        if self.flip()
            && let Some(cut) = self.cut(write)
        {
            return Some(cut);
        }
        let (Range { start, end }, sectors) = (write.bytes.clone(), sectors(write));
        let lost = sectors.start + self.below(sectors.end - sectors.start);
        let kept = sectors.filter(|sector| *sector != lost && self.flip());
        let piece = |sector: u64| start.max(sector * SECTOR)..end.min((sector + 1) * SECTOR);
        let pieces = Vec::from_iter(kept.map(piece));
        (write.extends_file || !pieces.is_empty())
            .then_some(CrashOutcome::Torn { pieces, length: end })
    }
}

fn sectors(write: &Write) -> Range<u64> {
    write.bytes.start / SECTOR..write.bytes.end.div_ceil(SECTOR)
}

/// Draws whether a failed sync loses each of its `pages` pages. Half of such syncs lose all.
pub(super) fn lost_in_failed_sync(seed: u64, pages: usize) -> Vec<bool> {
    let mut rng = SeededRng::new(seed);
    let loses_all = rng.flip();
    (0..pages).map(|_| loses_all || rng.flip()).collect()
}
