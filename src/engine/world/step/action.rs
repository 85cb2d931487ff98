//! The actions of a world. The simulator's logs, the checker's paths and trace files consist of
//! them.

use std::hash::Hash;

use crate::protocol::{CallId, NodeId};
use crate::world::base::{Msg, Op, Partition, Timer};

use super::choices::has_fault;

/// The point at which a crash interrupts a step (a *torn* step).
#[doc(alias = "torn step")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CrashPoint {
    /// The number of the step's effects that took place before the crash.
    pub kept: u16,
    /// Whether the crash also loses the unsynced saves.
    pub loses_saves: bool,
}

/// The event of an [`Action`], without its nondeterministic choices.
///
/// Messages, timers and operations are represented by ids.
/// [`Instance::words`](super::Instance::words) formats an action with their values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ActionKind {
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
    /// A process makes its next call.
    Call(CallId, NodeId, Op),
    /// A process cancels its call.
    Cancel(CallId),
    /// A partition begins.
    Partition(Partition),
    /// The partition heals.
    Heal,
    /// A node crashes between steps. The flag says whether it loses its unsynced saves.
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
#[doc(alias = "transition")]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Action {
    /// The event.
    pub did: ActionKind,
    /// The values that `choose` returned, in order. If a crash loses only some of the unsynced
    /// saves, `u32::MAX` and the number of those that survive come after the step's own choices.
    /// Each named fault is such a pair, too, whose second entry is at least 2^31.
    pub choices: Vec<u32>,
    /// The crash that interrupted the step, if any.
    pub torn: Option<CrashPoint>,
}

impl From<ActionKind> for Action {
    fn from(did: ActionKind) -> Self {
        Action { did, choices: Vec::new(), torn: None }
    }
}

impl Action {
    /// Returns whether the action is a fault. Fairness never requires a fault to happen.
    pub fn is_fault(&self) -> bool {
        use ActionKind::*;
        let fault = matches!(
            self.did,
            Lose(..) | Duplicate(..) | Cancel(_) | Partition(_) | Crash(..) | Pause(_) | Jump(..)
        );
        fault || self.has_fault_within() || matches!(self.did, Join(_) | FireRare(..))
    }

    /// Whether a crash or a named fault happens in the middle of the step.
    pub(crate) fn has_fault_within(&self) -> bool {
        self.torn.is_some() || has_fault(&self.choices)
    }

    /// Returns the node whose state the action changes, if any.
    pub fn node(&self) -> Option<NodeId> {
        use ActionKind::*;
        match self.did {
            Deliver(_, node, _) | Call(_, node, _) => Some(node),
            Fire(node, _) | FireRare(node, _) => Some(node),
            Crash(node, _) | Restart(node) | Join(node) => Some(node),
            Pause(node) | Resume(node) | Jump(node, _) => Some(node),
            Start | Tick(_) | Lose(..) | Duplicate(..) | Cancel(_) | Partition(_) | Heal => None,
        }
    }
}
