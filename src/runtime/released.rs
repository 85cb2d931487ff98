//! The released form of a run on madsim.

use std::sync::Arc;

use seedbed_engine::released::{Action, actions};

use super::{ClusterRun, Counters, run_cluster};
use crate::world::Instance;

/// The result of one run on madsim: see [`host`].
#[non_exhaustive]
pub struct RuntimeRun {
    /// The actions of the nodes in the order in which they began, starting with the initial action.
    pub log: Vec<Action>,
    /// The instance of the asynchronous model that the log must refine.
    pub world: Arc<Instance>,
    /// Whether every client finished.
    pub finished: bool,
    /// The numbers of messages and faults.
    pub counters: Counters,
}

/// Runs a scenario's nodes and clients on madsim from a seed, with fault injection, and returns the
/// log. It checks no properties: see [`hosted`](super::hosted()).
///
/// # Panics
/// If a node, a client or the runtime panics.
#[doc(alias = "run on madsim")]
#[inline]
pub fn host(instance: &Arc<Instance>, seed: u64) -> RuntimeRun {
    let ClusterRun { log, world, finished, counters, .. } =
        run_cluster(&Instance::entered(instance), seed);
    RuntimeRun { log: actions(log), world, finished, counters }
}
