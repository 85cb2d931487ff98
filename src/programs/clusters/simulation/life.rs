//! The life cycle of a node: its states, and the transitions between them.

use seedbed_supervisor::local::LocalProcess;

/// Whether a node runs, and if not, whether it may start.
#[derive(Default)]
pub enum Life {
    /// The node's first start has not been scheduled.
    #[default]
    Unscheduled,
    /// The node has no process, and may start unless a fault keeps it down.
    Down,
    Running(Box<LocalProcess>),
    /// The node still runs after a fault of the user has sent it SIGINT, SIGQUIT or SIGTERM.
    Stopping(Box<LocalProcess>),
    /// A fault of the user has stopped the server, which stays down until that fault ends.
    Stopped,
    /// The node has exited for good.
    Left,
}

/// What changes the [`Life`] of a node.
pub enum Transition {
    /// The node's first start is scheduled, or its next task.
    Schedule,
    Start(Box<LocalProcess>),
    AskToStop,
    /// The node's processes end, if it has any.
    Kill,
    /// The node's processes end, if it has any, and close nothing.
    LosePower,
    /// The server has exited during a fault of the user.
    Stop,
    /// The fault has ended that has stopped the server.
    Release,
    Leave,
}

impl Life {
    /// Makes a transition. Panics if the node can't make it in its state.
    #[track_caller]
    pub fn change(&mut self, transition: Transition) {
        use Life::*;
        use Transition::*;

        *self = match (std::mem::take(self), transition) {
            (Unscheduled | Down, Schedule) => Down,
            (Down, Start(process)) => Running(process),
            (Running(process) | Stopping(process), AskToStop) => Stopping(process),
            (Running(_) | Stopping(_), Kill) => Down,
            (Running(process) | Stopping(process), LosePower) => {
                process.lose_power();
                Down
            }
            (without_process, Kill | LosePower) => without_process,
            (Down, Stop) => Stopped,
            (Stopped, Release) => Down,
            (Down, Leave) => Left,
            _ => panic!("a node can't make this transition in its state"),
        };
    }

    pub fn process(&self) -> Option<&LocalProcess> {
        match self {
            Life::Running(process) | Life::Stopping(process) => Some(process),
            _ => None,
        }
    }

    pub fn process_mut(&mut self) -> Option<&mut LocalProcess> {
        match self {
            Life::Running(process) | Life::Stopping(process) => Some(process),
            _ => None,
        }
    }

    /// Whether the node has a process, even if that is paused.
    pub fn is_up(&self) -> bool {
        self.process().is_some()
    }

    pub fn is_scheduled(&self) -> bool {
        !matches!(self, Life::Unscheduled)
    }

    pub fn has_left(&self) -> bool {
        matches!(self, Life::Left)
    }
}
