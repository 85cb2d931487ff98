//! The state of the scheduler that runs the fair rounds.

use std::collections::BTreeMap;

use super::{Message, NodeTimer};

/// The fairness obligation of a round to a timer: it must fire once for each of its choices.
#[derive(Hash)]
pub(super) struct Obligation {
    pub timer: NodeTimer,
    /// How many of the timer's choices were tried.
    pub tried: usize,
    /// The remaining ticks until the timer must have fired. If it is always rearmed before it
    /// fires, like a failure detector's, the obligation expires then.
    pub ticks: u32,
    /// Whether the timer was due, but another one has fired first and rearmed it. Then it goes
    /// first the next time, or else the round might never end.
    pub was_preempted: bool,
}

impl Obligation {
    pub fn new(timer: NodeTimer, tried: usize, ticks: u32) -> Obligation {
        Obligation { timer, tried, ticks, was_preempted: false }
    }
}

/// An input whose choices are taken round-robin.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum ChoosingInput {
    Message(Message),
    /// A timer that its own step has not rearmed, so that one round can't try all its choices.
    Timer(NodeTimer),
}

/// The state of the scheduler. Together with the world, it determines all further steps.
#[derive(Default, Hash)]
pub(crate) struct Scheduler {
    /// What the current round still owes to timers.
    pub(super) obligations: Vec<Obligation>,
    /// How many ticks the current round still lasts at least.
    pub(super) ticks_to_pass: u32,
    /// The iterations of the current round since time last passed.
    pub(super) steps_in_tick: usize,
    /// Whether only urgent events happen, so that time can pass.
    pub(super) urgent_only: bool,
    /// The index of the delivery or firing to take next. A timer has no entry for index 0.
    pub(super) next_choice: BTreeMap<ChoosingInput, usize>,
}

impl Scheduler {
    /// Returns to the initial state. The other fields are set at the beginning of each round.
    pub(super) fn reset(&mut self) {
        self.urgent_only = false;
        self.next_choice.clear();
    }

    /// Whether the scheduler is in its initial state, between two rounds.
    pub fn is_as_new(&self) -> bool {
        !self.urgent_only && self.next_choice.values().all(|choice| *choice == 0)
    }

    pub(super) fn obligation_of(&self, timer: NodeTimer) -> Option<usize> {
        self.obligations.iter().position(|obligation| obligation.timer == timer)
    }
}
