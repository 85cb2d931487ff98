//! A multi-valued decision diagram: sets of vectors of one length that share their common suffixes.
//!
//! A vertex is a set. It has one edge for each first value of its vectors, which leads to the set
//! of their remainders. No level is skipped, and equal sets are the same vertex.

use std::hash::{Hash, Hasher};
use std::ops::Range;

use crate::check::state::ids::ValueId;
use crate::world::Digest;

use super::cache::Cache;

const TABLE_MIN: usize = 1 << 10;

/// A set of vectors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Set(u32);

impl Set {
    pub const EMPTY: Set = Set(0);
    /// The set of the vector without any value.
    pub const UNIT: Set = Set(1);

    #[inline]
    pub fn is_empty(self) -> bool {
        self == Set::EMPTY
    }

    #[inline]
    pub fn is_leaf(self) -> bool {
        self <= Set::UNIT
    }

    #[inline]
    fn index(self) -> usize {
        self.0 as usize
    }
}

/// A first value, and the set of the remainders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Edge {
    pub value: ValueId,
    pub rest: Set,
}

/// Where the edges of a vertex under construction begin.
#[derive(Clone, Copy)]
pub struct Draft(usize);

/// All sets of one search.
pub struct Diagram {
    /// The edges of each vertex, sorted by value, and for each vertex where they begin.
    edges: Vec<Edge>,
    starts: Vec<u32>,
    /// A hash table of the vertices, by their edges. Its free slots are empty sets.
    table: Vec<Set>,
    /// The edges of the vertices under construction.
    drafts: Vec<Edge>,
    /// The sizes of the first vertices.
    sizes: Vec<u64>,
    unions: Cache<[Set; 2], Set>,
    differences: Cache<[Set; 2], Set>,
    intersections: Cache<[Set; 2], Set>,
    /// The most slots of a cache.
    cache_max: usize,
    /// The cost of the search so far, in visits of edges.
    pub work: u64,
}

impl Diagram {
    pub fn new(cache_max: usize) -> Diagram {
        Diagram {
            edges: Vec::new(),
            starts: vec![0; 3],
            table: vec![Set::EMPTY; TABLE_MIN],
            drafts: Vec::new(),
            sizes: vec![0, 1],
            unions: Cache::default(),
            differences: Cache::default(),
            intersections: Cache::default(),
            cache_max,
            work: 0,
        }
    }

    /// The number of all edges.
    pub fn len(&self) -> usize {
        self.edges.len()
    }

    fn vertices(&self) -> usize {
        self.starts.len() - 1
    }

    /// The most slots that a cache should have now.
    #[inline]
    pub fn cache_size(&self) -> usize {
        self.cache_max.min(self.table.len() / 4)
    }

    #[inline]
    fn span(&self, set: Set) -> Range<usize> {
        self.starts[set.index()] as usize..self.starts[set.index() + 1] as usize
    }

    pub fn edges(&self, set: Set) -> &[Edge] {
        &self.edges[self.span(set)]
    }

    /// The places of a set's edges, for a caller that adds sets while it visits them.
    #[inline]
    pub fn visit(&mut self, set: Set) -> Range<usize> {
        let span = self.span(set);
        self.work += span.len() as u64;
        span
    }

    #[inline]
    pub fn edge(&self, place: usize) -> Edge {
        self.edges[place]
    }

    /// The remainders of those vectors of a set that begin with `value`.
    #[inline]
    pub fn child(&self, set: Set, value: ValueId) -> Set {
        let edges = self.edges(set);
        edges
            .binary_search_by_key(&value, |edge| edge.value)
            .map_or(Set::EMPTY, |it| edges[it].rest)
    }

    pub fn contains(&self, set: Set, vector: &[ValueId]) -> bool {
        vector.iter().fold(set, |rest, value| self.child(rest, *value)) == Set::UNIT
    }

    /// Begins a vertex. It must be finished before any that was begun earlier gets a further edge.
    #[inline]
    pub fn draft(&self) -> Draft {
        Draft(self.drafts.len())
    }

    /// Adds an edge to the latest draft, unless it leads to the empty set.
    #[inline]
    pub fn push(&mut self, value: ValueId, rest: Set) {
        if !rest.is_empty() {
            self.drafts.push(Edge { value, rest });
        }
    }

