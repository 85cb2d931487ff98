//! The store of all states. Each state is a short string of bytes, its record, and stored whole.
//!
//! The store consists of shards. With one thread there is one shard: states are then expanded in
//! the order in which they were found, which keeps similar states close in the processor's cache. A
//! shard has the string of all its records, in the order in which they came, and a hash table of
//! where they begin. A record determines its own end, so nothing else is stored. Each slot of the
//! table also has 28 bits of the record's hash, to avoid most comparisons. Only a full comparison
//! decides, so no state is lost to a collision.
//!
//! By fingerprint, a slot is the hash of a record, and only the records of the last two levels are
//! kept. Two states with the same hash then count as one, and the second is lost.
//!
//! There are two other ways to keep states: `collapse` and `spill`.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::hint::{black_box, select_unpredictable};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use crate::process::bytes_to_double;

use super::collapse::Collapsed;
use super::sleep::SleepSet;
use super::spill::Spilled;
use super::vector::Order;

/// With several threads, the number of shards for each: enough that threads seldom wait.
const SHARDS: usize = 4;

/// The number of shards that may go to disk. One level of one of them has to fit into memory.
const SPILLED: usize = 64;

/// How many records of a shard are expanded in a row, before the next shard.
pub const BLOCK: usize = 64;

/// How many new states are added to a shard at once.
const BATCH: usize = 128;

/// The size in bytes from which a batch is full even if it has fewer states, and after which the
/// limits are checked.
pub const HEAVY: usize = 1 << 22;

/// The bits of a slot that have the start of a record, within 64 GiB. The others are from its hash.
const BEGIN: u32 = 36;

/// The bits of a hash that are in a slot. They also determine the position of the slot, and so
/// limit the number of slots.
const TAG: u64 = (1 << (u64::BITS - BEGIN)) - 1;

/// A shard counts as full when it has room for fewer states than this, because the limits are only
/// checked from time to time.
const FULL_BEFORE: usize = 1 << 22;

/// How states are kept.
pub enum Keeping {
    /// As records in memory.
    Whole,
    /// The same, until the memory is short; then in this folder.
    Spilling(PathBuf),
    /// As numbers of pieces, for records of so many parts.
    Collapsed(usize, Order),
}

/// One part of the states.
#[derive(Default)]
pub struct Shard {
    by_fingerprint: bool,
    /// 0 for an empty slot. Otherwise the lowest bits of the hash, followed by the start of the
    /// record plus one; or the fingerprint.
    slots: Vec<u64>,
    /// How many bytes of records were discarded.
    gone: usize,
    records: Vec<u8>,
    states: usize,
    /// The number of states in the next level.
    fresh: usize,
    /// Where each block of the next level begins.
    blocks: Vec<usize>,
    /// For each state of the next level, where its record begins, and its sleep set.
    asleep: Vec<(usize, SleepSet)>,
    /// All its records, once they are on disk; and why that has failed.
    spilled: Option<Spilled>,
    failure: OnceCell<io::Error>,
    /// All its states, if they are collapsed. A position is then the number of a state.
    collapsed: Option<Box<Collapsed>>,
}

/// All states.
pub struct Store {
    shards: Vec<Mutex<Shard>>,
    /// Where they may go.
    folder: Option<PathBuf>,
}

/// New states for one shard.
#[derive(Default)]
pub struct Batch {
    records: Vec<u8>,
    heads: Vec<(u64, u32)>,
    /// The sleep sets of these states, with partial-order reduction.
    asleep: Vec<SleepSet>,
}

impl Store {
    /// An empty store for this many threads.
    pub fn new(threads: usize, by_fingerprint: bool, keeping: Keeping) -> Self {
        let folder = match keeping {
            Keeping::Whole => None,
            Keeping::Spilling(folder) => Some(folder),
            Keeping::Collapsed(parts, order) => {
                // Each of several shards would have almost all pieces.
                let collapsed = Some(Box::new(Collapsed::new(parts, order)));
                let shards = vec![Mutex::new(Shard { collapsed, ..Shard::default() })];
                return Store { shards, folder: None };
            }
        };
        let shards = if threads > 1 { (SHARDS * threads).next_power_of_two() } else { 1 };
        let shards = if folder.is_some() { shards.max(SPILLED) } else { shards };
        let shard = || Mutex::new(Shard { by_fingerprint, ..Shard::default() });
        Store { shards: std::iter::repeat_with(shard).take(shards).collect(), folder }
    }

