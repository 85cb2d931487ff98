//! Partitions: which directed links are blocked.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::protocol::{NodeId, Topology};

/// A kind of network partition that a scenario may allow.
#[doc(alias = "netsplit")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionKind {
    /// The nodes are split into two sides that can't reach each other.
    Split,
    /// One node is cut off from all others.
    Isolate,
    /// One node can't send, or can't receive.
    #[doc(alias = "asymmetric partition")]
    OneWay,
    /// Two sides can't reach each other, but both can reach one shared node.
    #[doc(alias = "partial partition")]
    Bridge,
    /// Every node can reach a majority, and no two nodes can reach the same majority.
    #[doc(alias = "majorities ring")]
    Ring,
}

impl PartitionKind {
    /// All kinds of partition.
    pub const ALL: [PartitionKind; 5] = [
        PartitionKind::Split,
        PartitionKind::Isolate,
        PartitionKind::OneWay,
        PartitionKind::Bridge,
        PartitionKind::Ring,
    ];
}

/// A network partition: a set of blocked directed links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Partition {
    /// The nodes in the bit set are cut off from the other nodes.
    Split(u64),
    /// The node is cut off from all others.
    Isolate(NodeId),
    /// The node can't send.
    Mute(NodeId),
    /// The node can't receive.
    Deaf(NodeId),
    /// The node is a bridge: the nodes with lower ids and those with higher ids can reach it, but
    /// can't reach each other.
    Bridge(NodeId),
    /// The nodes form a ring, and each can reach only the nearest half of the others.
    Ring,
}

impl Partition {
    /// Returns all partitions of the given kinds among `nodes` nodes, in a fixed order.
    pub fn all(kinds: &[PartitionKind], nodes: u8) -> Vec<Partition> {
        let each = |partition: fn(NodeId) -> Partition| NodeId::all(nodes).map(partition);
        let links =
            || NodeId::all(nodes).flat_map(|from| NodeId::all(nodes).map(move |to| (from, to)));
        let mut partitions = Vec::new();
        for kind in kinds {
            match kind {
                // Node 0 is always in the second set, so that each split is listed once.
                PartitionKind::Split => partitions.extend(splits(nodes)),
                PartitionKind::Isolate => partitions.extend(each(Partition::Isolate)),
                PartitionKind::OneWay => {
                    partitions.extend(each(Partition::Mute).chain(each(Partition::Deaf)))
                }
                PartitionKind::Bridge => partitions.extend(each(Partition::Bridge)),
                PartitionKind::Ring => partitions.push(Partition::Ring),
            }
        }
        // A bridge at the first or last node blocks no link, and neither does a small ring.
        partitions.retain(|partition| links().any(|(from, to)| partition.blocks(nodes, from, to)));
        partitions
    }

    /// The partitions of these kinds that block a link of a world's topology.
    #[doc(hidden)]
    pub fn effective(kinds: &[PartitionKind], nodes: u8, topology: Topology) -> Vec<Self> {
        let cuts_a_link = |partition: &Partition| {
            NodeId::all(nodes).any(|from| {
                topology.neighbours(nodes, from).any(|to| partition.blocks(nodes, from, to))
            })
        };
        Partition::all(kinds, nodes).into_iter().filter(cuts_a_link).collect()
    }

    /// The same partition after a renaming. A node without a new name leaves its side; the result
    /// is `None` if the partition is about that node alone.
    #[doc(hidden)]
    pub fn renamed(self, node: impl Fn(NodeId) -> Option<NodeId>) -> Option<Partition> {
        Some(match self {
            Partition::Split(side) => {
                let named = (0..64).filter(|n| side >> n & 1 == 1).filter_map(|n| node(NodeId(n)));
                Partition::Split(named.fold(0, |side, node| side | 1 << node.0))
            }
            Partition::Isolate(alone) => Partition::Isolate(node(alone)?),
            Partition::Mute(mute) => Partition::Mute(node(mute)?),
            Partition::Deaf(deaf) => Partition::Deaf(node(deaf)?),
            Partition::Bridge(shared) => Partition::Bridge(node(shared)?),
            Partition::Ring => Partition::Ring,
        })
    }

