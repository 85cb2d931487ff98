//! Network topologies: which pairs of nodes have a link.

use serde::{Deserialize, Serialize};

use super::NodeId;

/// A network topology. Links are bidirectional, and every topology is a connected graph.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Topology {
    /// A complete graph: every pair of nodes has a link.
    #[default]
    Full,
    /// Node 0 has a link to every other node.
    Star,
    /// Each node has a link to the node with the next number.
    Line,
    /// A line with an additional link between its two ends.
    Ring,
    /// A binary tree: the children of node `n` are `2n + 1` and `2n + 2`.
    Tree,
    /// The smallest square grid that has room for all nodes, filled row by row.
    Grid,
}

impl Topology {
    /// Whether `one` can send to `other` in a system of `nodes` nodes. Every node can send to
    /// itself.
    pub fn links(self, nodes: u8, one: NodeId, other: NodeId) -> bool {
        let (low, high) = (one.0.min(other.0), one.0.max(other.0));
        match self {
            _ if low == high => true,
            Topology::Full => true,
            Topology::Star => low == 0,
            Topology::Line => high - low == 1,
            Topology::Ring => high - low == 1 || high - low + 1 == nodes,
            Topology::Tree => low == (high - 1) / 2,
            Topology::Grid => {
                let width = nodes.saturating_sub(1).isqrt() + 1;
                high - low == width || high - low == 1 && high % width > 0
            }
        }
    }

    /// The other nodes to which `me` can send in a system of `nodes` nodes, in ascending order.
    pub fn neighbours(self, nodes: u8, me: NodeId) -> impl Iterator<Item = NodeId> + Clone {
        NodeId::all(nodes).filter(move |node| *node != me && self.links(nodes, me, *node))
    }

    /// Whether there is exactly one path between any two nodes in a system of `nodes` nodes.
    pub fn is_tree(self, nodes: u8) -> bool {
        let ends: usize = NodeId::all(nodes).map(|it| self.neighbours(nodes, it).count()).sum();
        ends / 2 < nodes.into()
    }
}
