//! The scenarios of master-slave replication over links that lose no message.
//!
//! A master waits for no slave, for one or for all. Every mode is checked for one master per epoch,
//! for logs that are prefixes of each other, and for failovers that complete. The semi-synchronous
//! scenarios add linearizability and the survival of acknowledged writes.

use models_parts::reliable::Runs;
use models_parts::{recovery, worlds};
use seedbed::judge::object::Register;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss};
use seedbed::scenario::{CALLS_RETURN, Client, HistoryForm, PartitionKind};
use seedbed::world::Clocks;

use crate::progress;

use super::properties::{
    acknowledged_writes_survive, all_replicas_have_acknowledged_calls, as_register,
    failovers_complete, logs_are_prefixes, no_call_waits, one_master_per_epoch, replicas_agree,
    responses_are_durable,
};
use super::{
    Bug, Config, DROPS, FailoverBug, INTERRUPTS, LEADS, MasterSlave, Mode, Op, Promotes, REFUSES,
};

const SURVIVE: &str = "acknowledged writes survive";
const ONE_MASTER: &str = "one master per epoch";
const PREFIXES: &str = "logs are prefixes";
const AGREE: &str = "replicas agree";
pub const COMPLETE: &str = "failovers complete";
const ALL_COPIES: &str = "all replicas have acknowledged calls";
const DURABLE: &str = "responses are durable";
const NO_WAIT: &str = "no call waits";
const COVERS: [&str; 4] = [LEADS.name, DROPS.name, REFUSES.name, INTERRUPTS.name];

fn crashes(semi_sync: &Scenario<MasterSlave>) -> Scenario<MasterSlave> {
    semi_sync
        .variant("crashes")
        .about("Semi-synchronous replication, with crashes that lose unsynced writes.")
        .small(|world| world.nodes(3).clients(2).calls(1).cancels(0).joins(0))
        .small(|world| world.crashes(1).torn(1).power_losses(1))
}

fn two_clients(semi_sync: &Scenario<MasterSlave>) -> Scenario<MasterSlave> {
    semi_sync
        .variant("two-clients")
        .about("Semi-synchronous replication with two clients, whose calls overlap.")
        .small(|world| world.clients(2).calls(1).cancels(0).joins(0))
        .gives(&["linearizable"], Register { initial: 0 }, as_register)
        .costs("Write", (6, 2), "1 round trip to each slave")
}

/// One master with four slaves, which are interchangeable. A message takes one unit of time, and a
/// node may pause while the monitor replaces the master.
fn four_slaves(semi_sync: &Scenario<MasterSlave>) -> Scenario<MasterSlave> {
    worlds::linearizable_only_with_reads(semi_sync.clone(), has_reads)
        .variant("four-slaves")
        .about("Semi-synchronous replication with four slaves, and nodes that pause.")
        .with(|config| config.promotes = Promotes::AnyMostAdvanced)
        .small(|world| world.nodes(6).calls(1).cancels(0).joins(0).pauses(1))
        .small(|world| world.clocks(Clocks::Perfect).delay(1..=1).pause(1))
        .large(|world| world.nodes(6).joins(0).delay(1..=5).pause(10))
        .adapt(|scenario| {
            // With more calls, a client goes from one slave to the next.
            if scenario.params.calls == 1 { scenario.alike(2..) } else { scenario }
        })
}

/// The monitor replaces the master again and again, so logs and responses of several epochs meet. A
/// client goes from one node to the next, and also calls the monitor.
fn failovers(semi_sync: &Scenario<MasterSlave>) -> Scenario<MasterSlave> {
    worlds::linearizable_only_with_reads(semi_sync.clone(), |_| false)
        .variant("failovers")
        .about("One failover follows another, and no acknowledged write is lost.")
        .small(|world| world.nodes(3).cancels(0).joins(0))
        .large(|world| world.nodes(4).clients(8).calls(12).joins(0))
        .large(|world| world.clocks(Clocks::Perfect).scale(10).delay(0..=3).pause(20))
        .configure(|config, world| config.failovers = 2 * world.clients)
        .workload(|client| {
            let node = (client.id + client.number) % u16::from(client.config.founders);
            (NodeId(node as u8), Op::Write(client.unique() as u16))
        })
}

/// A replica may be isolated forever, so the replicas need not agree.
fn unreachable(semi_sync: &Scenario<MasterSlave>) -> Scenario<MasterSlave> {
    semi_sync
        .variant("unreachable")
        .about("A failover completes although one replica never responds.")
        .small(|world| world.cancels(0).joins(0).partitions(1).lasting(true))
        .large(|world| world.joins(0).partitions(1).partition_kinds([PartitionKind::Isolate]))
        .may_block()
        .covers([LEADS.name])
}

