//! The properties and scenarios of Percolator.
//!
//! Each client begins with the transaction that its scenario prescribes, and most small worlds end
//! there. The further transactions read and write random sets of three keys. They are optimistic,
//! unless the workload is [`mixed`].
//! Where no message is lost, a timeout is a fault, so a transaction must end without one.

use std::collections::{BTreeMap, BTreeSet};

use seedbed::holds;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCrash, NoLoss};
use seedbed::scenario::{Client, Links, MicroOp};

use super::coordinator::{LOCKS_AGAIN, READER_CLEANS_UP, REFUSED, WRITER_CLEANS_UP};
use super::messages::{Committed, Key, Transaction};
use super::server::{COLLAPSES, COMMITS, ROLLS_BACK};
use super::{Bug, Percolator, TABLET_SERVERS};
use crate::parts::worlds;

const SNAPSHOT_ISOLATION: &str = "snapshot-isolation";
const STRONG_SNAPSHOT_ISOLATION: &str = "strong-snapshot-isolation";
const SERIALIZABLE: &str = "serializable";
const ATOMIC: &str = "a transaction commits all its keys or none";
const ALONE_COMMITS: &str = "a transaction without a concurrent one commits";
const LOCKS_SUFFICE: &str = "no conflict aborts a pessimistic transaction";
const UNLOCKED: &str = "no lock remains";

const KEYS: Key = 3;

/// A transaction without its value.
struct Plan {
    reads: &'static [Key],
    writes: &'static [Key],
    is_pessimistic: bool,
}

const fn optimistic(reads: &'static [Key], writes: &'static [Key]) -> Plan {
    Plan { reads, writes, is_pessimistic: false }
}

const WRITE_BOTH: Plan = optimistic(&[], &[0, 1]);
const READ_BOTH: Plan = optimistic(&[0, 1], &[]);
const UPDATE: Plan = optimistic(&[0], &[0]);
const COPY_0_TO_1: Plan = optimistic(&[0], &[1]);
const COPY_1_TO_0: Plan = optimistic(&[1], &[0]);
const COPIES: &[Plan] = &[COPY_0_TO_1, COPY_1_TO_0];
const LOCK_BOTH: Plan = Plan { reads: &[0], writes: &[0, 1], is_pessimistic: true };

fn next_transaction(client: &Client<'_, Percolator>, first: &[Plan]) -> Transaction {
    let value = client.unique();
    if client.number == 0 {
        let Plan { reads, writes, is_pessimistic } = first[usize::from(client.id) % first.len()];
        let (reads, writes) = (reads.to_vec(), writes.to_vec());
        return Transaction { reads, writes, value, is_pessimistic };
    }
    let random_keys = || Vec::from_iter((0..KEYS).filter(|_| client.choose(2) == 1));
    Transaction { reads: random_keys(), writes: random_keys(), value, is_pessimistic: false }
}

/// Gives a scenario a workload in which every second of the further transactions is pessimistic.
fn mixed(scenario: Scenario<Percolator>, first: &'static [Plan]) -> Scenario<Percolator> {
    scenario.workload(move |client| {
        let mut transaction = next_transaction(client, first);
        transaction.is_pessimistic |= client.number > 0 && client.id % 2 == client.number % 2;
        (client.node(), transaction)
    })
}

