//! The store: the visited set of a search. Each state is packed into a short string of bytes, and
//! stored whole.
//!
//! The store consists of shards. With few threads there is one: states are then expanded in the
//! order in which they were found, which keeps similar states close in the processor's cache. A
//! shard has the string of all its packed states, in the order in which they came, and a hash table
//! of where they begin. A packed state determines its own end, so nothing else is stored. Each slot
//! of the table also has 28 bits of the packed state's hash, to avoid most comparisons. Only a full
//! comparison decides, so no state is lost to a collision.
//!
//! By fingerprint, a slot is the hash of a packed state, and only the packed states of the last two
//! levels are kept. Two states with the same hash then count as one, and the second is lost.
//!
//! There are two other ways to keep states: `collapse` and `spill`.

mod collapse;
mod huge_pages;
pub(super) mod read_at;
mod spill;

use std::borrow::Cow;
use std::cell::OnceCell;
use std::hint::{black_box, select_unpredictable};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use crate::process::bytes_to_double;

use super::state::vector::{Layout, SHORT, SleepSet};
use collapse::Collapsed;
use huge_pages::Slots;
use spill::Spilled;

/// So many threads have one shard. A thread needs it for a fifth of its time, and each further
/// shard mixes up the order of states.
const THREADS: usize = 2;

/// The number of shards that may go to disk. One level of one of them has to fit into memory.
const SPILLED: usize = 64;

/// How many packed states of a shard are expanded in a row, before the next shard.
const BLOCK: usize = 64;

/// How many new states are added to a shard at once.
const BATCH: usize = 256;

/// How many may wait for a shard that another thread has.
const WAITING: usize = 1 << 16;

/// The size in bytes from which a batch is full even if it has fewer states, and after which the
/// limits are checked.
pub const HEAVY: usize = 1 << 22;

/// The bits of a slot that have the start of a packed state, within 64 GiB. The others are from its
/// hash.
const BEGIN: u32 = 36;

/// The bits of a hash that are in a slot. They also determine the position of the slot, and so
/// limit the number of slots.
const TAG: u64 = (1 << (u64::BITS - BEGIN)) - 1;

/// A shard counts as full when it has room for fewer states than this, because the limits are only
/// checked from time to time.
const FULL_BEFORE: usize = 1 << 22;

/// How states are kept.
pub enum StorageMode {
    /// As packed states in memory.
    Whole,
    /// The same, until the memory is short; then in this folder.
    Spilling(PathBuf),
    /// Collapsed, for states of this layout.
    Collapsed(Layout),
}

/// When states were found: by which worker, and after how many batches of all workers.
pub type Turn = (usize, usize);

/// The first state of a block.
pub struct Start {
    /// Where its bytes begin.
    pub begin: usize,
    /// How many states of its level and shard come before it.
    pub state: usize,
    pub turn: Turn,
}

/// One part of the states.
#[derive(Default)]
pub struct Shard {
    by_fingerprint: bool,
    /// 0 for an empty slot. Otherwise the lowest bits of the hash, followed by the start of the
    /// packed state plus one; or the fingerprint.
    slots: Slots,
    /// How many bytes of packed states were discarded.
    gone: usize,
    packed_states: Vec<u8>,
    states: usize,
    /// The number of states in the next level.
    fresh: usize,
    /// The blocks of the next level, the room in the last of them, and the turn of the last batch.
    blocks: Vec<Start>,
    room: usize,
    turn: Turn,
    /// For each state of the next level, where its bytes begin, and its sleep set.
    asleep: Vec<(usize, SleepSet)>,
    /// All its packed states, once they are on disk; and why that has failed.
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
    packed_states: Vec<u8>,
    heads: Vec<(u64, u32)>,
    /// The sleep sets of these states, with partial-order reduction.
    asleep: Vec<SleepSet>,
}

impl Store {
    /// An empty store for this many threads.
    pub fn new(threads: usize, by_fingerprint: bool, storage_mode: StorageMode) -> Self {
        let folder = match storage_mode {
            StorageMode::Whole => None,
            StorageMode::Spilling(folder) => Some(folder),
            StorageMode::Collapsed(layout) => {
                let collapsed = Some(Box::new(Collapsed::new(layout)));
                let shards = vec![Mutex::new(Shard { collapsed, ..Shard::default() })];
                return Store { shards, folder: None };
            }
        };
        let shards = (threads / THREADS).next_power_of_two();
        let shards = if folder.is_some() { shards.max(SPILLED) } else { shards };
        let shard = || Mutex::new(Shard { by_fingerprint, ..Shard::default() });
        Store { shards: std::iter::repeat_with(shard).take(shards).collect(), folder }
    }

