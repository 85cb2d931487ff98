//! Renamings: permutations of the nodes and clients, for symmetry reduction.

use std::collections::BTreeSet;
use std::fmt;

use seedbed_support::small::{SmallSet, by_insertion};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::protocol::{CallId, NodeId, ProcessId, names};

use super::partition::Partition;

/// The most renamings that are applied to each state.
const RENAMINGS_MAX: usize = 720;

/// A symmetry of a scenario: a permutation of the node ids and a permutation of the client ids.
#[doc(alias("permutation", "symmetry"))]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Renaming {
    nodes: Vec<NodeId>,
    clients: Vec<u16>,
}

impl Renaming {
    /// Creates the permutation that maps node `n` to `nodes[n]` and client `n` to `clients[n]`.
    ///
    /// # Panics
    /// If an id occurs twice or is out of range.
    pub fn new(nodes: Vec<NodeId>, clients: Vec<u16>) -> Self {
        let names: SmallSet<_> = nodes.iter().map(|node| node.index()).collect();
        assert!(names.into_iter().eq(0..nodes.len()), "{nodes:?} is not a permutation of node ids");
        let names: SmallSet<_> = clients.iter().map(|n| usize::from(*n)).collect();
        assert!(
            names.into_iter().eq(0..clients.len()),
            "{clients:?} is not a permutation of client ids"
        );
        Renaming { nodes, clients }
    }

    /// The identity.
    fn none(nodes: u8, clients: u16) -> Self {
        Renaming { nodes: NodeId::all(nodes).collect(), clients: (0..clients).collect() }
    }

    /// The composition of this renaming and another.
    fn then(&self, other: &Renaming) -> Self {
        Renaming {
            nodes: self.nodes.iter().map(|node| other.node(*node)).collect(),
            clients: self.clients.iter().map(|n| other.clients[usize::from(*n)]).collect(),
        }
    }

    /// Returns the group that the `generators` generate, without the identity, or `None` if the
    /// group has more than 720 elements.
    pub fn group(generators: &[Renaming]) -> Option<Vec<Renaming>> {
        let Some(first) = generators.first() else { return Some(Vec::new()) };
        let mut group = vec![Renaming::none(first.nodes.len() as u8, first.clients.len() as u16)];
        let mut next = 0;
        while let Some(renaming) = group.get(next).cloned() {
            for generator in generators {
                let product = renaming.then(generator);
                if !group.contains(&product) {
                    group.push(product);
                }
            }
            next += 1;
            if group.len() > RENAMINGS_MAX {
                return None;
            }
        }
        Some(group.split_off(1))
    }

    /// Returns transpositions that each swap two of the nodes in `alike`, together with the clients
    /// that call those nodes.
    ///
    /// `homes` lists the node that each client calls. Two nodes can be swapped only if equally many
    /// clients call them.
    pub fn exchanges(alike: &[NodeId], nodes: u8, homes: &[NodeId]) -> Vec<Renaming> {
        let callers = |node: NodeId| -> Vec<u16> {
            (0..).zip(homes).filter(|(_, home)| **home == node).map(|(n, _)| n).collect()
        };
        let mut exchanges = Vec::new();
        for (n, one) in alike.iter().enumerate() {
            let (ours, rest) = (callers(*one), &alike[n + 1..]);
            let Some(other) = rest.iter().find(|other| callers(**other).len() == ours.len()) else {
                continue;
            };
            let mut swap = Renaming::none(nodes, homes.len() as u16);
            swap.nodes.swap(one.index(), other.index());
            for (ours, theirs) in ours.into_iter().zip(callers(*other)) {
                swap.clients.swap(usize::from(ours), usize::from(theirs));
            }
            exchanges.push(swap);
        }
        exchanges
    }

    /// Returns the image of a node id.
    pub fn node(&self, node: NodeId) -> NodeId {
        self.nodes[node.index()]
    }

    /// A process's new name. Later processes of a client are numbered as before.
    pub fn process(&self, process: ProcessId) -> ProcessId {
        let clients = self.clients.len() as u16;
        let client = process.0 % clients;
        ProcessId(process.0 - client + self.clients[usize::from(client)])
    }