/// No node fails, the monitor suspects no master, and all clients call the first master.
fn no_failover(semi_sync: &Scenario<MasterSlave>) -> Scenario<MasterSlave> {
    semi_sync
        .variant("no-failover")
        .assumes(progress::SUCCEEDS, &[NoCrash, NoCancel])
        .about("Without a failover or a crash, every call at the master succeeds.")
        .small(|world| world.nodes(3).clients(2).calls(1).cancels(0).joins(0))
        .large(|world| world.crashes(0).torn(0).power_losses(0).cancels(0))
        .configure(|config, _| config.failovers = 0)
        .workload(|client| (NodeId(1), write_or_read(client)))
        .property(progress::calls_succeed(|_| true))
        .covers([])
}

/// A client alternates between writes and reads.
fn write_or_read(client: &Client<'_, MasterSlave>) -> Op {
    match (client.id + client.number) % 2 {
        0 => Op::Write(100 * (client.id + 1) + client.number),
        _ => Op::Read,
    }
}

/// Whether some client of [`write_or_read`] reads.
fn has_reads(world: &Params) -> bool {
    world.clients > 1 || world.calls > 1
}

/// The properties of every mode, except that the replicas agree. A client goes from one initial
/// replica to the next.
fn base() -> Scenario<MasterSlave> {
    let semi_sync = Config::of(0, Mode::SemiSync, 1, Promotes::MostAdvanced);
    Scenario::<MasterSlave>::with_config(semi_sync)
        .named("master-slave/async")
        .assumes(COMPLETE, &[NoLoss])
        .assumes(CALLS_RETURN, &[NoLoss])
        .servers(1)
        .small(|world| world.nodes(4).clients(1).calls(2).cancels(1).joins(1))
        .large(|world| world.nodes(5).clients(4).calls(8).duplicates(4).partitions(3).crashes(2))
        .large(|world| world.torn(1).power_losses(1).pauses(5).cancels(2).joins(1))
        .large(|world| {
            use PartitionKind::{Isolate, OneWay, Split};
            world.partition_kinds([Split, Isolate, OneWay])
        })
        .configure(|config, world| {
            config.founders = world.nodes.saturating_sub(world.faults.joins).max(2) as u8;
            config.failovers = 1 + 2 * (world.faults.crashes / 2);
        })
        .workload(|client| {
            let replica = 1 + client.number % (u16::from(client.config.founders) - 1);
            (NodeId(replica as u8), write_or_read(client))
        })
        .each_pair(ONE_MASTER, one_master_per_epoch)
        .each_pair(PREFIXES, logs_are_prefixes)
        .in_the_end(COMPLETE, failovers_complete)
        .covers(COVERS)
        .when_deployed(without_failovers)
        .deployable()
}

/// Refuses failovers: the monitor has no failure detector, and deposes each master after a while.
pub(super) fn without_failovers<P: Runs<MasterSlave>>(scenario: Scenario<P>) -> Scenario<P> {
    let what = "`failovers = 0`, since its monitor also deposes healthy masters";
    scenario.needs(what, |config, _| P::config(config).failovers == 0)
}

fn semi_sync(base: &Scenario<MasterSlave>) -> Scenario<MasterSlave> {
    base.variant("semi-sync")
        .about("The master waits for one slave: no acknowledged write is lost.")
        .linearizable_as(Register { initial: 0 }, as_register)
        .always(SURVIVE, acknowledged_writes_survive)
        .always(DURABLE, responses_are_durable)
        .history(HistoryForm::RealTime)
}

