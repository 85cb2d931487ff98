//! The values of the variables for links: lists of messages in flight, and what changes them.

use std::ops::Range;
use std::sync::Arc;

use crate::check::state::ids::{ChangeId, MsgId, ValueId};
use crate::check::state::interner::Table;
use crate::protocol::NodeId;
use crate::world::{DigestMap, EffectSink, InFlightMessage, Instance, Interval, PendingState};

/// What a step does to the messages of one variable.
#[derive(PartialEq, Eq, Hash)]
pub struct Change {
    pub delivered: Option<MsgId>,
    pub sent: Vec<InFlightMessage>,
}

/// A message that may arrive now, as far as its link is concerned.
#[derive(Clone, Copy)]
pub struct Arrival {
    pub message: MsgId,
    pub receiver: NodeId,
    /// The value of the variable without that message.
    pub left: ValueId,
}

pub struct Links {
    instance: Arc<Instance>,
    /// The values of all these variables. The first one has no message.
    pub values: Table<Vec<InFlightMessage>, ValueId>,
    /// The messages, without their remaining times.
    pub messages: Table<InFlightMessage, MsgId>,
    pub changes: Table<Change, ChangeId>,
    changed: DigestMap<(ValueId, ChangeId), Option<ValueId>>,
    /// The arrivals of the values, and for each value where they are.
    pub arrivals: Vec<Arrival>,
    spans: Vec<Option<Range<usize>>>,
    /// The most messages in one value.
    pub longest: usize,
}

impl Links {
    pub fn new(instance: &Arc<Instance>) -> Links {
        let mut links = Links {
            instance: Arc::clone(instance),
            values: Table::default(),
            messages: Table::default(),
            changes: Table::default(),
            changed: DigestMap::default(),
            arrivals: Vec::new(),
            spans: Vec::new(),
            longest: 0,
        };
        links.intern(Vec::new());
        links
    }

    pub fn intern(&mut self, flights: Vec<InFlightMessage>) -> ValueId {
        self.longest = self.longest.max(flights.len());
        self.values.intern(flights)
    }

    /// The messages of a value, in the form that the interpreter changes.
    pub fn pending(&self, value: ValueId) -> PendingState {
        let flights = Vec::clone(self.values.value(value));
        PendingState::with(&self.instance, flights, Vec::new(), Vec::new(), Vec::new())
    }

    /// The places of a value's arrivals in [`Links::arrivals`].
    #[inline]
    pub fn arrivals_of(&mut self, value: ValueId) -> Range<usize> {
        match self.spans.get(value.index()) {
            Some(Some(span)) => span.clone(),
            _ => self.list_arrivals(value),
        }
    }

    #[cold]
    fn list_arrivals(&mut self, value: ValueId) -> Range<usize> {
        let start = self.arrivals.len();
        let pending = self.pending(value);
        for (index, flight) in pending.flights.iter().enumerate() {
            if pending.may_leave_link(index) {
                let mut left = pending.clone();
                left.delivered(flight.from, flight.to, flight.msg).expect("it may arrive");
                let untimed = InFlightMessage { wait: Interval::ANY_TIME, ..*flight };
                let message = self.messages.intern(untimed);
                let left = self.intern(left.flights);
                self.arrivals.push(Arrival { message, receiver: flight.to, left });
            }
        }
        self.spans.resize(self.values.values().len(), None);
        self.spans[value.index()] = Some(start..self.arrivals.len());
        start..self.arrivals.len()
    }

    /// A value after a change; `None` if the message that is to be delivered can't arrive.
    #[inline]
    pub fn changed(&mut self, value: ValueId, change: ChangeId) -> Option<ValueId> {
        if let Some(known) = self.changed.get(&(value, change)) {
            return *known;
        }
        let after = self.apply(value, change);
        self.changed.insert((value, change), after);
        after
    }

    #[cold]
    fn apply(&mut self, mut value: ValueId, change: ChangeId) -> Option<ValueId> {
        let change = Arc::clone(self.changes.value(change));
        if let Some(message) = change.delivered {
            let span = self.arrivals_of(value);
            value = self.arrivals[span].iter().find(|it| it.message == message)?.left;
        }
        let mut pending = self.pending(value);
        for flight in &change.sent {
            pending.insert_flight(*flight);
        }
        Some(self.intern(pending.flights))
    }
}
