//! Worlds in which partitions and pauses decide something.
//!
//! Without clocks a message may be late for ever, so a pause changes nothing, and a partition can
//! only hang calls. Here time passes, and a partition drops what it stops. In a small world a
//! message takes no time: messages and calls come in any order, but a timer fires only after
//! silence. So whoever gets no answer within a unit knows that something is wrong, but not what.

use seedbed::prelude::*;
use seedbed::scenario::{Clocks, InFlight, PartitionKind};

/// Time passes, and messages take none.
pub fn timed(world: Params) -> Params {
    world.clocks(Clocks::Perfect).delay(0..=0)
}

/// The same with a partition.
pub fn cut(world: Params) -> Params {
    timed(world).partitions(1).in_flight(InFlight::Dropped)
}

/// A large world with every fault of the network, and pauses. A message takes up to 2 units.
pub fn rough(world: Params) -> Params {
    let world = cut(world).delay(0..=2).partitions(3).partition_kinds(PartitionKind::ALL);
    world.losses(3).duplicates(2).pauses(3).pause(60)
}

/// Nodes crash, also within a step, and lose what they have not synced.
pub fn crashing(world: Params) -> Params {
    world.crashes(2).torn(1).lost_saves(1)
}

/// Whether a message may never arrive.
pub fn loses(world: &Params) -> bool {
    let drops = world.faults.partitions > 0 && world.in_flight != InFlight::Held;
    drops || world.faults.losses + world.faults.crashes > 0
}

/// A time after which an answer is overdue: just more than the longest round trip.
pub fn timeout(world: &Params) -> u32 {
    world.delay.map_or(5, |(_, longest)| 2 * longest + 1) + world.drift
}

pub const SERVED: &str = "who is connected is served";

/// A partition begins and never ends. Each call returns if its node reaches `enough` nodes, to and
/// fro: these, of so many. The other calls may wait.
pub fn lasting<P: Protocol>(
    scenario: Scenario<P>,
    enough: fn(&[NodeId], usize) -> bool,
) -> Scenario<P> {
    let waits = move |system: &System<'_, P>| {
        let (Some(cut), nodes) = (system.partition, system.nodes.len() as u8) else { return false };
        system.clients.iter().filter_map(|client| client.open).any(|(_, node)| {
            let meets =
                |it: &NodeId| !cut.blocks(nodes, node, *it) && !cut.blocks(nodes, *it, node);
            enough(&Vec::from_iter(NodeId::all(nodes).filter(meets)), nodes.into())
        })
    };
    scenario
        .small(|world| cut(world).lasting(true))
        .partition_kinds([PartitionKind::Isolate, PartitionKind::OneWay])
        .large(|world| world.lasting(false))
        .may_block()
        .leads_to(SERVED, waits, move |system| !waits(system))
}
