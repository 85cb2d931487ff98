//! Timed worlds, in which partitions and pauses affect the outcome.
//!
//! In an asynchronous world a message may be delayed forever, so a pause adds no behaviour, and a
//! partition can only block calls. In these worlds time passes, and a partition drops messages. In
//! a small world messages take no time: messages and calls interleave in any order, but a timer
//! fires only when no message can be delivered. A node that gets no response within one time unit
//! therefore knows that a fault has occurred, but not which one.

use seedbed::holds;
use seedbed::prelude::*;
use seedbed::scenario::{Client, Clocks, Faults, HistoryForm, InFlight, Partition, PartitionKind};

/// Gives a world perfect clocks and messages without delay.
pub fn timed(world: Params) -> Params {
    world.clocks(Clocks::Perfect).delay(0..=0)
}

/// Makes a world [`timed`], and adds one partition that drops messages.
pub fn cut(world: Params) -> Params {
    timed(world).partitions(1).in_flight(InFlight::Dropped)
}

/// Makes a large world with every network fault, pauses, and delays of up to 2 time units.
pub fn rough(world: Params) -> Params {
    let world = cut(world).delay(0..=2).partitions(3).partition_kinds(PartitionKind::ALL);
    world.losses(3).duplicates(2).pauses(3).pause(60)
}

/// Adds crashes, which may occur in the middle of a step and lose unsynced writes.
pub fn crashing(world: Params) -> Params {
    world.crashes(2).torn(1).power_losses(1)
}

/// For [`Scenario::adapt`]: spares the servers in a world with crashes.
pub fn only_clients_crash<P: Protocol>(scenario: Scenario<P>) -> Scenario<P> {
    if scenario.params.faults.crashes > 0 { scenario.steady_servers() } else { scenario }
}

/// Whether a message may be lost in this world.
pub fn loses(world: &Params) -> bool {
    let drops = world.faults.partitions > 0 && world.in_flight != InFlight::Held;
    drops || world.faults.losses + world.faults.crashes > 0
}

/// A timeout for a response: slightly more than the longest round trip.
pub fn timeout(world: &Params) -> u32 {
    world.delay.map_or(5, |(_, longest)| 2 * longest + 1) + world.drift
}

/// The variant `no-timeouts` of a scenario: it has no faults, and these timers never fire. A call
/// that waits for one of them therefore never returns.
pub fn without_timeouts<P: Protocol>(
    scenario: &Scenario<P>,
    is_timeout: fn(&P::Timer) -> bool,
) -> Scenario<P> {
    scenario
        .variant("no-timeouts")
        .small(without_faults)
        .large(without_faults)
        .rare(is_timeout)
        .rare_timers(0)
        .needs("no faults, because its timeouts never fire", |_, it| it.faults == Faults::default())
        .covers([])
}

fn without_faults(mut world: Params) -> Params {
    world.faults = Faults::default();
    world
}

/// Whether a client's next call is in a round of `length` calls that the client can finish. A
/// client that ran out of calls while it holds a lock would block the others forever.
///
/// The first round always begins. If clients contend in it, the scenario needs [`WHOLE_ROUND`].
pub fn can_finish_round<P: Protocol>(client: &Client<'_, P>, length: u32) -> bool {
    let round = u32::from(client.number) / length;
    round == 0 || (round + 1) * length <= client.params.calls
}

pub const WHOLE_ROUND: &str = "enough `calls` for a client to release a lock that another awaits";

/// Checks linearizability only in the worlds whose clients read. In the others, it would hold
/// whatever the protocol does. They still record the history, which invariants may need.
pub fn linearizable_only_with_reads<P: Protocol>(
    scenario: Scenario<P>,
    has_reads: fn(&Params) -> bool,
) -> Scenario<P> {
    scenario.history(HistoryForm::RealTime).adapt(move |mut scenario| {
        if !has_reads(&scenario.params) {
            scenario.properties.retain(|property| property.name() != "linearizable");
        }
        scenario
    })
}

pub const SERVED: &str = "who is connected is served";

/// Adds a permanent partition, and the liveness property that a call returns if its node is
/// connected to enough nodes. `enough` receives the nodes that are reachable in both directions,
/// and the total number of nodes. Other calls may block.
pub fn lasting<P: Protocol>(
    scenario: Scenario<P>,
    enough: fn(&[NodeId], usize) -> bool,
) -> Scenario<P> {
    let first_waiting = move |system: &System<'_, P>| {
        system.partition?;
        let nodes = system.nodes.len() as u8;
        system.clients.iter().filter_map(|client| client.open).find_map(|(call, node)| {
            let meets = |it: &NodeId| !system.blocked(node, *it) && !system.blocked(*it, node);
            let reached = Vec::from_iter(NodeId::all(nodes).filter(meets));
            enough(&reached, nodes.into()).then_some((call, node, reached))
        })
    };
    let is_served = move |system: &System<'_, P>| {
        first_waiting(system).is_none_or(|(call, node, reached)| {
            holds!(false, "{call} is pending at {node}, which is connected to {reached:?}")
        })
    };
    scenario
        .small(|world| cut(world).lasting(true))
        .partition_kinds([PartitionKind::Isolate, PartitionKind::OneWay])
        .large(|world| world.lasting(false))
        .may_block()
        .leads_to(SERVED, move |system| first_waiting(system).is_some(), is_served)
}

/// The node that a partition isolates, unless the schedule spares some of its links.
pub fn isolated<P: Protocol>(system: &System<'_, P>) -> Option<NodeId> {
    let Some(Partition::Isolate(node)) = system.partition else { return None };
    let mut others = NodeId::all(system.instance.nodes()).filter(|other| *other != node);
    others.all(|other| system.blocked(node, other) && system.blocked(other, node)).then_some(node)
}
