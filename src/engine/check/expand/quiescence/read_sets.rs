//! A shared cache of results that depend on only some parts of a world, their *read set*.
//!
//! Each query has a decision tree. An inner node names some parts, and has a child for each
//! combination of their values. The path to a result has all parts that this result has read. No
//! node ever changes, so threads read the trees without a lock.

use std::hash::Hash;

use crate::check::state::concurrent::SharedMap;
use crate::check::state::ids::ValueId;
use crate::world::Part;

/// The most parts that one inner node names.
const PARTS_PER_NODE: usize = 4;

/// Parts, with one bit for the index of each.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct ReadSet(u128);

impl FromIterator<Part> for ReadSet {
    fn from_iter<I: IntoIterator<Item = Part>>(parts: I) -> ReadSet {
        ReadSet(parts.into_iter().fold(0, |bits, part| bits | 1 << part.index()))
    }
}

impl ReadSet {
    /// The indices of the first parts, if there is any. The first index fills the rest.
    fn first_parts(self) -> Option<[u8; PARTS_PER_NODE]> {
        let (first, last) = (self.0.trailing_zeros() as u8, self.0.checked_ilog2()? as u8);
        let mut indices = (first..=last).filter(|index| self.0 >> index & 1 == 1);
        Some(std::array::from_fn(|_| indices.next().unwrap_or(first)))
    }
}

enum Node<V> {
    Result(V),
    /// The indices of the parts whose values select a child.
    Inner([u8; PARTS_PER_NODE]),
}

/// The number of a node in one of the two maps.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum NodeNumber {
    Root(u32),
    Child(u32),
}

/// A handle of the results by query, and by the values of the parts that they read.
pub struct ReadSetCache<Q, V> {
    roots: SharedMap<Q, Node<V>>,
    children: SharedMap<(NodeNumber, [ValueId; PARTS_PER_NODE]), Node<V>>,
}

impl<Q, V> Default for ReadSetCache<Q, V> {
    fn default() -> Self {
        ReadSetCache { roots: SharedMap::default(), children: SharedMap::default() }
    }
}

impl<Q, V> Clone for ReadSetCache<Q, V> {
    fn clone(&self) -> Self {
        ReadSetCache { roots: self.roots.clone(), children: self.children.clone() }
    }
}

impl<Q: Eq + Hash, V: Clone> ReadSetCache<Q, V> {
    /// The result of a query in a world with these parts. On a miss, `compute` returns it with the
    /// parts that it has read.
    #[inline]
    pub fn get(
        &mut self,
        query: Q,
        parts: &[ValueId],
        compute: impl FnOnce() -> (V, ReadSet),
    ) -> &V {
        let leaf = self.find(&query, parts).unwrap_or_else(|| self.insert(query, parts, compute()));
        match self.node(leaf) {
            Node::Result(result) => result,
            Node::Inner(_) => unreachable!("a path ends with a result"),
        }
    }

    /// Makes this handle faster for the results that other threads have added.
    pub fn refresh(&mut self) {
        self.roots.refresh();
        self.children.refresh();
    }

    #[inline(always)]
    fn node(&self, number: NodeNumber) -> &Node<V> {
        match number {
            NodeNumber::Root(number) => self.roots.value(number as usize),
            NodeNumber::Child(number) => self.children.value(number as usize),
        }
    }

    #[inline(always)]
    fn find(&mut self, query: &Q, parts: &[ValueId]) -> Option<NodeNumber> {
        let mut number = NodeNumber::Root(self.roots.number(query)? as u32);
        while let Node::Inner(read) = *self.node(number) {
            let edge = (number, read.map(|part| parts[usize::from(part)]));
            number = NodeNumber::Child(self.children.number(&edge)? as u32);
        }
        Some(number)
    }

    /// Follows the nodes that exist, and adds those for the parts that are still `unread` then.
    #[cold]
    fn insert(
        &mut self,
        query: Q,
        parts: &[ValueId],
        (result, mut unread): (V, ReadSet),
    ) -> NodeNumber {
        let new = |unread: ReadSet| match unread.first_parts() {
            Some(read) => Node::Inner(read),
            None => Node::Result(result.clone()),
        };
        let mut number = NodeNumber::Root(self.roots.intern(query, || new(unread)) as u32);
        while let Node::Inner(read) = *self.node(number) {
            read.iter().for_each(|part| unread.0 &= !(1 << part));
            let edge = (number, read.map(|part| parts[usize::from(part)]));
            number = NodeNumber::Child(self.children.intern(edge, || new(unread)) as u32);
        }
        number
    }
}

#[cfg(test)]
mod tests {
    use crate::check::state::ids::Id;

    use super::*;

    /// The query reads the parts in order up to the first that is 0, and returns how many it read.
    #[test]
    fn a_result_is_found_by_all_handles_and_only_for_the_values_that_it_has_read() {
        let first = ReadSetCache::default();
        for (mut cache, may_miss) in [(first.clone(), true), (first, false)] {
            for bits in (0..512_u32).map(|n| (511 + n * 77) % 512) {
                let parts = Vec::from_iter((0..10).map(|n| ValueId::from_word(bits >> n & 1)));
                let count = bits.trailing_ones() + 1;
                let compute = || {
                    assert!(may_miss);
                    (count, ReadSet((1 << count) - 1))
                };
                assert_eq!(*cache.get((), &parts, compute), count);
            }
        }
    }
}
