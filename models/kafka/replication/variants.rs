//! The scenarios of Kafka's replication.
//!
//! Most worlds are asynchronous, with two brokers in the small world and three in the large one.
//! Each timer is a fault there, and `rare_timers` pays for the timeouts of sessions and requests.
//! So what needs a timer is not required: a call may block after a fault, and the replicas need
//! not agree after a message is lost. In the timed worlds the timers are ordinary ones, and every
//! call must return, unless an election may lose records.

use seedbed::connections::BREAKS;
use seedbed::prelude::*;
use seedbed::protocol::NamedFault;
use seedbed::scenario::Assumption::{No, NoCrash, NoLoss, NoPartition, NoPause};
use seedbed::scenario::{CALLS_RETURN, Clocks, HistoryForm, Link, Links};

use crate::parts::worlds;

use super::properties::{
    AGREE, CONSUMED, ELECTABLE, ONCE, READS_ALL, SURVIVE, UNFENCED, consumed_records_survive,
    consumer_reads_all, electable_replicas_are_complete, isr_is_unfenced, records_are_in_sequence,
    records_survive, replicas_agree, until_all_replicas_are_lost,
};
use super::{
    Bug, CONSUMES, Config, DEDUPLICATES, ELECTS, ELECTS_LAST_KNOWN, ELECTS_UNCLEANLY, EXPANDS,
    FIRST_LEADER, Kafka, PRODUCER, REFUSES, SHRINKS, TRUNCATES, Timer, Write,
};

const LAG_TIMEOUTS: NamedFault = NamedFault::new("lag_timeouts", "a follower that lags");
const HEARTBEATS: NamedFault = NamedFault::new("heartbeats", "a periodic heartbeat");

/// The follower at the start.
const SECOND_BROKER: NodeId = NodeId(3);

fn timers_are_faults(scenario: Scenario<Kafka>) -> Scenario<Kafka> {
    if scenario.params.clocks != Clocks::Asynchronous {
        return scenario;
    }
    scenario
        .rare(|timer| matches!(timer, Timer::Session(_) | Timer::Request))
        .fault_timers(LAG_TIMEOUTS, |timer| matches!(timer, Timer::Lag(_)))
        .fault_timers(HEARTBEATS, |timer| *timer == Timer::Heartbeat)
}

/// The replicas of an asynchronous world agree, unless a heartbeat would have to repeat a message.
/// After a break, the brokers and the controller connect again without one.
fn agreeing(scenario: Scenario<Kafka>) -> Scenario<Kafka> {
    scenario.report_breaks().in_the_end(AGREE, replicas_agree).assumes(AGREE, &[NoLoss, NoCrash])
}

/// Two brokers and one record, without faults. In an asynchronous world, a call may block.
fn cluster(name: &'static str) -> Scenario<Kafka> {
    answering_cluster(name).adapt(|scenario| match scenario.params.clocks {
        Clocks::Asynchronous => scenario.may_block(),
        _ => scenario,
    })
}

/// Two brokers and one record, without faults. Every call must return.
fn answering_cluster(name: &'static str) -> Scenario<Kafka> {
    let config = Config {
        min_insync_replicas: 2,
        unclean_election: false,
        idempotence: true,
        consumer: None,
        heartbeat: 0,
        timeout: 0,
    };
    Scenario::<Kafka>::with_config(config)
        .named(name)
        .nodes(4)
        .nodes_min(4)
        .servers(2)
        .steady_servers()
        .clients(1)
        .fifo()
        .schedule(|schedule| schedule.connections(true))
        .report_power_loss()
        .rare_timers(0)
        .large(|world| world.nodes(5).clients(3).calls(3))
        .configure(|config, world| {
            config.heartbeat = worlds::timeout(world);
            config.timeout = 2 * config.heartbeat;
        })
        .adapt(timers_are_faults)
        .workload(|client| (PRODUCER, Write(client.unique())))
        .history(HistoryForm::ProgramOrder)
        .each_node(ONCE, records_are_in_sequence)
        .always(UNFENCED, isr_is_unfenced)
}

