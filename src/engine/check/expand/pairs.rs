//! A set of pairs of numbers.

use crate::check::state::ids::Id;
use crate::process::growth::Announcement;
use crate::world::DigestSet;

/// The maximum size of the matrix, in words.
const DENSE: usize = 1 << 22;

/// It is a matrix of bits while that is small, and then a hash set.
#[derive(Debug, Default)]
pub struct Pairs {
    width: usize,
    dense: Vec<u64>,
    /// The wider matrix that a new column may need at any time.
    widening: Announcement,
    sparse: DigestSet<(u32, u32)>,
}

impl Pairs {
    /// Whether the matrix has all these columns of a row.
    #[inline(always)]
    pub fn has_all<I: Id>(&self, row: I, columns: &[I]) -> bool {
        let begin = row.word() as usize * self.width;
        let Some(row) = self.dense.get(begin..begin + self.width) else { return false };
        let has = |bit: u32| row.get(bit as usize / 64).is_some_and(|it| it >> (bit % 64) & 1 == 1);
        columns.iter().all(|column| has(column.word()))
    }

    #[inline]
    pub fn has<I: Id>(&self, row: I, column: I) -> bool {
        let (row, column) = (row.word(), column.word());
        let (at, bit) = (row as usize * self.width, column as usize);
        if bit / 64 < self.width && at + bit / 64 < self.dense.len() {
            return self.dense[at + bit / 64] >> (bit % 64) & 1 == 1;
        }
        !self.sparse.is_empty() && self.sparse.contains(&(row, column))
    }

    pub fn add<I: Id>(&mut self, row: I, column: I) {
        let (row, column) = (row.word(), column.word());
        let (at, bit) = (row as usize, column as usize);
        if bit / 64 >= self.width {
            self.widen((bit / 64 + 1).max(self.width * 3 / 2));
        }
        if bit / 64 < self.width && (at + 1) * self.width <= DENSE {
            if self.dense.len() < (at + 1) * self.width {
                self.dense.resize((at + 1) * self.width, 0);
                let grown = self.dense.len() * 3 / 2;
                let wider = if grown <= DENSE { grown } else { 0 };
                self.widening.set(wider * size_of::<u64>());
            }
            self.dense[at * self.width + bit / 64] |= 1 << (bit % 64);
        } else {
            self.sparse.insert((row, column));
        }
    }

    fn widen(&mut self, width: usize) {
        let rows = self.dense.len().checked_div(self.width).unwrap_or(0);
        if (rows + 1) * width > DENSE {
            return;
        }
        let mut wider = vec![0; rows * width];
        for row in 0..rows {
            let old = &self.dense[row * self.width..(row + 1) * self.width];
            wider[row * width..row * width + self.width].copy_from_slice(old);
        }
        (self.width, self.dense) = (width, wider);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_has_what_was_added_in_the_matrix_and_beyond_it() {
        let all = [0_u32, 1, 63, 64, 700, 9_000, 1 << 29];
        let all = Vec::from_iter(all.iter().flat_map(|row| all.map(|column| (*row, column))));
        let mut pairs = Pairs::default();
        for (added, (row, column)) in all.iter().enumerate() {
            pairs.add(*row, *column);
            for (n, (row, column)) in all.iter().enumerate() {
                assert_eq!(pairs.has(*row, *column), n <= added);
            }
        }
        assert!(!pairs.sparse.is_empty());
        assert!(pairs.has_all(1, &[63, 700, 0]) && !pairs.has_all(1, &[63, 700, 2]));
    }
}
