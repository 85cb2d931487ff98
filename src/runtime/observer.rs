//! What a test on madsim learns from a node, and how it injects faults there.

use std::time::Instant;

use crate::protocol::NodeId;
use crate::protocol::named_fault::FaultId;
use crate::world::{Budget, Budgets, Disk, Msg, StepContext, Timer, TransitionKind};

/// The observer of a deployed node, which records nothing and injects no fault.
pub(super) struct Unobserved;

impl Observer for Unobserved {}

/// Observes the nodes. The defaults are for a deployed node: it boots once in its process, has no
/// budgets, and gets the messages of a FIFO link in order.
#[allow(unused_variables, reason = "the defaults record nothing")]
pub(super) trait Observer: Send + Sync {
    /// The number of a node's boots.
    fn boots(&self, node: NodeId) -> u32 {
        0
    }

    /// Records that a node's machine takes datagrams. Returns whether the last crash has lost what
    /// was not synced.
    fn listens(&self, node: NodeId) -> bool {
        false
    }

    /// The time on a node's clock at its next boot. For a new node no time has passed.
    fn clock_at_boot(&self, node: NodeId, elapsed: u32) -> u32 {
        elapsed
    }

    /// The time on a node's clock, given the time units that have elapsed since the start.
    fn shown(&self, node: NodeId, units: u32) -> u32 {
        units
    }

    /// Logs that a node starts, for the first time or again.
    fn boot(&self, node: NodeId, clock: Option<u32>, out: &StepContext) {}

    /// Logs that a step begins. If its `clock` matters and has moved since the last time, a clock
    /// jump comes first: time does not pass otherwise in the asynchronous world.
    fn begin(&self, node: NodeId, kind: TransitionKind, clock: Option<u32>, out: &StepContext) {}

    /// Records that a node has dropped a packet for which it has no socket. That is no action.
    fn discarded(&self, from: NodeId, to: NodeId, msg: Msg) {}

    /// Whether a node's next boot learns of a power loss.
    fn lost_power(&self, node: NodeId) -> bool {
        false
    }

    /// The named faults that happen at their next opportunities.
    fn due_faults(&self) -> Vec<FaultId> {
        Vec::new()
    }

    /// Lets a named fault happen, if it is due.
    fn take_due_fault(&self, fault: FaultId) -> bool {
        false
    }

    /// Records that the next effect of a node's step has happened.
    fn performed(&self, node: NodeId) {}

    /// Records that all effects of a node's step have happened.
    fn finished(&self, node: NodeId) {}

    /// Whether the next effect of a node's step must not happen, because the node crashes or exits.
    fn stops_here(&self, node: NodeId) -> bool {
        false
    }

    /// Whether a node is performing its part of the start of the world.
    fn is_in_first_boot(&self, node: NodeId) -> bool {
        false
    }

    /// Records that a node has saved its simulated files.
    fn saved_files(&self, node: NodeId, disk: Disk) {}

    /// Records that a node has saved something without syncing it.
    fn saved(&self, node: NodeId, disk: Disk) {}

    /// Records that a node has synced its saves.
    fn synced(&self, node: NodeId) {}

    /// Records when a timer is due, or that it is no longer armed.
    fn set_timer(&self, node: NodeId, timer: Timer, due: Option<Instant>) {}

    /// Whether a fault of this kind may still happen within the scenario's budgets.
    fn allows(&self, fault: Budget, budgets: &Budgets) -> bool {
        true
    }

    /// Records that a node has sent a message.
    fn sent(&self, from: NodeId, to: NodeId) {}

    /// The number of the next message to send on a link.
    fn next_sent(&self, from: NodeId, to: NodeId) -> u64 {
        0
    }

    /// The number of the next message that may arrive on a FIFO link.
    fn next_arrival(&self, from: NodeId, to: NodeId) -> u64 {
        0
    }

    /// Records that a node's machine has got a message, which waits there. If the machine is down,
    /// the message is lost.
    fn arrived(&self, from: NodeId, to: NodeId, msg: Msg) {}
}