/// A cluster that loses no acknowledged record in fewer than `min.insync.replicas` power losses.
fn durable(name: &'static str) -> Scenario<Kafka> {
    cluster(name)
        .always(SURVIVE, until_all_replicas_are_lost(records_survive))
        .always(ELECTABLE, until_all_replicas_are_lost(electable_replicas_are_complete))
}

/// Uses plain FIFO links, on which a crash and a timeout together have far fewer states.
fn without_connections(scenario: Scenario<Kafka>) -> Scenario<Kafka> {
    scenario.schedule(|schedule| schedule.connections(false))
}

/// Gives the large world crashes, and the heartbeats that repeat what a crash has lost.
fn with_crashes(scenario: Scenario<Kafka>) -> Scenario<Kafka> {
    scenario
        .crashes(1)
        .large(|world| world.crashes(4).partitions(2).rare_timers(8))
        .large_fault_budget(HEARTBEATS, 12)
}

/// The leader is fenced, and returns as a follower.
fn failover() -> Vec<Scenario<Kafka>> {
    let failover = agreeing(durable("kafka/failover"))
        .about("A fenced leader truncates what its successor lacks, and returns to the ISR.")
        .rare_timers(1)
        .large(|world| world.partitions(3).rare_timers(16))
        .covers([ELECTS.name, TRUNCATES.name, EXPANDS.name]);
    let restart = without_connections(with_crashes(durable("kafka/leader-epochs")))
        .about("A follower that restarts keeps its log, and can take over with all records.")
        .rare_timers(1)
        .schedule(|schedule| schedule.faulty_nodes([SECOND_BROKER]))
        .large(|world| world.nodes(4))
        .covers([ELECTS.name, EXPANDS.name]);
    vec![
        failover.clone(),
        failover
            .breaks(Bug::NoTruncation, AGREE)
            .about("A former leader keeps a record that its successor does not have."),
        failover
            .breaks(Bug::FencedStaysInIsr, UNFENCED)
            .about("The controller fences a broker, and leaves it in the ISR."),
        restart.clone(),
        restart
            .breaks(Bug::TruncatesToHighWatermark, SURVIVE)
            .about("A follower truncates to its stale high watermark, and is then elected.")
            .shows_bug(
                "Kafka before KIP-101 https://github.com/apache/kafka/pull/2808",
                "Truncation to the high watermark loses committed records.",
            ),
    ]
}

/// A broker loses the end of its log.
fn power_losses() -> Vec<Scenario<Kafka>> {
    let power_loss = with_crashes(durable("kafka/power-loss"))
        .about("A broker that has lost power is not electable before it has caught up.")
        .power_losses(1)
        .large(|world| world.power_losses(3))
        .covers([ELECTS.name, EXPANDS.name]);
    vec![
        power_loss.clone(),
        power_loss
            .breaks(Bug::IgnoresPowerLoss, ELECTABLE)
            .about("A broker loses the end of its log in a power loss, and stays electable."),
    ]
}

/// As many brokers lose power as `min.insync.replicas` says. Only the large world has timers.
fn last_known_leader() -> Vec<Scenario<Kafka>> {
    let power_losses = |scenario| {
        without_connections(scenario)
            .small(|world| world.crashes(2).power_losses(2))
            .large(|world| worlds::timed(world).delay(0..=2).nodes(4).crashes(8).power_losses(6))
            .large(|world| world.partitions(4).losses(12))
            .may_block()
    };
    let returns = power_losses(durable("kafka/last-known-leader"))
        .about("If power losses leave no electable replica, the last known leader is elected.")
        .adapt(|scenario| match scenario.params.clocks {
            Clocks::Asynchronous => scenario,
            _ => scenario.in_the_end(AGREE, replicas_agree),
        })
        .covers([ELECTS_LAST_KNOWN.name]);
    let loss = power_losses(cluster("kafka/last-known-leader-loss"))
        .about("Two brokers lose power, and the last known leader is elected without a record.")
        .always(SURVIVE, records_survive)
        .violates(SURVIVE)
        .without("fewer power losses than `min.insync.replicas`");
    vec![returns, loss]
}

