//! Retransmissions on FIFO links, for whole runs: an under-approximation with finitely many states.
//!
//! A timer that would send something waits while a link holds more than `resends` equal messages.
//! The receiver can always take them, so the timer fires later. Thus each path is a run of the
//! world, and each cycle repeats a state of it. The timer that waits is still a fairness
//! obligation, or a run could put it off for ever.
//!
//! Some links may never deliver again: a lasting partition holds them, or their receiver has not
//! joined. Those hold up no timer, and keep only the first copies of each message.

use std::collections::BTreeMap;

use crate::world::{InFlightMessage, Status, Transition, TransitionKind, World};

/// Whether the link of a message delivers in every fair run.
fn drains(world: &World, flight: &InFlightMessage) -> bool {
    let is_held_for_ever = world.system.instance.settings().lasting && world.is_held(flight);
    !is_held_for_ever && world.system.node(flight.to).status != Status::Absent
}

/// For each message in flight, how many equal ones are ahead of it on its link.
fn copies_ahead(world: &World) -> Vec<usize> {
    let mut copies = BTreeMap::new();
    let count = |flight: &InFlightMessage| {
        let ahead = copies.entry(flight.what()).or_insert(0);
        std::mem::replace(ahead, *ahead + 1)
    };
    world.waiting.flights.iter().map(count).collect()
}

/// Removes the timers that have to wait from the actions of a state, and returns them.
pub fn hold_back(world: &World, actions: &mut Vec<Transition>, resends: usize) -> Vec<Transition> {
    let flights = &world.waiting.flights;
    let mut counted = flights.iter().zip(copies_ahead(world));
    if !counted.any(|(flight, ahead)| ahead >= resends && drains(world, flight)) {
        return Vec::new();
    }
    let sends = |action: &mut Transition| {
        matches!(action.kind, TransitionKind::Fire(..))
            && world.next_state(action).is_ok_and(|next| next.waiting.flights.len() > flights.len())
    };
    actions.extract_if(.., sends).collect()
}

/// Removes the copies that are too many on links that may never deliver again.
pub fn drop_excess(world: &mut World, resends: usize) {
    let counted = world.waiting.flights.iter().zip(copies_ahead(world));
    let kept = counted.filter(|(flight, ahead)| *ahead <= resends || drains(world, flight));
    world.waiting.flights = kept.map(|(flight, _)| *flight).collect();
}
