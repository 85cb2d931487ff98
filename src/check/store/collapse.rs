//! States in less memory: each id of a packed state takes only as many bits as the largest of its
//! kind needs, as in SPIN's COLLAPSE (Holzmann, 1997), and a slot of the table only four bytes.
//! Only a full comparison decides, so no state is lost.

use crate::check::state::ids::Id;
use crate::check::state::index::{Index, MOST};
use crate::check::state::vector::{Layout, StateVector, hash_of_numbers};

/// Widths grow by so many bits at a time, since all rows are then packed anew.
const WIDER: u32 = 2;

/// Rows of numbers, each number with the width of its column.
struct Rows {
    bytes: Vec<u8>,
    widths: Vec<u32>,
    /// The bits of a row.
    width: usize,
    count: usize,
}

impl Rows {
    fn new(widths: Vec<u32>) -> Rows {
        Rows { bytes: Vec::new(), width: widths.iter().sum::<u32>() as usize, widths, count: 0 }
    }

    #[inline]
    fn word(&self, bit: usize) -> u64 {
        u64::from_le_bytes(*self.bytes[bit / 8..].first_chunk().expect("a word follows each row"))
    }

    #[inline]
    fn get(&self, n: usize) -> impl Iterator<Item = u32> {
        self.widths.iter().scan(n * self.width, |bit, width| {
            let word = self.word(*bit) >> (*bit % 8);
            *bit += *width as usize;
            Some((word & ((1 << width) - 1)) as u32)
        })
    }

    fn read(&self, n: usize, row: &mut Vec<u32>) {
        row.clear();
        row.extend(self.get(n));
    }

    #[inline]
    fn push(&mut self, row: &[u32]) {
        if row.iter().zip(&self.widths).any(|(number, width)| u64::from(*number) >> width > 0) {
            self.widen(row);
        }
        let mut bit = self.count * self.width;
        self.bytes.resize((bit + self.width) / 8 + size_of::<u64>(), 0);
        // The bits that are not written yet, from the beginning of their byte.
        let mut word = u64::from(self.bytes[bit / 8]);
        for (number, width) in row.iter().zip(&self.widths) {
            word |= u64::from(*number) << (bit % 8);
            self.bytes[bit / 8..][..8].copy_from_slice(&word.to_le_bytes());
            word >>= (bit % 8 + *width as usize) / 8 * 8;
            bit += *width as usize;
        }
        self.count += 1;
    }

    #[cold]
    fn widen(&mut self, row: &[u32]) {
        let needs = |number: &u32| (u32::BITS - number.leading_zeros()).next_multiple_of(WIDER);
        let widths = row.iter().zip(&self.widths).map(|(number, width)| needs(number).max(*width));
        let (mut wider, mut row) = (Rows::new(widths.collect()), Vec::new());
        self.bytes.resize(self.count * wider.width / 8 + size_of::<u64>(), 0);
        // In place, from the end on. Eight rows begin and end with a byte.
        for first in (0..self.count).step_by(8).rev() {
            wider.count = 0;
            wider.bytes.clear();
            for n in first..self.count.min(first + 8) {
                self.read(n, &mut row);
                wider.push(&row);
            }
            let bytes = &wider.bytes[..(wider.count * wider.width).div_ceil(8)];
            self.bytes[first * wider.width / 8..][..bytes.len()].copy_from_slice(bytes);
        }
        (self.widths, self.width) = (wider.widths, wider.width);
    }
}

/// All states, numbered in the order in which they came.
pub struct Collapsed {
    layout: Layout,
    rows: Rows,
    index: Index,
}

impl Collapsed {
    pub fn new(layout: Layout) -> Collapsed {
        let rows = Rows::new(vec![0; layout.common.len() + layout.nodes]);
        Collapsed { layout, rows, index: Index::default() }
    }

    /// Adds the packed states that are new, and says how many there are.
    pub fn take<'a>(&mut self, packed_states: impl Iterator<Item = &'a [u8]>) -> usize {
        let Collapsed { layout, rows, index } = self;
        let (mut state, mut numbers, mut row) = (layout.vector(), Vec::new(), Vec::new());
        for packed in packed_states {
            layout.read(packed, &mut state);
            numbers.extend(layout.common.iter().map(|part| state.parts[*part].word()));
            numbers.extend(state.locals.iter().map(|local| local.word()));
        }
        let (before, batch) = (rows.count, numbers.chunks(rows.widths.len()));
        let hashes = Vec::from_iter(batch.clone().map(hash_of_numbers));
        index.reserve(hashes.len(), 7, |n| {
            rows.read(n, &mut row);
            hash_of_numbers(&row)
        });
        index.look_ahead(&hashes);
        for (hash, row) in hashes.into_iter().zip(batch) {
            if index.number(hash, |other| rows.get(other).eq(row.iter().copied())).1 {
                rows.push(row);
            }
        }
        rows.count - before
    }

    /// The packed states from one number to another.
    pub fn packed_states(&self, from: usize, to: usize) -> Vec<u8> {
        let (mut packed_states, mut state, mut scratch) =
            (Vec::new(), self.layout.vector(), self.layout.scratch());
        for mut row in (from..to).map(|n| self.rows.get(n)) {
            let StateVector { parts, locals } = &mut state;
            self.layout
                .common
                .iter()
                .zip(&mut row)
                .for_each(|(part, id)| parts[*part] = Id::from_word(id));
            locals.iter_mut().zip(row).for_each(|(local, id)| *local = Id::from_word(id));
            packed_states.extend_from_slice(self.layout.write(&state, &mut scratch));
        }
        packed_states
    }

    /// Whether the table is almost full.
    pub fn is_full(&self) -> bool {
        self.rows.count > MOST
    }

    /// The memory that the next growth of the slots needs, if that comes soon.
    pub fn bytes_ahead(&self) -> u64 {
        self.index.bytes_ahead()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_state_is_kept_once_and_comes_back() {
        let layout = Layout { common: vec![3, 4], nodes: 2 };
        let packed = |n: u32| {
            let parts = [0, 0, 0, (1 << 30) - 1 - n % 7, 0, 0, 0];
            layout.pack(&StateVector::of_words(&parts, &[n, n % 3]))
        };
        let (all, mut store) = (Vec::from_iter((0..70_000).map(packed)), Collapsed::new(layout));
        for batch in all.chunks(100) {
            let twice = batch.iter().chain(batch).chain(&all[..9]).map(Vec::as_slice);
            assert_eq!(store.take(twice), batch.len());
        }
        assert_eq!(store.rows.widths, [30, 0, 18, 2]);
        assert_eq!(store.take(all.iter().map(Vec::as_slice)), 0);
        assert!(store.packed_states(0, all.len()) == all.concat());
    }
}
