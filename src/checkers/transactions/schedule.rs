//! A topological order of the dependency graph that is maintained while edges are added, and the
//! version order that it induces.

use super::graph::{Graph, Link, Why};
use super::groups::Groups;
use super::versions::{Pair, Read};
use crate::subject::NONE;

/// The last write of a transaction to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version {
    pub writer: u32,
    pub key: u32,
}

pub(super) struct Schedule<'a> {
    pub graph: Graph<'a>,
    /// The nodes, in an order in which all edges lead forwards.
    pub nodes: Vec<u32>,
    places: Vec<u32>,
    /// For each key its free writers in the order of their commits, and the index of each version
    /// among those.
    writers: Groups<u32>,
    ranks: Vec<u32>,
    /// The versions whose readers have moved, or that have another successor.
    pub changed: Vec<Version>,
    /// The last breadth-first search: the edge by which it reached each node, and the index of the
    /// entry that the edge comes from.
    tree: Vec<(Link, u32)>,
    is_reached: Vec<bool>,
    /// The work so far.
    pub steps: u64,
}

impl<'a> Schedule<'a> {
    /// Fails with a cycle of the graph.
    pub fn new(graph: Graph<'a>) -> Result<Self, Vec<Link>> {
        let (nodes, versions) = (graph.sorted()?, graph.versions);
        let mut places = vec![0; nodes.len()];
        (0..).zip(&nodes).for_each(|(place, node)| places[*node as usize] = place);
        let mut ranks = vec![NONE; versions.count()];
        let mut counts = vec![0; versions.writers.len()];
        let mut free = Vec::new();
        for writer in nodes.iter().filter_map(|node| graph.committer(*node)) {
            for (version, key) in versions.free_versions_of(writer) {
                ranks[version] = counts[key as usize];
                counts[key as usize] += 1;
                free.push((key, writer));
            }
        }
        let writers = Groups::new(counts.len(), free.iter().copied());
        let is_reached = vec![false; nodes.len()];
        let (changed, tree) = Default::default();
        Ok(Schedule { graph, nodes, places, writers, ranks, changed, tree, is_reached, steps: 0 })
    }

    #[inline]
    pub fn place(&self, node: u32) -> u32 {
        self.places[node as usize]
    }

    #[inline]
    pub fn commit_place(&self, transaction: u32) -> u32 {
        self.place(self.graph.commit(transaction))
    }

    /// By how many places a dependency leads backwards.
    #[inline]
    pub fn setback(&self, link: Link) -> u32 {
        let edge = self.graph.edge(link);
        self.place(edge.from).saturating_sub(self.place(edge.to))
    }

    /// The free writers of a key, in their order.
    #[inline]
    pub fn writers(&self, key: u32) -> &[u32] {
        self.writers.of(key)
    }

    /// The index of a free version among [`Self::writers`].
    #[inline]
    pub fn rank(&self, Version { writer, key }: Version) -> usize {
        let version = self.graph.versions.index(writer, key).expect("it writes the key");
        self.ranks[version as usize] as usize
    }

    /// A free version and the next one.
    #[inline]
    pub fn with_successor(&self, version: Version) -> Option<Pair> {
        let second = *self.writers(version.key).get(self.rank(version) + 1)?;
        Some(Pair { key: version.key, first: version.writer, second })
    }

    /// All pairs of consecutive free versions.
    pub fn pairs(&self) -> impl Iterator<Item = Pair> {
        (0..self.graph.versions.writers.len() as u32).flat_map(|key| {
            self.writers(key).windows(2).map(move |two| Pair { key, first: two[0], second: two[1] })
        })
    }

    /// The writers of the versions after the one that a read returned, in their order.
    #[inline]
    pub fn missed_by(&self, read: &Read) -> impl Iterator<Item = u32> {
        let version = Version { writer: read.from, key: read.key };
        let seen = if read.is_of_free() { self.rank(version) + 1 } else { 0 };
        let known = &self.graph.versions.writers[read.key as usize].known[read.seen as usize..];
        known.iter().chain(&self.writers(read.key)[seen..]).copied()
    }

