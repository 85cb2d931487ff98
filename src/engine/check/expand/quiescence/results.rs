//! The results of earlier runs to quiescence, which all threads of a search share: for points of
//! these runs, after how many more rounds they were quiescent without a violation.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::check::state::keys::KeyTable;
use crate::check::state::vector::hash_of;

/// The number of shards, each with its own lock. It is a prime, since the tables use all bits of a
/// hash themselves.
const SHARDS: u64 = 61;

/// The size of the results for each thread. A shard that exceeds its share discards all of its
/// results: a breadth-first search has left most of them behind.
const BYTES_PER_THREAD: u64 = 1 << 22;

#[derive(Default)]
struct Shard {
    rounds: KeyTable<Option<u16>>,
    /// How often the results were discarded.
    generation: u64,
}

/// A shard in cache lines of its own.
#[derive(Default)]
#[repr(align(128))]
struct Padded(Mutex<Shard>);

/// Where the result for a point belongs.
#[derive(Clone, Copy)]
pub struct Slot {
    shard: u32,
    number: u32,
    generation: u64,
}

/// A handle of the results. Each thread has one.
#[derive(Clone)]
pub struct Results(Arc<[Padded]>);

impl Default for Results {
    fn default() -> Self {
        Results((0..SHARDS).map(|_| Padded::default()).collect())
    }
}

impl Results {
    /// The remaining rounds at the point with this key, or else the slot for them.
    #[inline]
    pub fn look_up(&self, key: &[u8]) -> Result<usize, Slot> {
        let (hash, threads) = (hash_of(key), Arc::strong_count(&self.0) as u64);
        let shard = (hash % SHARDS) as u32;
        let Shard { rounds, generation } = &mut *self.locked(shard);
        if rounds.bytes_used() >= BYTES_PER_THREAD / SHARDS * threads {
            rounds.clear();
            *generation += 1;
        }
        let number = rounds.intern_hashed(key, hash, || None);
        let slot = Slot { shard, number: number as u32, generation: *generation };
        rounds.value(number).map(usize::from).ok_or(slot)
    }

    /// Notes at some points of a run, each with its round, how many of its `rounds` remain.
    pub fn keep(&self, points: &[(Slot, usize)], rounds: usize) {
        for (slot, round) in points {
            let mut shard = self.locked(slot.shard);
            if shard.generation == slot.generation {
                *shard.rounds.value_mut(slot.number as usize) = Some((rounds - round) as u16);
            }
        }
    }

    #[inline]
    fn locked(&self, shard: u32) -> MutexGuard<'_, Shard> {
        self.0[shard as usize].0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handles_share_results_and_the_slot_of_a_discarded_point_takes_none() {
        let (results, key) = (Results::default(), |n: u32| n.to_le_bytes().repeat(1_000));
        let slot = |n| (results.look_up(&key(n)).expect_err("it has no result"), 2);
        let early = Vec::from_iter((0..100).map(slot));
        results.clone().keep(&early, 5);
        assert_eq!(results.look_up(&key(7)).ok(), Some(3));
        (100..5_000).for_each(|n| _ = slot(n));
        results.keep(&early, 5);
        assert!((0..5_000).rev().all(|n| results.look_up(&key(n)).is_err()));
    }
}