/// The first leader appends a record and is fenced, and the producer gives up on that record.
const FIRST_FAILOVER: [&str; 6] = [
    "p0#0 calls Write(1) at n1",
    "n2 gets Produce { sequence: 0, value: 1 } from n1",
    "n0's timer Session(n2) fires",
    "n1's timer Request fires",
    "n0 gets MetadataRequest from n1",
    "n1 gets MetadataResponse { leader: n3 } from n0",
];

/// The leadership goes back and forth, and each leader appends a record that the other never gets.
/// An idempotent producer would give both the same record.
fn fast_failovers() -> Vec<Scenario<Kafka>> {
    let mut cluster = without_connections(durable("kafka/fast-failovers"));
    cluster.properties.retain(|property| property.name() != ONCE);
    let failovers = agreeing(cluster)
        .about("Guided: a follower truncates the records of an epoch that its leader lacks.")
        .with(|config| config.idempotence = false)
        .small(|world| world.calls(2).rare_timers(3))
        .large(|world| world.nodes(4).calls(6).partitions(4).rare_timers(30))
        .begins_with(FIRST_FAILOVER)
        .covers([TRUNCATES.name]);
    vec![
        failovers.clone(),
        failovers
            .breaks(Bug::TruncatesOnce, AGREE)
            .about("Guided: a follower truncates once, to the end of an epoch that it lacks.")
            .shows_bug("apache/kafka#4882", "Logs diverge after fast failovers (KIP-279)."),
    ]
}

/// Makes the node `consumer` the consumer, in the worlds that are large enough to have this node.
fn with_consumer(scenario: Scenario<Kafka>, consumer: NodeId) -> Scenario<Kafka> {
    scenario
        .with(|config| config.consumer = Some(consumer))
        .always(CONSUMED, until_all_replicas_are_lost(consumed_records_survive))
        .in_the_end(READS_ALL, until_all_replicas_are_lost(consumer_reads_all))
        .adapt(move |mut scenario| {
            if scenario.params.nodes <= consumer.0.into() {
                scenario.properties.retain(|it| ![CONSUMED, READS_ALL].contains(&it.name()));
            }
            scenario
        })
}

/// A consumer reads while the leader crashes for good.
fn consumers() -> Vec<Scenario<Kafka>> {
    let consumer = with_consumer(dead_leader(), NodeId(4))
        .named("kafka/consumer")
        .about("A consumer reads every committed record, and none that the next leader lacks.")
        .nodes(5)
        .nodes_min(5)
        .large(|world| world.nodes(5))
        .covers([CONSUMES.name, ELECTS.name])
        .assumes(READS_ALL, &[NoLoss, NoPartition, NoPause]);
    vec![
        consumer.clone(),
        consumer
            .breaks(Bug::ReadsUncommitted, CONSUMED)
            .about("A consumer reads a record above the high watermark, which a failover loses."),
        consumer
            .breaks(Bug::ConsumerKeepsLeader, READS_ALL)
            .about("After a failover, the consumer still waits at the former leader."),
    ]
}

/// No timer ever fires.
fn no_timeouts() -> Scenario<Kafka> {
    let untimed = [NoLoss, NoCrash, No(BREAKS), No(LAG_TIMEOUTS)];
    with_consumer(agreeing(answering_cluster("kafka/no-timeouts")), NodeId(4))
        .about("Without faults, every record is acknowledged, replicated and read without a timer.")
        .small(|world| world.nodes(5).calls(2))
        .large(|world| world.nodes(6))
        .needs("no `rare_timers`", |_, world| world.faults.rare_timers == 0)
        .assumes(CALLS_RETURN, &untimed)
        .assumes(READS_ALL, &untimed)
}

