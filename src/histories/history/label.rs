//! Optional labels of a history: which calls synchronise, which nodes served them, and which system
//! events (faults, quiescence) occurred.
//!
//! Linearizability needs no labels. Release consistency needs the synchronisation labels
//! (Gharachorloo et al., ISCA 1990), eventual consistency needs the point of quiescence, and
//! drawings show the faults. If a model lacks the labels that it needs, its verdict is *not
//! applicable*.

use serde::{Deserialize, Serialize};

/// The synchronisation label of a call: its kind, its synchronisation object, and the grant that it
/// belongs to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Sync {
    /// The kind of synchronisation.
    pub kind: SyncKind,
    /// The name of the lock, flag or barrier.
    pub object: String,
    /// The sequence number of the grant. An acquire has the number of the release that it waited
    /// for, plus one. A release has the number of its own grant. For a barrier, this is the
    /// generation. The number is recorded rather than inferred, because a release may overlap the
    /// acquire that it enables.
    pub grant: u64,
}

/// The kind of a synchronising call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SyncKind {
    /// An acquire: the caller sees the writes that others have released.
    Acquire,
    /// A release: the caller publishes its writes to later acquires.
    Release,
    /// A barrier: a release to, and an acquire from, every process of the same generation.
    Barrier,
    /// Both an acquire and a release, ordered with the calls before and after it: a fence, or an
    /// access that is labelled strong.
    Both,
}

/// A system event, such as a fault, with the time at which it happened. It has no duration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[doc(alias = "system event")]
pub struct Mark {
    /// The time of the event, on the same clock as the calls.
    pub time: u64,
    /// The kind of the event.
    pub what: SystemEvent,
    /// The affected node, if there is one.
    pub node: Option<u32>,
    /// The line of the event in the history file.
    pub line: Option<usize>,
}

impl Mark {
    /// Its time.
    pub(super) fn time(&self) -> u64 {
        self.time
    }
}

/// The kind of a system event.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SystemEvent {
    /// The start or the end of a fault, as the recorder named it.
    Fault(String),
    /// From now on there are no updates, and every earlier update has reached every node.
    Quiescence,
}
