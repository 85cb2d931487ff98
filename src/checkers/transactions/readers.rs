//! The readers of each version of a register, and the dependencies that follow from the order of
//! two versions.

use super::graph::{Graph, Link, Why};
use super::groups::Groups;
use super::versions::{Pair, Versions};

pub(super) struct Readers<'a> {
    versions: &'a Versions,
    /// For each version the readers whose anti-dependencies count at the graph's level.
    readers: Groups<u32>,
}

impl<'a> Readers<'a> {
    pub fn new(graph: &Graph<'a>) -> Self {
        let versions = graph.versions;
        let reads = versions.reads.iter().filter(|read| read.is_of_free() && graph.counts(read));
        let entries = Vec::from_iter(
            reads.filter_map(|read| Some((versions.index(read.from, read.key)?, read.by))),
        );
        Readers { versions, readers: Groups::new(versions.count(), entries.iter().copied()) }
    }

    #[inline]
    pub fn of(&self, writer: u32, key: u32) -> &[u32] {
        self.versions.index(writer, key).map_or(&[], |version| self.readers.of(version))
    }

    /// What follows if one writer comes before another.
    #[inline]
    pub fn links(&self, Pair { key, first, second }: Pair) -> impl Iterator<Item = Link> {
        let others = self.of(first, key).iter().filter(move |reader| **reader != second);
        let missed = others.map(move |reader| Link::new(*reader, Why::Rw, key, second));
        missed.chain([Link::new(first, Why::Ww, key, second)])
    }

    /// Adds what follows from the orders that need no search: the assumed ones, and that a
    /// transaction overwrites the version that it has read. Two such transactions for each version
    /// are enough to show a lost update.
    pub fn add_certain(&self, graph: &mut Graph<'_>) {
        let versions = self.versions;
        for (key, writers) in (0..).zip(&versions.writers) {
            for &first in &writers.free {
                let writes = |reader: &&u32| versions.place(**reader, key).is_some();
                for &second in self.of(first, key).iter().filter(writes).take(2) {
                    self.links(Pair { key, first, second }).for_each(|link| graph.add(link));
                }
            }
        }
        let assumed = versions.assumed.iter().flat_map(|order| self.links(order.pair));
        assumed.filter(|link| link.why == Why::Rw).for_each(|link| graph.add(link));
    }
}