    /// Whether two partitions block the same links. Among few nodes, some of different kinds do.
    #[doc(hidden)]
    pub fn equals(self, other: Partition, nodes: u8) -> bool {
        let same = |from, to| self.blocks(nodes, from, to) == other.blocks(nodes, from, to);
        NodeId::all(nodes).all(|from| NodeId::all(nodes).all(|to| same(from, to)))
    }

    /// Returns whether the partition blocks messages from `from` to `to`, in a world of `nodes`
    /// nodes.
    ///
    /// The settings may spare some of these links. A property asks
    /// [`System::blocked`](crate::world::System::blocked), which takes that into account.
    pub fn blocks(self, nodes: u8, from: NodeId, to: NodeId) -> bool {
        from != to
            && match self {
                Partition::Split(side) => (side >> from.0 & 1) != (side >> to.0 & 1),
                Partition::Isolate(alone) => from == alone || to == alone,
                Partition::Mute(node) => from == node,
                Partition::Deaf(node) => to == node,
                Partition::Bridge(shared) => {
                    from != shared && to != shared && (from < shared) != (to < shared)
                }
                Partition::Ring => {
                    let apart = from.0.abs_diff(to.0);
                    apart.min(nodes - apart) > (nodes / 2).div_ceil(2)
                }
            }
    }
}

/// Every split of the nodes in two. Beyond 16 nodes, only splits into a lower and an upper part.
fn splits(nodes: u8) -> Vec<Partition> {
    if nodes > 16 {
        return (1..nodes).map(|n| Partition::Split(u64::MAX << n)).collect();
    }
    (1..1u64 << (nodes - 1)).map(|side| Partition::Split(side << 1)).collect()
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Partition::Split(side) => {
                let members = (0..64).filter(|n| side >> n & 1 == 1).map(|n| format!("n{n}"));
                write!(f, "split {} from the others", members.collect::<Vec<_>>().join(","))
            }
            Partition::Isolate(node) => write!(f, "isolate {node}"),
            Partition::Mute(node) => write!(f, "mute {node}"),
            Partition::Deaf(node) => write!(f, "deafen {node}"),
            Partition::Bridge(node) => write!(f, "bridge at {node}"),
            Partition::Ring => write!(f, "ring of majorities"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn in_a_ring_each_node_hears_a_majority_and_not_all() {
        for nodes in 5..12 {
            for me in NodeId::all(nodes) {
                let heard =
                    NodeId::all(nodes).filter(|n| !Partition::Ring.blocks(nodes, *n, me)).count();
                assert!(heard > usize::from(nodes) / 2, "{me} hears {heard} of {nodes}");
                assert!(heard < usize::from(nodes), "{me} of {nodes} hears everybody");
            }
        }
    }

    #[test]
    fn a_partition_blocks_some_link() {
        assert_eq!(
            Partition::all(&[PartitionKind::Ring, PartitionKind::Bridge], 3),
            [Partition::Bridge(NodeId(1))]
        );
        assert_eq!(
            Partition::all(
                &[PartitionKind::Split, PartitionKind::Isolate, PartitionKind::OneWay],
                1
            ),
            []
        );
    }

    #[test]
    fn three_nodes_have_three_splits() {
        assert_eq!(Partition::all(&[PartitionKind::Split], 3).len(), 3);
        assert!(Partition::Mute(NodeId(1)).blocks(3, NodeId(1), NodeId(0)));
        assert!(!Partition::Mute(NodeId(1)).blocks(3, NodeId(0), NodeId(1)));
        assert!(!Partition::Isolate(NodeId(1)).blocks(3, NodeId(1), NodeId(1)));
    }
}