    /// Moves the shards to disk, if it has a folder, and their memory is not there once more.
    pub fn spill_if(&self, is_short: impl FnOnce(u64) -> bool) {
        let Some(folder) = &self.folder else { return };
        let bytes = |shard: &Shard| 8 * shard.slots.count() + shard.packed_states.capacity();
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
            self.shard(n)
                .failure
                .get()
                .map(|it| format!("states can't be stored in {folder}: {it}"))
        };
        (0..self.shards()).find_map(failure)
    }

    /// Discards the packed states before these positions, if states are stored by fingerprint.
    pub fn discard_before(&self, before: &[usize]) {
        for (n, before) in before.iter().enumerate() {
            let mut shard = self.shard(n);
            if shard.by_fingerprint {
                let gone = before - shard.gone;
                shard.packed_states.drain(..gone);
                shard.gone = *before;
            }
        }
    }

    /// The number of shards.
    pub fn shards(&self) -> usize {
        self.shards.len()
    }

    /// The shard of a packed state with this hash.
    #[inline]
    pub fn shard_of(&self, hash: u64) -> usize {
        (hash >> BEGIN) as usize & (self.shards.len() - 1)
    }

    /// Locks a shard.
    pub fn shard(&self, n: usize) -> MutexGuard<'_, Shard> {
        self.shards[n].lock().expect("no thread panics with a shard")
    }

    /// The same, unless another thread has it.
    pub fn free_shard(&self, n: usize) -> Option<MutexGuard<'_, Shard>> {
        self.shards[n].try_lock().ok()
    }

    /// The number of states.
    pub fn states(&self) -> usize {
        (0..self.shards()).map(|n| self.shard(n).states).sum()
    }

    /// The current end of each shard's packed states.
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
    /// The packed states between two positions.
    pub fn packed_states(&self, from: usize, to: usize) -> Cow<'_, [u8]> {
        match (&self.collapsed, &self.spilled) {
            (Some(collapsed), _) => collapsed.packed_states(from, to).into(),
            (_, None) => self.packed_states[from - self.gone..to - self.gone].into(),
            (_, Some(spilled)) => {
                self.or_fail(spilled.packed_states(from, to)).unwrap_or_default().into()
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
        let mut begins = Vec::from_iter(self.slots.used().map(begin_of));
        begins.sort_unstable();
        begins.push(self.packed_states.len());
        let packed_states = begins.windows(2).map(|two| &self.packed_states[two[0]..two[1]]);
        self.spilled = self.or_fail(Spilled::new(folder, packed_states));
        if self.spilled.is_some() {
            (self.gone, self.packed_states, self.slots) =
                (self.end(), Vec::new(), Slots::default());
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
        !self.by_fingerprint && (self.states > room || self.packed_states.len() >> (BEGIN - 1) > 0)
    }

    /// A table that is almost full is replaced by one of twice its size, and so are the packed
    /// states.
    fn bytes_ahead(&self) -> u64 {
        if let Some(collapsed) = &self.collapsed {
            return collapsed.bytes_ahead();
        }
        let slots = bytes_to_double::<u64>(self.states / 4 * 5, self.slots.count());
        slots.max(bytes_to_double::<u8>(
            self.packed_states.len() + HEAVY,
            self.packed_states.capacity(),
        ))
    }

    fn end(&self) -> usize {
        self.gone + self.packed_states.len()
    }

    /// Adds the packed states that are new, and empties the batch.
    pub fn take(&mut self, batch: &mut Batch, turn: Turn) {
        if std::mem::replace(&mut self.turn, turn).0 != turn.0 {
            self.room = 0;
        }
        if let Some(spilled) = &mut self.spilled {
            let taken = batch.each().try_for_each(|packed| spilled.take(packed));
            self.or_fail(taken);
            return batch.clear();
        } else if let Some(collapsed) = &mut self.collapsed {
            (0..collapsed.take(batch.each())).for_each(|_| self.count(1));
            return batch.clear();
        }
        while (self.states + batch.heads.len()) * 5 >= self.slots.count() * 4 {
            self.grow();
        }
        self.look_ahead(batch);
        let (mut table, mut from) = (std::mem::take(&mut self.slots), 0);
        let slots = table.all_mut();
        for (n, &(hash, to)) in batch.heads.iter().enumerate() {
            let packed =
                &batch.packed_states[std::mem::replace(&mut from, to as usize)..to as usize];
            if self.by_fingerprint {
                self.insert_fingerprint(slots, hash.max(1), packed);
                continue;
            }
            let place = self.insert(slots, hash, packed);
            batch.asleep.get(n).into_iter().for_each(|asleep| self.note_asleep(place, *asleep));
        }
        self.slots = table;
        batch.clear();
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
        self.blocks.iter().step_by(blocks).map(|it| it.begin).chain([self.end()]).collect()
    }

    /// Starts the next level. Returns the starts of its blocks, and the sleep sets of its
    /// states, with partial-order reduction.
    pub fn take_level(&mut self) -> (Vec<Start>, Vec<SleepSet>) {
        (self.fresh, self.room) = (0, 0);
        let asleep = std::mem::take(&mut self.asleep).into_iter().map(|(_, asleep)| asleep);
        (std::mem::take(&mut self.blocks), asleep.collect())
    }

    #[inline(always)]
    fn keep(&mut self, packed: &[u8]) {
        if self.room == 0 {
            self.blocks.push(Start { begin: self.end(), state: self.fresh, turn: self.turn });
            self.room = BLOCK;
        }
        self.room -= 1;
        self.fresh += 1;
        self.states += 1;
        append(&mut self.packed_states, packed);
    }

    /// Reads all memory that the batch needs at once, so that cache misses overlap.
    fn look_ahead(&self, batch: &Batch) {
        let slots = self.slots.all();
        let slot = |hash: u64, ahead: usize| {
            u64::from_ne_bytes(slots[((hash & TAG) as usize + ahead) & (slots.len() - 1)])
        };
        let hashes = || batch.heads.iter().map(|(hash, _)| *hash);
        // A search for a slot often goes on into the next line of the cache.
        black_box(hashes().fold(0, |all, hash| all ^ slot(hash, 0) ^ slot(hash, 7)));
        if !self.by_fingerprint && self.states > 0 {
            let packed = |hash: u64| {
                let slot = slot(hash, 0);
                // Without a branch, so that the reads don't wait for each other.
                let is_same = (slot != 0) & (slot >> BEGIN == hash & TAG);
                self.packed_states[begin_of(select_unpredictable(is_same, slot, 1))]
            };
            black_box(hashes().fold(0, |all, hash| all ^ packed(hash)));
        }
    }

    /// Adds a state that is stored whole. Returns where its bytes begin, and whether it is new.
    #[inline(always)]
    fn insert(&mut self, slots: &mut [[u8; 8]], hash: u64, packed: &[u8]) -> (usize, bool) {
        let (place, found) = self.look_up(slots, hash, packed);
        if let Some(begin) = found {
            return (begin, false);
        }
        let begin = self.packed_states.len();
        assert!(begin < (1 << BEGIN) - 1, "nothing is added to a full shard");
        slots[place] = (hash << BEGIN | (begin as u64 + 1)).to_ne_bytes();
        self.keep(packed);
        (begin, true)
    }

    /// The slot of a packed state, or the empty slot for it; and where the packed state begins, if
    /// it is stored.
    #[inline(always)]
    fn look_up(&self, slots: &[[u8; 8]], hash: u64, packed: &[u8]) -> (usize, Option<usize>) {
        let (tag, mask) = (hash & TAG, slots.len() - 1);
        let mut place = tag as usize & mask;
        loop {
            let slot = u64::from_ne_bytes(slots[place]);
            if slot == 0 {
                return (place, None);
            }
            let begin = begin_of(slot);
            if slot >> BEGIN == tag && starts_with(&self.packed_states[begin..], packed) {
                return (place, Some(begin));
            }
            place = (place + 1) & mask;
        }
    }

    /// Where a packed state begins, if it is stored whole.
    pub fn find(&self, hash: u64, packed: &[u8]) -> Option<usize> {
        if self.slots.count() == 0 { None } else { self.look_up(self.slots.all(), hash, packed).1 }
    }

    fn insert_fingerprint(&mut self, slots: &mut [[u8; 8]], hash: u64, packed: &[u8]) {
        let mask = slots.len() - 1;
        let mut place = hash as usize & mask;
        while slots[place] != [0; 8] {
            if slots[place] == hash.to_ne_bytes() {
                return;
            }
            place = (place + 1) & mask;
        }
        slots[place] = hash.to_ne_bytes();
        self.keep(packed);
    }

    #[cold]
    fn grow(&mut self) {
        let size = (self.slots.count() * 2).max(16);
        let old = std::mem::replace(&mut self.slots, Slots::new(size));
        let slots = self.slots.all_mut();
        for slot in old.used() {
            let hash = if self.by_fingerprint { slot } else { slot >> BEGIN };
            let mut place = hash as usize & (size - 1);
            while slots[place] != [0; 8] {
                place = (place + 1) & (size - 1);
            }
            slots[place] = slot.to_ne_bytes();
        }
    }
}

impl Batch {
    /// Adds a packed state.
    #[inline(always)]
    pub fn push(&mut self, hash: u64, packed: &[u8]) {
        append(&mut self.packed_states, packed);
        self.heads.push((hash, self.packed_states.len() as u32));
    }

    /// Adds the sleep set of the last state.
    pub fn push_asleep(&mut self, asleep: SleepSet) {
        self.asleep.push(asleep);
    }

    fn each(&self) -> impl Iterator<Item = &[u8]> {
        let (ends, mut from) = (self.heads.iter().map(|it| it.1 as usize), 0);
        ends.map(move |to| &self.packed_states[std::mem::replace(&mut from, to)..to])
    }

    /// Whether the batch should be added to its shard.
    #[inline]
    pub fn is_full(&self) -> bool {
        self.heads.len().is_multiple_of(BATCH) || self.bytes() >= HEAVY
    }

    /// Whether it may grow some more.
    pub fn can_wait(&self) -> bool {
        self.heads.len() < WAITING && self.bytes() < HEAVY
    }

    /// The size of its packed states.
    #[inline]
    pub fn bytes(&self) -> usize {
        self.packed_states.len()
    }

    /// Discards the states.
    pub fn clear(&mut self) {
        self.packed_states.clear();
        self.heads.clear();
        self.asleep.clear();
    }

    /// Whether the batch is empty.
    pub fn is_empty(&self) -> bool {
        self.heads.is_empty()
    }
}

/// Most packed states are short, and are copied without a call.
#[inline(always)]
fn append(packed_states: &mut Vec<u8>, packed: &[u8]) {
    match <&[u8; SHORT]>::try_from(packed) {
        Ok(short) => packed_states.extend_from_slice(short),
        Err(_) => append_any(packed_states, packed),
    }
}

#[inline(never)]
fn append_any(packed_states: &mut Vec<u8>, packed: &[u8]) {
    packed_states.extend_from_slice(packed);
}

#[inline(always)]
fn starts_with(packed_states: &[u8], packed: &[u8]) -> bool {
    match <&[u8; SHORT]>::try_from(packed) {
        Ok(short) => packed_states.first_chunk() == Some(short),
        Err(_) => packed_states.starts_with(packed),
    }
}

/// Where the state of a used slot begins.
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
            let packed = [number as u8, (number >> 8) as u8, 7];
            batch.push(crate::check::state::vector::hash_of(&packed), &packed);
        }
        batch
    }

    #[test]
    fn the_blocks_of_a_level_have_its_states_in_the_order_of_discovery() {
        let store = Store::new(1, false, StorageMode::Whole);
        let mut shard = store.shard(0);
        let mut begin = 0;
        for level in [0..100, 100..101, 101..101 + 2 * BLOCK as u64] {
            let states = (level.end - level.start) as usize;
            for from in level.clone().step_by(50) {
                shard.take(&mut batch_of(from..(from + 50).min(level.end)), (0, 0));
            }
            shard.take(&mut batch_of(0..50), (0, 0));
            let blocks: Vec<_> = (0..states).step_by(BLOCK).map(|n| begin + 3 * n).collect();
            assert_eq!(Vec::from_iter(shard.take_level().0.iter().map(|it| it.begin)), blocks);
            let first = shard.packed_states(begin, begin + 3);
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