    /// The path with which a dependency would close a cycle. If there is none, all nodes between
    /// its ends that its target leads to are marked as reached.
    pub fn path_back(&mut self, link: Link) -> Option<Vec<Link>> {
        if self.setback(link) == 0 {
            return None;
        }
        let edge = self.graph.edge(link);
        self.tree.drain(..).for_each(|(old, _)| self.is_reached[old.to as usize] = false);
        self.tree.push((edge, NONE));
        self.is_reached[edge.to as usize] = true;
        let last = self.place(edge.from);
        let mut parent = 0;
        while !self.is_reached[edge.from as usize] {
            let node = self.tree.get(parent)?.0.to;
            for next in self.graph.edges_from(node) {
                self.steps += 1;
                let target = next.to as usize;
                if self.places[target] <= last && !self.is_reached[target] {
                    self.is_reached[target] = true;
                    self.tree.push((*next, parent as u32));
                }
            }
            parent += 1;
        }
        let end = self.tree.iter().rfind(|(last, _)| last.to == edge.from);
        let entries = std::iter::successors(end, |(_, parent)| self.tree.get(*parent as usize));
        let mut path = Vec::from_iter(entries.map(|(edge, _)| *edge));
        path.pop();
        path.reverse();
        Some(path)
    }

    /// Adds a dependency that closes no cycle. What it leads to is moved behind its source
    /// (Marchetti-Spaccamela, Nanni and Rohnert, 1996).
    pub fn add(&mut self, link: Link) {
        if self.setback(link) > 0 {
            assert!(self.path_back(link).is_none(), "a decision closes no cycle");
            let edge = self.graph.edge(link);
            let (first, last) = (self.place(edge.to), self.place(edge.from));
            let mut moved = Vec::with_capacity(self.tree.len());
            for place in first..=last {
                let node = self.nodes[place as usize];
                if self.is_reached[node as usize] {
                    moved.push(node);
                } else {
                    self.put(node, place - moved.len() as u32);
                }
            }
            for (place, node) in (first..=last).rev().zip(moved.into_iter().rev()) {
                self.put(node, place);
                self.follow_move(node);
            }
            self.steps += u64::from(last - first) / 4;
        }
        self.graph.add(link);
    }

    fn put(&mut self, node: u32, place: u32) {
        self.nodes[place as usize] = node;
        self.places[node as usize] = place;
    }

    /// Restores the version order after a node has moved to a later place.
    fn follow_move(&mut self, node: u32) {
        let versions = self.graph.versions;
        let Some(moved) = self.graph.transaction(node) else { return };
        if node == self.graph.start(moved) {
            let reads = versions.reads_of(moved).iter().filter(|read| read.is_of_free());
            self.changed.extend(reads.map(|read| Version { writer: read.from, key: read.key }));
        }
        if node != self.graph.commit(moved) {
            return;
        }
        for (version, key) in versions.free_versions_of(moved) {
            let old = self.ranks[version] as usize;
            let mut rank = old;
            while let Some(&next) = self.writers(key).get(rank + 1)
                && self.commit_place(next) < self.place(node)
            {
                self.writers.of_mut(key).swap(rank, rank + 1);
                self.ranks[versions.index(next, key).expect("it writes the key") as usize] -= 1;
                rank += 1;
            }
            self.ranks[version] = rank as u32;
            self.changed.push(Version { writer: moved, key });
            for successor in [old, rank].into_iter().filter(|place| *place > 0 && rank > old) {
                self.changed.push(Version { writer: self.writers(key)[successor - 1], key });
            }
        }
    }

    /// Adds the write dependency of a pair that is in the order of the schedule.
    pub fn add_in_order(&mut self, Pair { key, first, second }: Pair, assumed: u32) {
        self.graph.add(Link { assumed, ..Link::new(first, Why::Ww, key, second) });
    }
}
