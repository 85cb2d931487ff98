//! Interning of values: equal values get equal ids. The ids depend on the order of insertion, so no
//! output and no decision may depend on them.

use std::hash::{Hash, Hasher};

use crate::memory_limit;

/// Mixes a word into a hash.
#[inline]
pub fn mix(hash: u64, word: u64) -> u64 {
    let mixed = (hash ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    mixed ^ (mixed >> 29)
}

/// Values, numbered from 0 in the order in which they are added.
#[derive(Clone, Debug)]
pub struct Interner<T> {
    /// The values by their numbers.
    pub values: Vec<T>,
    /// A hash table with open addressing: half of the hash, and the number plus one; 0 is empty.
    table: Vec<(u32, u32)>,
    /// The approximate size of the values in bytes, including the memory they own.
    pub bytes: usize,
}

impl<T: Eq + Hash> Interner<T> {
    /// An empty interner with a table for `room` values.
    pub fn new(room: usize) -> Self {
        let table = vec![(0, 0); (2 * room).next_power_of_two().max(16)];
        Interner { values: Vec::new(), table, bytes: 0 }
    }

    /// The number of a value, which is added if it is new.
    pub fn id(&mut self, value: T) -> u32 {
        let mixed = mixed(&value);
        let hash = (mixed.hash >> 32) as u32;
        let place = match self.look(hash, &value) {
            Ok(id) => return id,
            Err(place) => place,
        };
        self.bytes += size_of::<T>() + 2 * mixed.bytes + 16;
        self.values.push(value);
        self.table[place] = (hash, self.values.len() as u32);
        if memory_limit::doubles(self.values.len(), &self.table) {
            grow(&mut self.table);
        }
        self.values.len() as u32 - 1
    }

    /// The number of a value, if it was added.
    pub fn find(&self, value: &T) -> Option<u32> {
        self.look((mixed(value).hash >> 32) as u32, value).ok()
    }

    /// The number of a value, or the table index where it would be inserted.
    fn look(&self, hash: u32, value: &T) -> Result<u32, usize> {
        let mask = self.table.len() - 1;
        let mut place = hash as usize & mask;
        loop {
            match self.table[place] {
                (_, 0) => return Err(place),
                (other, id) if other == hash && self.values[id as usize - 1] == *value => {
                    return Ok(id - 1);
                }
                _ => place = (place + 1) & mask,
            }
        }
    }
}

fn grow(table: &mut Vec<(u32, u32)>) {
    let larger = vec![(0, 0); table.len() * 2];
    let mask = larger.len() - 1;
    for (hash, id) in std::mem::replace(table, larger) {
        if id != 0 {
            let mut place = hash as usize & mask;
            while table[place].1 != 0 {
                place = (place + 1) & mask;
            }
            table[place] = (hash, id);
        }
    }
}

fn mixed(value: &impl Hash) -> Mix {
    let mut hasher = Mix::default();
    value.hash(&mut hasher);
    hasher
}

/// A fast hash. Collisions only cost time, since the caller compares the values.
#[derive(Debug, Default)]
pub struct Mix {
    hash: u64,
    /// The number of hashed bytes.
    bytes: usize,
}

impl Hasher for Mix {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.write_u64(u64::from_le_bytes(*word));
        }
        rest.iter().for_each(|byte| self.write_u8(*byte));
    }

    #[inline]
    fn write_u64(&mut self, word: u64) {
        self.hash = mix(self.hash, word);
        self.bytes += 8;
    }

    #[inline]
    fn write_u8(&mut self, byte: u8) {
        self.hash = mix(self.hash, byte.into());
        self.bytes += 1;
    }

    #[inline]
    fn write_u32(&mut self, word: u32) {
        self.write_u64(word.into());
    }

    #[inline]
    fn write_usize(&mut self, word: usize) {
        self.write_u64(word as u64);
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.hash
    }
}