    /// Finishes a draft whose values ascend.
    pub fn finish(&mut self, Draft(start): Draft) -> Set {
        let edges = &self.drafts[start..];
        if edges.is_empty() {
            return Set::EMPTY;
        }
        let slot = self.slot_of(edges);
        let known = self.table[slot];
        if !known.is_empty() {
            self.drafts.truncate(start);
            return known;
        }
        let set = Set(self.vertices() as u32);
        self.edges.extend(self.drafts.drain(start..));
        self.starts.push(u32::try_from(self.edges.len()).expect("the search has stopped before"));
        self.table[slot] = set;
        if 2 * self.vertices() > self.table.len() {
            self.grow_table();
        }
        set
    }

    /// Finishes a draft whose values may have any order, and may repeat.
    pub fn finish_unsorted(&mut self, draft: Draft) -> Set {
        let Draft(start) = draft;
        self.drafts[start..].sort_unstable_by_key(|edge| edge.value);
        let mut end = start;
        for place in start..self.drafts.len() {
            let edge = self.drafts[place];
            if end > start && self.drafts[end - 1].value == edge.value {
                self.drafts[end - 1].rest = self.union(self.drafts[end - 1].rest, edge.rest);
            } else {
                self.drafts[end] = edge;
                end += 1;
            }
        }
        self.drafts.truncate(end);
        self.finish(draft)
    }

    /// The slot of the vertex with these edges, or else a free slot for it.
    fn slot_of(&self, edges: &[Edge]) -> usize {
        let mut digest = Digest::default();
        edges.iter().for_each(|edge| edge.hash(&mut digest));
        let mask = self.table.len() - 1;
        let mut slot = digest.finish() as usize & mask;
        while !self.table[slot].is_empty() && self.edges(self.table[slot]) != edges {
            slot = (slot + 1) & mask;
        }
        slot
    }

    #[cold]
    fn grow_table(&mut self) {
        let slots = 2 * self.table.len();
        self.table.clear();
        self.table.resize(slots, Set::EMPTY);
        for set in (2..self.vertices() as u32).map(Set) {
            let slot = self.slot_of(self.edges(set));
            self.table[slot] = set;
        }
    }

    /// The set of one vector.
    pub fn singleton(&mut self, vector: &[ValueId]) -> Set {
        vector.iter().rfold(Set::UNIT, |rest, value| {
            let draft = self.draft();
            self.push(*value, rest);
            self.finish(draft)
        })
    }

    pub fn union(&mut self, one: Set, other: Set) -> Set {
        let key = [one.min(other), one.max(other)];
        if one == other || key[0].is_empty() {
            return key[1];
        }
        if let Some(known) = self.unions.get(key) {
            return known;
        }
        let draft = self.draft();
        let mut ours = self.visit(one);
        let mut theirs = self.visit(other);
        while !ours.is_empty() && !theirs.is_empty() {
            let left = self.edges[ours.start];
            let right = self.edges[theirs.start];
            let mut edge = if left.value <= right.value { left } else { right };
            if left.value == right.value {
                edge.rest = self.union(left.rest, right.rest);
            }
            self.drafts.push(edge);
            ours.start += usize::from(left.value <= right.value);
            theirs.start += usize::from(right.value <= left.value);
        }
        self.drafts.extend_from_slice(&self.edges[ours]);
        self.drafts.extend_from_slice(&self.edges[theirs]);
        let set = self.finish(draft);
        self.unions.insert(key, set, self.cache_size());
        set
    }

    pub fn difference(&mut self, one: Set, other: Set) -> Set {
        if one == other || one.is_empty() {
            return Set::EMPTY;
        }
        if other.is_empty() {
            return one;
        }
        if let Some(known) = self.differences.get([one, other]) {
            return known;
        }
        let set = self.combine_edges(one, other, Diagram::difference);
        self.differences.insert([one, other], set, self.cache_size());
        set
    }

