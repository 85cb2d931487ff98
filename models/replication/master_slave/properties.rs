//! The properties of master-slave replication.
//!
//! These predicates check that each epoch has at most one master, that logs of one epoch are
//! prefixes of each other, that acknowledged writes survive, and that failovers complete. Not all
//! hold in every mode, so `variants.rs` chooses which ones a scenario checks, and when.

use models_parts::reliable::Runs;
use seedbed::holds;
use seedbed::judge::object::register;
use seedbed::prelude::*;
use seedbed::scenario::Node;

use super::{Copy, Disk, MONITOR, MasterSlave, Monitor, Op, Replica, Ret, words};

/// A node's state, unless it is the monitor.
fn replica<'a>(node: &Node<'a, MasterSlave>) -> Option<&'a Replica> {
    match node.state() {
        MasterSlave::Replica(replica) => Some(replica),
        MasterSlave::Monitor(_) => None,
    }
}

/// Whether two nodes are not both master of the same epoch.
pub fn one_master_per_epoch(one: &Node<'_, MasterSlave>, other: &Node<'_, MasterSlave>) -> bool {
    let (Some(first), Some(second)) = (replica(one), replica(other)) else { return true };
    let epoch = first.copy.epoch;
    let both_lead = first.lead.is_some() && second.lead.is_some() && second.copy.epoch == epoch;
    holds!(!both_lead, "{} and {} are both masters of epoch {epoch}", one.id, other.id)
}

/// Whether of two logs of the same epoch one is a prefix of the other.
pub fn logs_are_prefixes(one: &Node<'_, MasterSlave>, other: &Node<'_, MasterSlave>) -> bool {
    let (Some(first), Some(second)) = (replica(one), replica(other)) else { return true };
    let (first, second) = (&first.copy, &second.copy);
    holds!(
        first.log_epoch != second.log_epoch
            || first.log.starts_with(&second.log)
            || second.log.starts_with(&first.log),
        "in epoch {}, {} has the log {:?}, but {} has {:?}",
        first.log_epoch,
        one.id,
        first.log,
        other.id,
        second.log
    )
}

/// Whether the appointed master has every acknowledged write, once it leads.
pub fn acknowledged_writes_survive(system: &System<'_, MasterSlave>) -> bool {
    let Disk::Monitor(reign) = system.durable(MONITOR) else { return true };
    let Some(id) = reign.master else { return true };
    let Some(MasterSlave::Replica(master)) = system.state(id) else { return true };
    let leads = master.lead.is_some() && master.copy.epoch == reign.epoch;
    let acknowledged = system.history.entries().filter(|entry| entry.ret.is_some());
    let has = |call| {
        holds!(
            master.copy.log.iter().any(|entry| entry.call == call),
            "{call} is acknowledged, but {id}, the master of epoch {}, has the log {:?}",
            reign.epoch,
            master.copy.log
        )
    };
    !leads || acknowledged.map(|entry| entry.call).all(has)
}

/// Whether every initial replica has every acknowledged call on its disk. A replica that joins late
/// is left out, because the master may not know it yet.
pub fn all_replicas_have_acknowledged_calls(system: &System<'_, MasterSlave>) -> bool {
    let is_saved = |call: CallId, node: NodeId| match system.durable(node) {
        Disk::Replica(copy) => copy.log.iter().any(|entry| entry.call == call),
        Disk::Monitor(_) => true,
        // The monitor may have crashed in its first boot.
        Disk::Empty => node == MONITOR,
    };
    let mut acknowledged = system.history.entries().filter(|entry| entry.ret.is_some());
    acknowledged.all(|it| {
        NodeId::all(system.config.founders).all(|node| {
            holds!(
                is_saved(it.call, node),
                "{} is acknowledged, but the durable state of {node} is {}",
                it.call,
                words::disk(system.durable(node))
            )
        })
    })
}

/// Whether a node has answered every call in the step in which it was made.
pub fn no_call_waits(node: &Node<'_, MasterSlave>) -> bool {
    let Some(Replica { lead: Some(lead), .. }) = replica(node) else { return true };
    holds!(lead.open.is_empty(), "{} has not answered {:?}", node.id, lead.open.values())
}

