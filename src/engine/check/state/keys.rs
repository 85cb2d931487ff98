//! A table of keys of any length, for caches. It stores each key whole, so no two are confused.

use std::hash::{Hash, Hasher};

use crate::process::bytes_to_double;

use super::index::Index;
use super::vector::hash_of;

/// A short byte string that identifies some values.
///
/// Values are written by their `Hash`, each integer in LEB128. A derived `Hash` writes every field,
/// and the length before a list, so different values of one type have different keys.
#[derive(Default)]
pub struct Key(Vec<u8>);

impl Key {
    /// Begins another key with this value.
    #[inline]
    pub fn begin(&mut self, value: impl Hash) {
        self.0.clear();
        self.push(value);
    }

    #[inline]
    pub fn push(&mut self, value: impl Hash) {
        value.hash(self);
    }

    #[inline]
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }
}

impl Hasher for Key {
    fn finish(&self) -> u64 {
        hash_of(&self.0)
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    #[inline]
    fn write_u8(&mut self, number: u8) {
        self.0.push(number);
    }

    #[inline]
    fn write_u32(&mut self, number: u32) {
        self.write_u64(number.into());
    }

    #[inline]
    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    #[inline]
    fn write_u64(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.0.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.0.push(number as u8);
    }
}

/// Distinct byte strings, each with a value. They are numbered from 0 in the order of insertion.
pub struct KeyTable<V> {
    /// All keys, one after another.
    bytes: Vec<u8>,
    /// Where each key ends, and its value.
    entries: Vec<(usize, V)>,
    index: Index,
}

impl<V> Default for KeyTable<V> {
    fn default() -> Self {
        KeyTable { bytes: Vec::new(), entries: Vec::new(), index: Index::default() }
    }
}

impl<V> KeyTable<V> {
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// The number of a key. A new key gets the value that `value` returns.
    #[inline]
    pub fn intern(&mut self, key: &[u8], value: impl FnOnce() -> V) -> usize {
        self.intern_hashed(key, hash_of(key), value)
    }

    /// Like [`KeyTable::intern`], for a key whose [`hash_of`] is known.
    #[inline]
    pub fn intern_hashed(&mut self, key: &[u8], hash: u64, value: impl FnOnce() -> V) -> usize {
        let KeyTable { bytes, entries, index } = self;
        index.reserve(1, 10, |number| hash_of(key_at(bytes, entries, number)));
        let (number, is_new) = index.number(hash, |number| key_at(bytes, entries, number) == key);
        if is_new {
            bytes.extend_from_slice(key);
            entries.push((bytes.len(), value()));
        }
        number as usize
    }

    #[inline]
    pub fn key(&self, number: usize) -> &[u8] {
        key_at(&self.bytes, &self.entries, number)
    }

    #[inline]
    pub fn value(&self, number: usize) -> &V {
        &self.entries[number].1
    }

    #[inline]
    pub fn value_mut(&mut self, number: usize) -> &mut V {
        &mut self.entries[number].1
    }

    /// Removes all keys, and keeps the memory.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.entries.clear();
        self.index.clear();
    }

    /// The memory of the keys and values.
    pub fn bytes_used(&self) -> u64 {
        (self.bytes.len() + size_of_val(self.entries.as_slice())) as u64
    }

    /// The memory that the next growth needs, if that comes soon.
    pub fn bytes_ahead(&self) -> u64 {
        let keys = bytes_to_double::<u8>(self.bytes.len(), self.bytes.capacity());
        keys.max(bytes_to_double::<(usize, V)>(self.len(), self.entries.capacity()))
    }
}

#[inline]
fn key_at<'a, V>(bytes: &'a [u8], entries: &[(usize, V)], number: usize) -> &'a [u8] {
    let begin = if number == 0 { 0 } else { entries[number - 1].0 };
    &bytes[begin..entries[number].0]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_values_have_different_keys_and_keep_their_numbers() {
        let numbers = [0_u32, 1, 127, 128, 129, 1 << 14, u32::MAX];
        let lists = numbers.into_iter().flat_map(|n| [vec![], vec![n], vec![n, 0]].map(|l| (n, l)));
        let values = Vec::from_iter(lists.flat_map(|it| numbers.map(|n| (it.clone(), n))));
        let (mut table, mut key) = (KeyTable::default(), Key::default());
        for (number, value) in values.iter().enumerate() {
            key.begin(value);
            assert_eq!(table.intern(key.bytes(), || number), number, "{value:?}");
        }
        for (number, value) in values.iter().enumerate() {
            key.begin(value);
            assert_eq!(*table.value(number), number);
            assert_eq!(table.intern(key.bytes(), || unreachable!()), *table.value(number));
        }
        table.clear();
        assert_eq!((table.len(), table.intern(key.bytes(), || 0), table.len()), (0, 0, 1));
    }
}
