//! A hash table of numbers, for values that are kept elsewhere in the order of their numbers.

use std::hint::black_box;

/// No index has more entries.
pub const MOST: usize = 1 << 31;

/// A hash table of the numbers from 0 on. A slot is 0, or has a number plus one in its lower bits,
/// and bits of the hash in the others.
#[derive(Default)]
pub struct Index {
    slots: Vec<u32>,
    /// The lower bits.
    mask: u32,
    count: usize,
}

impl Index {
    #[inline]
    fn place(&self, hash: u64) -> usize {
        ((u128::from(hash) * self.slots.len() as u128) >> 64) as usize
    }

    /// Makes room for `more` further numbers. If the index has to grow, it takes `slots` slots for
    /// every four numbers. `hash` computes the hashes from the values, so the old slots go first.
    #[inline]
    pub fn reserve(&mut self, more: usize, slots: usize, hash: impl FnMut(usize) -> u64) {
        if (self.count + more) * 5 >= self.slots.len() * 4 {
            self.grow((self.count + more) * slots / 4 + 1, hash);
        }
    }

    #[cold]
    fn grow(&mut self, size: usize, mut hash: impl FnMut(usize) -> u64) {
        let count = std::mem::take(self).count;
        (self.slots, self.mask) = (vec![0; size], (size.next_power_of_two() - 1) as u32);
        for first in (0..count).step_by(64) {
            let hashes = Vec::from_iter((first..count.min(first + 64)).map(&mut hash));
            self.look_ahead(&hashes);
            for hash in hashes.into_iter() {
                _ = self.number(hash, |_| false);
            }
        }
    }

    /// Reads the slots of `hashes` at once, so that cache misses overlap.
    pub fn look_ahead(&self, hashes: &[u64]) {
        black_box(hashes.iter().fold(0, |all, hash| all ^ self.slots[self.place(*hash)]));
    }

    /// Forgets all numbers, and keeps the slots.
    pub fn clear(&mut self) {
        self.slots.fill(0);
        self.count = 0;
    }

    /// The number of a value, and whether it is new.
    #[inline]
    pub fn number(&mut self, hash: u64, is_it: impl Fn(usize) -> bool) -> (u32, bool) {
        let (mut place, tag) = (self.place(hash), hash as u32 & !self.mask);
        loop {
            let slot = self.slots[place];
            if slot == 0 {
                self.count += 1;
                self.slots[place] = tag | self.count as u32;
                return (self.count as u32 - 1, true);
            } else if slot & !self.mask == tag && is_it((slot & self.mask) as usize - 1) {
                return ((slot & self.mask) - 1, false);
            }
            place = if place + 1 == self.slots.len() { 0 } else { place + 1 };
        }
    }

    /// Whether the index is almost full: it grows at a load of 80 %.
    pub fn grows_soon(&self) -> bool {
        self.count * 10 >= self.slots.len() * 7
    }
}
