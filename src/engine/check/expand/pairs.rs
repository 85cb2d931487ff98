//! A shared set of pairs of numbers.

use std::sync::atomic::Ordering;

use crate::check::state::concurrent::SharedMatrix;
use crate::check::state::ids::Id;

/// A handle of a matrix of bits. With several threads, it may lose a pair.
#[derive(Clone, Default)]
pub struct Pairs(SharedMatrix);

impl Pairs {
    /// Whether the first words of a row have all these columns.
    #[inline(always)]
    pub fn has_all<I: Id>(&self, row: I, columns: &[I]) -> bool {
        let row = self.0.row(row);
        columns.iter().map(|column| column.word()).all(|bit| {
            let word = row.get((bit / u32::BITS) as usize);
            word.is_some_and(|word| word.load(Ordering::Relaxed) >> (bit % u32::BITS) & 1 == 1)
        })
    }

    #[inline]
    pub fn has<I: Id>(&mut self, row: I, column: I) -> bool {
        self.0.get_bits(row, column.word() / u32::BITS, 1 << (column.word() % u32::BITS)) != 0
    }

    /// Lets go of a matrix that another thread has replaced.
    pub fn release_replaced(&mut self) {
        self.0.refresh();
    }

    pub fn add<I: Id>(&mut self, row: I, column: I) {
        self.0.set_bits(row, column.word() / u32::BITS, 1 << (column.word() % u32::BITS));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_has_what_was_added_in_the_matrix_and_beyond_it() {
        let (rows, columns) = ([0_u32, 1, 63, 64, 700, 9_000], [0, 1, 63, 64, 700, 9_000, 1 << 30]);
        let all = Vec::from_iter(rows.iter().flat_map(|row| columns.map(|column| (*row, column))));
        let mut pairs = Pairs::default();
        for (added, (row, column)) in all.iter().enumerate() {
            pairs.add(*row, *column);
            for (n, (row, column)) in all.iter().enumerate() {
                assert_eq!(pairs.has(*row, *column), n <= added);
            }
        }
        assert!(!pairs.has_all(1, &[1 << 30]), "this column is beyond the matrix");
        assert!(pairs.has_all(1, &[63, 700, 0]) && !pairs.has_all(1, &[63, 700, 2]));
    }
}
