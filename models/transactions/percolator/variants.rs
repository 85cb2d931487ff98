//! The properties and scenarios of Percolator.
//!
//! Each client begins with the transaction that its scenario prescribes, and most small worlds end
//! there. The further transactions read and write random sets of three keys.
//! Where no message is lost, a timeout is a fault, so a transaction must end without one.

use std::collections::BTreeMap;

use seedbed::holds;
use seedbed::prelude::*;
use seedbed::scenario::{Client, MicroOp};

use super::{
    Bug, CLEANS_UP, COMMITS, Committed, Key, Percolator, ROLLS_BACK, TABLET_SERVERS, Transaction,
};

const SNAPSHOT_ISOLATION: &str = "snapshot-isolation";
const STRONG_SNAPSHOT_ISOLATION: &str = "strong-snapshot-isolation";
const SERIALIZABLE: &str = "serializable";
const ATOMIC: &str = "a transaction commits all its keys or none";
const ALONE_COMMITS: &str = "a transaction without a concurrent one commits";
const UNLOCKED: &str = "no lock remains";

const KEYS: Key = 3;

/// The keys that a transaction reads and writes.
struct Plan {
    reads: &'static [Key],
    writes: &'static [Key],
}

const WRITE_BOTH: Plan = Plan { reads: &[], writes: &[0, 1] };
const READ_BOTH: Plan = Plan { reads: &[0, 1], writes: &[] };
const UPDATE: Plan = Plan { reads: &[0], writes: &[0] };
const COPY_0_TO_1: Plan = Plan { reads: &[0], writes: &[1] };
const COPY_1_TO_0: Plan = Plan { reads: &[1], writes: &[0] };
const COPIES: &[Plan] = &[COPY_0_TO_1, COPY_1_TO_0];

fn next_transaction(client: &Client<'_, Percolator>, first: &[Plan]) -> Transaction {
    let value = client.unique();
    if client.number == 0 {
        let plan = &first[usize::from(client.id) % first.len()];
        return Transaction { reads: plan.reads.to_vec(), writes: plan.writes.to_vec(), value };
    }
    let random_keys = || Vec::from_iter((0..KEYS).filter(|_| client.choose(2) == 1));
    Transaction { reads: random_keys(), writes: random_keys(), value }
}

fn micro_ops(transaction: &Transaction, result: Option<&Committed>) -> Vec<MicroOp> {
    let Transaction { reads, writes, value } = transaction;
    let values = result.iter().flat_map(|committed| &committed.read);
    let reads = reads.iter().zip(values).map(|(&key, &value)| MicroOp::Read { key, value });
    reads.chain(writes.iter().map(|&key| MicroOp::Write { key, value: *value })).collect()
}

/// `fates` has the mark with which the last lock of each start timestamp has ended.
fn is_atomic(
    fates: &mut BTreeMap<u64, &'static str>,
    event: &Event<'_, Percolator>,
) -> Result<(), String> {
    if let Event::Marked(_, mark) = event
        && [COMMITS.name, ROLLS_BACK.name].contains(&mark.name)
        && fates.insert(mark.value, mark.name).is_some_and(|earlier| earlier != mark.name)
    {
        return Err(format!(
            "the transaction with the start timestamp {} is committed at one key, and rolled back \
             at another",
            mark.value
        ));
    }
    Ok(())
}

fn is_unlocked(system: &System<'_, Percolator>) -> bool {
    let mut rows = system.nodes().flat_map(|node| &node.disk().rows);
    rows.all(|(key, row)| row.lock.is_none_or(|lock| holds!(false, "key {key} has {lock:?}")))
}

/// Two clients on nodes of their own, with these first transactions.
fn cluster(name: &'static str, first: &'static [Plan]) -> Scenario<Percolator> {
    Scenario::<Percolator>::new()
        .named(name)
        .servers(1 + TABLET_SERVERS)
        .nodes(3 + TABLET_SERVERS)
        .nodes_min(2 + TABLET_SERVERS)
        .large(|world| world.clients(4).calls(5))
        .workload(move |client| (client.node(), next_transaction(client, first)))
        .isolation(SNAPSHOT_ISOLATION, micro_ops)
        .monitor(ATOMIC, BTreeMap::new(), is_atomic)
        .covers([COMMITS.name, ROLLS_BACK.name, CLEANS_UP.name])
}

