//! A cache of results that depend on only some parts of a world, their *read set*.
//!
//! As in the transition cache, the read set of a query is learnt. It is the union of what its
//! results have read so far. A result is stored under that set and the values of its parts, so once
//! the set grows, earlier results are not found any more, and are computed again.

use std::hash::Hash;

use crate::check::state::ids::ValueId;
use crate::check::state::keys::{Key, KeyTable};
use crate::world::Part;

/// Parts, with one bit for the index of each.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct ReadSet(u128);

impl FromIterator<Part> for ReadSet {
    fn from_iter<I: IntoIterator<Item = Part>>(parts: I) -> ReadSet {
        ReadSet(parts.into_iter().fold(0, |bits, part| bits | 1 << part.index()))
    }
}

/// What is known about a query.
#[derive(Clone, Copy)]
enum Query {
    /// It reads nothing, and has the result with this index.
    Constant(usize),
    Reads(ReadSet),
}

/// Results by query, and by the values of the parts that they read.
pub struct ReadSetCache<V> {
    queries: KeyTable<Query>,
    /// The indices of the results of queries that read something.
    by_values: KeyTable<usize>,
    results: Vec<V>,
    key: Key,
}

impl<V> Default for ReadSetCache<V> {
    fn default() -> Self {
        ReadSetCache {
            queries: KeyTable::default(),
            by_values: KeyTable::default(),
            results: Vec::new(),
            key: Key::default(),
        }
    }
}

impl<V> ReadSetCache<V> {
    /// The result of a query in a world with these parts. On a miss, `compute` returns it with the
    /// parts that it has read.
    #[inline]
    pub fn get(
        &mut self,
        query: impl Hash,
        parts: &[ValueId],
        compute: impl FnOnce() -> (V, ReadSet),
    ) -> &V {
        self.key.begin(query);
        let number = self.queries.intern(self.key.bytes(), || Query::Reads(ReadSet::default()));
        let known = match *self.queries.value(number) {
            Query::Constant(index) => Some(index),
            Query::Reads(reads) => {
                self.set_key(number, reads, parts);
                self.by_values.find(self.key.bytes()).map(|key| *self.by_values.value(key))
            }
        };
        let index = known.unwrap_or_else(|| self.insert(number, parts, compute()));
        &self.results[index]
    }

    #[cold]
    fn insert(&mut self, number: usize, parts: &[ValueId], computed: (V, ReadSet)) -> usize {
        let (result, mut reads) = computed;
        let index = self.results.len();
        self.results.push(result);
        if let Query::Reads(earlier) = self.queries.value(number) {
            reads.0 |= earlier.0;
        }
        if reads == ReadSet::default() {
            *self.queries.value_mut(number) = Query::Constant(index);
        } else {
            *self.queries.value_mut(number) = Query::Reads(reads);
            self.set_key(number, reads, parts);
            self.by_values.intern(self.key.bytes(), || index);
        }
        index
    }

    /// The read sets of a query only grow, so the number of values tells them apart.
    #[inline]
    fn set_key(&mut self, number: usize, reads: ReadSet, parts: &[ValueId]) {
        self.key.begin(number);
        let mut bits = reads.0;
        while bits != 0 {
            self.key.push(parts[bits.trailing_zeros() as usize]);
            bits &= bits - 1;
        }
    }
}
