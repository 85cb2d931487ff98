//! Tables that announce their growth. A hash table doubles in one step, and many tables of a search
//! do so at about the same time. A memory budget is kept only if it counts that in advance.

use std::collections::{HashMap, HashSet};
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The bytes of all announcements in this process.
static ANNOUNCED: AtomicU64 = AtomicU64::new(0);

/// A table with fewer entries announces nothing.
const SMALL: usize = 1 << 10;

/// The bytes that tables are about to allocate.
pub(super) fn announced() -> u64 {
    ANNOUNCED.load(Ordering::Relaxed) + replaced().iter().max().map_or(0, |bytes| *bytes as u64)
}

/// The size of each table that has announced a [`Replacement`].
fn replaced() -> MutexGuard<'static, Vec<usize>> {
    static REPLACED: Mutex<Vec<usize>> = Mutex::new(Vec::new());
    REPLACED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A table that a larger copy may replace at any time, for as long as this exists.
///
/// The old table is freed when all threads have let go of it, at the latest at the end of the
/// level. There are many such tables, so all their increases count, but of the old tables only the
/// largest.
pub struct Replacement {
    old: usize,
    _increase: Announcement,
}

impl Replacement {
    /// For a table of `old` bytes, and a copy of `new` bytes; `None` if the table is small.
    pub fn of(old: usize, new: usize) -> Option<Replacement> {
        (old >= SMALL * size_of::<u64>()).then(|| {
            replaced().push(old);
            let mut increase = Announcement::default();
            increase.set(new.saturating_sub(old));
            Replacement { old, _increase: increase }
        })
    }
}

impl Drop for Replacement {
    fn drop(&mut self) {
        let mut all = replaced();
        if let Some(place) = all.iter().position(|bytes| *bytes == self.old) {
            all.swap_remove(place);
        }
    }
}

/// The bytes that one table is about to allocate, for as long as this exists.
#[derive(Debug, Default)]
pub struct Announcement(u64);

impl Announcement {
    /// Replaces the number of bytes.
    #[inline]
    pub fn set(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.0, bytes as u64);
        if before != self.0 {
            ANNOUNCED.fetch_add(self.0.wrapping_sub(before), Ordering::Relaxed);
        }
    }
}

/// A copy of a table has announced nothing yet.
impl Clone for Announcement {
    fn clone(&self) -> Self {
        Announcement::default()
    }
}

impl Drop for Announcement {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// A hash table of the standard library.
pub trait HashTable {
    /// The size of an entry, in bytes.
    const ENTRY: usize;

    /// The number of its entries, and how many it can have before it grows.
    fn load(&self) -> (usize, usize);
}

impl<K, V, S> HashTable for HashMap<K, V, S> {
    const ENTRY: usize = size_of::<(K, V)>();

    fn load(&self) -> (usize, usize) {
        (self.len(), self.capacity())
    }
}

impl<K, S> HashTable for HashSet<K, S> {
    const ENTRY: usize = size_of::<K>();

    fn load(&self) -> (usize, usize) {
        (self.len(), self.capacity())
    }
}

/// A hash table that announces its growth once it is nearly full.
#[derive(Clone, Debug, Default)]
pub struct Announcing<T> {
    table: T,
    announcement: Announcement,
}

impl<T> Deref for Announcing<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        &self.table
    }
}

impl<T: HashTable> DerefMut for Announcing<T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        let (entries, capacity) = self.table.load();
        let is_nearly_full = entries >= SMALL && entries >= capacity - capacity / 8;
        // The next table has twice the buckets, of which an eighth stays empty, and a control byte
        // for each.
        self.announcement.set(if is_nearly_full { capacity / 7 * 16 * (T::ENTRY + 1) } else { 0 });
        &mut self.table
    }
}

impl<T: FromIterator<Entry>, Entry> FromIterator<Entry> for Announcing<T> {
    fn from_iter<I: IntoIterator<Item = Entry>>(entries: I) -> Self {
        Announcing { table: entries.into_iter().collect(), announcement: Announcement::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_announces_each_large_growth_before_it_happens() {
        let (mut table, mut growths) = (Announcing::<HashSet<u64>>::default(), 0);
        for number in 0..100_000 {
            let (capacity, announced) = (table.capacity(), table.announcement.0);
            table.insert(number);
            if table.capacity() > capacity && capacity > 2 * SMALL {
                assert!(announced as usize >= 8 * table.capacity(), "{announced} at {capacity}");
                growths += 1;
            }
        }
        assert_eq!((growths, table.announcement.0), (5, 0));
    }

    #[test]
    fn a_replacement_counts_its_increase_and_its_old_table_until_it_is_dropped() {
        assert!(Replacement::of(SMALL, 2 * SMALL).is_none());
        let old = 8 * SMALL + 1;
        let replacement = Replacement::of(old, old + 100).expect("the table is large");
        assert_eq!(replacement._increase.0, 100);
        assert!(replaced().contains(&old) && announced() > old as u64);
        drop(replacement);
        assert!(!replaced().contains(&old));
    }
}
