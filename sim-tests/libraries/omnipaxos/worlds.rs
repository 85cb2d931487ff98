//! The properties of a replicated log, and the worlds in which `omnipaxos` is tested.

use std::collections::BTreeMap;

use ::omnipaxos::storage::Storage;
use seedbed::library::Adapter;
use seedbed::prelude::*;
use seedbed::scenario::PartitionKind;

use super::host::{Config, Host};
use super::storage::Disk;

pub const AGREEMENT: &str = "decided logs agree";
pub const STABILITY: &str = "decided entries stay decided";
pub const DURABILITY: &str = "an acknowledged value is on a majority of disks";

pub type World = Scenario<Adapter<Host>>;

fn has_value(disk: &Disk, value: u32) -> bool {
    let Some(storage) = disk else { return false };
    let log = storage.get_suffix(storage.get_compacted_idx().unwrap()).unwrap();
    log.iter().any(|entry| entry.0 == value)
        || storage.get_snapshot().unwrap().is_some_and(|list| list.0.contains(&value))
}

fn is_durable(system: &System<'_, Adapter<Host>>) -> bool {
    let Params { nodes, clients, .. } = system.instance.params;
    let copies = |value| {
        NodeId::all(nodes as u8).filter(|node| has_value(system.durable(*node), value)).count()
    };
    (0..clients as usize).all(|client| match system.last(client) {
        Some((value, Outcome::Ok(()))) => copies(*value) > nodes as usize / 2,
        _ => true,
    })
}

/// Records what a node has decided now, which must begin with all that it has ever decided.
fn extend(
    decided: &mut BTreeMap<NodeId, Vec<u32>>,
    node: NodeId,
    now: &[u32],
) -> Result<(), String> {
    let before = decided.get(&node).map_or(&[][..], Vec::as_slice);
    if !now.starts_with(before) {
        return Err(format!("{node} had decided {before:?}, and now {now:?}"));
    }
    if now.len() > before.len() {
        decided.insert(node, now.to_vec());
    }
    Ok(())
}

/// The properties, on links that keep the order of messages, as TCP does.
fn log(name: &'static str, config: Config) -> World {
    World::with_config(config)
        .named(name)
        .fifo()
        .workload(|client| (client.next_node(), client.unique()))
        .each_pair(AGREEMENT, |one, other| {
            one.decided.iter().zip(&other.decided).all(|(one, other)| one == other)
        })
        .monitor_nodes(STABILITY, BTreeMap::new(), |decided, _, node| {
            node.map_or(Ok(()), |node| extend(decided, node.id, &node.decided))
        })
        .always(DURABILITY, is_durable)
        .covers(["acknowledges"])
}

/// One election and one entry. The host starts the election, because heartbeats would multiply the
/// states. A call blocks if no leader is elected.
fn small(name: &'static str) -> World {
    log(name, Config { ticks: false, compacts: true, batch_size: 1 })
        .clients(1)
        .calls(1)
        .rare(|()| true)
        .rare_timers(1)
        .may_block()
        .partitions(1)
}

/// A world for `check`: one of two nodes recovers from a power loss, which may interrupt a step.
pub fn recovery() -> World {
    small("omnipaxos/recovery").nodes(2).crashes(1).torn(1).power_losses(1)
}

/// A world for `check`: the third node may miss the decision, and then catches up by a snapshot.
pub fn catch_up() -> World {
    small("omnipaxos/catch-up").nodes(3)
}

/// A world for `simulate`: the crate's leader election, retransmissions, batches, forwarded
/// proposals and snapshots, under crashes, partitions and message loss.
pub fn all_features() -> World {
    log("omnipaxos/all-features", Config { ticks: true, compacts: true, batch_size: 2 })
        .nodes(3)
        .clients(3)
        .calls(12)
        .partition_kinds([PartitionKind::Isolate, PartitionKind::OneWay])
        .partitions(2)
        .losses(10)
        .crashes(4)
        .torn(2)
        .power_losses(4)
        .pauses(1)
        .large(|world| world)
}
