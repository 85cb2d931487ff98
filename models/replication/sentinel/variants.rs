//! The scenarios of replication with sentinels.
//!
//! They check that a failover loses no value that was acknowledged or read, and gives no lock to a
//! second client. Where a partition lasts forever, calls may block, and only nodes that reach a
//! majority must see the writes. `late-promotion` is guided: it begins with fixed steps.

use std::collections::BTreeSet;

use models_parts::worlds;
use seedbed::holds;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoPause, NoRandomLoss};
use seedbed::scenario::{Client, HistoryForm};
use seedbed::world::{Clocks, InFlight, PartitionKind};

use crate::progress;

use super::properties::{
    acts_in_its_epoch, read_values_survive, replicas_agree, responses_are_durable,
    results_are_durable, survive, writes_are_visible,
};
use super::{
    Bug, Config, DEMOTED, DROPS, FIRST, LEADS, LOCK, Mode, Op, REFUSES, Replica, ReplicaBug, Ret,
    Timer,
};

/// The documentation of Redis' failover.
const SENTINEL: &str = "Redis Sentinel \
    https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/";

const SURVIVE: &str = "acknowledged writes survive";
const READ: &str = "what was read survives";
const ONE_MASTER: &str = "one master per epoch";
const AGREE: &str = "replicas agree";
const VISIBLE: &str = "writes become visible";
const DURABLE: &str = "results are durable on a majority";
const RESPONSES: &str = "responses are durable";
const FEW_EPOCHS: &str = "a failover takes few epochs";
const OWN_EPOCH: &str = "a node acts in its saved epoch";
const ONE_HOLDER: &str = "one client gets the lock";

/// The node that a client takes for the master.
fn master(client: &Client<'_, Replica>) -> NodeId {
    match client.last {
        Some((_, Outcome::Ok(Ret::Moved(master)))) => *master,
        _ => client.next_node(),
    }
}

/// Even clients write at the master, and odd ones read from one replica after the other.
fn write_or_read(client: &Client<'_, Replica>) -> (NodeId, Op) {
    if client.id % 2 == 1 {
        return (NodeId((client.number % client.params.nodes as u16) as u8), Op::Read);
    }
    (master(client), Op::Write(100 * (client.id + 1) + client.number))
}

/// A second client reads while the first one writes. The name is MySQL's: with `AFTER_SYNC`, a
/// write is visible only after slaves have it.
fn after_sync(survives: &Scenario<Replica>) -> Scenario<Replica> {
    survives
        .variant("after-sync")
        .about("A write is visible only when a majority has it, so what was read survives.")
        .clients(2)
        .always(READ, read_values_survive)
}

/// Two clients want the same locks, and nobody releases any: a client's first call is for the first
/// lock, and so on.
fn lock(survives: &Scenario<Replica>) -> Scenario<Replica> {
    let mut lock = survives.variant("lock");
    // The history of a second client that writes would multiply the states.
    lock.properties.retain(|property| property.name() == ONE_MASTER);
    lock.about("The first writer gets the lock, and a failover gives it to no second client.")
        .clients(2)
        .lasting()
        .may_block()
        .large(|world| world.calls(20).lasting(false))
        .workload(|client| (master(client), Op::WriteFirst(LOCK * (client.number + 1) + client.id)))
        .monitor(ONE_HOLDER, BTreeSet::new(), |taken, event| match event {
            Event::Ended(call, Outcome::Ok(Ret::Written)) if !taken.insert(call.number) => {
                Err(format!("{call} gets lock {}, which another client has", call.number + 1))
            }
            _ => Ok(()),
        })
        .covers([LEADS.name])
}

/// Adds the invariants from which the survival of values follows.
fn with_quorum_invariants(scenario: Scenario<Replica>) -> Scenario<Replica> {
    scenario
        .always(DURABLE, results_are_durable)
        .always(RESPONSES, responses_are_durable)
        .monitor_nodes(OWN_EPOCH, (), acts_in_its_epoch)
}