fn micro_ops(transaction: &Transaction, result: Option<&Committed>) -> Vec<MicroOp> {
    let Transaction { reads, writes, value, .. } = transaction;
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

/// `cleaned_up` has the start timestamps of the locks that other transactions have met.
fn locks_suffice(
    cleaned_up: &mut BTreeSet<u64>,
    event: &Event<'_, Percolator>,
) -> Result<(), String> {
    let Event::Marked(_, mark) = event else { return Ok(()) };
    if [READER_CLEANS_UP.name, WRITER_CLEANS_UP.name].contains(&mark.name) {
        cleaned_up.insert(mark.value);
    } else if mark.name == REFUSED.name && !cleaned_up.contains(&mark.value) {
        return Err(format!(
            "the transaction with the start timestamp {} aborts, although none of its locks was \
             cleaned up",
            mark.value
        ));
    }
    Ok(())
}

fn is_unlocked(system: &System<'_, Percolator>) -> bool {
    let first = system.nodes().find_map(|node| node.disk().first_lock());
    first.is_none_or(|(key, lock)| holds!(false, "key {key} has {lock:?}"))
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
        .covers([COMMITS.name, ROLLS_BACK.name, READER_CLEANS_UP.name])
}

/// Makes a timeout a fault with this budget. A lost message can then block a call.
fn with_timeouts(scenario: Scenario<Percolator>, budget: u32) -> Scenario<Percolator> {
    scenario.rare(|_| true).rare_timers(budget).adapt(|scenario| {
        if worlds::loses(&scenario.params) { scenario.may_block() } else { scenario }
    })
}

fn without_timeouts(name: &'static str, first: &'static [Plan]) -> Scenario<Percolator> {
    with_timeouts(cluster(name, first), 0)
        .in_the_end(UNLOCKED, is_unlocked)
        // A lost message leaves its lock to the next reader.
        .assumes(UNLOCKED, &[NoLoss, NoCrash])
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
        .needs("FIFO links, so that no transaction overtakes the last one's commit", |_, it| {
            it.links == Links::Fifo
        })
        .needs("no lost message, crash or cancel, which can abort a transaction", |_, it| {
            !worlds::loses(it) && it.faults.cancels == 0
        })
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
    vec![mixed(alone, &[WRITE_BOTH]), blocked]
}

/// The request that locks a primary arrives after its rollback record could have been collapsed.
fn late_requests() -> Vec<Scenario<Percolator>> {
    const BOTH_KINDS: &[Plan] = &[LOCK_BOTH, WRITE_BOTH];
    let prewrite =
        with_timeouts(cluster("percolator/late-prewrite", &[WRITE_BOTH, COPY_1_TO_0]), 1)
            .about(
                "A rollback record, or the newer one that collapses it, refuses a late prewrite.",
            )
            .large(|world| world.calls(10).partitions(4).rare_timers(4))
            .covers([COMMITS.name, ROLLS_BACK.name, READER_CLEANS_UP.name, COLLAPSES.name]);
    let lock = with_timeouts(mixed(cluster("percolator/pessimistic", BOTH_KINDS), BOTH_KINDS), 0)
        .about("A protected rollback record refuses a late pessimistic lock of the primary.")
        .large(|world| world.calls(10).partitions(4))
        .monitor(LOCKS_SUFFICE, BTreeSet::new(), locks_suffice)
        .covers([COMMITS, ROLLS_BACK, WRITER_CLEANS_UP, COLLAPSES, LOCKS_AGAIN].map(|it| it.name));
    vec![
        prewrite.clone(),
        prewrite
            .breaks(Bug::IgnoresNewerRollbacks, ATOMIC)
            .about("A prewrite misses its collapsed rollback record, and one of two keys commits."),
        lock.clone(),
        lock.breaks(Bug::CollapsesRollbacks, ATOMIC)
            .about("A pessimistic transaction locks its rolled-back primary, and commits one key.")
            .shows_bug(
                "tikv/tikv#7364",
                "A collapsed rollback record lets a late pessimistic lock succeed.",
            ),
        lock.breaks(Bug::RechecksConflicts, LOCKS_SUFFICE)
            .about("A transaction holds all its locks, and aborts at another's rollback record."),
    ]
}

fn faults() -> Vec<Scenario<Percolator>> {
    let all_faults = cluster("percolator/all-faults", &[UPDATE])
        .about("A snapshot includes all earlier commits, whichever nodes crash.")
        .isolation(STRONG_SNAPSHOT_ISOLATION, micro_ops)
        .crashes(1)
        .power_losses(1)
        .large(|world| world.losses(3).duplicates(5).partitions(2).pauses(1).cancels(1))
        .large(|world| world.crashes(3).torn(1).power_losses(3));
    vec![
        mixed(all_faults.clone(), &[UPDATE]),
        all_faults
            .breaks(Bug::NoSync, STRONG_SNAPSHOT_ISOLATION)
            .about("A server loses power, and a later snapshot lacks a committed write."),
    ]
}

pub fn scenarios() -> Vec<Scenario<Percolator>> {
    [isolation(), progress(), late_requests(), faults()].concat()
}
