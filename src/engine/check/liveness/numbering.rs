//! Consecutive numbers for all stored states.
//!
//! States are numbered in the order in which they are stored. With several threads this order
//! differs from run to run, so no output may depend on it.

use std::ops::Range;

use crate::check::state::vector::Layout;
use crate::check::store::WholeStates;

/// The number of a state.
pub type State = u32;

/// The states of one shard.
struct NumberedShard<'a> {
    packed_states: &'a [u8],
    first: State,
    /// Where each packed state begins, and where the last one ends.
    begins: Vec<u32>,
}

/// Translates between packed states and their numbers.
pub struct Numbering<'a> {
    stored: WholeStates<'a>,
    shards: Vec<NumberedShard<'a>>,
    states: State,
}

impl<'a> Numbering<'a> {
    /// Numbers all states, unless a number or a position needs more than 32 bits.
    pub fn of(stored: WholeStates<'a>, layout: &Layout) -> Option<Self> {
        let (mut shards, mut states) = (Vec::new(), 0);
        for packed_states in stored.shards() {
            u32::try_from(packed_states.len()).ok()?;
            let (mut begins, mut end) = (vec![0], 0);
            for packed in layout.each(packed_states) {
                end += packed.len() as u32;
                begins.push(end);
            }
            let first: State = states;
            states = first.checked_add(begins.len() as State - 1)?;
            shards.push(NumberedShard { packed_states, first, begins });
        }
        Some(Numbering { stored, shards, states })
    }

    /// All numbers.
    pub fn states(&self) -> Range<State> {
        0..self.states
    }

    /// The packed state with a number.
    pub fn packed(&self, state: State) -> &'a [u8] {
        let shard = &self.shards[self.shards.partition_point(|it| it.first <= state) - 1];
        let index = (state - shard.first) as usize;
        &shard.packed_states[shard.begins[index] as usize..shard.begins[index + 1] as usize]
    }

    /// The number of a packed state.
    pub fn number_of(&self, packed: &[u8]) -> Option<State> {
        let (shard, begin) = self.stored.find(packed)?;
        let NumberedShard { first, begins, .. } = &self.shards[shard];
        Some(first + index_of(begins, begin as u32)? as State)
    }
}

/// The index of a state, given where each state begins and the last one ends.
fn index_of(begins: &[u32], begin: u32) -> Option<usize> {
    // Mostly all states have the same length, which spares the cache misses of a binary search.
    let guess = begin.checked_div(*begins.get(1)?)? as usize;
    if begins.get(guess) == Some(&begin) { Some(guess) } else { begins.binary_search(&begin).ok() }
}

#[cfg(test)]
mod tests {
    use super::index_of;

    #[test]
    fn states_of_any_lengths_are_found_by_their_beginnings() {
        for begins in [[0, 16, 32, 48], [0, 16, 34, 50], [0, 40, 56, 72]] {
            for (index, begin) in begins[..3].iter().enumerate() {
                assert_eq!(index_of(&begins, *begin), Some(index));
            }
            assert_eq!(index_of(&begins, 17), None);
        }
    }
}
