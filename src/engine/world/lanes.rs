//! Lanes: the parts of a FIFO link that are ordered independently of each other.
//!
//! Each direction of a connection is a lane. Two further rules make it one that can break: a reset
//! may overtake the other messages of its lane, which are then lost; and a lane whose receiver has
//! no socket for it is discarded, without a step.

use crate::protocol::NodeId;

use super::{InFlightMessage, Input, Instance, Machine, Msg, PendingState, Timer, World};

/// The lane of a message, and what the message does there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Lane {
    /// Its number on the link. Both directions of a connection have the same one.
    #[doc(hidden)]
    pub number: u64,
    #[doc(hidden)]
    pub kind: PacketKind,
}

/// What a message does in its lane.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub enum PacketKind {
    /// It is any other message.
    #[default]
    Data,
    /// It opens a connection, so it needs no socket at its receiver.
    Syn,
    /// It is the last message of a connection that was closed.
    Fin,
    /// It ends a connection, and may overtake the other messages of its lane.
    Reset,
}

impl Instance {
    /// The lane of a message. Without lanes, all messages have the same one.
    #[inline]
    #[doc(hidden)]
    pub fn lane(&self, msg: Msg) -> Lane {
        self.machine.lane(msg)
    }

    #[doc(hidden)]
    pub fn has_connections(&self) -> bool {
        self.layers().connections.is_some()
    }
}

/// The reset with which a node that is down answers a message, if that opens a connection.
#[doc(hidden)]
pub fn refusal_of(machine: &dyn Machine, msg: Msg) -> Option<Msg> {
    machine.refusal(msg).filter(|_| machine.lane(msg).kind == PacketKind::Syn)
}

/// The resets that a crash sends, each with its receiver. `timers` are the node's armed timers, and
/// `interrupted` is the input that it was handling.
#[doc(hidden)]
pub fn resets_at_crash(
    machine: &dyn Machine,
    timers: impl Iterator<Item = Timer>,
    interrupted: Option<Input>,
) -> Vec<(NodeId, Msg)> {
    let reset_of_timer = |timer| machine.fault_timer(timer)?.reset;
    let mut resets = Vec::from_iter(timers.filter_map(reset_of_timer));
    let unarmed = match interrupted {
        Some(Input::Recv(from, msg)) => refusal_of(machine, msg).map(|reset| (from, reset)),
        Some(Input::Fired(timer)) => reset_of_timer(timer),
        _ => None,
    };
    let lane = |(peer, reset): &(NodeId, Msg)| (*peer, machine.lane(*reset).number);
    resets.extend(unarmed.filter(|new| resets.iter().all(|reset| lane(reset) != lane(new))));
    resets
}

/// Removes the lanes that can never deliver anything: their receiver has no socket for them, and
/// no message in them opens one. `messages` are in the order in which a world keeps them.
pub(crate) fn discard_undeliverable<M: Copy>(
    messages: &mut Vec<M>,
    lane: impl Fn(M) -> (NodeId, NodeId, Lane),
    mut has_socket: impl FnMut(M) -> bool,
) {
    let (mut current, mut is_kept) = (None, true);
    messages.retain(|message| {
        let (from, to, Lane { number, kind }) = lane(*message);
        // A SYN is the first message of its lane.
        if current.replace((from, to, number)) != Some((from, to, number)) {
            is_kept = kind == PacketKind::Syn || has_socket(*message);
        }
        is_kept
    });
}

impl PendingState {
    /// The indices of the messages in the lane of a message.
    pub(crate) fn lane_of(&self, from: NodeId, to: NodeId, msg: Msg) -> std::ops::Range<usize> {
        let link = self.link(from, to);
        if !self.instance.layers().has_lanes {
            return link;
        }
        let (flights, own) = (&self.flights[link.clone()], self.instance.lane(msg).number);
        let number = |flight: &InFlightMessage| self.instance.lane(flight.msg).number;
        let start = flights.partition_point(|flight| number(flight) < own);
        let end = flights.partition_point(|flight| number(flight) <= own);
        link.start + start..link.start + end
    }
}

impl World {
    /// Removes the messages that no socket will ever take.
    pub(crate) fn discard_undeliverable(&mut self) {
        let World { system, waiting } = self;
        let instance = &system.instance;
        if !system.has_layers || waiting.is_partial || !instance.has_connections() {
            return;
        }
        discard_undeliverable(
            &mut waiting.flights,
            |flight| (flight.from, flight.to, instance.lane(flight.msg)),
            |flight| instance.machine.has_socket(system.state(flight.to), flight.msg),
        );
    }

    /// Replaces the messages in flight by at most one, to see what a single step does. Nothing is
    /// discarded from such a world, because that depends on the messages that it lacks.
    pub(crate) fn keep_only(&mut self, flight: Option<InFlightMessage>) {
        self.waiting.flights.clear();
        self.waiting.flights.extend(flight);
        self.waiting.is_partial = true;
    }
}
