//! Notices nodes that send to themselves without end.
//!
//! A *self-send loop* is a message of a node to itself, with all messages that the node sends
//! itself on receiving one of the loop. A step that answers a client has made progress, and begins
//! a new loop. Each request may start an endless loop, so the limit is on all unfinished loops
//! together.
//!
//! If a node takes several messages at once, the messages that it then sends itself continue their
//! loops in turn.

use std::collections::BTreeMap;

use seedbed_supervisor::Switch;
use seedbed_support::small::{SmallMap, SmallSet};

use crate::maelstrom::message::Address;
use crate::maelstrom::run::{Event, MessageId, Run, Step};

/// The limit beyond which nodes are taken to send to themselves without end: the most messages in
/// all unfinished [self-send loops](self), not counting the first `ORDINARY_LENGTH` of each loop.
pub const SELF_SENDS_MAX: usize = 4_000;

/// The number of messages of each self-send loop that don't count towards the limit: a node may
/// take every role in a round of consensus.
const ORDINARY_LENGTH: usize = 16;

/// The number of messages that nodes send to themselves between two checks of `SELF_SENDS_MAX`,
/// since a check visits all messages in flight. The first `ORDINARY_LENGTH` of each loop don't
/// count.
const CHECK_INTERVAL: usize = 200;

/// The inputs that a node has received since it last ran.
#[derive(Default)]
struct Inputs {
    /// The self-send loop of each message that the node has received from itself.
    loops: Vec<usize>,
    /// The number of requests from clients.
    calls: usize,
}

/// The detector of endless self-send loops. A loop is identified by the index of the step that
/// began it.
#[derive(Default)]
pub struct SelfSends {
    /// The self-send loop of each message that a node has sent itself and not yet received.
    in_flight: BTreeMap<MessageId, usize>,
    /// For each self-send loop, the number of its messages that were received and caused another.
    lengths: BTreeMap<usize, usize>,
    /// The number of messages that have counted towards the limit since it was last checked.
    unchecked: usize,
    /// For each node, the inputs that it has received since it last ran.
    inputs: SmallMap<usize, Inputs>,
}

impl SelfSends {
    pub fn note_input(&mut self, node: usize, event: Event) {
        let inputs = self.inputs.entry(node).or_default();
        match event {
            Event::Deliver(id) => inputs.loops.extend(self.in_flight.remove(&id)),
            Event::Call { .. } | Event::LateRequest { .. } => inputs.calls += 1,
            _ => {}
        }
    }

    /// Records what `node` has just sent, which is the last step's messages from `first_sent` on.
    /// Returns whether the unfinished self-send loops exceed `SELF_SENDS_MAX`.
    pub fn are_endless(&mut self, run: &Run, node: usize, first_sent: usize) -> bool {
        let step = run.steps.len() - 1;
        let Step { sent, switches, .. } = &run.steps[step];
        let Inputs { mut loops, calls } = self.inputs.remove(&node).unwrap_or_default();
        // An answer to a call that came at the same time is no progress of a self-send loop.
        let answers = sent[first_sent..].iter().filter(|it| matches!(it.dest, Address::Client(_)));
        if answers.count() > calls {
            loops.clear();
        }
        let to_itself = (first_sent..sent.len()).filter(|it| sent[*it].dest == Address::Node(node));
        let mut continued = 0;
        for (turn, index) in to_itself.enumerate() {
            let send_loop = turn.checked_rem(loops.len()).map_or(step, |turn| loops[turn]);
            self.in_flight.insert(MessageId { step, index }, send_loop);
            continued = loops.len().min(turn + 1);
        }
        for send_loop in loops.drain(..continued) {
            let length = self.lengths.entry(send_loop).or_default();
            *length += 1;
            self.unchecked += usize::from(*length > ORDINARY_LENGTH);
        }
        // The preempted thread may be about to continue the other loops.
        if matches!(switches.last(), Some(Switch::Preempted { .. })) {
            self.inputs.insert(node, Inputs { loops, calls: 0 });
        }
        if self.unchecked < CHECK_INTERVAL {
            return false;
        }
        self.unchecked = 0;
        self.unfinished(run) > SELF_SENDS_MAX
    }

    /// Forgets the self-send loops that have ended, and returns the number of messages of the other
    /// loops that count towards the limit.
    fn unfinished(&mut self, run: &Run) -> usize {
        self.in_flight.retain(|id, _| !run.lost.contains(id));
        let loops = self.inputs.values().flat_map(|inputs| &inputs.loops);
        let loops = SmallSet::from_iter(self.in_flight.values().chain(loops).copied());
        self.lengths.retain(|send_loop, _| loops.contains(send_loop));
        self.lengths.values().map(|length| length.saturating_sub(ORDINARY_LENGTH)).sum()
    }
}
