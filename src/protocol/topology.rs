//! Topologies: which nodes have a link between them.

use serde::{Deserialize, Serialize};

use super::NodeId;

/// Which links exist. Each goes both ways, and all nodes are connected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Topology {
    /// Between any two nodes.
    #[default]
    Full,
    /// Between node 0 and each other node.
    Star,
    /// Between each node and the next.
    Line,
    /// A line whose ends are linked.
    Ring,
    /// A binary tree: the children of node `n` are `2n + 1` and `2n + 2`.
    Tree,
    /// The least square that has room for all, filled row by row.
    Grid,
}

impl Topology {
    /// Whether one of so many nodes can send to another. Each can send to itself.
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

    /// The other nodes to which one of so many can send, in their order.
    pub fn neighbours(self, nodes: u8, me: NodeId) -> impl Iterator<Item = NodeId> + Clone {
        NodeId::all(nodes).filter(move |node| *node != me && self.links(nodes, me, *node))
    }

    /// Whether there is only one way between any two of so many nodes.
    pub fn is_tree(self, nodes: u8) -> bool {
        let ends: usize = NodeId::all(nodes).map(|it| self.neighbours(nodes, it).count()).sum();
        ends / 2 < nodes.into()
    }
}
