//! States in half the memory or less: each record is cut into three pieces, and only their numbers
//! are kept for a state. This is one more level of SPIN's COLLAPSE (Holzmann, 1997), or a tree of
//! depth one (Laarman and others, "Parallel Recursive State Compression for Free", 2011).
//!
//! The pieces are the parts, the lower half of the messages, and the upper half. Each comes in many
//! states. Only a full comparison decides, so no state is lost.

use std::hint::black_box;

use crate::process::bytes_to_double;

use super::vector::{LONGEST, Order, hash_of, pull, put};

/// No table has more entries, and no table of pieces more bytes.
const MOST: usize = 1 << 31;

/// A hash table of the numbers from 0 on. A slot is 0, or has a number plus one in its lower bits,
/// and bits of the hash in the others.
#[derive(Default)]
struct Index {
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

    /// Makes room for more numbers. The hashes come from the values, so the old slots go first.
    fn reserve(&mut self, more: usize, hash: impl Fn(usize) -> u64) {
        if (self.count + more) * 5 < self.slots.len() * 4 {
            return;
        }
        let (count, size) = (self.count, (self.count + more) * 7 / 4 + 1);
        *self = Index::default();
        (self.slots, self.mask) = (vec![0; size], (size.next_power_of_two() - 1) as u32);
        for first in (0..count).step_by(64) {
            let hashes = Vec::from_iter((first..count.min(first + 64)).map(&hash));
            self.look_ahead(hashes.iter().copied());
            hashes.into_iter().for_each(|hash| _ = self.number(hash, |_| false));
        }
    }

    /// Reads these slots at once, so that cache misses overlap.
    fn look_ahead(&self, hashes: impl Iterator<Item = u64>) {
        black_box(hashes.fold(0, |all, hash| all ^ self.slots[self.place(hash)]));
    }

    /// The number of a value, and whether it is new.
    #[inline]
    fn number(&mut self, hash: u64, is_it: impl Fn(usize) -> bool) -> (u32, bool) {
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
}

/// Strings of bytes in a row.
#[derive(Default)]
struct Strings {
    bytes: Vec<u8>,
    ends: Vec<u32>,
}

impl Strings {
    #[inline]
    fn get(&self, n: usize) -> &[u8] {
        let begin = n.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.bytes[begin as usize..self.ends[n] as usize]
    }

    #[inline]
    fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        self.ends.push(self.bytes.len() as u32);
    }
}

/// The different pieces of one kind.
#[derive(Default)]
struct Pieces {
    known: Strings,
    index: Index,
    /// Those of a batch, which have no number yet.
    waiting: Strings,
}

impl Pieces {
    /// The numbers of the waiting pieces.
    fn numbers(&mut self) -> Vec<u32> {
        let Pieces { known, index, waiting } = self;
        index.reserve(waiting.ends.len(), |n| hash_of(known.get(n)));
        let hashes = Vec::from_iter((0..waiting.ends.len()).map(|n| hash_of(waiting.get(n))));
        index.look_ahead(hashes.iter().copied());
        let number = |(n, hash)| {
            let (number, is_new) = index.number(hash, |other| known.get(other) == waiting.get(n));
            if is_new {
                known.push(waiting.get(n));
            }
            number
        };
        let numbers = hashes.into_iter().enumerate().map(number).collect();
        waiting.bytes.clear();
        waiting.ends.clear();
        numbers
    }
}

/// The numbers of a state's pieces.
type Root = [u32; 3];

/// Roots in a row, each number in as few bytes as the largest of its kind needs.
#[derive(Default)]
struct Roots {
    bytes: Vec<u8>,
    widths: [usize; 3],
    count: usize,
}

impl Roots {
    #[inline]
    fn get(&self, n: usize) -> Root {
        let mut at = n * self.widths.iter().sum::<usize>();
        self.widths.map(|width| {
            let word = *self.bytes[at..].first_chunk().expect("a word follows the last root");
            at += width;
            u32::from_le_bytes(word) & ((1u64 << (8 * width)) - 1) as u32
        })
    }

    #[inline]
    fn push(&mut self, root: Root) {
        let needs = |n: usize| self.widths[n].max((root[n] | 1).ilog2() as usize / 8 + 1);
        let widths = std::array::from_fn(needs);
        if widths != self.widths {
            self.widen(widths);
        }
        let mut at = self.count * widths.iter().sum::<usize>();
        self.bytes.resize(at + size_of::<Root>() + size_of::<u32>(), 0);
        for (number, width) in root.into_iter().zip(widths) {
            self.bytes[at..at + 4].copy_from_slice(&number.to_le_bytes());
            at += width;
        }
        self.count += 1;
    }

    #[cold]
    fn widen(&mut self, widths: [usize; 3]) {
        let old = std::mem::replace(self, Roots { widths, ..Roots::default() });
        (0..old.count).for_each(|n| self.push(old.get(n)));
    }
}

#[inline]
fn hash_of_root([parts, lower, upper]: Root) -> u64 {
    hash_of([parts, lower, upper, 0].map(u32::to_le_bytes).as_flattened())
}