/// A follower loses power, again and again in the large world, and a message of its earlier broker
/// epoch is late.
fn late_messages() -> Vec<Scenario<Kafka>> {
    let failing_follower = |name| {
        durable(name)
            .crashes(1)
            .power_losses(1)
            .schedule(|schedule| schedule.faulty_nodes([SECOND_BROKER]))
            .large(|world| world.nodes(4).calls(8).crashes(20).power_losses(20))
    };
    let late_fetch = failing_follower("kafka/late-fetch")
        .about("The leader ignores a fetch on a connection from before a follower's power loss.")
        .large_fault_budget(HEARTBEATS, 40)
        .covers([EXPANDS.name]);
    let broker_epochs = without_connections(failing_follower("kafka/broker-epochs"))
        .about("A late request does not add a follower to the ISR that has lost power since.")
        .with(|config| config.min_insync_replicas = 1)
        .rare_timers(1)
        .large(|world| world.partitions(4).rare_timers(0))
        .covers([EXPANDS.name, REFUSES.name]);
    vec![
        late_fetch.clone(),
        late_fetch.breaks(Bug::StaleFetch, ELECTABLE).about(
            "A late fetch on an old connection commits a record that the follower has lost.",
        ),
        broker_epochs.clone(),
        broker_epochs
            .breaks(Bug::StaleBrokerEpoch, ELECTABLE)
            .about("A follower catches up and loses power, and a late request adds it to the ISR.")
            .shows_bug("apache/kafka#13489", "A replica with a stale broker epoch joins the ISR."),
    ]
}

/// With `min.insync.replicas=1`, the leader goes on without a follower that lags, and is fenced.
fn unclean_elections() -> Vec<Scenario<Kafka>> {
    let fencing = |scenario: Scenario<Kafka>| {
        scenario
            .with(|config| config.min_insync_replicas = 1)
            .fault_budget(LAG_TIMEOUTS, 1)
            .large_fault_budget(LAG_TIMEOUTS, 6)
            .rare_timers(1)
            .large(|world| world.nodes(4).partitions(3).rare_timers(8))
    };
    let clean = fencing(durable("kafka/clean-election"))
        .about("While the only in-sync replica is fenced, the partition has no leader.")
        .covers([SHRINKS.name, ELECTS.name]);
    vec![
        clean.clone(),
        clean
            .variant("unclean-loss")
            .about("An unclean election makes a replica the leader that lacks a committed record.")
            .with(|config| config.unclean_election = true)
            .violates(SURVIVE),
        fencing(agreeing(cluster("kafka/unclean-election")))
            .about("After an unclean election the replicas agree again, whatever was lost.")
            .with(|config| config.unclean_election = true)
            .covers([ELECTS_UNCLEANLY.name, TRUNCATES.name]),
    ]
}

/// The producer resends its records, on a new connection or to a new leader.
fn retries() -> Vec<Scenario<Kafka>> {
    let idempotent = durable("kafka/idempotent")
        .about("The producer resends a record, and the leader writes it only once.")
        .rare_timers(1)
        .fault_budget(BREAKS, 1)
        .large(|world| world.rare_timers(12))
        .large_fault_budget(BREAKS, 4)
        .large_fault_budget(HEARTBEATS, 12)
        .covers([DEDUPLICATES.name]);
    vec![
        idempotent.clone(),
        idempotent
            .breaks(Bug::NoIdempotence, ONCE)
            .about("Without sequence numbers, the producer's retry writes a record twice.")
            .shows_bug("Well-known mistake", "A producer retries without idempotence."),
    ]
}

