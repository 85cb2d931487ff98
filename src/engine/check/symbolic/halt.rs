//! Why a symbolic search ends without a verdict.

use crate::check::Stop;
use crate::check::reduce::judges_rest;
use crate::check::space::{Queues, Space};
use crate::protocol::NodeId;

use super::variables::NODES_MAX;

/// The most messages in flight between two nodes.
pub const MESSAGES_MAX: usize = 64;

#[derive(Clone, Debug)]
pub enum Halt {
    /// The explicit search must take this world.
    Obstacle(Obstacle),
    /// The search has done the work that its caller allows for the states that it has found.
    Allowance,
    /// A client calls several nodes, so the search must begin again without homes.
    ClientMoves,
    /// Histories can't be merged, as when a condition reads them. So the search must begin again.
    CannotMerge,
    Stop(Stop),
}

impl From<Obstacle> for Halt {
    fn from(obstacle: Obstacle) -> Halt {
        Halt::Obstacle(obstacle)
    }
}

/// What the symbolic search leaves to the explicit one.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum Obstacle {
    #[error("worlds with more than {NODES_MAX} nodes")]
    ManyNodes,
    #[error("prompt servers with properties of the quiescent state")]
    Prompt,
    #[error("a declared bound with liveness properties, or those of the quiescent state")]
    Bound,
    #[error("final calls")]
    FinalPhase,
    #[error("connections")]
    Connections,
    #[error("libraries")]
    Library,
    #[error("eager clients")]
    Eager,
    #[error("retransmissions without clocks, and retries without a bound")]
    Retransmissions,
    #[error("more than {MESSAGES_MAX} messages between two nodes")]
    ManyMessages,
    #[error("worlds with more states than 64 bits can count")]
    ManyStates,
    #[error("steps that read two nodes")]
    TwoNodes,
    #[error("properties of the quiescent state with `ignored=deferred`")]
    DeferredAtQuiescence,
    #[error("quiescence while a node keeps restarting, or while only a monitor changes")]
    HiddenChange,
    #[error("conditions of whole runs that panic")]
    Panic,
    #[error("cycles that depend on fair or random choices")]
    FairChoices,
    #[error("possible violations for which it finds no run")]
    Unconfirmed,
}

impl Obstacle {
    /// The obstacle that is known before a search begins, if there is one.
    pub fn of(space: &Space) -> Option<Obstacle> {
        let instance = &space.instance;
        let has_abstract_copies = space.retires
            || space.livelock.is_some()
            || space.repeatable.is_some_and(|it| it.together)
            || matches!(space.queues, Queues::Segments | Queues::Backpressure);
        // These properties are judged by fair rounds, which are not prompt, and ignore a bound.
        let is_continued = judges_rest(instance) || instance.liveness().next().is_some();
        let all = [
            (instance.nodes() > NODES_MAX, Obstacle::ManyNodes),
            (instance.settings().prompt && judges_rest(instance), Obstacle::Prompt),
            (instance.has_bound() && is_continued, Obstacle::Bound),
            (instance.has_final_phase(), Obstacle::FinalPhase),
            (instance.has_connections(), Obstacle::Connections),
            (instance.layers().is_library, Obstacle::Library),
            (instance.eager, Obstacle::Eager),
            (has_abstract_copies, Obstacle::Retransmissions),
            (defers_before_quiescence(space), Obstacle::DeferredAtQuiescence),
        ];
        all.into_iter().find_map(|(is_there, obstacle)| is_there.then_some(obstacle))
    }
}

/// Whether the fair rounds to quiescence may take no-op deliveries that the space lacks.
fn defers_before_quiescence(space: &Space) -> bool {
    judges_rest(&space.instance)
        && !space.takes_no_ops
        && space.instance.may_stay(NodeId(0), NodeId(1))
}
