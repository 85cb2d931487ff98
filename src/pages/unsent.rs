//! What a step did in vain, or did not come to do: a partition dropped its messages at once, or the
//! node crashed in the middle of it. No state shows this, and it is often the reason for what
//! follows.

use crate::world::{Disk, InFlightMessage, Transition, World};

/// What is missing after a step because of a partition, or because of a crash in the middle.
#[derive(Default)]
pub(super) struct Missing {
    /// The messages that are not in flight.
    pub(super) messages: Vec<InFlightMessage>,
    /// What is not on the node's disk.
    pub(super) save: Option<Disk>,
}

/// Compares a step with the same one without the partition and the crash.
pub(super) fn missing(before: &World, action: &Transition, after: &World) -> Missing {
    if before.system.partition.is_none() && action.torn.is_none() {
        return Missing::default();
    }
    let mut calm = before.clone();
    calm.system.partition = None;
    let whole = Transition { torn: None, ..action.clone() };
    let Ok(calm) = calm.next_state(&whole) else { return Missing::default() };
    let mut sent = after.waiting.flights.clone();
    let messages = calm.waiting.flights.iter().filter(|message| {
        let same = sent.iter().position(|other| other.what() == message.what());
        same.map(|same| sent.remove(same)).is_none()
    });
    let disk = |world: &World| Some(world.system.nodes[action.node()?.index()].disk());
    let is_lost = action.torn.is_some() && disk(&calm) != disk(after);
    let save = disk(&calm).filter(|_| is_lost);
    Missing { messages: messages.copied().collect(), save }
}
