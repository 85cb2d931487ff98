//! Memoization by ids: a table with one dimension ([`recall`]), and one with two ([`CacheIndex`]).

use crate::process::growth::Announcement;
use crate::world::DigestMap;

/// The index of the results of a query; 0 if the query is new.
pub type Place = u32;

/// The index for queries whose only result is that nothing is enabled.
pub const NOTHING: Place = 1;

/// The indices of results by row and column. It is an array while that is small, and then a map.
/// The search of actors asks for each message in each state, and mostly nothing is enabled. So each
/// position also has a bit for that: the bits fit into the processor's cache, the indices do not.
#[derive(Clone, Debug, Default)]
pub struct CacheIndex {
    width: usize,
    dense: Vec<Place>,
    nothing: Vec<u64>,
    /// The wider matrix that a new column may need at any time.
    widening: Announcement,
    sparse: DigestMap<(u32, u32), Place>,
}

/// The maximum size of the array.
const DENSE: usize = 1 << 24;

impl CacheIndex {
    /// Whether it is known that nothing is enabled there.
    #[cfg(feature = "stateright")]
    #[inline]
    pub fn is_nothing(&self, row: u32, column: u32) -> bool {
        let at = row as usize * self.width + column as usize;
        let known = (column as usize) < self.width && at < self.dense.len();
        known && self.nothing[at / 64] >> (at % 64) & 1 == 1
    }

    /// The index at this position; 0 if there is none.
    #[inline]
    pub fn get(&self, row: u32, column: u32) -> Place {
        let (row_at, at) = (row as usize * self.width, column as usize);
        if at < self.width && row_at + at < self.dense.len() {
            return self.dense[row_at + at];
        }
        if self.sparse.is_empty() {
            return 0;
        }
        self.sparse.get(&(row, column)).copied().unwrap_or(0)
    }

    /// Sets the index at this position.
    pub fn set(&mut self, row: u32, column: u32, place: Place) {
        let (row_at, at) = (row as usize, column as usize);
        if at >= self.width {
            self.widen((at + 1).next_power_of_two());
        }
        if at < self.width && (row_at + 1) * self.width <= DENSE {
            if self.dense.len() < (row_at + 1) * self.width {
                self.dense.resize((row_at + 1) * self.width, 0);
                self.nothing.resize(self.dense.len().div_ceil(64), 0);
                self.announce_widening();
            }
            let at = row_at * self.width + at;
            self.dense[at] = place;
            if place == NOTHING {
                self.nothing[at / 64] |= 1 << (at % 64);
            }
        } else {
            self.sparse.insert((row, column), place);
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
        self.nothing = vec![0; self.dense.len().div_ceil(64)];
        for at in (0..self.dense.len()).filter(|at| self.dense[*at] == NOTHING) {
            self.nothing[at / 64] |= 1 << (at % 64);
        }
        self.announce_widening();
    }

    fn announce_widening(&mut self) {
        let wider = Some(2 * self.dense.len()).filter(|wider| *wider <= DENSE);
        self.widening.set(wider.unwrap_or(0) * size_of::<Place>());
    }
}

/// What is known about a name, which is found out the first time.
#[inline(always)]
pub fn recall<T: Copy>(known: &mut Vec<Option<T>>, name: u32, find: impl FnOnce() -> T) -> T {
    #[cold]
    fn learn<T: Copy>(known: &mut Vec<Option<T>>, name: usize, find: impl FnOnce() -> T) -> T {
        known.resize(known.len().max(name + 1), None);
        *known[name].insert(find())
    }
    let name = name as usize;
    known.get(name).copied().flatten().unwrap_or_else(|| learn(known, name, find))
}
