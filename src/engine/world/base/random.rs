//! The random choices of one search.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// The choices that follow from a seed, on any machine.
pub struct Random(ChaCha8Rng);

impl Random {
    /// The choices of a seed.
    pub fn new(seed: u64) -> Random {
        Random(ChaCha8Rng::seed_from_u64(seed))
    }

    /// The next 32 random bits.
    pub fn word(&mut self) -> u32 {
        self.0.next_u32()
    }

    /// A number below `end`, which is positive and has at most 32 bits.
    pub fn below(&mut self, end: usize) -> usize {
        ((u64::from(self.word()) * end as u64) >> 32) as usize
    }

    /// Returns true with a probability of one in `times`.
    pub fn one_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    /// Removes one item of a list, unless that is empty.
    pub fn remove<T>(&mut self, list: &mut Vec<T>) -> Option<T> {
        (!list.is_empty()).then(|| list.swap_remove(self.below(list.len())))
    }

    /// An index, with a probability in proportion to its weight; `None` if all weights are 0.
    pub fn weighted(&mut self, weights: &[u32]) -> Option<usize> {
        let mut lot = self.below(weights.iter().sum::<u32>() as usize) as u32;
        weights.iter().position(|weight| {
            let is_chosen = lot < *weight;
            lot = lot.wrapping_sub(*weight);
            is_chosen
        })
    }
}