/// One machine may be isolated forever, so the others must go on without it.
fn lasting(survives: &Scenario<Replica>) -> Scenario<Replica> {
    with_quorum_invariants(survives.variant("lasting"))
        .about("The majority replaces a master that is isolated forever.")
        .lasting()
        .large(|world| world.partitions(1).partition_kinds([PartitionKind::Isolate]).crashes(0))
        .large(|world| world.clients(2))
        .may_block()
        .always(FEW_EPOCHS, |system| {
            // Votes may split, but each election that fails costs only one epoch.
            let (limit, config) = (system.instance.params.nodes, system.config);
            system.nodes().all(|node| {
                holds!(
                    node.copy.epoch <= limit,
                    "{} is in epoch {}, and the limit is {limit}; the heartbeat interval is {}, \
                     and the shortest election timeout {}",
                    node.id,
                    node.copy.epoch,
                    config.heartbeat,
                    config.silence
                )
            })
        })
        .in_the_end(VISIBLE, writes_are_visible)
        .covers([LEADS.name])
}

/// Messages take longer than the timeouts of two sentinels differ, so both become candidates. With
/// constant delays, they would vote for each other in every epoch if neither had priority.
fn rivals(lasting: &Scenario<Replica>) -> Scenario<Replica> {
    lasting
        .variant("rivals")
        .about("Two sentinels campaign at the same time, and only one of them gives way.")
        .small(|world| world.clients(0).delay(2..=2))
        .large(|world| world.nodes(3).delay(3..=3))
}

/// Five machines with every fault together. The small world has no fault.
fn all_faults(semi_sync: &Scenario<Replica>) -> Scenario<Replica> {
    with_quorum_invariants(semi_sync.variant("all-faults"))
        .about("No combination of faults loses a write that was acknowledged or read.")
        .small(|world| world.partitions(0).calls(2).losses(1))
        .large(|world| worlds::crashing(world).losses(6).duplicates(3).cancels(2).drift(1))
        .large(|world| world.pauses(3).pause(15))
        .workload(|client| match client.number % 4 {
            // The first call goes to a slave, and the fourth is for a lock that may be taken.
            0 if client.id == 0 => (NodeId(1), Op::Write(100 + client.number)),
            3 => (master(client), Op::WriteFirst(LOCK)),
            _ => write_or_read(client),
        })
        .always(READ, read_values_survive)
        .covers([LEADS.name])
}

/// Without clocks, a sentinel may time out at any moment. The message that promotes node 1 is so
/// late that node 1 has become a candidate for the next epoch.
fn late_promotion(survives: &Scenario<Replica>) -> Scenario<Replica> {
    with_quorum_invariants(survives.variant("late-promotion"))
        .about("Guided: a replica is promoted while it is a candidate, and stops campaigning.")
        .params(Params::default().clients(1).crashes(1).torn(1).power_losses(1))
        .rare(|timer| *timer == Timer::Silence)
        .rare_timers(2)
        .adapt(|scenario| {
            // A single call needs no periodic heartbeats, which multiply the states of FIFO links.
            if scenario.params.calls == 1 { scenario.rare(|_| true) } else { scenario }
        })
        .large(|world| world.untimed().scale(1).nodes(3).calls(6))
        .large(|world| world.rare_timers(24).duplicates(4).pauses(4))
        .workload(|client| {
            let node = (1 + client.id + client.number) % client.params.nodes as u16;
            (NodeId(node as u8), Op::Write(client.unique() as u16))
        })
        .begins_with([
            "n2's timer Silence fires",
            "n1 gets RequestVote(2) from n2",
            "n2 gets Vote(2, (1, 0)) from n1",
            "n1 gets Append(1, 0, [], 0) from n0",
            "n0 gets Deposed(2) from n1",
            "n1's timer Silence fires",
            "n0 gets RequestVote(3) from n1",
            "n1 gets Lead(2) from n2",
        ])
        .may_block()
        .covers([LEADS.name])
}

/// One link of three machines fails forever, and all clients write at the first master. The slave
/// that still hears the master refuses to vote, so the other slave can't depose the master.
fn bridge(survives: &Scenario<Replica>) -> Scenario<Replica> {
    let one_link_fails =
        |world: Params| world.nodes(3).partitions(1).partition_kinds([PartitionKind::Bridge]);
    survives
        .variant("bridge")
        .assumes(progress::SUCCEEDS, &[NoRandomLoss, NoPause, NoCrash, NoCancel])
        .about("A master that reaches a majority stays in office, and every write succeeds.")
        .small(|world| one_link_fails(world).lasting(true))
        .large(move |world| one_link_fails(world).crashes(0).calls(12))
        .needs("three nodes", |_, world| world.nodes == 3)
        .workload(|client| (FIRST, Op::WriteFirst(LOCK * client.unique() as u16)))
        .property(progress::calls_succeed(|ret| *ret == Ret::Written))
        .covers([])
}

