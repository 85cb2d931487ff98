//! A shared array that grows as its entries are needed, and memoization by ids in such an array.

use std::marker::PhantomData;
use std::sync::OnceLock;

use crate::check::state::ids::Id;

use super::chunks::{Chunks, new_chunk};

/// The entries of a chunk.
const LEN: usize = 1 << 9;

/// A handle of an array whose entries begin with their default.
pub struct SharedArray<T>(Chunks<[T; LEN]>);

impl<T> Default for SharedArray<T> {
    fn default() -> Self {
        SharedArray(Chunks::default())
    }
}

impl<T> Clone for SharedArray<T> {
    fn clone(&self) -> Self {
        SharedArray(self.0.clone())
    }
}

impl<T: Default> SharedArray<T> {
    /// The entry at an index, if this handle knows its chunk. This is the fastest look-up.
    #[inline(always)]
    pub fn peek(&self, index: usize) -> Option<&T> {
        Some(&self.0.known.get(index / LEN)?[index % LEN])
    }

    /// The entry at an index, up to which the array grows.
    #[inline(always)]
    pub fn entry(&self, index: usize) -> &T {
        self.peek(index).unwrap_or_else(|| self.unknown_entry(index))
    }

    /// Like [`SharedArray::entry`], but afterwards [`SharedArray::peek`] finds the entry, too.
    #[inline(always)]
    pub fn fetch(&mut self, index: usize) -> &T {
        if self.peek(index).is_none() {
            self.unknown_entry(index);
            self.0.refresh();
        }
        self.entry(index)
    }

    #[cold]
    #[inline(never)]
    fn unknown_entry(&self, index: usize) -> &T {
        let new = || new_chunk(LEN).try_into().unwrap_or_else(|_| unreachable!("it is that long"));
        let chunk = self.0.find(index / LEN).unwrap_or_else(|| {
            self.0.add_up_to(index / LEN, new);
            self.0.find(index / LEN).expect("it was added")
        });
        &chunk[index % LEN]
    }

    /// Makes this handle faster for the entries that were added since.
    #[inline]
    pub fn refresh(&mut self) {
        self.0.refresh();
    }
}

impl<T> SharedArray<OnceLock<T>> {
    /// The value at an index. `find` computes it if it is not set. Several threads may do so at the
    /// same time, and all of them get the first result.
    #[inline(always)]
    pub fn memoize(&mut self, index: usize, find: impl FnOnce() -> T) -> T
    where
        T: Copy,
    {
        #[cold]
        fn learn<T: Copy>(entry: &OnceLock<T>, find: impl FnOnce() -> T) -> T {
            entry.get().copied().unwrap_or_else(|| set(entry, find()))
        }
        #[inline(never)]
        fn set<T: Copy>(entry: &OnceLock<T>, value: T) -> T {
            *entry.get_or_init(|| value)
        }
        match self.peek(index).and_then(OnceLock::get) {
            Some(value) => *value,
            None => learn(self.fetch(index), find),
        }
    }
}

/// A handle of the results of a function, by one kind of id.
#[derive(Clone)]
pub struct SharedMemo<I, T> {
    known: SharedArray<OnceLock<T>>,
    key: PhantomData<I>,
}

impl<I, T> Default for SharedMemo<I, T> {
    fn default() -> Self {
        SharedMemo { known: SharedArray::default(), key: PhantomData }
    }
}

impl<I: Id, T: Copy> SharedMemo<I, T> {
    /// The result for an id, if it was computed and this handle knows its chunk.
    #[inline(always)]
    pub fn peek(&self, id: I) -> Option<&T> {
        self.known.peek(id.word() as usize)?.get()
    }

    /// The result for an id, if it was computed. Afterwards [`SharedMemo::peek`] finds it, too.
    #[inline]
    pub fn fetch(&mut self, id: I) -> Option<&T> {
        self.known.fetch(id.word() as usize).get()
    }

    /// The result for an id: see [`SharedArray::memoize`].
    #[inline(always)]
    pub fn memoize(&mut self, id: I, find: impl FnOnce() -> T) -> T {
        self.known.memoize(id.word() as usize, find)
    }
}
