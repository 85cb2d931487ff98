//! The table of fingerprints, as in TLC: a slot is the 64-bit hash of a packed state. Two states
//! with the same hash count as one, and the second is lost.
//!
//! The word 0 is an empty slot, so the hash 0 is stored as 1. Only the packed states of the last
//! two levels are kept. A position still counts the bytes of all earlier states.

use super::batch::{Batch, append};
use super::frontier::Frontier;
use super::huge_pages::Slots;
use super::probing;

#[derive(Default)]
pub struct FingerprintTable {
    slots: Slots,
    /// The position at which `packed_states` begins.
    discarded_bytes: usize,
    packed_states: Vec<u8>,
}

impl FingerprintTable {
    /// Adds the states that are new, also to the frontier. The table has `stored` states so far.
    pub fn insert_batch(&mut self, batch: &Batch, stored: usize, frontier: &mut Frontier) {
        probing::reserve(&mut self.slots, stored + batch.len(), |fingerprint| fingerprint);
        let slots = self.slots.all_mut();
        probing::prefetch(slots, batch.hashes().map(|hash| hash as usize));
        for (hash, packed) in batch.states() {
            if insert(slots, hash.max(1)) {
                frontier.push(self.discarded_bytes + self.packed_states.len());
                append(&mut self.packed_states, packed);
            }
        }
    }

    /// The packed states between two positions.
    pub fn packed_states(&self, from: usize, to: usize) -> &[u8] {
        debug_assert!(from >= self.discarded_bytes, "these states are discarded");
        &self.packed_states[from - self.discarded_bytes..to - self.discarded_bytes]
    }

    /// Discards the packed states before a position. Their fingerprints stay.
    pub fn discard_before(&mut self, position: usize) {
        self.packed_states.drain(..position - self.discarded_bytes);
        self.discarded_bytes = position;
    }

    /// The position after the last state.
    pub fn end(&self) -> usize {
        self.discarded_bytes + self.packed_states.len()
    }

    /// The memory that the next growth needs, if that comes soon.
    pub fn bytes_ahead(&self, stored: usize) -> u64 {
        probing::bytes_ahead(&self.slots, stored, &self.packed_states)
    }
}

/// Returns whether the fingerprint is new.
#[inline(always)]
fn insert(slots: &mut [[u8; 8]], fingerprint: u64) -> bool {
    debug_assert_ne!(fingerprint, 0);
    let mask = slots.len() - 1;
    let mut index = fingerprint as usize & mask;
    while slots[index] != [0; 8] {
        if slots[index] == fingerprint.to_ne_bytes() {
            return false;
        }
        index = (index + 1) & mask;
    }
    slots[index] = fingerprint.to_ne_bytes();
    true
}
