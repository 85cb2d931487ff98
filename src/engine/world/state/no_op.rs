//! No-op deliveries: the receiver ignores the message, or is down.
//!
//! Where a message [may stay](World::may_stay) in flight, a no-op delivery only removes the
//! message. [`World::enabled_transitions`] lists these deliveries last, and a search may omit them.

use crate::protocol::NodeId;
use crate::world::settings::Links;
use crate::world::step::{Input, Transition, TransitionKind};
use crate::world::system::{Instance, Status};

use super::global_state::World;
use super::pending::InFlightMessage;
use super::probe::Probe;

/// The result of delivering a message now, on a link where a message without effect may stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The message can't be delivered.
    Waits,
    /// The delivery is a no-op: the receiver ignores the message, or is down.
    #[doc(alias = "no-op")]
    InVain,
    /// The delivery is sometimes a no-op: it has an effect for some choices, and none for others.
    #[doc(alias = "sometimes a no-op")]
    ByChance,
    /// The delivery is effective: it has an effect, whatever is chosen.
    #[doc(alias = "effective")]
    Noticed,
}

impl Instance {
    /// Whether a message may stay in flight if its delivery would have no effect. At the head of a
    /// FIFO link it would block the link for ever. With a bounded delay it would stop time, and
    /// with ticks a node's messages to itself always have one.
    pub(crate) fn may_stay(&self, from: NodeId, to: NodeId) -> bool {
        let bounded = self.timed() && (self.settings().delay.is_some() || from == to);
        self.settings().links == Links::Unordered && !bounded
    }
}

impl World {
    /// See [`Instance::may_stay`].
    pub(crate) fn may_stay(&self, from: NodeId, to: NodeId) -> bool {
        self.system.instance.may_stay(from, to)
    }

    /// Classifies the delivery of a message that may stay in flight. For any other message the
    /// result is [`Fate::Waits`], because each of its deliveries is an ordinary transition.
    pub fn fate(&self, flight: &InFlightMessage) -> Fate {
        let status = self.system.node(flight.to).status;
        if status == Status::Absent || !self.may_stay(flight.from, flight.to) {
            return Fate::Waits;
        }
        if status == Status::Down {
            return Fate::InVain;
        }
        let mut noticed = false;
        let mut ignored = false;
        for probe in self.probe_delivery(flight) {
            if probe.changes() {
                noticed = true;
            } else {
                ignored = true;
            }
        }
        match status {
            _ if !ignored => Fate::Noticed,
            Status::Up if noticed => Fate::ByChance,
            Status::Up => Fate::InVain,
            // The receiver is paused.
            _ => Fate::Waits,
        }
    }

    /// Whether nothing comes of a message at its receiver as that is now, on any kind of link.
    pub(crate) fn ignores(&self, flight: &InFlightMessage) -> bool {
        match self.system.node(flight.to).status {
            Status::Absent => false,
            Status::Down => true,
            Status::Up | Status::Paused => !self.probe_delivery(flight).any(|it| it.changes()),
        }
    }

    /// Whether the arrival of a message is a transition, for some choices.
    pub(crate) fn delivery_has_effect(&self, flight: &InFlightMessage) -> bool {
        let is_up = self.system.node(flight.to).status == Status::Up;
        !self.may_stay(flight.from, flight.to)
            || (is_up && self.probe_delivery(flight).any(|probe| probe.changes()))
    }

    /// Whether an action is an enabled no-op delivery, which only removes its message.
    pub fn is_no_op(&self, action: &Transition) -> bool {
        let TransitionKind::Deliver(from, to, msg) = action.kind else { return false };
        let is_deliverable = self.deliverable().any(|flight| flight.what() == (from, to, msg));
        let has_fault = action.has_fault_within() || action.survivors > 0;
        if !is_deliverable || has_fault || !self.may_stay(from, to) {
            return false;
        }
        if self.system.node(to).status == Status::Down {
            return true;
        }
        let probe = self.probe(to, Input::Recv(from, msg), action.choices.clone(), &[]);
        probe.taken == action.choices && !probe.changes()
    }

    /// The no-op delivery of the message at index `n`, if one is enabled.
    pub(crate) fn no_op_delivery_at(&self, n: usize) -> Option<Transition> {
        let flight = &self.waiting.flights[n];
        if self.may_stay(flight.from, flight.to) && self.may_arrive(n) {
            self.no_op_delivery(flight)
        } else {
            None
        }
    }

    /// All enabled no-op deliveries.
    pub(crate) fn no_op_deliveries(&self) -> impl Iterator<Item = Transition> {
        let may_be_no_op = |flight: &&_| matches!(self.fate(flight), Fate::InVain | Fate::ByChance);
        self.deliverable().filter(may_be_no_op).filter_map(|flight| self.no_op_delivery(flight))
    }

    /// The no-op delivery of a message, with the first list of choices that makes it one.
    pub(crate) fn no_op_delivery(&self, flight: &InFlightMessage) -> Option<Transition> {
        let (from, to, msg) = flight.what();
        let action: Transition = TransitionKind::Deliver(from, to, msg).into();
        if self.system.node(to).status == Status::Down {
            return Some(action);
        }
        let ignored = self.probe_delivery(flight).find(|probe| !probe.changes())?;
        Some(Transition { choices: ignored.taken, ..action })
    }

    /// The result of a message's arrival, for each list of choices.
    fn probe_delivery(&self, flight: &InFlightMessage) -> impl Iterator<Item = Probe> + use<'_> {
        let (to, input) = (flight.to, Input::Recv(flight.from, flight.msg));
        self.probes(to, input)
    }
}
