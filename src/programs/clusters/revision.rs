//! The revisions of the rules by which clusters are run and judged.

use serde::{Deserialize, Serialize};

/// A revision of the rules by which clusters are run and judged. New runs have the latest revision,
/// and a stored trace keeps its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Revision {
    /// The rules of older traces. Only sets, counters and unordered queues get a final call, and a
    /// failed one makes the run vacuous. All machines share the host's `/tmp` and one monotonic
    /// clock.
    #[default]
    First,
    /// A cluster must serve the final calls of any object. Each machine has private files, its own
    /// boot and jitter, and the network cuts segments.
    Recovery,
    /// A disk writes sectors back in any order, and cuts a write short when it fills up.
    Writeback,
    /// Each preemption counts its own passes, and a time slice can end in a busy loop. Logs have no
    /// colour codes.
    TimeSlices,
    /// A long fault prolongs the default recovery. The final calls include a `cas` and a `dequeue`,
    /// and a death by SIGHUP is no clean stop. A late `undo` restarts the recovery even in a test
    /// without a final phase, and a run is vacuous if a client gives up because a fault's commands
    /// outlast the load.
    LongFaults,
    /// A node's `/tmp` is another file system than its folder, unless the cluster says otherwise.
    /// Sockets have the buffers, the timeouts and the options of Linux.
    SeparateTmp,
}

impl Revision {
    pub const LATEST: Revision = Revision::SeparateTmp;
}
