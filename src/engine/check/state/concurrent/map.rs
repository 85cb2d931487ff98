//! A shared hash map, whose entries are numbered in the order of their insertion.

use std::hash::Hash;
use std::sync::OnceLock;

use crate::world::digest_of;

use super::array::SharedArray;
use super::index::SharedIndex;

type Entries<K, V> = SharedArray<OnceLock<(K, V)>>;

/// A handle of a map. A key keeps its first value.
pub struct SharedMap<K, V = ()> {
    index: SharedIndex,
    entries: Entries<K, V>,
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        SharedMap { index: SharedIndex::default(), entries: SharedArray::default() }
    }
}

impl<K, V> Clone for SharedMap<K, V> {
    fn clone(&self) -> Self {
        SharedMap { index: self.index.clone(), entries: self.entries.clone() }
    }
}

#[inline(always)]
fn entry_at<K, V>(entries: &Entries<K, V>, number: usize) -> &(K, V) {
    entries.entry(number).get().expect("an entry is stored before its number is known")
}

impl<K: Eq + Hash, V> SharedMap<K, V> {
    /// Makes this handle faster for the entries that other threads have added.
    #[inline]
    pub fn refresh(&mut self) {
        self.entries.refresh();
    }

    /// The key with a number.
    #[inline(always)]
    pub fn key(&self, number: usize) -> &K {
        &entry_at(&self.entries, number).0
    }

    /// The value with a number.
    #[inline(always)]
    pub fn value(&self, number: usize) -> &V {
        &entry_at(&self.entries, number).1
    }

    /// The number of a key, if it has one.
    #[inline]
    pub fn number(&mut self, key: &K) -> Option<usize> {
        self.index.find(digest_of(key), |number| entry_at(&self.entries, number).0 == *key)
    }

    /// The value of a key, if it has one.
    #[inline]
    pub fn get(&mut self, key: &K) -> Option<&V> {
        self.number(key).map(|number| self.value(number))
    }

    /// The number of a key. A new key gets the value that `find` computes, without any lock.
    #[inline]
    pub fn intern(&mut self, key: K, find: impl FnOnce() -> V) -> usize {
        self.number(&key).unwrap_or_else(|| self.insert(key, find()))
    }

    /// The value of a key, which `find` computes if it has none.
    #[inline]
    pub fn memoize(&mut self, key: K, find: impl FnOnce() -> V) -> &V {
        let number = self.intern(key, find);
        self.value(number)
    }

    /// Adds an entry, unless the key has one. Returns the number of the key.
    #[inline(never)]
    pub fn insert(&mut self, key: K, value: V) -> usize {
        let key_at = |number| &entry_at(&self.entries, number).0;
        let is_it = |number| *key_at(number) == key;
        let hash_of = |number| digest_of(key_at(number));
        self.index.find_or_reserve(digest_of(&key), &is_it, &hash_of).unwrap_or_else(|vacancy| {
            self.entries.fetch(vacancy.number()).get_or_init(|| (key, value));
            vacancy.publish()
        })
    }
}
