//! The targets of faults: which nodes and links may fail.

use seedbed_support::plural::counted;

use crate::protocol::NodeId;
use crate::world::{Instance, Partition};

use super::{Link, Schedule};

impl Link {
    fn covers(self, from: NodeId, to: NodeId) -> bool {
        let leads = |from, to| {
            self.from.is_none_or(|end| end == from) && self.to.is_none_or(|end| end == to)
        };
        leads(from, to) || !self.is_one_way && leads(to, from)
    }

    fn ends(self) -> impl Iterator<Item = NodeId> {
        self.from.into_iter().chain(self.to)
    }
}

impl Schedule {
    #[doc(hidden)]
    pub fn node_may_fail(&self, node: NodeId) -> bool {
        let has_node = |nodes: &Vec<NodeId>| nodes.contains(&node);
        self.faulty_nodes.as_ref().is_none_or(has_node)
            && !self.spared_nodes.as_ref().is_some_and(has_node)
    }

    pub(crate) fn link_may_fail(&self, from: NodeId, to: NodeId) -> bool {
        let has_link = |links: &Vec<Link>| links.iter().any(|link| link.covers(from, to));
        self.faulty_links.as_ref().is_none_or(has_link)
            && !self.spared_links.as_ref().is_some_and(has_link)
    }

    /// Whether a node never restarts after a crash.
    pub(crate) fn is_crash_stop(&self, node: NodeId) -> bool {
        self.crash_stop.as_ref().is_some_and(|nodes| nodes.contains(&node))
    }

    /// Whether some links may be exempt from faults.
    pub(crate) fn targets_links(&self) -> bool {
        self.faulty_links.is_some() || self.spared_links.is_some()
    }

    /// Each link that the schedule names, with the name of its setting.
    fn named_links(&self) -> impl Iterator<Item = (&'static str, Link)> {
        let lists = [("faulty_links", &self.faulty_links), ("spared_links", &self.spared_links)];
        lists
            .into_iter()
            .flat_map(|(name, links)| links.iter().flatten().map(move |it| (name, *it)))
    }

    /// Each node that the schedule names, with the name of its setting.
    pub(crate) fn named_nodes(&self) -> impl Iterator<Item = (&'static str, NodeId)> {
        let lists = [
            ("faulty_nodes", &self.faulty_nodes),
            ("spared_nodes", &self.spared_nodes),
            ("crash_stop", &self.crash_stop),
        ];
        let listed = lists
            .into_iter()
            .flat_map(|(name, nodes)| nodes.iter().flatten().map(move |node| (name, *node)));
        let ends = self.named_links().flat_map(|(name, link)| link.ends().map(move |n| (name, n)));
        listed.chain(ends)
    }
}

impl Instance {
    /// The scenario's schedule.
    pub fn schedule(&self) -> &Schedule {
        self.machine.schedule()
    }

    /// Whether a partition cuts the link from one node to another.
    pub(crate) fn cuts(&self, partition: Partition, from: NodeId, to: NodeId) -> bool {
        partition.blocks(self.nodes(), from, to) && self.schedule().link_may_fail(from, to)
    }

    /// The directed links between different nodes.
    pub(crate) fn all_links(&self) -> impl Iterator<Item = (NodeId, NodeId)> {
        let neighbours = |from| self.params.topology.neighbours(self.nodes(), from);
        NodeId::all(self.nodes()).flat_map(move |from| neighbours(from).map(move |to| (from, to)))
    }

    /// Removes the partitions that would cut only exempt links.
    pub(crate) fn retain_targeted(&self, partitions: &mut Vec<Partition>) {
        if self.schedule().targets_links() {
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

    /// Checks that the nodes and links of the schedule exist.
    #[doc(hidden)]
    pub fn check_targets(&self) -> Result<(), String> {
        let schedule = self.schedule();
        if let Some((name, node)) = schedule.named_nodes().find(|(_, it)| it.0 >= self.nodes()) {
            let nodes = counted(self.params.nodes, "node");
            return Err(format!("{name}: there is no node {node} in a world of {nodes}"));
        }
        let exists = |link: Link| self.all_links().any(|(from, to)| link.covers(from, to));
        match schedule.named_links().find(|(_, link)| !exists(*link)) {
            Some((name, link)) => Err(format!("{name}: there is no link {link}")),
            None => Ok(()),
        }
    }
}