/// All states, numbered in the order in which they came.
pub struct Collapsed {
    parts: usize,
    order: Order,
    pieces: [Pieces; 3],
    roots: Roots,
    index: Index,
}

impl Collapsed {
    /// For records of so many parts.
    pub fn new(parts: usize, order: Order) -> Collapsed {
        let (pieces, roots, index) = Default::default();
        Collapsed { parts, order, pieces, roots, index }
    }

    /// Adds the records that are new, and says how many there are.
    pub fn take<'a>(&mut self, records: impl Iterator<Item = &'a [u8]>) -> usize {
        records.for_each(|record| self.cut(record));
        let [parts, lower, upper] = self.pieces.each_mut().map(Pieces::numbers);
        let root = |n: usize| [parts[n], lower[n], upper[n]];
        let (before, roots, index) = (self.roots.count, &mut self.roots, &mut self.index);
        index.reserve(parts.len(), |n| hash_of_root(roots.get(n)));
        let hashes = Vec::from_iter((0..parts.len()).map(|n| hash_of_root(root(n))));
        index.look_ahead(hashes.iter().copied());
        for (n, hash) in hashes.into_iter().enumerate() {
            if index.number(hash, |other| roots.get(other) == root(n)).1 {
                roots.push(root(n));
            }
        }
        roots.count - before
    }

    /// Reads the lower half of the messages. Returns what the first of the others is counted from.
    #[inline]
    fn lower_half(&self, record: &[u8], place: &mut usize) -> u32 {
        let (mut left, mut last, mut shift) = (pull(record, place) / 2, 0u32, 0);
        // Without a branch for the length of a number.
        while left > 0 {
            let (byte, goes_on) = (u32::from(record[*place]), u32::from(record[*place] >> 7));
            last = last.wrapping_add((byte & 0x7f) << shift);
            (left, shift, *place) = (left + goes_on - 1, (shift + 7) * goes_on, *place + 1);
        }
        if self.order == Order::ByName { last } else { 0 }
    }

    /// The upper half begins with a number and not a difference, so it is the same in more states.
    #[inline]
    fn cut(&mut self, record: &[u8]) {
        let (mut place, mut parts) = (0, 0);
        while parts < self.parts {
            (parts, place) = (parts + usize::from(record[place] < 0x80), place + 1);
        }
        let (messages, last) = (place, self.lower_half(record, &mut place));
        let [parts, lower, upper] = self.pieces.each_mut().map(|it| &mut it.waiting);
        parts.push(&record[..messages]);
        lower.push(&record[messages..place]);
        append(&mut upper.bytes, &record[place..], |first| first + last);
        upper.push(&[]);
    }

    /// The records of the states from one number to another.
    pub fn records(&self, from: usize, to: usize) -> Vec<u8> {
        let mut records = Vec::new();
        for root in (from..to).map(|n| self.roots.get(n)) {
            let [parts, lower, upper] =
                [0, 1, 2].map(|n| self.pieces[n].known.get(root[n] as usize));
            let last = self.lower_half(lower, &mut 0);
            records.extend_from_slice(parts);
            records.extend_from_slice(lower);
            append(&mut records, upper, |first| first - last);
        }
        records
    }

    /// Whether a table is almost full.
    pub fn is_full(&self) -> bool {
        self.roots.count > MOST || self.pieces.iter().any(|it| it.known.bytes.len() > MOST)
    }

    /// The memory that the next growth of the slots needs, if that comes soon.
    pub fn bytes_ahead(&self) -> u64 {
        bytes_to_double::<u32>(self.index.count / 4 * 5, self.index.slots.len()) / 5
    }
}

/// Appends numbers, of which the first is changed.
#[inline]
fn append(to: &mut Vec<u8>, numbers: &[u8], change: impl FnOnce(u32) -> u32) {
    if !numbers.is_empty() {
        let (mut first, mut length, mut rest) = ([0; LONGEST], 0, 0);
        put(change(pull(numbers, &mut rest)), &mut first, &mut length);
        to.extend(first[..length].iter().copied());
        to.extend_from_slice(&numbers[rest..]);
    }
}

#[cfg(test)]
mod tests {
    use super::super::vector::StateVector;
    use super::*;

    /// So many that the numbers of two kinds of pieces grow to three bytes.
    #[test]
    fn each_record_is_kept_once_and_comes_back() {
        for order in [Order::ByName, Order::AsInTheWorld] {
            let record = |n: u32| {
                let flights = [n % 7, 200, 200, 300 + n, u32::MAX][..n as usize % 6].to_vec();
                let mut record = Vec::new();
                StateVector { parts: vec![n / 2, 9], flights }.write(order, &mut record);
                record
            };
            let (all, mut store) =
                (Vec::from_iter((0..210_000).map(record)), Collapsed::new(2, order));
            for batch in all.chunks(100) {
                let twice = batch.iter().chain(batch).chain(&all[..9]).map(Vec::as_slice);
                assert_eq!(store.take(twice), batch.len());
            }
            assert_eq!(store.roots.widths, [3, 1, 3]);
            assert_eq!(store.take(all.iter().map(Vec::as_slice)), 0);
            assert!(store.records(0, all.len()) == all.concat());
        }
    }
}
