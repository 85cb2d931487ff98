//! Renames the nodes and clients of a trace, so that a run that needs few of them fits a smaller
//! world.
//!
//! In the new world the workload decides at which node a client calls. So the node at which the old
//! client called gets that name. The other nodes of the trace get the remaining names, in every
//! order, unchanged names first. NameMap inside messages and timers stay. If that matters, the
//! lenient replay picks a similar step.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::sorting::CompactSort;

use crate::protocol::{CallId, NodeId, ProcessId};
use crate::world::{Transition, TransitionKind};

use super::lenient_replay::client;

/// New names of nodes and clients. Those without a new name are left out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NameMap {
    /// The nodes, by their old names.
    pub nodes: BTreeMap<NodeId, NodeId>,
    /// The clients, by their old numbers.
    pub clients: BTreeMap<u32, u32>,
}

impl NameMap {
    /// Renames an action of a world with `clients` clients; `None` if it involves a node or client
    /// that is left out.
    pub fn rename(&self, action: &Transition, clients: u32) -> Option<Transition> {
        use TransitionKind::*;
        let node = |node: NodeId| self.nodes.get(&node).copied();
        let call = |call: CallId| {
            let client = self.clients.get(&client(call, clients))?;
            Some(CallId { process: ProcessId(u16::try_from(*client).ok()?), ..call })
        };
        let kind = match action.kind {
            Start | Tick(_) | Heal => action.kind,
            Deliver(from, to, msg) => Deliver(node(from)?, node(to)?, msg),
            Lose(from, to, msg) => Lose(node(from)?, node(to)?, msg),
            Duplicate(from, to, msg) => Duplicate(node(from)?, node(to)?, msg),
            Fire(at, timer) => Fire(node(at)?, timer),
            FireRare(at, timer) => FireRare(node(at)?, timer),
            FireFault(at, timer) => FireFault(node(at)?, timer),
            Break(at, entry) => Break(node(at)?, entry),
            Call(made, at, op) => Call(call(made)?, node(at)?, op),
            Cancel(made) => Cancel(call(made)?),
            Partition(partition) => Partition(partition.renamed(node)?),
            Crash(at, loses_saves) => Crash(node(at)?, loses_saves),
            Restart(at) => Restart(node(at)?),
            Join(at) => Join(node(at)?),
            Pause(at) => Pause(node(at)?),
            Resume(at) => Resume(node(at)?),
            Jump(at, by) => Jump(node(at)?, by),
        };
        Some(Transition { kind, ..action.clone() })
    }
}
/// The nodes and clients that take part in a trace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cast {
    /// The nodes.
    pub nodes: BTreeSet<NodeId>,
    /// The clients that make calls, and the node of each one's first call.
    pub callers: BTreeMap<u32, NodeId>,
}

impl Cast {
    /// The participants of a trace of a world with `clients` clients. NameMap inside messages don't
    /// count.
    pub fn of(trace: &[Transition], clients: u32) -> Cast {
        use TransitionKind::*;
        let mut cast = Cast::default();
        for action in trace {
            match action.kind {
                Deliver(from, to, _) | Lose(from, to, _) | Duplicate(from, to, _) => {
                    cast.nodes.extend([from, to]);
                }
                _ => cast.nodes.extend(action.node()),
            }
            if let Call(call, node, _) = action.kind {
                cast.callers.entry(client(call, clients)).or_insert(node);
            }
        }
        cast
    }

    /// At most `most` renamings into a world with `nodes` nodes whose clients first call at
    /// `homes`.
    pub fn renamings(&self, homes: &BTreeMap<u32, NodeId>, nodes: u8, most: usize) -> Vec<NameMap> {
        let callers: Vec<u32> = self.callers.keys().copied().collect();
        let clients: Vec<u32> = homes.keys().copied().collect();
        let mut found = Vec::new();
        for chosen in arrangements(&callers, &clients, most) {
            let mut forced = BTreeMap::new();
            for (caller, client) in &chosen {
                forced.entry(self.callers[caller]).or_insert(homes[client]);
            }
            let taken: BTreeSet<NodeId> = forced.values().copied().collect();
            let free: Vec<_> = NodeId::all(nodes).filter(|node| !taken.contains(node)).collect();
            let others = self.nodes.iter().copied().filter(|node| !forced.contains_key(node));
            let others: Vec<_> = others.collect();
            for rest in arrangements(&others, &free, most - found.len().min(most)) {
                let nodes = forced.iter().map(|(a, b)| (*a, *b)).chain(rest).collect();
                found.push(NameMap { nodes, clients: chosen.iter().copied().collect() });
            }
        }
        found
    }
}