    /// Returns the image of a client index.
    pub fn client(&self, client: usize) -> usize {
        usize::from(self.clients[client])
    }

    /// Returns the image of a call id.
    pub fn call(&self, call: CallId) -> CallId {
        CallId { process: self.process(call.process), number: call.number }
    }

    /// Returns the image of a set of call ids.
    pub fn calls(&self, calls: &BTreeSet<CallId>) -> BTreeSet<CallId> {
        by_insertion(calls.iter().map(|call| self.call(*call)))
    }

    /// Returns the image of a set of node ids.
    pub fn nodes(&self, nodes: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        by_insertion(nodes.iter().map(|node| self.node(*node)))
    }

    /// Returns a copy of `value` in which every node id and process id is replaced by its image.
    pub fn copy<T: Serialize + DeserializeOwned>(&self, value: &T) -> T {
        names::renamed(value, (self.nodes.clone(), self.clients.clone()))
    }

    /// The partition after the renaming; `None` if it is of a kind that depends on the order of
    /// names.
    pub(crate) fn partition(&self, partition: Partition) -> Option<Partition> {
        let everyone = u64::MAX >> (64 - self.nodes.len());
        match partition.renamed(|node| Some(self.node(node)))? {
            Partition::Bridge(_) | Partition::Ring => None,
            // Node 0 is always in the second set.
            Partition::Split(side) if side & 1 == 1 => Some(Partition::Split(everyone & !side)),
            image => Some(image),
        }
    }
}

impl fmt::Display for Renaming {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes = (0..).map(NodeId).zip(&self.nodes).filter(|(old, new)| old != *new);
        let nodes = nodes.map(|(old, new)| format!("{old} as {new}"));
        let clients = (0u16..).zip(&self.clients).filter(|(old, new)| old != *new);
        let clients = clients.map(|(old, new)| format!("p{old} as p{new}"));
        write!(f, "{}", nodes.chain(clients).collect::<Vec<_>>().join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::super::PartitionKind;
    use super::*;

    fn nodes(names: &[u8]) -> Vec<NodeId> {
        names.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn nodes_with_equally_many_clients_are_exchanged_with_them() {
        let homes = nodes(&[1, 2, 3, 1, 2]);
        let group = |alike: &[u8], nodes_all: u8, homes: &[NodeId]| {
            Renaming::group(&Renaming::exchanges(&nodes(alike), nodes_all, homes))
        };
        let alike = group(&[1, 2, 3, 4], 5, &homes).expect("a small group");
        let [swap] = &alike[..] else { panic!("only two are alike") };
        assert_eq!(swap.to_string(), "n1 as n2, n2 as n1, p0 as p1, p1 as p0, p3 as p4, p4 as p3");
        assert_eq!(swap.process(ProcessId(5)), ProcessId(6), "the second life of p0 is p1's");
        let orders = |n| group(&[0, 1, 2, 3, 4, 5, 6][..n], 7, &[]).map(|group| group.len());
        assert_eq!(
            [orders(1), orders(4), orders(6), orders(7)],
            [Some(0), Some(23), Some(719), None]
        );
    }

    #[test]
    fn a_renamed_split_is_a_split_with_node_0_in_the_second_set() {
        let by = Renaming::new(nodes(&[2, 1, 0]), Vec::new());
        for partition in Partition::all(
            &[PartitionKind::Split, PartitionKind::Isolate, PartitionKind::OneWay],
            3,
        ) {
            let image = by.partition(partition).expect("it has an image");
            assert!(
                Partition::all(
                    &[PartitionKind::Split, PartitionKind::Isolate, PartitionKind::OneWay],
                    3
                )
                .contains(&image)
            );
            for (from, to) in [(0, 1), (1, 2), (2, 0), (1, 0), (2, 1), (0, 2)] {
                let (from, to) = (NodeId(from), NodeId(to));
                assert_eq!(
                    partition.blocks(3, from, to),
                    image.blocks(3, by.node(from), by.node(to))
                );
            }
        }
    }
}