    pub fn intersection(&mut self, one: Set, other: Set) -> Set {
        let key = [one.min(other), one.max(other)];
        if one == other || key[0].is_empty() {
            return key[0];
        }
        if let Some(known) = self.intersections.get(key) {
            return known;
        }
        let set = self.combine_edges(one, other, Diagram::intersection);
        self.intersections.insert(key, set, self.cache_size());
        set
    }

    /// Combines each edge of `one` with the edge of `other` that has its value.
    fn combine_edges(&mut self, one: Set, other: Set, combine: Combination) -> Set {
        let draft = self.draft();
        for place in self.visit(one) {
            let Edge { value, rest } = self.edges[place];
            let rest = combine(self, rest, self.child(other, value));
            self.push(value, rest);
        }
        self.finish(draft)
    }

    /// The number of vectors in a set, up to `u64::MAX`.
    pub fn size(&mut self, set: Set) -> u64 {
        // A vertex is younger than its children.
        while self.sizes.len() <= set.index() {
            let edges = self.edges(Set(self.sizes.len() as u32));
            let sizes = edges.iter().map(|edge| self.sizes[edge.rest.index()]);
            self.sizes.push(sizes.fold(0, u64::saturating_add));
        }
        self.sizes[set.index()]
    }

    /// Frees all vertices that the `roots` don't need, and gives the roots their new numbers. All
    /// other sets become invalid.
    pub fn collect_garbage(&mut self, roots: &mut [&mut Set]) {
        let old_edges = std::mem::take(&mut self.edges);
        let old_starts = std::mem::take(&mut self.starts);
        *self = Diagram { work: self.work, ..Diagram::new(self.cache_max) };
        let span = |vertex: usize| old_starts[vertex] as usize..old_starts[vertex + 1] as usize;
        // Any set that is not empty marks a vertex that is needed, until it is copied.
        let mut copies = vec![Set::EMPTY; old_starts.len() - 1];
        for root in roots.iter() {
            copies[root.index()] = **root;
        }
        for vertex in (2..copies.len()).rev() {
            if !copies[vertex].is_empty() {
                for edge in &old_edges[span(vertex)] {
                    copies[edge.rest.index()] = edge.rest;
                }
            }
        }
        for vertex in 2..copies.len() {
            if !copies[vertex].is_empty() {
                let draft = self.draft();
                for edge in &old_edges[span(vertex)] {
                    self.push(edge.value, copies[edge.rest.index()]);
                }
                copies[vertex] = self.finish(draft);
            }
        }
        for root in roots {
            **root = copies[root.index()];
        }
    }
}

/// An operation on two sets.
pub type Combination = fn(&mut Diagram, Set, Set) -> Set;

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::check::state::ids::id_at;
    use crate::world::Random;

    type Plain = BTreeSet<[ValueId; 4]>;

    fn set_of<'a>(diagram: &mut Diagram, vectors: impl Iterator<Item = &'a [ValueId; 4]>) -> Set {
        vectors.fold(Set::EMPTY, |all, vector| {
            let one = diagram.singleton(vector);
            diagram.union(all, one)
        })
    }

    #[test]
    fn operations_agree_with_plain_sets_before_and_after_a_collection() {
        let mut diagram = Diagram::new(1 << 10);
        let mut random = Random::new(0);
        for size in 0..200 {
            let mut vector = || std::array::from_fn(|_| id_at(random.below(4)));
            let plain: [Plain; 2] = std::array::from_fn(|_| (0..size).map(|_| vector()).collect());
            let [mut one, mut other] = [0, 1].map(|n| set_of(&mut diagram, plain[n].iter()));
            if size % 10 == 0 {
                diagram.collect_garbage(&mut [&mut one, &mut other]);
                assert!(diagram.len() <= 8 * size);
            }
            assert_eq!(diagram.size(one), plain[0].len() as u64);
            assert!(plain[1].iter().all(|it| diagram.contains(one, it) == plain[0].contains(it)));
            assert_eq!(diagram.union(one, other), set_of(&mut diagram, plain[0].union(&plain[1])));
            let common = set_of(&mut diagram, plain[0].intersection(&plain[1]));
            assert_eq!(diagram.intersection(one, other), common);
            let own = set_of(&mut diagram, plain[0].difference(&plain[1]));
            assert_eq!(diagram.difference(one, other), own);
        }
    }
}
