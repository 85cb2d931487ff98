//! The targets of faults: which nodes and links may fail.

use crate::protocol::NodeId;

use super::schedule::{Link, Schedule};

impl Link {
    pub(crate) fn covers(self, from: NodeId, to: NodeId) -> bool {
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
    pub(crate) fn named_links(&self) -> impl Iterator<Item = (&'static str, Link)> {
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
