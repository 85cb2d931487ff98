//! The simulator's event queue: a radix heap over ticks, after Ahuja, Mehlhorn, Orlin and Tarjan,
//! *Faster algorithms for the shortest path problem* (1990).
//!
//! Entries are ordered by due tick, and within a tick by creation. Time never goes back, so later
//! entries need not be sorted yet. Each lies in a bucket, numbered by the highest bit in which its
//! tick differs from the present tick. When the present reaches a bucket, its entries are
//! distributed to lower buckets. So an entry moves at most once for each such bit, and entries are
//! not compared with each other.

use super::Due;

/// An event in the queue.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// The due tick.
    pub due: u64,
    /// The ordinal of its creation.
    pub created: u64,
    /// The event.
    pub what: Due,
}

/// All events, ordered by due tick and creation. Ticks are below 2^63.
#[derive(Debug)]
pub struct RadixHeap {
    /// The tick of the last entry that was taken.
    now: u64,
    /// Row 0 has the entries that are due now, in the order of creation. The others have the later
    /// ones, by the highest bit in which their tick differs from `now`, counted from 1.
    rows: [Vec<Entry>; 64],
    /// The number of entries that were taken from row 0.
    taken: usize,
    /// One bit for each row that may have entries.
    occupied: u64,
}

impl RadixHeap {
    /// An empty queue at tick 0.
    pub fn new() -> Self {
        let rows = std::array::from_fn(|_| Vec::new());
        RadixHeap { now: 0, rows, taken: 0, occupied: 0 }
    }

    /// Adds an event that is due now or later.
    #[inline]
    pub fn add(&mut self, due: u64, created: u64, what: Due) {
        assert!(due >= self.now, "{what:?} comes too late");
        if due == self.now && self.rows[0].last().is_some_and(|last| last.created > created) {
            // It is the copy of a message that is due now.
            self.overtake(due, created, what);
        } else {
            self.put(Entry { due, created, what });
        }
    }

    /// Adds entries that were due before and were parked: they are due now.
    pub fn add_late(&mut self, late: impl Iterator<Item = Entry>) {
        let present = &mut self.rows[0];
        present.drain(..std::mem::take(&mut self.taken));
        present.extend(late.map(|entry| Entry { due: self.now, ..entry }));
        present.sort_by_key(|entry| entry.created);
    }

    /// Whether there is no event.
    pub fn is_empty(&self) -> bool {
        self.taken == self.rows[0].len() && self.occupied & !1 == 0
    }

    /// Takes the next event, if it is due at the tick of the last one.
    pub fn next_due_now(&mut self) -> Option<Entry> {
        let entry = self.rows[0].get(self.taken).copied();
        if entry.is_some() {
            self.taken += 1;
        } else {
            self.rows[0].clear();
            self.taken = 0;
        }
        entry
    }

    /// Takes the next event.
    #[inline]
    pub fn next(&mut self) -> Option<Entry> {
        if self.taken == self.rows[0].len() {
            self.rows[0].clear();
            (self.taken, self.occupied) = (0, self.occupied & !1);
            if self.occupied == 0 {
                return None;
            }
            let row = self.occupied.trailing_zeros() as usize;
            self.occupied &= self.occupied - 1;
            if self.rows[row].len() == 1 {
                // A single entry needs no sorting.
                let only = self.rows[row].pop()?;
                self.now = only.due;
                return Some(only);
            }
            self.deal(row);
        }
        self.taken += 1;
        Some(self.rows[0][self.taken - 1])
    }

    /// Puts an entry at the end of its row. No branch depends on which that is: nobody could
    /// predict it.
    #[inline]
    fn put(&mut self, entry: Entry) {
        let row = u64::BITS - (entry.due ^ self.now).leading_zeros();
        self.rows[row as usize].push(entry);
        self.occupied |= 1 << row;
    }

    // If it took the entry in one piece, every entry would have to pass through memory.
    #[cold]
    fn overtake(&mut self, due: u64, created: u64, what: Due) {
        let left = &self.rows[0][self.taken..];
        let at = left.partition_point(|other| other.created <= created);
        self.rows[0].insert(self.taken + at, Entry { due, created, what });
    }

    /// Advances to the earliest tick in a bucket, and distributes the bucket's entries.
    fn deal(&mut self, row: usize) {
        let mut nearest = std::mem::take(&mut self.rows[row]);
        self.now = nearest.iter().map(|entry| entry.due).min().expect("the row is occupied");
        nearest.drain(..).for_each(|entry| self.put(entry));
        // Keeps the allocation.
        self.rows[row] = nearest;
        if !self.rows[0].is_sorted_by_key(|entry| entry.created) {
            self.rows[0].sort_by_key(|entry| entry.created);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rand_chacha::ChaCha8Rng;
    use rand_chacha::rand_core::SeedableRng;

    use super::*;
    use crate::simulate::faults::{below, chance, pick};

    /// Compares the heap with a sorted map: near and far ticks, ties, and sometimes an older entry
    /// that is due at once, like a parked one.
    #[test]
    fn entries_come_by_tick_and_then_by_creation() {
        let mut rng = ChaCha8Rng::seed_from_u64(1990);
        let (mut ties, mut overtaken) = (0, 0);
        for _ in 0..200 {
            let (mut radix_heap, mut sorted) = (RadixHeap::new(), BTreeMap::new());
            let (mut now, mut created) = (0, 0);
            let far = [1, 3, 10, 1_000, 1 << 40][pick(&mut rng, 5)];
            let mut parked = Vec::new();
            for _ in 0..500 {
                for _ in 0..below(&mut rng, 3) {
                    let due = now + below(&mut rng, far);
                    radix_heap.add(due, created, Due::Heal);
                    sorted.insert((due, created), ());
                    created += 1;
                }
                let next = radix_heap.next().map(|entry| (entry.due, entry.created));
                assert_eq!(next, sorted.pop_first().map(|(key, ())| key));
                let Some((due, number)) = next else { continue };
                ties += u32::from(due == now);
                now = due;
                if chance(&mut rng, 300) {
                    parked.push(Entry { due, created: number, what: Due::Heal });
                } else if chance(&mut rng, 50) {
                    for Entry { created, .. } in &parked {
                        overtaken += u32::from(sorted.keys().any(|key| *key < (now, *created)));
                        sorted.insert((now, *created), ());
                    }
                    // One by one, or all at once.
                    if parked.len().is_multiple_of(2) {
                        radix_heap.add_late(parked.drain(..));
                    } else {
                        parked.drain(..).for_each(|e| radix_heap.add(now, e.created, e.what));
                    }
                }
            }
        }
        assert!(ties > 10_000, "{ties} entries were due at the tick of the one before");
        assert!(overtaken > 0);
    }
}
