//! The transitions of a world. The simulator's logs, the checker's paths and trace files consist of
//! them.

use std::hash::Hash;

use crate::protocol::named_fault::FaultPoint;
use crate::protocol::{CallId, NodeId};
use crate::world::base::{Msg, Op, Partition, Timer};

/// The point at which a crash interrupts a step (a *torn* step).
#[doc(alias = "torn step")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CrashPoint {
    /// The number of the step's effects that took place before the crash.
    pub kept: u16,
    /// Whether the crash also loses the unsynced saves.
    pub loses_saves: bool,
}

/// The event of a [`Transition`], without its nondeterministic choices.
///
/// Messages, timers and operations are represented by ids.

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TransitionKind {
    /// The run starts, and the initial nodes boot.
    Start,
    /// Time advances by the given number of ticks.
    Tick(u32),
    /// A message from the first node is delivered to the second.
    Deliver(NodeId, NodeId, Msg),
    /// A message from the first node to the second is lost.
    Lose(NodeId, NodeId, Msg),
    /// A message from the first node to the second is duplicated.
    Duplicate(NodeId, NodeId, Msg),
    /// A timer fires.
    Fire(NodeId, Timer),
    /// A rare timer fires. This is a fault with a budget.
    FireRare(NodeId, Timer),
    /// A timer fires that the scenario declares to be a named fault.
    FireFault(NodeId, Timer),
    /// A connection breaks at one of its ends. An open connection is pending at each end like a
    /// rare timer, and this is the id of that entry.
    Break(NodeId, Timer),
    /// A process makes its next call.
    Call(CallId, NodeId, Op),
    /// A process cancels its call.
    Cancel(CallId),
    /// A partition begins.
    Partition(Partition),
    /// The partition heals.
    Heal,
    /// A node crashes between steps. The flag says whether it loses its unsynced saves. With files,
    /// a node that is down may still do that.
    Crash(NodeId, bool),
    /// A node restarts.
    Restart(NodeId),
    /// A node that joins late boots for the first time.
    Join(NodeId),
    /// A node pauses, and processes no inputs until it resumes.
    Pause(NodeId),
    /// A paused node resumes.
    Resume(NodeId),
    /// A node's clock jumps by the given number of time units.
    Jump(NodeId, i32),
}

/// One transition of a world: an event, its nondeterministic choices, and the crash that interrupts
/// it, if any.

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Transition {
    /// The event.
    pub kind: TransitionKind,
    /// The values that `choose` returned, in order.
    pub choices: Vec<u32>,
    /// The named faults that happen within the step, in order.
    pub faults: Vec<FaultPoint>,
    /// The crash that interrupted the step, if any.
    pub torn: Option<CrashPoint>,
    /// How many unsynced saves survive. It is 0 unless the node loses power.
    pub survivors: u32,
}

impl From<TransitionKind> for Transition {
    fn from(kind: TransitionKind) -> Self {
        Transition { kind, choices: Vec::new(), faults: Vec::new(), torn: None, survivors: 0 }
    }
}

impl TransitionKind {
    /// Whether the event is a fault. The end of a fault, such as a restart, is none.
    pub fn is_fault(self) -> bool {
        use TransitionKind::*;
        match self {
            Lose(..) | Duplicate(..) | Partition(_) | Break(..) => true,
            Crash(..) | Pause(_) | Jump(..) | Join(_) => true,
            Cancel(_) | FireRare(..) | FireFault(..) => true,
            Start | Tick(_) | Deliver(..) | Fire(..) | Call(..) => false,
            Heal | Restart(_) | Resume(_) => false,
        }
    }

    /// The entry among a node's armed timers that the event consumes, if any.
    pub fn timer(self) -> Option<(NodeId, Timer)> {
        use TransitionKind::*;
        match self {
            Fire(node, timer)
            | FireRare(node, timer)
            | FireFault(node, timer)
            | Break(node, timer) => Some((node, timer)),
            _ => None,
        }
    }
}

impl Transition {
    /// Whether it is nothing but its event: it has no choice, and no fault within.
    pub fn is_plain(&self) -> bool {
        self.choices.is_empty() && !self.has_fault_within() && self.survivors == 0
    }

    /// Whether two transitions agree in everything but their events.
    pub fn has_details_of(&self, other: &Transition) -> bool {
        let Transition { kind: _, choices, faults, torn, survivors } = other;
        (&self.choices, &self.faults, &self.torn, &self.survivors)
            == (choices, faults, torn, survivors)
    }

    /// Returns whether the action is a fault. Fairness never requires a fault to happen.
    pub fn is_fault(&self) -> bool {
        self.kind.is_fault() || self.has_fault_within()
    }

    /// Whether a crash or a named fault happens in the middle of the step.
    pub(crate) fn has_fault_within(&self) -> bool {
        self.torn.is_some() || !self.faults.is_empty()
    }

    /// Returns the node whose state the action changes, if any.
    pub fn node(&self) -> Option<NodeId> {
        use TransitionKind::*;
        match self.kind {
            Deliver(_, node, _) | Call(_, node, _) => Some(node),
            Fire(node, _) | FireRare(node, _) | FireFault(node, _) | Break(node, _) => Some(node),
            Crash(node, _) | Restart(node) | Join(node) => Some(node),
            Pause(node) | Resume(node) | Jump(node, _) => Some(node),
            Start | Tick(_) | Lose(..) | Duplicate(..) | Cancel(_) | Partition(_) | Heal => None,
        }
    }
}

/// The list of choices after `taken` in lexicographic order; `None` after the last list.
///
/// `arities` has the number of values of each choice. The result ends at the choice that changed,
/// because later choices may depend on it. They then take their first value.
pub fn next_choices(taken: &[u32], arities: &[u32]) -> Option<Vec<u32>> {
    let last = (0..taken.len()).rev().find(|n| taken[*n] + 1 < arities[*n])?;
    let mut next = taken[..=last].to_vec();
    next[last] += 1;
    Some(next)
}
