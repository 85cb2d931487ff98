//! A lossy cache for the results of an operation on sets.

use std::hash::Hash;

use crate::world::digest_of;

const SLOTS_MIN: usize = 1 << 8;

/// A direct-mapped table: a key has one slot, and evicts what was there. A slot has the whole key,
/// so a collision only costs another computation.
pub struct Cache<K, V> {
    slots: Vec<Option<(K, V)>>,
    /// The number of insertions since the table last grew.
    insertions: usize,
}

impl<K, V> Default for Cache<K, V> {
    fn default() -> Self {
        Cache { slots: Vec::new(), insertions: 0 }
    }
}

impl<K: Copy + Eq + Hash, V: Copy> Cache<K, V> {
    #[inline]
    fn slot(&self, key: &K) -> usize {
        digest_of(key) as usize & self.slots.len().wrapping_sub(1)
    }

    #[inline]
    pub fn get(&self, key: K) -> Option<V> {
        let (stored, result) = (*self.slots.get(self.slot(&key))?)?;
        (stored == key).then_some(result)
    }

    /// Adds a result. After as many insertions as it has slots, the table doubles up to
    /// `slots_max`.
    #[inline]
    pub fn insert(&mut self, key: K, result: V, slots_max: usize) {
        self.insertions += 1;
        if self.insertions > self.slots.len() && self.slots.len() < slots_max {
            self.grow();
        }
        let slot = self.slot(&key);
        self.slots[slot] = Some((key, result));
    }

    /// An entry moves to one of two slots. It stays valid in the other, where no key finds it.
    #[cold]
    fn grow(&mut self) {
        self.insertions = 0;
        if self.slots.is_empty() {
            self.slots = vec![None; SLOTS_MIN];
        } else {
            self.slots.extend_from_within(..);
        }
    }
}
