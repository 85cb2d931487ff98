//! The properties of Dynamo: what a get sees, how many durable copies a result rests on, and that
//! hints, read repair and anti-entropy make the replicas converge.
//!
//! Each put adds a unique item to the cart, and no put removes one. So the properties can follow a
//! put by its item, and need not trust the vector clocks.

use std::collections::BTreeMap;

use seedbed::holds;
use seedbed::prelude::*;

use super::{Cart, Dynamo, Msg, Op, Phase, Ret, Store, words};

/// Semantic reconciliation: the items that are in any of the carts.
pub fn union<'a>(carts: impl IntoIterator<Item = &'a Cart>) -> Cart {
    carts.into_iter().flatten().copied().collect()
}

/// Monitors that a get sees every put that completed before it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Completed {
    /// The items of all completed puts.
    items: Cart,
    /// The cart of each open put.
    puts: BTreeMap<CallId, Cart>,
    /// For each open get, the items that it must see.
    gets: BTreeMap<CallId, Cart>,
}

impl Completed {
    pub fn observe(&mut self, event: &Event<'_, Dynamo>) -> Result<(), String> {
        match event {
            Event::Called(call, _, Op::Put { cart, .. }) => {
                self.puts.insert(*call, cart.clone());
            }
            Event::Called(call, _, Op::Get) => {
                self.gets.insert(*call, self.items.clone());
            }
            Event::Ended(call, outcome) => {
                match (self.puts.remove(call), self.gets.remove(call), outcome) {
                    (Some(cart), _, Outcome::Ok(Ret::Stored)) => self.items.extend(cart),
                    (_, Some(items), Outcome::Ok(Ret::Found { carts, .. })) => {
                        if let Some(item) = items.difference(&union(carts)).next() {
                            return Err(format!(
                                "{call} returns the carts {carts:?}, without item {item} of a \
                                 completed put"
                            ));
                        }
                    }
                    (_, _, Outcome::Ok(ret)) => {
                        return Err(format!("{call} returns {}", words::result(ret)));
                    }
                    _ => {}
                }
            }
            _ => {}
        }
        Ok(())
    }
}

/// A cart that contains another one was made from it, and must have superseded it.
pub fn only_concurrent((): &mut (), event: &Event<'_, Dynamo>) -> Result<(), String> {
    let Event::Ended(call, Outcome::Ok(Ret::Found { carts, .. })) = event else { return Ok(()) };
    let is_ancestor = |old: &&Cart| carts.iter().any(|new| new != *old && old.is_subset(new));
    match carts.iter().find(is_ancestor) {
        Some(old) => Err(format!("{call} returns {carts:?}, of which {old:?} is an ancestor")),
        None => Ok(()),
    }
}

/// If a message takes 1 time unit, a put takes 2, and the period of anti-entropy is 12. So node 0
/// completes at most 7 puts between two rounds.
pub fn syncs_periodically(puts: &mut u32, event: &Event<'_, Dynamo>) -> Result<(), String> {
    match event {
        Event::Sent(NodeId(0), _, Msg::Sync { .. }) => *puts = 0,
        Event::Ended(_, Outcome::Ok(Ret::Stored)) => *puts += 1,
        _ => {}
    }
    if *puts <= 7 {
        Ok(())
    } else {
        Err(format!("{puts} puts complete, and the anti-entropy timer has not fired"))
    }
}

pub fn succeeds((): &mut (), event: &Event<'_, Dynamo>) -> Result<(), String> {
    match event {
        Event::Ended(call, Outcome::Failed | Outcome::Unknown) => {
            Err(format!("{call} finds no quorum"))
        }
        _ => Ok(()),
    }
}

/// Whether each item of an acknowledged put is durable on W nodes, and for W replicas. A replica's
/// copy is on its own disk, or in a hint for it.
pub fn puts_have_w_copies(system: &System<'_, Dynamo>) -> bool {
    let acknowledged = system.history.entries().filter_map(|entry| match entry.op {
        Op::Put { cart, .. } => entry.ret.map(|_| cart),
        Op::Get => None,
    });
    union(acknowledged).iter().all(|item| has_w_copies(system, *item, "an acknowledged put"))
}

/// Whether each item that a get has returned is durable on W replicas.
pub fn results_have_w_copies(system: &System<'_, Dynamo>) -> bool {
    let results = system.history.entries().flat_map(|entry| match entry.ret {
        Some(Ret::Found { carts, .. }) => carts.as_slice(),
        _ => &[],
    });
    union(results).iter().all(|item| has_w_copies(system, *item, "the result of a get"))
}

/// Whether each replica has durably stored what the coordinator of an open get believes it to have.
/// This holds only with strict quorums, where no stand-in answers for a replica.
pub fn counts_are_true(system: &System<'_, Dynamo>) -> bool {
    let requests = system.nodes().flat_map(|node| node.state().requests.values());
    let gets = requests.filter(|request| matches!(request.phase, Phase::Read | Phase::WriteBack));
    gets.flat_map(|get| &get.answers).all(|(replica, versions)| {
        let counted = union(versions.carts());
        let durable = union(system.durable(*replica).versions.carts());
        holds!(
            counted.is_subset(&durable),
            "a get counts on the items {counted:?} at {replica}, where {durable:?} are durable"
        )
    })
}

fn has_w_copies(system: &System<'_, Dynamo>, item: u32, source: &str) -> bool {
    let (copies, w) = (copies(system, item), system.config.w);
    holds!(copies >= w, "item {item} of {source} has {copies} of W = {w} durable copies")
}

fn copies(system: &System<'_, Dynamo>, item: u32) -> usize {
    // Each set has one bit for each node.
    let (mut nodes, mut replicas) = (0_u64, 0_u64);
    for (node, disk) in disks(system) {
        let hinted = disk.hints.iter().map(|hint| (hint.replica, &hint.versions));
        for (replica, versions) in hinted.chain([(node, &disk.versions)]) {
            if versions.carts().any(|cart| cart.contains(&item)) {
                nodes |= 1 << node.0;
                replicas |= 1 << replica.0;
            }
        }
    }
    nodes.count_ones().min(replicas.count_ones()) as usize
}

fn disks<'a>(system: &System<'a, Dynamo>) -> impl Iterator<Item = (NodeId, &'a Store)> {
    NodeId::all(system.nodes.len() as u8).map(|node| (node, system.durable(node)))
}

pub fn is_repaired(system: &System<'_, Dynamo>) -> bool {
    let is_everywhere = |items: Cart| {
        let mut replicas = disks(system).take(system.config.n);
        replicas.all(|(replica, disk)| {
            let stored = union(disk.versions.carts());
            holds!(
                items.is_subset(&stored),
                "a get has returned the items {items:?}, but {replica} has {stored:?}"
            )
        })
    };
    system.history.entries().all(|entry| match entry.ret {
        Some(Ret::Found { carts, .. }) => is_everywhere(union(carts)),
        _ => true,
    })
}

pub fn has_no_hints(system: &System<'_, Dynamo>) -> bool {
    disks(system).all(|(node, disk)| {
        holds!(disk.hints.is_empty(), "{node} still has {:?}", words::hints(disk))
    })
}

pub fn has_converged(system: &System<'_, Dynamo>) -> bool {
    let first = NodeId(0);
    let expected = &system.durable(first).versions;
    disks(system).take(system.config.n).all(|(other, disk)| {
        holds!(
            disk.versions == *expected,
            "{first} has {:?}, but {other} has {:?}",
            expected.shown(),
            disk.versions.shown()
        )
    })
}
