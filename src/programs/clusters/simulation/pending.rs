//! The events in the queue of a simulation.

use seedbed_supervisor::network::Packet;

use crate::clusters::closures::Action;
use crate::clusters::tasks::TaskId;
use crate::harness::time::Time;

/// An event that is yet to happen.
pub enum Pending {
    Start {
        node: usize,
    },
    /// The time has come for a server that joins during the load.
    Join {
        node: usize,
    },
    /// The time is over in which a server had to get ready.
    ReadyTimeout {
        node: usize,
    },
    /// All servers are ready, and have had time to end their first boot.
    EndOfBoot,
    /// A node's processes take a step.
    Wake {
        node: usize,
    },
    /// A timer of the node's TCP is due.
    Timer {
        node: usize,
    },
    Arrival {
        node: usize,
        packet: Packet,
    },
    /// The time has come for the call with the index `index` in the plan.
    Call {
        index: usize,
    },
    /// The preemption with the index `index` in the plan becomes pending at its node.
    Preemption {
        index: usize,
    },
    /// The fault with the index `index` in the plan begins.
    FaultBegins {
        index: usize,
    },
    /// The fault with the index `index` ends. The indices of the faults that are aimed at points
    /// follow those of the plan.
    FaultEnds {
        index: usize,
    },
    /// An action of the script takes effect, after the packets that the script has sent before it.
    Script {
        action: Action,
        requested: Time,
    },
    /// The time may be over in which the script had to return.
    ScriptTimeout {
        node: usize,
    },
    /// The time of the script's wait with this `id` is over.
    WaitTimeout {
        id: u64,
    },
    /// A client goes on with its backlog.
    Continue {
        client: usize,
    },
    /// The time is over in which the task of the machine `node` had to exit.
    TaskTimeout {
        node: usize,
    },
    /// The `undo` of a fault, which has failed, runs again.
    UndoRetry {
        task: TaskId,
    },
    /// A client makes its current final call again.
    FinalCallRetry {
        client: usize,
    },
    /// The time is over in which a client's final call had to be served.
    FinalCallTimeout {
        client: usize,
    },
    /// The time is over in which a client had to exit after the end of its input.
    ExitTimeout {
        client: usize,
    },
    /// The next round of final calls begins, if the clients with their own history have exited.
    FinalRound,
    /// The load is over, and the recovery begins if the commands of the user's faults have ended.
    EndOfLoad,
    FinalPhase,
    /// The time for the last calls, or for the servers to settle, is over. This event only advances
    /// the clock.
    Deadline,
}