    /// Moves the shards to disk, if it has a folder, and their memory is not there once more.
    pub fn spill_if(&self, is_short: impl FnOnce(u64) -> bool) {
        let Some(folder) = &self.folder else { return };
        let bytes = |shard: &Shard| 8 * shard.slots.len() + shard.records.capacity();
        let bytes: usize = (0..self.shards()).map(|n| bytes(&self.shard(n))).sum();
        if bytes > 0 && is_short(bytes as u64) {
            (0..self.shards()).for_each(|n| self.shard(n).spill(folder));
        }
    }

    /// Whether its states are on disk. Then single ones can't be looked up.
    pub fn is_spilled(&self) -> bool {
        self.shard(0).spilled.is_some()
    }

    /// Ends a level: on disk, only now is it known which of its successors are new.
    pub fn settle(&self) {
        (0..self.shards()).for_each(|n| self.shard(n).settle());
    }

    /// Why the disk has failed, if it has.
    pub fn failure(&self) -> Option<String> {
        let folder = self.folder.as_ref()?.display();
        let failure = |n| {
            self.shard(n).failure.get().map(|it| format!("{folder} can't keep the states: {it}"))
        };
        (0..self.shards()).find_map(failure)
    }

    /// Discards the records before these positions, if states are stored by fingerprint.
    pub fn let_go(&self, before: &[usize]) {
        for (n, before) in before.iter().enumerate() {
            let mut shard = self.shard(n);
            if shard.by_fingerprint {
                let gone = before - shard.gone;
                shard.records.drain(..gone);
                shard.gone = *before;
            }
        }
    }

    /// The number of shards.
    pub fn shards(&self) -> usize {
        self.shards.len()
    }

    /// The shard of a record with this hash.
    #[inline]
    pub fn shard_of(&self, hash: u64) -> usize {
        (hash >> BEGIN) as usize & (self.shards.len() - 1)
    }

    /// Locks a shard.
    pub fn shard(&self, n: usize) -> MutexGuard<'_, Shard> {
        self.shards[n].lock().expect("no thread panics with a shard")
    }

    /// The number of states.
    pub fn states(&self) -> usize {
        (0..self.shards()).map(|n| self.shard(n).states).sum()
    }

    /// The current end of each shard's records.
    pub fn ends(&self) -> Vec<usize> {
        (0..self.shards()).map(|n| self.shard(n).end()).collect()
    }

    /// The memory in bytes that the next growth of a shard needs, if that comes soon.
    pub fn bytes_ahead(&self) -> u64 {
        (0..self.shards()).map(|n| self.shard(n).bytes_ahead()).max().unwrap_or(0)
    }

    /// Whether some shard is almost full.
    pub fn is_full(&self) -> bool {
        (0..self.shards()).any(|n| self.shard(n).is_full())
    }
}