/// Whether the monitor has carried out all its failovers, and the last master that it appointed is
/// the only replica that leads. One replica may be cut off from the monitor forever.
pub fn failovers_complete<P: Runs<MasterSlave>>(system: &System<'_, P>) -> bool {
    let Some(MasterSlave::Monitor(Monitor { reign, .. })) = system.state(MONITOR).map(P::node)
    else {
        return holds!(false, "{MONITOR} is down");
    };
    let nodes = system.instance.params.nodes as u8;
    let is_cut_off = |node: NodeId| {
        node != MONITOR && (system.blocked(MONITOR, node) || system.blocked(node, MONITOR))
    };
    if NodeId::all(nodes).filter(|node| is_cut_off(*node)).count() > 1 {
        return true;
    }
    let has_its_role = |node: Node<'_, P>| match node.state().node() {
        MasterSlave::Replica(replica) => holds!(
            replica.lead.is_some() == (reign.master == Some(node.id)),
            "{MONITOR} has appointed {:?}, but {} is a {}",
            reign.master,
            node.id,
            if replica.lead.is_some() { "master" } else { "slave" }
        ),
        MasterSlave::Monitor(_) => true,
    };
    let mut connected = system.nodes().filter(|node| !is_cut_off(node.id));
    let (epoch, last) = (reign.epoch, P::config(system.config).failovers + 1);
    holds!(epoch == last, "{MONITOR} is in epoch {epoch}, but its failovers end in epoch {last}")
        && holds!(reign.master.is_some(), "{MONITOR} has appointed no master for epoch {epoch}")
        && connected.all(has_its_role)
}

/// Whether every response that a node counts would survive a power loss at its sender: the monitor
/// relies on a replica's epoch, and a master on a slave's log.
pub fn responses_are_durable(system: &System<'_, MasterSlave>) -> bool {
    let is_durable = |node: NodeId, has: &dyn Fn(&Copy) -> bool| match system.durable(node) {
        Disk::Replica(copy) => has(copy),
        Disk::Empty | Disk::Monitor(_) => false,
    };
    system.nodes().all(|node| match node.state() {
        MasterSlave::Monitor(Monitor { reign, answers }) if reign.master.is_none() => {
            answers.keys().all(|replica| {
                holds!(
                    is_durable(*replica, &|it| it.epoch >= reign.epoch),
                    "{replica} has replied in epoch {}, but its durable state is {}",
                    reign.epoch,
                    words::disk(system.durable(*replica))
                )
            })
        }
        MasterSlave::Replica(Replica { copy, lead: Some(lead) }) => {
            lead.slaves.iter().all(|(slave, acked)| match *acked {
                None | Some(0) => true,
                Some(length) => holds!(
                    is_durable(*slave, &|it| (it.log_epoch, it.log.len()) >= (copy.epoch, length)),
                    "{slave} has acknowledged a log of length {length} in epoch {}, but its \
                     durable state is {}",
                    copy.epoch,
                    words::disk(system.durable(*slave))
                ),
            })
        }
        _ => true,
    })
}

/// Whether all replicas have the same log.
pub fn replicas_agree(system: &System<'_, MasterSlave>) -> bool {
    let mut logs = system.nodes().filter_map(|node| Some((node.id, &replica(&node)?.copy.log)));
    let Some((first, expected)) = logs.next() else { return true };
    logs.all(|(other, log)| {
        holds!(log == expected, "{first} has the log {expected:?}, but {other} has {log:?}")
    })
}

/// A call in the form for the judges.
pub fn as_register(op: &Op, ret: Option<&Ret>) -> Option<RegisterCall> {
    let op = match op {
        Op::Write(value) => register::Op::Write(*value),
        Op::Read => register::Op::Read,
    };
    let ret = ret.map(|ret| match ret {
        Ret::Written => register::Ret::Done,
        Ret::Value(value) => register::Ret::Value(*value),
    });
    Some((op, ret))
}

pub type RegisterCall = (register::Op<u16>, Option<register::Ret<u16>>);