/// The links between the leader and its followers are cut for ever, and all keep their sessions.
fn cut_follower() -> Vec<Scenario<Kafka>> {
    let cut = without_connections(durable("kafka/cut-follower"))
        .about("The leader removes a follower that it can't reach from the ISR, and goes on.")
        .with(|config| config.min_insync_replicas = 1)
        .small(|world| worlds::cut(world).lasting(true))
        .large(|world| world.delay(0..=2))
        .adapt(|scenario| {
            let followers = (SECOND_BROKER.0..scenario.params.nodes as u8).map(NodeId);
            let links = Vec::from_iter(followers.map(|it| Link::between(FIRST_LEADER, it)));
            scenario.schedule(|schedule| schedule.faulty_links(links))
        })
        .calls_return()
        .covers([SHRINKS.name]);
    vec![
        cut.clone(),
        cut.breaks(Bug::NoLagTimeout, CALLS_RETURN)
            .about("A write waits for ever for a follower that can't reach the leader."),
    ]
}

/// The leader crashes and never returns. After another fault, it may have been alone in the ISR,
/// and the partition then stays without a leader.
fn dead_leader() -> Scenario<Kafka> {
    without_connections(durable("kafka/dead-leader"))
        .about(
            "The controller fences a leader that never returns, and the producer finds the next.",
        )
        .with(|config| config.min_insync_replicas = 1)
        .small(|world| worlds::timed(world).crashes(1))
        .large(|world| world.nodes(4).clients(3).delay(0..=2))
        .schedule(|schedule| schedule.faulty_nodes([FIRST_LEADER]).crash_stop([FIRST_LEADER]))
        .assumes(CALLS_RETURN, &[NoLoss, NoPartition, NoPause])
        .covers([ELECTS.name])
}

/// Any message may be late or repeated, as if each had a connection of its own.
fn stale_messages() -> Scenario<Kafka> {
    without_connections(durable("kafka/stale-messages"))
        .about("Epochs and versions make late and repeated messages harmless.")
        .with(|config| config.min_insync_replicas = 1)
        .links(Links::Unordered)
        .fault_budget(LAG_TIMEOUTS, 1)
        .large(|world| world.calls(8).duplicates(30).partitions(6).rare_timers(30))
        .large(|world| world.crashes(3).torn(3))
        .large_fault_budget(LAG_TIMEOUTS, 20)
        .large_fault_budget(HEARTBEATS, 30)
        .covers([SHRINKS.name, EXPANDS.name])
}

/// Gives the cluster real timers, and every fault together. The small world has no fault. An
/// election that loses records may leave a gap in the sequence numbers, and calls then block.
fn all_faults(scenario: Scenario<Kafka>) -> Scenario<Kafka> {
    scenario
        .small(|world| worlds::timed(world).nodes(5))
        .large(|world| world.drift(1).delay(0..=2).partitions(3).pauses(2).pause(40))
        .large(|world| world.crashes(3).power_losses(1).cancels(1))
        .large_fault_budget(BREAKS, 3)
        .in_the_end(AGREE, replicas_agree)
        .adapt(|scenario| {
            let power_losses = scenario.params.faults.lost_saves as usize;
            let may_lose_records = power_losses >= scenario.config.min_insync_replicas;
            if may_lose_records { scenario.may_block() } else { scenario }
        })
}

pub fn scenarios() -> Vec<Scenario<Kafka>> {
    let together = with_consumer(all_faults(durable("kafka/all-faults")), NodeId(5))
        .large(|world| world.nodes(6))
        .about("Three brokers survive all faults together, and every write succeeds.");
    let unclean = all_faults(cluster("kafka/all-faults-unclean"))
        .about("With unclean elections, the replicas agree even after several power losses.")
        .with(|config| config.unclean_election = true)
        .nodes(4)
        .large(|world| world.nodes(4).power_losses(3))
        .may_block();
    let others =
        [cut_follower(), vec![dead_leader(), stale_messages(), together, unclean]].concat();
    [
        failover(),
        power_losses(),
        late_messages(),
        unclean_elections(),
        retries(),
        others,
        last_known_leader(),
        fast_failovers(),
        consumers(),
        vec![no_timeouts()],
    ]
    .concat()
}