/// All clients write at the first master, so several writes are open when one is cancelled.
fn cancelled(survives: &Scenario<Replica>) -> Scenario<Replica> {
    survives
        .variant("cancelled")
        .about("A client cancels its write, and the writes of other clients still return.")
        .small(|world| world.clients(2).partitions(0).cancels(1))
        .fifo()
        .large(|world| world.nodes(3).cancels(4))
        .workload(|client| (FIRST, Op::Write(client.unique() as u16)))
        .covers([])
}

/// All clients write at the first master, which sends only its first heartbeat.
fn no_timeouts(survives: &Scenario<Replica>) -> Scenario<Replica> {
    worlds::without_timeouts(survives, |_| true)
        .about("Without faults, a write returns without waiting for a heartbeat.")
        .workload(|client| (FIRST, Op::Write(client.unique() as u16)))
}

/// One client writes, and a second one reads from one replica after the other.
fn survives() -> Scenario<Replica> {
    Scenario::<Replica>::with_config(Config::correct())
        .named("sentinel/semi-sync")
        .about("Writes wait for a majority, so a failover loses none.")
        .nodes_min(3)
        .small(|world| world.clients(1).calls(1).clocks(Clocks::Perfect).delay(0..=0))
        .small(|world| world.in_flight(InFlight::Dropped).partitions(1))
        .small(|world| world.partition_kinds([PartitionKind::Isolate]))
        .large(|world| world.nodes(5).clients(3).calls(4).scale(10).delay(0..=1).partitions(2))
        .large(|world| world.partition_kinds(PartitionKind::ALL).crashes(1))
        .configure(|config, world| {
            config.heartbeat = 2 * world.longest_delay() + 1;
            config.silence = 2 * config.heartbeat + world.longest_delay();
        })
        .workload(write_or_read)
        .each_pair(ONE_MASTER, |one, other| {
            let epoch = one.copy.epoch;
            let both_lead = one.copy.leads && other.copy.leads && other.copy.epoch == epoch;
            holds!(!both_lead, "{} and {} are both masters of epoch {epoch}", one.id, other.id)
        })
        .always(SURVIVE, |system| {
            survive(system, |op, ret| match (op, ret) {
                (Op::Write(value), Ret::Written) => Some(*value),
                _ => None,
            })
        })
        .history(HistoryForm::RealTime)
        .covers([LEADS.name, DEMOTED.name, REFUSES.name, DROPS.name])
        .deployable()
}

/// The scenarios: three machines, one of which may be isolated or crash, and five machines with
/// more faults. Under a partition, a second client makes the quiescence check three times as slow.
/// Of those small worlds, `after-sync` therefore has a second client but no property at quiescence.
pub fn scenarios() -> Vec<Scenario<Replica>> {
    let survives = survives();
    let semi_sync =
        survives.clone().in_the_end(AGREE, replicas_agree).in_the_end(VISIBLE, writes_are_visible);
    let crash = semi_sync
        .variant("crash")
        .about("A restarted master resumes with its data, or is replaced.")
        .small(|world| world.clients(2).partitions(0).crashes(1))
        .covers([LEADS.name]);
    let after_sync = after_sync(&survives);
    let lock = lock(&survives);
    let mut scenarios = partitioned(&semi_sync);
    scenarios.extend([
        crash.clone(),
        crash
            .breaks(Bug::NoPersistence, SURVIVE)
            .about("A master restarts without its data, and remains the master.")
            .shows_bug(
                "Redis https://redis.io/docs/latest/operate/oss_and_stack/management/replication/",
                "A master without persistence restarts empty, and remains the master.",
            ),
        after_sync.clone(),
        after_sync
            .breaks(Bug::AfterCommit, READ)
            .about("A client reads an uncommitted write, and a failover then loses that write.")
            .shows_bug(
                "MySQL https://dev.mysql.com/doc/refman/8.4/en/replication-semisync-interface.html",
                "AFTER_COMMIT: others read a write that a failover loses.",
            ),
        lock.clone(),
        lock.variant("lost-lock")
            .about("A failover loses the holder's write, and a second client acquires the lock.")
            .with(|config| config.mode = Mode::Async)
            .violates(ONE_HOLDER)
            .shows_bug(
                "node-redlock https://github.com/mike-marcacci/node-redlock",
                "A failover of Redis loses a lock.",
            ),
        semi_sync
            .breaks(ReplicaBug::NoIdleCommit, VISIBLE)
            .about("Slaves ignore the commit index in heartbeats, and never show the last write."),
        all_faults(&semi_sync),
    ]);
    scenarios.extend(elections(&survives));
    scenarios.push(cancelled(&survives));
    scenarios.push(no_timeouts(&survives));
    scenarios
}

