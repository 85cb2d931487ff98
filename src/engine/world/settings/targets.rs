//! The targets of faults: which nodes and links may fail.

use crate::protocol::NodeId;

use super::Settings;

/// Some directed links of the network, as a target of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Link {
    /// `None` stands for every node.
    pub(super) from: Option<NodeId>,
    pub(super) to: Option<NodeId>,
    pub(super) is_one_way: bool,
}

impl Link {
    /// Both directions between two nodes: `n0-n1` on the command line.
    pub fn between(one: NodeId, other: NodeId) -> Link {
        Link { from: Some(one), to: Some(other), is_one_way: false }
    }

    /// One direction between two nodes: `n0->n1` on the command line.
    pub fn one_way(from: NodeId, to: NodeId) -> Link {
        Link { from: Some(from), to: Some(to), is_one_way: true }
    }

    /// All links from and to a node: `n0-*` on the command line.
    pub fn all_of(node: NodeId) -> Link {
        Link { from: Some(node), to: None, is_one_way: false }
    }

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

impl Settings {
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

    /// Whether a connection between two nodes may break: a link between them may fail.
    pub(crate) fn connection_may_fail(&self, one: NodeId, other: NodeId) -> bool {
        self.link_may_fail(one, other) || self.link_may_fail(other, one)
    }

    /// Whether a node never restarts after a crash.
    pub(crate) fn is_crash_stop(&self, node: NodeId) -> bool {
        self.crash_stop.as_ref().is_some_and(|nodes| nodes.contains(&node))
    }

    /// Whether some links may be exempt from faults.
    pub(crate) fn targets_links(&self) -> bool {
        self.faulty_links.is_some() || self.spared_links.is_some()
    }

    /// Each link that the settings name, with the name of its setting.
    pub(crate) fn named_links(&self) -> impl Iterator<Item = (&'static str, Link)> {
        let lists = [("faulty_links", &self.faulty_links), ("spared_links", &self.spared_links)];
        lists
            .into_iter()
            .flat_map(|(name, links)| links.iter().flatten().map(move |it| (name, *it)))
    }

    /// Each node that the settings name, with the name of its setting.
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
