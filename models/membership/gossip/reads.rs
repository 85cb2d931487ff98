//! The scenarios of gossip that check what calls return.
//!
//! `all-faults` checks that a read reflects the writes and deletions that its replica has
//! acknowledged. `no-wait` drops the commit wait, and checks that every call succeeds if no replica
//! crashes. Each client stays at one replica, so clients that move are not covered.

use seedbed::holds;
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::NoTornStep;
use seedbed::scenario::{Entry, HistoryForm, PartitionKind};

use crate::memory::variables::{self, Called};

use super::{Bug, Gossip, Key, Op, Ret, UNBOUNDED, jumps, words};

const FRESH: &str = "a read reflects its replica's writes";
const AVAILABLE: &str = "every call succeeds";

pub fn scenarios(push_pull: &Scenario<Gossip>) -> Vec<Scenario<Gossip>> {
    let (all_faults, no_wait) = (all_faults(push_pull), no_wait(push_pull));
    vec![
        all_faults.clone(),
        all_faults
            .variant("reads-deleted")
            .with_bug(Bug::NoTombstones)
            .violates(FRESH)
            .about("Without tombstones, a client reads the value that it has deleted."),
        no_wait.clone(),
        no_wait
            .variant("interrupted")
            .configure(|config, _| config.uncertainty = 1)
            .small(|world| world.calls(1).crashes(1))
            .large(|world| world.crashes(2))
            .violates(AVAILABLE)
            .without("replicas that never crash")
            .about("A replica crashes during a commit wait, so the outcome of a write is unknown."),
    ]
}

/// Each client stays at its replica, where it writes, deletes and reads the same key.
fn all_faults(push_pull: &Scenario<Gossip>) -> Scenario<Gossip> {
    push_pull
        .variant("all-faults")
        .about("Under every kind of fault, replicas agree, and reads reflect the local writes.")
        .small(|world| world.nodes(2).clients(1).calls(3).horizon(3).losses(0).duplicates(0))
        .small(|world| world.crashes(2).torn(1).power_losses(1).pause(1))
        .large(|world| world.nodes(3).clients(3).calls(5).horizon(60))
        .large(|world| world.pauses(2).pause(20).cancels(3))
        .large(|world| world.partition_kinds(PartitionKind::ALL).skew(2).jumps(1).jump(2).drift(1))
        .configure(|config, world| config.uncertainty = world.skew + jumps(world) + world.drift)
        .workload(|client| {
            let op = match client.number % 5 {
                0 | 3 => Op::Write(0, 100 * (client.id + 1) + client.number),
                1 => Op::Delete(0),
                _ => Op::Read(0),
            };
            (client.node(), op)
        })
        .in_the_end(FRESH, reads_are_fresh)
        .covers([])
}

/// The algorithm of Demers et al., without the commit wait. Each client stays at its replica.
fn no_wait(push_pull: &Scenario<Gossip>) -> Scenario<Gossip> {
    let mut scenario = push_pull.variant("no-wait");
    scenario.properties.clear();
    scenario
        .about("Without the commit wait, every call succeeds at once, even during a partition.")
        .small(|world| world.nodes(2).calls(4).horizon(1).losses(0).duplicates(0))
        .large(|world| world.nodes(3).clients(3).horizon(40).crashes(0).torn(0).skew(4))
        .configure(|config, _| (config.uncertainty, config.end) = (UNBOUNDED, u32::MAX))
        .assumes(AVAILABLE, &[NoTornStep])
        .workload(|client| {
            // Two writes put the timestamps of key 0 ahead of the clock. The next ones may then
            // be ordered against causality, so causal convergence does not hold.
            let (writes, key) = match (client.id, client.number) {
                (0, 0 | 1) | (1, 1) => (true, 0),
                (0, 2) | (1, 0) => (true, 1),
                (0, 3) => (false, 1),
                (1, 2) => (false, 0),
                (1, 3) => return None,
                (id, number) => variables::mixed(id, number),
            };
            let value = 100 * (client.id + 1) + client.number;
            Some((client.node(), if writes { Op::Write(key, value) } else { Op::Read(key) }))
        })
        .history(HistoryForm::ProgramOrder)
        .monitor(AVAILABLE, (), |(), event| match event {
            Event::Ended(call, outcome @ (Outcome::Failed | Outcome::Unknown)) => {
                Err(format!("{call} ends with {outcome:?}"))
            }
            _ => Ok(()),
        })
        .covers([])
        .gives(&["cache", "weak-causal"], Kv, as_access)
        .costs("Read", (0, 0), "local")
        .costs("Write", (0, 0), "local; anti-entropy takes at most 2 n messages in each interval")
}

/// Converts a read or a write to an operation for the consistency checkers.
fn as_access(op: &Op, ret: Option<&Ret>) -> Option<Called> {
    match (op, ret) {
        (Op::Write(key, value), _) => Some(variables::write(*key, (*value).into(), ret.is_some())),
        (Op::Read(key), Some(Ret::Value(value))) => {
            Some(variables::read(*key, Some(value.map_or(0, u32::from))))
        }
        _ => None,
    }
}

/// What a call writes to this key, which is `Some(None)` for a deletion.
fn value_written(call: &Entry<'_, Gossip>, key: Key) -> Option<Option<u16>> {
    match *call.op {
        Op::Write(other, value) if other == key => Some(Some(value)),
        Op::Delete(other) if other == key => Some(None),
        _ => None,
    }
}

/// Whether every read returns the value of a write that is not older than any write that the read's
/// replica has acknowledged before.
fn reads_are_fresh(system: &System<'_, Gossip>) -> bool {
    let calls: Vec<_> = system.history.entries().collect();
    let precedes = |one: &Entry<'_, Gossip>, other: &Entry<'_, Gossip>| {
        one.returned.is_some_and(|returned| returned < other.invoked)
    };
    calls.iter().all(|read| {
        let (Op::Read(key), Some(Ret::Value(value))) = (read.op, read.ret) else { return true };
        let writes = calls.iter().filter(|call| value_written(call, *key).is_some());
        let known: Vec<_> =
            writes.filter(|write| write.node == read.node && precedes(write, read)).collect();
        let mut sources = calls.iter().filter(|call| value_written(call, *key) == Some(*value));
        holds!(
            value.is_none() && known.is_empty()
                || sources.any(|source| !known.iter().any(|write| precedes(source, write))),
            "{} reads {value:?} for key {key}, although {} has acknowledged {:?} before",
            read.call,
            read.node,
            Vec::from_iter(known.iter().map(|write| words::operation(write.op)))
        )
    })
}