/// At most `most` injective maps from as many of `from` as possible to `to`, those with the fewest
/// changes first.
fn arrangements<T: Copy + Ord>(from: &[T], to: &[T], most: usize) -> Vec<Vec<(T, T)>> {
    let mut found = vec![Vec::new()];
    for (n, name) in from.iter().enumerate() {
        let mut longer: Vec<Vec<(T, T)>> = Vec::new();
        for map in found {
            let free = to.iter().filter(|new| map.iter().all(|(_, taken)| taken != *new));
            let mut free: Vec<T> = free.copied().collect();
            free.compact_sort_by_key(|new| (new != name, *new));
            // One must be left out if more remain than there are free names.
            let may_omit = from.len() - n > free.len();
            longer.extend(free.into_iter().map(|new| [&map[..], &[(*name, new)]].concat()));
            if may_omit {
                longer.push(map);
            }
        }
        longer.truncate(most.max(1));
        found = longer;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::{self, Msg, Op, Timer};

    const fn call(process: u16, number: u16) -> CallId {
        CallId { process: ProcessId(process), number }
    }

    fn nodes(of: &[(u8, u8)]) -> BTreeMap<NodeId, NodeId> {
        of.iter().map(|(old, new)| (NodeId(*old), NodeId(*new))).collect()
    }

    #[test]
    fn steps_of_those_left_out_are_dropped() {
        use TransitionKind::*;
        let names = NameMap { nodes: nodes(&[(4, 1), (0, 0)]), clients: BTreeMap::from([(3, 1)]) };
        let renamed =
            |kind: TransitionKind| names.rename(&kind.into(), 5).map(|action| action.kind);
        let [n0, n1, n2, n4] = [0, 1, 2, 4].map(NodeId);
        assert_eq!(renamed(Deliver(n4, n0, Msg(7))), Some(Deliver(n1, n0, Msg(7))));
        assert_eq!(renamed(Fire(n0, Timer(3))), Some(Fire(n0, Timer(3))));
        assert_eq!(renamed(Call(call(8, 1), n4, Op(0))), Some(Call(call(1, 1), n1, Op(0))));
        assert_eq!(renamed(Call(call(4, 0), n0, Op(0))), None);
        assert_eq!(renamed(Crash(n2, false)), None);
        assert_eq!(
            renamed(Partition(world::Partition::Split(0b10100))),
            Some(Partition(world::Partition::Split(0b10)))
        );
    }

    #[test]
    fn callers_get_the_workloads_nodes_and_the_others_every_order() {
        use TransitionKind::*;
        let [n0, n1, n2, n4] = [0, 1, 2, 4].map(NodeId);
        let steps = [Start, Call(call(8, 0), n4, Op(0)), Deliver(n4, n2, Msg(0))];
        let cast = Cast::of(&steps.map(Transition::from), 5);
        assert_eq!(cast.nodes, BTreeSet::from([n2, n4]));
        assert_eq!(cast.callers, BTreeMap::from([(3, n4)]));
        let found = cast.renamings(&BTreeMap::from([(0, n1), (1, n2)]), 3, 100);
        let names: Vec<_> = found.iter().map(|names| &names.nodes).collect();
        let with = |home, other| nodes(&[(4, home), (2, other)]);
        assert_eq!(names, [&with(1, 2), &with(1, 0), &with(2, 0), &with(2, 1)]);
        assert_eq!(cast.renamings(&BTreeMap::from([(0, n0)]), 1, 100).len(), 1, "one is left out");
    }
}
