//! Counted copies. A cycle of a liveness property must not live on old copies for ever. So its
//! search keeps at most `resends` copies in flight of what a node can send again and again. That
//! setting is 1 by default. Other equal messages are all kept.

use crate::protocol::NodeId;
use crate::world::{
    InFlightMessage, Input, Interval, Probe, Status, StepEffect, World, keep_copies, with_answers,
};

/// Whether `flights` has more than `most` copies of some message. Equal messages must be adjacent.
pub fn has_more<T: PartialEq>(flights: &[T], most: usize) -> bool {
    (most..flights.len()).any(|n| flights[n - most] == flights[n])
}

/// Removes the resends that are too many, and returns whether there were any.
pub fn drop_excess(world: &mut World, most: usize) -> bool {
    let all = world.waiting.flights.len();
    if has_more(&world.waiting.flights, most) {
        let nodes = NodeId::all(world.system.instance.nodes());
        let first = nodes.flat_map(|node| sent_again(world, node, None)).collect();
        let resends = with_answers(first, |flight| sent_again(world, flight.to, Some(flight)));
        keep_copies(&mut world.waiting.flights, most, |flight| resends.contains(flight));
    }
    world.waiting.flights.len() < all
}

/// What a node sends without any other change: when this message arrives, or else by its timers.
pub fn sent_again(
    world: &World,
    node: NodeId,
    arrives: Option<&InFlightMessage>,
) -> Vec<InFlightMessage> {
    if let Some(flight) = arrives {
        return only_sent(world, node, Input::Recv(flight.from, flight.msg));
    }
    // Rare timers have a budget.
    let timers = world.waiting.timers_of(node).iter().filter(|it| !world.waiting.is_rare(it.timer));
    timers.flat_map(|armed| only_sent(world, node, Input::Fired(armed.timer))).collect()
}

/// The messages that a node sends after an input, if nothing else changes, and nothing is left to
/// chance. A fair choice has each of its outcomes again and again, so all of them count.
fn only_sent(world: &World, from: NodeId, input: Input) -> Vec<InFlightMessage> {
    if world.system.node(from).status != Status::Up {
        return Vec::new();
    }
    let is_fair = world.system.instance.machine.is_fair(input);
    let probes = world.probes(from, input).take_while(|probe| is_fair || probe.taken.is_empty());
    probes.flat_map(|probe| only_sent_by(probe, world, from, input)).collect()
}

/// The messages of one outcome of an input, if it changes nothing else.
fn only_sent_by(probe: Probe, world: &World, from: NodeId, input: Input) -> Vec<InFlightMessage> {
    let is_armed = |timer| world.waiting.timers_of(from).iter().any(|it| it.timer == timer);
    let (mut sent, mut is_armed_again) = (Vec::new(), !matches!(input, Input::Fired(_)));
    for effect in probe.effects {
        match effect {
            StepEffect::Send(to, msg) => {
                sent.push(InFlightMessage { from, to, msg, wait: Interval::ANY_TIME });
            }
            StepEffect::Arm(timer, _) if is_armed(timer) => {
                is_armed_again |= input == Input::Fired(timer);
            }
            StepEffect::Mark(_) => (),
            _ => return Vec::new(),
        }
    }
    if probe.changes_state || !is_armed_again { Vec::new() } else { sent }
}
