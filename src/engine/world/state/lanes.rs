//! Lanes: the parts of a FIFO link that are ordered independently of each other.
//!
//! Each direction of a connection is a lane. Two further rules make it one that can break: a reset
//! may overtake the other messages of its lane, which are then lost; and a lane whose receiver has
//! no socket for it is discarded, without a step.

use crate::protocol::NodeId;
use crate::world::base::Msg;
use crate::world::step::{Lane, PacketKind};

use super::global_state::World;
use super::pending::{InFlightMessage, PendingState};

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
