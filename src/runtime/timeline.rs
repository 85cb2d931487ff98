//! What the log of a run on madsim leaves out: the times of its actions, its pauses and its
//! partitions.

use std::time::Instant;

use crate::protocol::NodeId;
use crate::world::Partition;

/// An event of a run, with its time.
#[derive(Clone, Copy)]
pub(super) struct TimedEvent {
    pub(super) at: Instant,
    pub(super) event: Event,
}

/// An event of a run. The log also has clock jumps that stand for the passing of time, and those
/// are not events.
#[derive(Clone, Copy)]
pub(super) enum Event {
    /// The action with this index in the log.
    Logged(usize),
    /// The loss with this index in the log, which a partition has caused.
    CutOff(usize),
    /// A node pauses, perhaps in the middle of a step.
    Pause(NodeId, Option<InterruptedStep>),
    Resume(NodeId),
    Partition(Partition),
    Heal,
}

/// A step whose node pauses before all effects of the step have happened.
#[derive(Clone, Copy)]
pub(super) struct InterruptedStep {
    /// The index of the step in the log.
    pub(super) index: usize,
    /// Whether some of its effects happened before the pause.
    pub(super) has_effects: bool,
}