/// The scenarios, in which calls wait for no slave, for one or for all. The broken variants show
/// why each wait is necessary. Most small worlds have a replica that joins late, and one client,
/// because a second client makes them too large to explore exhaustively. `two-clients` and
/// `crashes` have two clients and no late replica.
pub fn scenarios() -> Vec<Scenario<MasterSlave>> {
    let agree = base().in_the_end(AGREE, replicas_agree).assumes(AGREE, &[NoLoss]);
    let unreachable = unreachable(&semi_sync(&base()));
    let semi_sync = semi_sync(&agree);
    let asynchronous = agree
        .about("The master acknowledges immediately, and the replicas eventually agree.")
        .with(|config| config.mode = Mode::Async)
        .each_node(NO_WAIT, no_call_waits)
        .covers(COVERS.into_iter().take(3));
    let sync = semi_sync
        .variant("sync")
        .about("The master waits for all slaves: no acknowledged write is lost.")
        .with(|config| config.mode = Mode::Sync)
        .always(ALL_COPIES, all_replicas_have_acknowledged_calls);
    let crashes = crashes(&semi_sync);
    let four_slaves = four_slaves(&semi_sync);
    let no_failover = no_failover(&semi_sync);
    let mut scenarios = vec![asynchronous.clone(), semi_sync.clone(), sync.clone()];
    scenarios.extend(broken(&semi_sync));
    scenarios.extend([
        crashes.clone(),
        crashes
            .breaks(Bug::NoSync, SURVIVE)
            .about("A replica acknowledges before the data is on disk."),
        crashes
            .breaks(Bug::MonitorForgets, ONE_MASTER)
            .about("The monitor appoints a master before it has persisted the epoch.")
            .history(HistoryForm::None),
        two_clients(&semi_sync),
        four_slaves.clone(),
        four_slaves
            .breaks(Bug::PromoteEarly, SURVIVE)
            .about("The monitor promotes a slave as soon as a majority has responded."),
    ]);
    scenarios.extend(broken_by_a_crash(&crashes));
    scenarios.extend([
        semi_sync
            .breaks(FailoverBug::NoCatchUp, AGREE)
            .about(
                "A replica that joins or misses a failover gets the log only with the next call.",
            )
            .may_block(),
        asynchronous
            .variant("waits-for-slave")
            .about("A master that should be asynchronous waits for a slave.")
            .with(|config| config.mode = Mode::SemiSync)
            .violates(NO_WAIT),
        sync.variant("waits-for-one")
            .about("A master that should wait for all slaves waits for only one.")
            .with(|config| config.mode = Mode::SemiSync)
            .violates(ALL_COPIES),
        failovers(&semi_sync),
        unreachable,
        no_failover.clone(),
        no_failover
            .variant("needless-failover")
            .about("The monitor deposes a healthy master, whose calls then don't succeed.")
            .configure(|config, _| config.failovers = 1)
            .violates(progress::SUCCEEDS),
    ]);
    scenarios
}

/// The variants of `semi-sync` that lose a write or return a stale value.
fn broken(semi_sync: &Scenario<MasterSlave>) -> Vec<Scenario<MasterSlave>> {
    vec![
        semi_sync
            .breaks(Bug::Degrading, SURVIVE)
            .about("After a timeout the master stops waiting, and a failover loses a write.")
            .shows_bug(
                "MySQL https://dev.mysql.com/doc/refman/8.4/en/replication-semisync.html",
                "Semi-synchronous replication waits for a slave no longer than a timeout.",
            ),
        semi_sync
            .variant("ack-first")
            .about("The master acknowledges a write before any slave has it.")
            .with(|config| config.mode = Mode::Async)
            .violates(SURVIVE),
        semi_sync
            .variant("promote-longest")
            .with(|config| config.promotes = Promotes::Longest)
            .violates(SURVIVE)
            .about("The monitor promotes the replica with the longest log, regardless of epoch.")
            .configure(|config, world| config.failovers = 2 * world.clients)
            .shows_bug(
                "Well-known mistake",
                "A failover compares the lengths of logs, but not their epochs.",
            ),
        semi_sync.breaks(Bug::NoEpoch, SURVIVE).about("Slaves accept a deposed master's log."),
        semi_sync
            .variant("promote-behind")
            .with(|config| config.promotes = Promotes::LeastAdvanced)
            .violates(SURVIVE)
            .about("The monitor promotes the least advanced slave.")
            .shows_bug("Well-known mistake", "One slave has a write, and another one is promoted."),
        semi_sync
            .breaks(Bug::LocalReads, "linearizable")
            .about("Slaves serve reads locally, and return stale values."),
    ]
}

/// The variants of `crashes` that violate what the guarantees rest on.
fn broken_by_a_crash(crashes: &Scenario<MasterSlave>) -> Vec<Scenario<MasterSlave>> {
    vec![
        crashes
            .breaks(Bug::NoSync, PREFIXES)
            .named("master-slave/diverges")
            .about("A master loses an entry that a slave has, and appends another in its place."),
        crashes
            .breaks(FailoverBug::AsksOnce, COMPLETE)
            .about("The monitor crashes during a failover, and never appoints a master."),
        crashes
            .breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("A restarted slave acknowledges a log that is only in its page cache."),
    ]
}
