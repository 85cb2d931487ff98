//! Notices nodes that send to themselves without end.
//!
//! A *chain* is a message of a node to itself, with all those that it sends itself on receiving
//! one of the chain. A step that answers a client has made progress, and begins a new chain. Each
//! request may start an endless chain, so the limit is on all unfinished ones together.

use std::collections::{BTreeMap, BTreeSet};

use crate::message::Address;
use crate::run::{Event, MessageId, Run};

/// The most messages of all unfinished chains.
pub const CHAINED_MAX: usize = 4_000;

/// So many messages of each chain don't count: a node may take every role in a round of consensus.
const ORDINARY_LENGTH: usize = 16;

/// The chains are added up whenever so many further messages count.
const CHECK_INTERVAL: usize = 200;

/// A chain is known by the index of the step that began it.
#[derive(Default)]
pub struct Chains {
    in_flight: BTreeMap<MessageId, usize>,
    /// For each chain, the number of its messages that were received.
    lengths: BTreeMap<usize, usize>,
    unchecked: usize,
}

impl Chains {
    /// Takes in the last step's messages from `first_sent` on, and tells whether the limit is
    /// exceeded.
    pub fn are_endless(&mut self, run: &Run, first_sent: usize) -> bool {
        let step = run.steps.len() - 1;
        let last = &run.steps[step];
        let received = match last.event {
            Event::Deliver(id) => self.in_flight.remove(&id),
            _ => None,
        };
        let answers = last.sent.iter().any(|message| matches!(message.dest, Address::Client(_)));
        let chain = received.filter(|_| !answers).unwrap_or(step);
        let mut goes_on = false;
        for index in first_sent..last.sent.len() {
            if Some(last.sent[index].dest) == last.at {
                self.in_flight.insert(MessageId { step, index }, chain);
                goes_on = true;
            }
        }
        if !goes_on || chain == step {
            return false;
        }
        let length = self.lengths.entry(chain).or_default();
        *length += 1;
        self.unchecked += usize::from(*length > ORDINARY_LENGTH);
        if self.unchecked < CHECK_INTERVAL {
            return false;
        }
        self.unchecked = 0;
        self.unfinished(run) > CHAINED_MAX
    }

    /// The number of messages that count.
    fn unfinished(&mut self, run: &Run) -> usize {
        self.in_flight.retain(|id, _| !run.lost.contains(id));
        let chains = BTreeSet::from_iter(self.in_flight.values().copied());
        self.lengths.retain(|chain, _| chains.contains(chain));
        self.lengths.values().map(|length| length.saturating_sub(ORDINARY_LENGTH)).sum()
    }
}