/// The replication modes, and the variants that a partition breaks.
fn partitioned(semi_sync: &Scenario<Replica>) -> Vec<Scenario<Replica>> {
    vec![
        semi_sync.clone(),
        semi_sync
            .variant("sync")
            .about("Writes wait for all slaves, so a failover loses none.")
            .with(|config| config.mode = Mode::Sync),
        semi_sync
            .variant("async")
            .about("Writes wait for no slave, so a failover loses acknowledged writes.")
            .with(|config| config.mode = Mode::Async)
            .violates(SURVIVE)
            .shows_bug(
                "Jepsen on Redis https://aphyr.com/posts/283-jepsen-redis",
                "Asynchronous replication: a test lost 56 % of the acknowledged writes.",
            ),
        semi_sync
            .variant("degrading")
            .with(|config| config.timeout = Some(1))
            .violates(SURVIVE)
            .about("A write stops waiting for slaves after a timeout, and a failover loses it."),
        semi_sync
            .breaks(Bug::OneVote, ONE_MASTER)
            .about("A sentinel replaces the master without any other sentinel's vote."),
        semi_sync
            .breaks(Bug::ByPriority, SURVIVE)
            .about("A replica without the write is promoted, because its priority is better.")
            .shows_bug(SENTINEL, "Replica priority outranks log length."),
        semi_sync
            .breaks(Bug::FollowsOn, SURVIVE)
            .about("A replica accepts the old master's write after its sentinel has voted.")
            .shows_bug("Well-known mistake", "A replica acknowledges writes after voting."),
        semi_sync
            .breaks(Bug::KeepsTail, AGREE)
            .about("A former master keeps writes that the new master does not have."),
    ]
}

/// The scenarios of what elections must achieve and avoid, with their variants.
fn elections(survives: &Scenario<Replica>) -> Vec<Scenario<Replica>> {
    let lasting = lasting(survives);
    let late_promotion = late_promotion(survives);
    let bridge = bridge(survives);
    vec![
        lasting.clone(),
        lasting
            .variant("one-copy")
            .about("An asynchronous master acknowledges a write that only its own disk has.")
            .with(|config| config.mode = Mode::Async)
            .violates(DURABLE),
        lasting
            .breaks(ReplicaBug::ForgetsEpoch, OWN_EPOCH)
            .about("A sentinel votes without saving the epoch, so a crash would free its replica."),
        lasting
            .breaks(Bug::OneVote, RESPONSES)
            .named("sentinel/self-elected")
            .about("An isolated sentinel promotes its replica in an epoch that no other node has."),
        lasting
            .variant("rare-heartbeats")
            .about("Heartbeats are rarer than the timeout, so one failover follows another.")
            .configure(|config, world| config.heartbeat = 2 * config.silence + world.nodes)
            .violates(FEW_EPOCHS),
        late_promotion.clone(),
        late_promotion
            .breaks(ReplicaBug::KeepsVotes, SURVIVE)
            .about("Guided: a master wins its earlier campaign, and promotes a replica that lags."),
        bridge.clone(),
        bridge
            .breaks(ReplicaBug::VotesAtOnce, progress::SUCCEEDS)
            .about("A slave that can't reach the master gets a vote, and deposes the master."),
        rivals(&lasting),
    ]
}
