//! The properties of replication with sentinels.
//!
//! They check that acknowledged or read values survive a failover and are durable on a majority,
//! that a node acts only in its saved epoch, and that replicas agree. Survival is judged only while
//! the latest epoch has a master, and visibility only at the nodes that reach a majority.

use models_parts::is_majority;
use seedbed::holds;
use seedbed::prelude::*;
use seedbed::scenario::Node;

use super::{Msg, Op, Replica, Ret, words};

/// Whether the master of the latest epoch, once it leads, has all these values.
pub fn survive(system: &System<'_, Replica>, values: impl Fn(&Op, &Ret) -> Option<u16>) -> bool {
    let latest = system.nodes().max_by_key(|node| (node.copy.epoch, node.copy.leads));
    let Some(master) = latest.filter(|node| node.copy.leads) else { return true };
    system.history.entries().all(|call| {
        let Some(value) = call.ret.and_then(|ret| values(call.op, ret)) else { return true };
        holds!(
            value == 0 || master.copy.log.contains(&value),
            "{} has completed with the value {value}, but {}, the master of epoch {}, has the log \
             {:?}",
            call.call,
            master.id,
            master.copy.epoch,
            master.copy.log
        )
    })
}

pub fn replicas_agree(system: &System<'_, Replica>) -> bool {
    let mut logs = system.nodes().map(|node| (node.id, &node.state().copy.log));
    let Some((first, expected)) = logs.next() else { return true };
    logs.all(|(other, log)| {
        holds!(log == expected, "{first} has the log {expected:?}, but {other} has {log:?}")
    })
}

/// Whether the nodes that reach a majority have a master, redirect writers to it, and show its
/// whole log to readers.
pub fn writes_are_visible(system: &System<'_, Replica>) -> bool {
    let nodes = system.instance.params.nodes as u8;
    let blocks = |from, to| system.blocked(from, to);
    let reaches_majority = |node: NodeId| {
        let is_reached = |it: &NodeId| *it == node || !blocks(node, *it) && !blocks(*it, node);
        is_majority(NodeId::all(nodes).filter(is_reached).count(), nodes.into())
    };
    let connected = || system.nodes().filter(|node| reaches_majority(node.id));
    let Some(master) = connected().find(|node| node.copy.leads) else {
        return holds!(false, "no server that reaches a majority is the master");
    };
    let (master, length) = (master.id, master.copy.log.len());
    connected().all(|node| {
        let (id, known, committed) = (node.id, node.master, node.committed);
        holds!(known == Some(master), "{master} is the master, but {id}'s master is {known:?}")
            && holds!(
                committed == length,
                "{master} has a log of length {length}, but {id}'s commit index is {committed}"
            )
    })
}

/// Whether every value that was acknowledged or read would survive a power loss on a majority.
pub fn results_are_durable(system: &System<'_, Replica>) -> bool {
    let nodes = system.instance.params.nodes as u8;
    let mut values = system.history.entries().filter_map(|call| match (call.op, call.ret?) {
        (Op::Write(value), Ret::Written) | (Op::Read, Ret::Value(value @ 1..)) => Some(value),
        _ => None,
    });
    values.all(|value| {
        let copies = NodeId::all(nodes).filter(|node| system.durable(*node).log.contains(value));
        holds!(
            is_majority(copies.clone().count(), nodes.into()),
            "the value {value} was acknowledged or read, but is durable only at {:?}",
            Vec::from_iter(copies)
        )
    })
}

/// Whether every master rests on responses that would survive a power loss: a majority has entered
/// its epoch, and each slave has as much of its log as the master believes.
pub fn responses_are_durable(system: &System<'_, Replica>) -> bool {
    let nodes = system.instance.params.nodes as u8;
    system.nodes().filter(|node| node.copy.leads).all(|master| {
        let epoch = master.copy.epoch;
        let voters = NodeId::all(nodes).filter(|node| system.durable(*node).epoch >= epoch);
        let has_saved = |(slave, length): (&NodeId, &usize)| {
            let copy = system.durable(*slave);
            let prefix = master.copy.log.get(..*length);
            let has_prefix = prefix.is_some_and(|prefix| copy.log.starts_with(prefix));
            holds!(
                copy.log_epoch > epoch || copy.log_epoch == epoch && has_prefix,
                "{} counts on a log of length {length} in epoch {epoch} at {slave}, which has {}",
                master.id,
                words::disk(copy)
            )
        };
        holds!(
            is_majority(voters.clone().count(), nodes.into()),
            "{} is the master of epoch {epoch}, which only {:?} have durably entered",
            master.id,
            Vec::from_iter(voters)
        ) && master.lead.saved.iter().all(has_saved)
    })
}

/// Tests that a node votes, leads and acknowledges only in the epoch that it has saved last.
pub fn acts_in_its_epoch(
    _: &mut (),
    event: &Event<'_, Replica>,
    node: Option<&Node<'_, Replica>>,
) -> Result<(), String> {
    let (Event::Sent(_, _, msg), Some(node)) = (event, node) else { return Ok(()) };
    let saved = node.disk();
    let is_current = match **msg {
        Msg::Vote(epoch, _) => epoch == saved.epoch,
        Msg::Append(epoch, ..) | Msg::Sync(epoch, ..) | Msg::Saved(epoch, _) => {
            epoch == saved.epoch && epoch == saved.log_epoch
        }
        _ => true,
    };
    if is_current {
        return Ok(());
    }
    Err(format!("{} sends {}, but has saved {}", node.id, words::message(msg), words::disk(saved)))
}

/// Whether every value that a read has returned survives.
pub fn read_values_survive(system: &System<'_, Replica>) -> bool {
    survive(system, |_, ret| if let Ret::Value(value) = ret { Some(*value) } else { None })
}
