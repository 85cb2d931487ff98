//! What goes into the step of a node, and what comes out of it.

use crate::protocol::{CallId, Chooser, Delay, Mark, NodeId, Outcome, Reading};
use crate::world::base::{Disk, Msg, Op, Ret, Timer};

/// One input of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// It starts.
    Boot,
    /// A message arrives from a node.
    Recv(NodeId, Msg),
    /// A timer fires; it is no longer armed.
    Fired(Timer),
    /// A process makes a call.
    Call(CallId, Op),
    /// A process cancels its call.
    Cancel(CallId),
}

/// One effect of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Writes the node's disk cache.
    Save(Disk),
    /// Makes every save so far durable.
    Sync,
    /// Sends a message.
    Send(NodeId, Msg),
    /// Arms a timer.
    Arm(Timer, Delay),
    /// Disarms a timer, if it is armed.
    Disarm(Timer),
    /// Returns one item of a call's long answer.
    Item(CallId, Ret),
    /// Ends a call.
    Reply(CallId, Outcome<Ret>),
    /// Emits a mark: it tells monitors and `sometimes` what the state does not show.
    Mark(Mark),
}

/// An event that monitors observe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A process made a call.
    Called(CallId, NodeId, Op),
    /// A call returned one item of its long answer.
    Item(CallId, Ret),
    /// A call ended.
    Ended(CallId, Outcome<Ret>),
    /// A node emitted a mark.
    Marked(NodeId, Mark),
    /// A node sent a message, whether or not it is lost.
    Sent(NodeId, NodeId, Msg),
    /// A node started or restarted.
    Booted(NodeId),
    /// A node crashed.
    Crashed(NodeId),
}

/// What a step may read besides its input, and its effects. One context serves many steps.
#[derive(Debug)]
pub struct Context {
    /// The node's last save.
    pub disk: Disk,
    /// The effects, in order.
    pub effects: Vec<Effect>,
    /// The choices of this step.
    pub chooser: Chooser,
    /// The node's armed timers, with the reading of each stopwatch.
    pub timers: Vec<(Timer, Reading)>,
    /// The reading of the node's clock.
    pub clock: u32,
}

impl Context {
    /// A context without timers, saves and effects.
    pub fn new(chooser: Chooser) -> Self {
        Context { disk: Disk::EMPTY, effects: Vec::new(), chooser, timers: Vec::new(), clock: 0 }
    }

    /// The values that were chosen, in order.
    pub fn taken(&self) -> Vec<u32> {
        self.chooser.choices.iter().map(|choice| choice.taken).collect()
    }
}
