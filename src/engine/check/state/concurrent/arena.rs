//! A shared arena: slices that are allocated one after another, and found by a 32-bit position.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::chunks::{Chunks, new_chunk};

/// The size of a chunk in bytes, at most. Only a long slice gets a larger one.
const CHUNK_BYTES: usize = 1 << 14;

/// Where a slice is in an arena.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extent {
    /// The number of its chunk times the length of a usual chunk, plus its offset in the chunk.
    pub begin: u32,
    pub len: u32,
}

impl Extent {
    /// The extent in one word, to store it atomically. The default is 0.
    #[inline(always)]
    pub fn word(self) -> u64 {
        u64::from(self.len) << 32 | u64::from(self.begin)
    }

    #[inline(always)]
    pub fn from_word(word: u64) -> Extent {
        Extent { begin: word as u32, len: (word >> 32) as u32 }
    }
}

/// A handle of an arena. A slice never spans two chunks.
pub struct Arena<T> {
    chunks: Chunks<[T]>,
    /// The position of the next short slice. At the beginning of a chunk, it needs a new one.
    next: Arc<AtomicUsize>,
}

impl<T> Default for Arena<T> {
    fn default() -> Self {
        Arena { chunks: Chunks::default(), next: Arc::default() }
    }
}

impl<T> Clone for Arena<T> {
    fn clone(&self) -> Self {
        Arena { chunks: self.chunks.clone(), next: Arc::clone(&self.next) }
    }
}

impl<T: Default> Arena<T> {
    /// The number of entries in a usual chunk, which is a power of two.
    const LEN: usize = 1 << (CHUNK_BYTES / size_of::<T>()).ilog2();

    /// An allocated slice, or a part of one that begins among its first few entries.
    #[inline(always)]
    pub fn get(&self, Extent { begin, len }: Extent) -> &[T] {
        let (number, offset) = (begin as usize / Self::LEN, begin as usize % Self::LEN);
        let chunk = match self.chunks.known.get(number) {
            Some(chunk) => chunk,
            None => self.chunks.find(number).unwrap_or_default(),
        };
        &chunk[offset..offset + len as usize]
    }

    /// Makes this handle faster for the slices that other threads have allocated.
    #[inline]
    pub fn refresh(&mut self) {
        self.chunks.refresh();
    }

    /// Allocates a slice with an entry for each item, which `fill` writes into it.
    #[inline]
    pub fn push<I>(
        &mut self,
        items: impl ExactSizeIterator<Item = I>,
        fill: impl Fn(&T, I),
    ) -> Extent {
        let extent = self.allocate(items.len());
        self.get(extent).iter().zip(items).for_each(|(entry, item)| fill(entry, item));
        extent
    }

    /// Allocates a slice of default entries.
    fn allocate(&mut self, len: usize) -> Extent {
        if len == 0 {
            return Extent::default();
        }
        let after = |next: usize| {
            let offset = next % Self::LEN;
            (offset > 0 && offset + len <= Self::LEN).then_some(next + len)
        };
        let begin = match self.next.try_update(Ordering::AcqRel, Ordering::Acquire, after) {
            Ok(begin) => begin,
            // A long slice gets a chunk of its own, so that the rest of the current one is used.
            Err(_) if len > Self::LEN / 4 => self.chunks.add(new_chunk(len)) * Self::LEN,
            Err(_) => {
                let begin = self.chunks.add(new_chunk(Self::LEN)) * Self::LEN;
                self.next.store(begin + len, Ordering::Release);
                begin
            }
        };
        self.chunks.refresh();
        assert!(u32::try_from(begin + len).is_ok(), "an arena has fewer entries than positions");
        Extent { begin: begin as u32, len: len as u32 }
    }
}
