//! The nodes and links of an instance that faults can hit.

use crate::protocol::NodeId;
use crate::world::base::Partition;
use crate::world::settings::{Link, Settings};

use super::instance::Instance;

impl Instance {
    /// All settings of this world.
    #[doc(hidden)]
    #[inline]
    pub fn settings(&self) -> &Settings {
        self.machine.settings()
    }

    /// Whether a partition cuts the link from one node to another.
    pub(crate) fn cuts(&self, partition: Partition, from: NodeId, to: NodeId) -> bool {
        partition.blocks(self.nodes(), from, to) && self.settings().link_may_fail(from, to)
    }

    /// The directed links between different nodes.
    pub(crate) fn all_links(&self) -> impl Iterator<Item = (NodeId, NodeId)> {
        let neighbours = |from| self.topology().neighbours(self.nodes(), from);
        NodeId::all(self.nodes()).flat_map(move |from| neighbours(from).map(move |to| (from, to)))
    }

    /// Removes the partitions that would cut only exempt links.
    pub(crate) fn retain_targeted(&self, partitions: &mut Vec<Partition>) {
        if self.settings().targets_links() {
            partitions.retain(|it| self.all_links().any(|(from, to)| self.cuts(*it, from, to)));
        }
    }

    /// The links that a partition cuts, if it spares some that it would otherwise cut.
    pub(crate) fn links_cut_in_part(&self, partition: Partition) -> Option<Vec<Link>> {
        let is_cut = |from, to| self.cuts(partition, from, to);
        let is_spared = |(from, to)| partition.blocks(self.nodes(), from, to) && !is_cut(from, to);
        if !self.all_links().any(is_spared) {
            return None;
        }
        let cut = self.all_links().filter(|(from, to)| is_cut(*from, *to));
        let links = cut.filter_map(|(from, to)| match is_cut(to, from) {
            true => (from < to).then(|| Link::between(from, to)),
            false => Some(Link::one_way(from, to)),
        });
        Some(links.collect())
    }
}
