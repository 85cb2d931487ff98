//! No-op deliveries: the receiver ignores the message, or is down.
//!
//! Where a message [may stay](World::may_stay) in flight, a no-op delivery only removes the message.
//! [`World::enabled`] lists these deliveries last, and a search may omit them.

use crate::protocol::NodeId;

use super::probe::Probe;
use super::{Action, ActionKind, InFlightMessage, Input, Links, Status, World};

/// The result of delivering a message now, on a link where a message without effect may stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It can't be delivered.
    Waits,
    /// It is used up without effect: its receiver ignores it, or is down.
    InVain,
    /// For some choices it is used up without effect, and for others it has one.
    ByChance,
    /// It has an effect, whatever is chosen.
    Noticed,
}

impl World {
    /// Whether a message may stay in flight if its delivery would have no effect. At the head of a
    /// FIFO link it would block the link for ever. With a bounded delay it would stop time, and
    /// with ticks a node's messages to itself always have one.
    pub(crate) fn may_stay(&self, from: NodeId, to: NodeId) -> bool {
        let instance = &self.system.instance;
        let bounded = instance.timed() && (instance.params.delay.is_some() || from == to);
        instance.params.links == Links::Unordered && !bounded
    }

    /// What becomes of a message on a link on which it may stay; elsewhere every arrival is a
    /// transition.
    pub fn fate(&self, flight: &InFlightMessage) -> Fate {
        let status = self.system.node(flight.to).status;
        if status == Status::Absent || !self.may_stay(flight.from, flight.to) {
            return Fate::Waits;
        }
        if status == Status::Down {
            return Fate::InVain;
        }
        let (mut noticed, mut ignored) = (false, false);
        for probe in self.arrivals(flight) {
            *(if probe.changes() { &mut noticed } else { &mut ignored }) = true;
        }
        match status {
            _ if !ignored => Fate::Noticed,
            Status::Up if noticed => Fate::ByChance,
            Status::Up => Fate::InVain,
            _ => Fate::Waits,
        }
    }

    /// Whether the arrival of a message is a transition, for some choices.
    pub(super) fn changes(&self, flight: &InFlightMessage) -> bool {
        let is_up = self.system.node(flight.to).status == Status::Up;
        !self.may_stay(flight.from, flight.to)
            || is_up && self.arrivals(flight).any(|probe| probe.changes())
    }

    /// Whether an action is a delivery without effect that only uses up its message.
    pub fn is_in_vain(&self, action: &Action) -> bool {
        let ActionKind::Deliver(from, to, msg) = action.did else { return false };
        let mut flights = self.deliverable().filter(|flight| flight.what() == (from, to, msg));
        let Some(flight) = flights.next().filter(|_| action.torn.is_none()) else { return false };
        if !self.may_stay(from, to) || self.system.node(to).status == Status::Down {
            return self.may_stay(from, to);
        }
        let mut chosen = self.arrivals(flight).filter(|probe| probe.taken == action.choices);
        chosen.next().is_some_and(|probe| !probe.changes())
    }

    /// The arrival of a message, if it is possible and no transition.
    pub(crate) fn arrival_in_vain(&self, n: usize) -> Option<Action> {
        let flight = &self.waiting.flights[n];
        let may_be = self.may_stay(flight.from, flight.to) && self.may_arrive(n);
        may_be.then(|| self.used_up(flight)).flatten()
    }

    /// Every arrival of which nothing comes now.
    pub(super) fn arrivals_in_vain(&self) -> impl Iterator<Item = Action> {
        let may_be = |flight: &&_| matches!(self.fate(flight), Fate::InVain | Fate::ByChance);
        self.deliverable().filter(may_be).filter_map(|flight| self.used_up(flight))
    }

    /// The arrival of which nothing comes, with the first values of chance for which that is so.
    pub(crate) fn used_up(&self, flight: &InFlightMessage) -> Option<Action> {
        let (from, to, msg) = flight.what();
        let action: Action = ActionKind::Deliver(from, to, msg).into();
        if self.system.node(to).status == Status::Down {
            return Some(action);
        }
        let mut ignored = self.arrivals(flight).filter(|probe| !probe.changes());
        ignored.next().map(|probe| Action { choices: probe.taken, ..action })
    }

    /// The result of a message's arrival, for each list of choices.
    fn arrivals(&self, flight: &InFlightMessage) -> impl Iterator<Item = Probe> + use<'_> {
        let (to, input) = (flight.to, Input::Recv(flight.from, flight.msg));
        self.probes(to, input)
    }
}