impl Shard {
    /// The records between two positions.
    pub fn records(&self, from: usize, to: usize) -> Cow<'_, [u8]> {
        match (&self.collapsed, &self.spilled) {
            (Some(collapsed), _) => collapsed.records(from, to).into(),
            (_, None) => self.records[from - self.gone..to - self.gone].into(),
            (_, Some(spilled)) => {
                self.or_fail(spilled.records(from, to)).unwrap_or_default().into()
            }
        }
    }

    fn or_fail<T>(&self, result: io::Result<T>) -> Option<T> {
        result.map_err(|error| self.failure.get_or_init(|| error)).ok()
    }

    fn spill(&mut self, folder: &Path) {
        if self.spilled.is_some() || self.failure.get().is_some() {
            return;
        }
        let mut begins =
            Vec::from_iter(self.slots.iter().filter(|it| **it != 0).map(|it| begin_of(*it)));
        begins.sort_unstable();
        begins.push(self.records.len());
        let records = begins.windows(2).map(|two| &self.records[two[0]..two[1]]);
        self.spilled = self.or_fail(Spilled::new(folder, records));
        if self.spilled.is_some() {
            (self.gone, self.records, self.slots) = (self.end(), Vec::new(), Vec::new());
        }
    }

    fn settle(&mut self) {
        let lengths = self.spilled.as_mut().map(Spilled::settle);
        let lengths = lengths.and_then(|it| self.or_fail(it)).unwrap_or_default();
        lengths.into_iter().for_each(|length| self.count(length));
    }

    /// Counts a state that is kept elsewhere, where it takes so many positions.
    fn count(&mut self, length: usize) {
        self.keep(&[]);
        self.gone += length;
    }

    /// Fingerprints have no limit, because a slot has the whole hash.
    fn is_full(&self) -> bool {
        if let Some(collapsed) = &self.collapsed {
            return collapsed.is_full();
        }
        let room =
            if self.spilled.is_some() { usize::MAX } else { TAG as usize / 5 * 4 - FULL_BEFORE };
        !self.by_fingerprint && (self.states > room || self.records.len() >> (BEGIN - 1) > 0)
    }

    /// A table that is almost full is replaced by one of twice its size, and so are the records.
    fn bytes_ahead(&self) -> u64 {
        if let Some(collapsed) = &self.collapsed {
            return collapsed.bytes_ahead();
        }
        let slots = bytes_to_double::<u64>(self.states / 4 * 5, self.slots.len());
        slots.max(bytes_to_double::<u8>(self.records.len() + HEAVY, self.records.capacity()))
    }

    fn end(&self) -> usize {
        self.gone + self.records.len()
    }

    /// Adds the records that are new, and empties the batch.
    pub fn take(&mut self, batch: &mut Batch) {
        if let Some(spilled) = &mut self.spilled {
            let taken = batch.each().try_for_each(|record| spilled.take(record));
            self.or_fail(taken);
            return batch.clear();
        } else if let Some(collapsed) = &mut self.collapsed {
            (0..collapsed.take(batch.each())).for_each(|_| self.count(1));
            return batch.clear();
        }
        let mut from = 0;
        self.look_ahead(batch);
        for (n, (hash, to)) in batch.heads.drain(..).enumerate() {
            let place = self.insert(hash, &batch.records[from..to as usize]);
            if let (Some(place), Some(asleep)) = (place, batch.asleep.get(n)) {
                self.note_asleep(place, *asleep);
            }
            from = to as usize;
        }
        batch.records.clear();
        batch.asleep.clear();
    }

    /// Updates the sleep set of a state in the next level: the intersection over all paths to it.
    fn note_asleep(&mut self, (begin, is_new): (usize, bool), asleep: SleepSet) {
        if is_new {
            self.asleep.push((begin, asleep));
        } else if let Ok(n) = self.asleep.binary_search_by_key(&begin, |(begin, _)| *begin) {
            self.asleep[n].1 &= asleep;
        }
    }

    /// The bounds of the next level's states, after every so many blocks.
    pub fn newest(&self, blocks: usize) -> Vec<usize> {
        self.blocks.iter().step_by(blocks).copied().chain([self.end()]).collect()
    }

    /// Starts the next level. Returns where each of its blocks begins, and the sleep sets of its
    /// states, with partial-order reduction.
    pub fn take_level(&mut self) -> (Vec<usize>, Vec<SleepSet>) {
        self.fresh = 0;
        let asleep = std::mem::take(&mut self.asleep).into_iter().map(|(_, asleep)| asleep);
        (std::mem::take(&mut self.blocks), asleep.collect())
    }

    fn keep(&mut self, record: &[u8]) {
        if self.fresh.is_multiple_of(BLOCK) {
            self.blocks.push(self.end());
        }
        self.fresh += 1;
        self.states += 1;
        self.records.extend_from_slice(record);
    }

    /// Reads all memory that the batch needs at once, so that cache misses overlap.
    fn look_ahead(&self, batch: &Batch) {
        let Some(mask) = self.slots.len().checked_sub(1) else { return };
        let slot = |hash: u64, ahead: usize| self.slots[((hash & TAG) as usize + ahead) & mask];
        let hashes = || batch.heads.iter().map(|(hash, _)| *hash);
        // A search for a slot often goes on into the next line of the cache.
        black_box(hashes().fold(0, |all, hash| all ^ slot(hash, 0) ^ slot(hash, 7)));
        if !self.by_fingerprint {
            let record = |hash: u64| {
                let slot = slot(hash, 0);
                // Without a branch, so that the reads don't wait for each other.
                let is_same = (slot != 0) & (slot >> BEGIN == hash & TAG);
                self.records[begin_of(select_unpredictable(is_same, slot, 1))]
            };
            black_box(hashes().fold(0, |all, hash| all ^ record(hash)));
        }
    }

    /// Adds a state that is stored whole. Returns where its record begins, and whether it is new.
    fn insert(&mut self, hash: u64, record: &[u8]) -> Option<(usize, bool)> {
        if self.states * 5 >= self.slots.len() * 4 {
            self.grow();
        }
        if self.by_fingerprint {
            self.insert_fingerprint(hash.max(1), record);
            return None;
        }
        let (place, found) = self.look_up(hash, record);
        if let Some(begin) = found {
            return Some((begin, false));
        }
        let begin = self.records.len();
        assert!(begin < (1 << BEGIN) - 1, "nothing is added to a full shard");
        self.slots[place] = hash << BEGIN | (begin as u64 + 1);
        self.keep(record);
        Some((begin, true))
    }

    /// The slot of a record, or the empty slot for it; and where the record begins, if it is
    /// stored.
    fn look_up(&self, hash: u64, record: &[u8]) -> (usize, Option<usize>) {
        let (tag, mask) = (hash & TAG, self.slots.len() - 1);
        let mut place = tag as usize & mask;
        loop {
            let slot = self.slots[place];
            if slot == 0 {
                return (place, None);
            }
            let begin = begin_of(slot);
            if slot >> BEGIN == tag && self.records[begin..].starts_with(record) {
                return (place, Some(begin));
            }
            place = (place + 1) & mask;
        }
    }

    /// Where the record of a state begins, if it is stored whole.
    pub fn find(&self, hash: u64, record: &[u8]) -> Option<usize> {
        if self.slots.is_empty() { None } else { self.look_up(hash, record).1 }
    }

    fn insert_fingerprint(&mut self, hash: u64, record: &[u8]) {
        let mask = self.slots.len() - 1;
        let mut place = hash as usize & mask;
        while self.slots[place] != 0 {
            if self.slots[place] == hash {
                return;
            }
            place = (place + 1) & mask;
        }
        self.slots[place] = hash;
        self.keep(record);
    }

    fn grow(&mut self) {
        let size = (self.slots.len() * 2).max(16);
        let old = std::mem::replace(&mut self.slots, vec![0; size]);
        for slot in old.into_iter().filter(|slot| *slot != 0) {
            let hash = if self.by_fingerprint { slot } else { slot >> BEGIN };
            let mut place = hash as usize & (size - 1);
            while self.slots[place] != 0 {
                place = (place + 1) & (size - 1);
            }
            self.slots[place] = slot;
        }
    }
}

