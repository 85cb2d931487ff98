//! Master-slave replication with bounded delays, where only a partition or a pause makes a slave
//! late.
//!
//! The protocol is that of `master_slave.rs`, over [reliable] links: a partition drops messages,
//! and the transport retransmits them. <cite>MySQL's semi-synchronous replication</cite>
//! (<https://dev.mysql.com/doc/refman/8.4/en/replication-semisync.html>) stops waiting for a slave
//! after a timeout. Without a fault that timeout never expires, so tests pass. With a fault, an
//! acknowledged write may exist only on a master that is then deposed.

use models_parts::reliable::{self, Reliable};
use models_parts::worlds;
use seedbed::judge::object::Register;
use seedbed::prelude::*;
use seedbed::scenario::{InFlight, Links, PartitionKind};

use super::properties::{as_register, failovers_complete};
use super::variants::{COMPLETE, without_failovers};
use super::{Bug, Config, INTERRUPTS, MONITOR, MasterSlave, Mode, Op, Promotes};

/// The scenarios. A client writes at one replica, and reads at the next.
pub fn scenarios() -> Vec<Scenario<Reliable<MasterSlave>>> {
    let config = Config::of(0, Mode::SemiSync, 1, Promotes::MostAdvanced);
    let lossy = reliable::scenario::<MasterSlave>(config)
        .named("master-slave/lossy")
        .about("A partitioned master acknowledges nothing, and a slave takes over.")
        .servers(1)
        .fifo()
        .small(|world| worlds::cut(world).clients(1).calls(2).pause(5))
        .large(|world| worlds::rough(world).delay(0..=1).clients(3).calls(6))
        .configure(|config, world| config.founders = world.nodes as u8)
        .workload(|it| {
            (
                it.next_node(),
                if it.number % 2 == 0 { Op::Write(it.unique() as u16) } else { Op::Read },
            )
        })
        .linearizable_as(Register { initial: 0 }, as_register)
        .covers([INTERRUPTS.name])
        .when_deployed(without_failovers)
        .deployable();
    let paused = lossy
        .variant("paused")
        .about("A master pauses, and still waits for a slave afterwards.")
        .small(|world| world.partitions(0).in_flight(InFlight::Held).pauses(1))
        .in_the_end(COMPLETE, failovers_complete);
    let is_served = |reached: &[NodeId], _| reached.contains(&MONITOR) && reached.len() > 2;
    let lasting = worlds::linearizable_only_with_reads(lossy.variant("lasting"), |it| it.calls > 1);
    let lasting = worlds::lasting(lasting.calls(1), is_served)
        .nodes(4)
        .partition_kinds([PartitionKind::Isolate])
        .about("In a permanent partition, a node that reaches the monitor and a replica answers.");
    // A replica that gets no acknowledgement retransmits forever. If these duplicates restarted the
    // monitor's timer, the monitor would never retransmit a lost message to the other replica.
    let one_way = lossy
        .variant("one-way")
        .about("A failover completes despite a lost message and a permanent one-way partition.")
        .small(|world| world.clients(0).delay(1..=1).losses(1).lasting(true))
        .partition_kinds([PartitionKind::OneWay])
        .large(|world| world.partitions(1).partition_kinds([PartitionKind::OneWay]))
        .large(|world| world.clients(2).calls(4))
        .may_block()
        .in_the_end(COMPLETE, failovers_complete)
        .covers([]);
    let all_faults = all_faults(&lossy);
    vec![
        lossy.clone(),
        lossy
            .breaks(Bug::Degrading, "linearizable")
            .named("master-slave/degrades-cut-off")
            .about("A partitioned master stops waiting for slaves, and its write is lost."),
        paused.clone(),
        paused
            .breaks(Bug::Degrading, "linearizable")
            .named("master-slave/degrades-paused")
            .about("After a pause, the master times out before it learns of the failover."),
        lasting.clone(),
        lasting
            .variant("waits-for-all")
            .with(|config| config.mode = Mode::Sync)
            .violates(worlds::SERVED)
            .about("The master waits for all slaves, so one partitioned slave blocks every call."),
        one_way,
        all_faults,
        delayed(&lossy),
        delayed(&paused)
            .variant("delayed-paused")
            .about("Delays vary and a master pauses, while one client writes and another reads."),
    ]
}

/// Two clients and delays that vary. One client begins with a write at the first master, and the
/// other with a read at its successor.
fn delayed(base: &Scenario<Reliable<MasterSlave>>) -> Scenario<Reliable<MasterSlave>> {
    base.variant("delayed")
        .about("Delays vary and a master is cut off, while one client writes and another reads.")
        .small(|world| world.clients(2).calls(1).delay(0..=1))
        .workload(|client| {
            let writes = (client.id + client.number / 2).is_multiple_of(2);
            (client.next_node(), if writes { Op::Write(client.unique() as u16) } else { Op::Read })
        })
}

/// Every fault together. In the small world a node crashes, and only a restored timer of the
/// monitor begins the failover.
fn all_faults(lossy: &Scenario<Reliable<MasterSlave>>) -> Scenario<Reliable<MasterSlave>> {
    worlds::linearizable_only_with_reads(lossy.variant("all-faults"), |it| it.calls > 1)
        .about("A failover completes although messages are lost and the monitor restarts.")
        .small(|world| world.calls(1).partitions(0).in_flight(InFlight::Held).crashes(1))
        .large(|world| worlds::crashing(world).links(Links::Unordered).cancels(2))
        .in_the_end(COMPLETE, failovers_complete)
        .covers([reliable::RECOVERS.name])
}