fn without_timeouts(name: &'static str, first: &'static [Plan]) -> Scenario<Percolator> {
    cluster(name, first).rare(|_| true).rare_timers(0).in_the_end(UNLOCKED, is_unlocked)
}

fn isolation() -> Vec<Scenario<Percolator>> {
    let snapshot = without_timeouts("percolator/snapshot", &[WRITE_BOTH, READ_BOTH])
        .about("A reader sees all writes of a transaction or none.");
    let conflict = without_timeouts("percolator/same-key", &[UPDATE])
        .about("Of two concurrent transactions that write one key, at most one commits.");
    let disjoint = without_timeouts("percolator/disjoint-writes", COPIES)
        .about("Two transactions each read the key that the other writes, from their snapshots.");
    vec![
        snapshot.clone(),
        snapshot
            .breaks(Bug::IgnoresLocks, SNAPSHOT_ISOLATION)
            .about("A reader sees the committed primary, and misses a key that is still locked."),
        snapshot
            .breaks(Bug::CommitsOnlyPrimary, UNLOCKED)
            .about("A committed transaction keeps a lock, which aborts every blind write."),
        conflict.clone(),
        conflict
            .breaks(Bug::NoWriteConflicts, SNAPSHOT_ISOLATION)
            .about("A prewrite ignores a commit since its snapshot, so an update is lost."),
        disjoint.clone(),
        disjoint
            .variant("writes-its-reads")
            .about("Transactions that also write every key that they read are serializable.")
            .workload(|client| {
                let mut transaction = next_transaction(client, COPIES);
                let only_read =
                    transaction.reads.iter().filter(|key| !transaction.writes.contains(key));
                transaction.writes.extend(Vec::from_iter(only_read));
                (client.node(), transaction)
            })
            .isolation(SERIALIZABLE, micro_ops),
        disjoint
            .variant("write-skew")
            .about("Two transactions miss each other's writes, which no serial order explains.")
            .isolation(SERIALIZABLE, micro_ops)
            .violates(SERIALIZABLE),
    ]
}

/// One client, whose messages keep their order. A store that aborts everything is isolated, too.
fn progress() -> Vec<Scenario<Percolator>> {
    let mut alone = without_timeouts("percolator/one-client", &[WRITE_BOTH])
        .about("Without contention and faults, no transaction aborts.")
        .needs("a single client, which meets no contention", |_, it| it.clients <= 1)
        .nodes(2 + TABLET_SERVERS)
        .clients(1)
        .calls(2)
        .fifo()
        .large(|world| world.clients(1))
        .monitor(ALONE_COMMITS, (), |(), event| match event {
            Event::Ended(call, Outcome::Failed) => Err(format!("{call} aborts")),
            _ => Ok(()),
        });
    alone.covers = vec![COMMITS.name];
    let blocked = alone
        .breaks(Bug::CommitsOnlyPrimary, ALONE_COMMITS)
        .named("percolator/blocks-itself")
        .about("A write meets the lock that the client's last transaction has left, and aborts.");
    vec![alone, blocked]
}

fn faults() -> Vec<Scenario<Percolator>> {
    let late = cluster("percolator/late-prewrite", &[WRITE_BOTH, COPY_1_TO_0])
        .about("A rollback record refuses a prewrite that arrives after a reader's cleanup.")
        .rare(|_| true)
        .rare_timers(1)
        .large(|world| world.calls(10).partitions(4).rare_timers(4));
    let all_faults = cluster("percolator/all-faults", &[UPDATE])
        .about("A snapshot includes all earlier commits, whichever nodes crash.")
        .isolation(STRONG_SNAPSHOT_ISOLATION, micro_ops)
        .crashes(1)
        .lost_saves(1)
        .large(|world| world.losses(3).duplicates(5).partitions(2).pauses(1).cancels(1))
        .large(|world| world.crashes(3).torn(1).lost_saves(3));
    vec![
        late.clone(),
        late.breaks(Bug::CollapsesRollbacks, ATOMIC)
            .about("A rollback record is replaced, and a transaction commits one of its two keys.")
            .shows_bug("tikv/tikv#7364", "A collapsed rollback record lets a late lock succeed."),
        all_faults.clone(),
        all_faults
            .breaks(Bug::NoSync, STRONG_SNAPSHOT_ISOLATION)
            .about("A server loses power, and a later snapshot lacks a committed write."),
    ]
}

pub fn scenarios() -> Vec<Scenario<Percolator>> {
    [isolation(), progress(), faults()].concat()
}
