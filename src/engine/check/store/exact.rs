//! The exact table: all packed states in one string, in the order of discovery, and a hash table of
//! where they begin. A packed state determines its own end, so nothing else is stored.
//!
//! A slot is 0 if it is empty. Otherwise it has two fields:
//!
//! ```text
//!  63          36 35                0
//! |     tag      |     begin + 1     |
//! ```
//!
//! - `begin` is the offset of the state in the string. The 1 keeps a used slot from being 0.
//! - `tag` is the lowest 28 bits of the state's hash. It avoids most comparisons, but only a full
//!   comparison decides, so no state is lost to a collision. It is also where the state's probe
//!   sequence begins, so the table grows without reading a state, up to 2^28 slots.
//!
//! Each state in the string has exactly one slot.

use std::hint::{black_box, select_unpredictable};

use crate::check::state::vector::SHORT;

use super::batch::{Batch, append};
use super::frontier::Frontier;
use super::huge_pages::Slots;
use super::probing;

/// The width of the field `begin + 1`, which addresses 64 GiB.
const BEGIN_BITS: u32 = 36;
const BEGIN_MASK: u64 = (1 << BEGIN_BITS) - 1;

/// The bits of a hash that are its tag.
const TAG_MASK: u64 = (1 << (u64::BITS - BEGIN_BITS)) - 1;

/// A table counts as full when it has room for fewer states than this, because the limits are only
/// checked from time to time.
const HEADROOM_STATES: usize = 1 << 22;

/// The result of a look-up.
enum Probe {
    /// The state is stored, and begins at this offset.
    Found { begin: usize },
    /// The state is new, and belongs into the slot with this index.
    Vacant { index: usize },
}

#[derive(Default)]
pub struct ExactTable {
    slots: Slots,
    packed_states: Vec<u8>,
}

impl ExactTable {
    /// Adds the states that are new, also to the frontier. The table has `stored` states so far.
    pub fn insert_batch(&mut self, batch: &mut Batch, stored: usize, frontier: &mut Frontier) {
        probing::reserve(&mut self.slots, stored + batch.len(), tag_of);
        self.prefetch(batch);
        // This is the hottest loop of the checker. The table can't grow within it.
        let (slots, mut new) = (self.slots.all_mut(), std::mem::take(&mut batch.new));
        for (n, (hash, packed)) in batch.states().enumerate() {
            match probe(slots, &self.packed_states, hash, packed) {
                Probe::Found { begin } => {
                    if let Some(sleep_set) = batch.sleep_set(n) {
                        frontier.intersect_sleep_set(begin, sleep_set);
                    }
                }
                Probe::Vacant { index } => {
                    let begin = self.packed_states.len();
                    slots[index] = new_slot(hash, begin).to_ne_bytes();
                    frontier.push(begin);
                    new.push(n as u32);
                    append(&mut self.packed_states, packed);
                    if let Some(sleep_set) = batch.sleep_set(n) {
                        frontier.push_sleep_set(begin, sleep_set);
                    }
                }
            }
        }
        batch.new = new;
    }

    /// Reads all memory that the batch needs at once, so that cache misses overlap.
    fn prefetch(&self, batch: &Batch) {
        let slots = self.slots.all();
        probing::prefetch(slots, batch.hashes().map(|hash| (hash & TAG_MASK) as usize));
        if self.packed_states.is_empty() {
            return;
        }
        let first_byte = |hash: u64| {
            let slot = probing::slot_at(slots, (hash & TAG_MASK) as usize);
            // Without a branch, so that the reads don't wait for each other. If the tags differ,
            // the slot 1 stands in, which points to the first state.
            let is_same = (slot != 0) & (tag_of(slot) == hash & TAG_MASK);
            self.packed_states[begin_of(select_unpredictable(is_same, slot, 1))]
        };
        black_box(batch.hashes().fold(0, |all, hash| all ^ first_byte(hash)));
    }

    /// Where a packed state begins, if it is stored.
    pub fn find(&self, hash: u64, packed: &[u8]) -> Option<usize> {
        if self.slots.count() == 0 {
            return None;
        }
        match probe(self.slots.all(), &self.packed_states, hash, packed) {
            Probe::Found { begin } => Some(begin),
            Probe::Vacant { .. } => None,
        }
    }

    /// The string of all packed states.
    pub fn packed_states(&self) -> &[u8] {
        &self.packed_states
    }

    /// Frees the hash table, and returns the string of all packed states.
    pub fn into_packed_states(self) -> Vec<u8> {
        self.packed_states
    }

    /// Each packed state, in the order of discovery.
    pub fn states(&self) -> impl Iterator<Item = &[u8]> {
        let mut bounds = Vec::from_iter(self.slots.used().map(begin_of));
        bounds.sort_unstable();
        bounds.push(self.packed_states.len());
        (1..bounds.len()).map(move |n| &self.packed_states[bounds[n - 1]..bounds[n]])
    }

    /// Whether one of the two fields of a slot is close to its limit.
    pub fn is_full(&self, stored: usize) -> bool {
        let states_max = TAG_MASK as usize / 5 * 4 - HEADROOM_STATES;
        stored > states_max || self.packed_states.len() >> (BEGIN_BITS - 1) > 0
    }

    /// The allocated memory.
    pub fn bytes(&self) -> usize {
        size_of::<u64>() * self.slots.count() + self.packed_states.capacity()
    }

    /// The memory that the next growth needs, if that comes soon.
    pub fn bytes_ahead(&self, stored: usize) -> u64 {
        probing::bytes_ahead(&self.slots, stored, &self.packed_states)
    }
}

#[inline(always)]
fn probe(slots: &[[u8; 8]], packed_states: &[u8], hash: u64, packed: &[u8]) -> Probe {
    let tag = hash & TAG_MASK;
    let mask = slots.len() - 1;
    let mut index = tag as usize & mask;
    loop {
        let slot = u64::from_ne_bytes(slots[index]);
        if slot == 0 {
            return Probe::Vacant { index };
        }
        let begin = begin_of(slot);
        // No packed state is a prefix of another one, so an equal prefix is an equal state.
        if tag_of(slot) == tag && starts_with(&packed_states[begin..], packed) {
            return Probe::Found { begin };
        }
        index = (index + 1) & mask;
    }
}

#[inline(always)]
fn starts_with(packed_states: &[u8], packed: &[u8]) -> bool {
    match <&[u8; SHORT]>::try_from(packed) {
        Ok(short) => packed_states.first_chunk() == Some(short),
        Err(_) => packed_states.starts_with(packed),
    }
}

#[inline(always)]
fn new_slot(hash: u64, begin: usize) -> u64 {
    assert!((begin as u64) < BEGIN_MASK, "nothing is added to a full shard");
    let slot = hash << BEGIN_BITS | (begin as u64 + 1);
    debug_assert!(tag_of(slot) == hash & TAG_MASK && begin_of(slot) == begin);
    slot
}

#[inline(always)]
fn tag_of(slot: u64) -> u64 {
    slot >> BEGIN_BITS
}

/// Where the state of a used slot begins.
#[inline]
fn begin_of(slot: u64) -> usize {
    debug_assert!(slot & BEGIN_MASK != 0, "the slot is empty");
    (slot & BEGIN_MASK) as usize - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_is_full_before_its_tags_no_longer_find_all_slots() {
        let states = TAG_MASK as usize / 5 * 4;
        assert!(ExactTable::default().is_full(states));
        assert!(!ExactTable::default().is_full(states / 2));
    }
}