impl Batch {
    /// Adds a record.
    pub fn push(&mut self, hash: u64, record: &[u8]) {
        self.records.extend_from_slice(record);
        self.heads.push((hash, self.records.len() as u32));
    }

    /// Adds a record and the sleep set of its state.
    pub fn push_asleep(&mut self, hash: u64, record: &[u8], asleep: SleepSet) {
        self.push(hash, record);
        self.asleep.push(asleep);
    }

    fn each(&self) -> impl Iterator<Item = &[u8]> {
        let (ends, mut from) = (self.heads.iter().map(|it| it.1 as usize), 0);
        ends.map(move |to| &self.records[std::mem::replace(&mut from, to)..to])
    }

    /// Whether the batch should be added to its shard.
    pub fn is_full(&self) -> bool {
        self.heads.len() >= BATCH || self.bytes() >= HEAVY
    }

    /// The size of its records.
    pub fn bytes(&self) -> usize {
        self.records.len()
    }

    /// Discards the states.
    pub fn clear(&mut self) {
        self.records.clear();
        self.heads.clear();
        self.asleep.clear();
    }

    /// Whether the batch is empty.
    pub fn is_empty(&self) -> bool {
        self.heads.is_empty()
    }
}

/// Where the record of a used slot begins.
#[inline]
fn begin_of(slot: u64) -> usize {
    (slot & ((1 << BEGIN) - 1)) as usize - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch_of(numbers: std::ops::Range<u64>) -> Batch {
        let mut batch = Batch::default();
        for number in numbers {
            let record = [number as u8, (number >> 8) as u8, 7];
            batch.push(crate::check::vector::hash_of(&record), &record);
        }
        batch
    }

    #[test]
    fn the_blocks_of_a_level_have_its_states_in_the_order_of_discovery() {
        let store = Store::new(1, false, Keeping::Whole);
        let mut shard = store.shard(0);
        let mut begin = 0;
        for level in [0..100, 100..101, 101..101 + 2 * BLOCK as u64] {
            let states = (level.end - level.start) as usize;
            for from in level.clone().step_by(BATCH / 2) {
                shard.take(&mut batch_of(from..(from + BATCH as u64 / 2).min(level.end)));
            }
            shard.take(&mut batch_of(0..BATCH as u64 / 2));
            let blocks: Vec<_> = (0..states).step_by(BLOCK).map(|n| begin + 3 * n).collect();
            assert_eq!(shard.take_level().0, blocks);
            let first = shard.records(begin, begin + 3);
            assert_eq!(*first, [level.start as u8, (level.start >> 8) as u8, 7]);
            begin = shard.end();
        }
        assert_eq!(shard.states, 101 + 2 * BLOCK);
    }

    #[test]
    fn a_shard_is_full_before_its_tags_no_longer_find_all_slots() {
        let states = TAG as usize / 5 * 4;
        assert!(Shard { states, ..Shard::default() }.is_full());
        assert!(!Shard { states: states / 2, ..Shard::default() }.is_full());
        assert!(!Shard { states, by_fingerprint: true, ..Shard::default() }.is_full());
    }
}
