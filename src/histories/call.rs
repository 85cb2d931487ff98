//! A single call, which histories consist of and objects reason about.

use serde::{Deserialize, Serialize};

/// One call in a history: an operation with its invocation and, unless it is pending, its response.
#[doc(alias = "operation")]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Call<Op, Ret> {
    /// The calling process.
    pub process: u32,
    /// The session of the call, by default that of its process. After a call with an unknown
    /// outcome, a session may continue in another process.
    pub session: u32,
    /// The node that served the call.
    pub node: Option<u32>,
    /// The synchronisation label, if the call synchronises.
    pub sync: Option<Box<Sync>>,
    /// The operation.
    pub op: Op,
    /// The response. If the call returned, `None` means that any response is legal.
    pub ret: Option<Ret>,
    /// The time of the invocation.
    pub invoked: u64,
    /// The time of the response. `None` means that the call is pending: it may take effect at any
    /// later time, or never.
    pub returned: Option<u64>,
    /// The line of the invocation in the history file.
    pub line: Option<usize>,
    /// The line of the response in the history file.
    pub return_line: Option<usize>,
}

/// The outcome of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// The call returned.
    Ok,
    /// The call did not take effect.
    Failed,
    /// The call may take effect at any later time, or never.
    Unknown,
}

impl<Op, Ret> Call<Op, Ret> {
    /// Creates a pending call, whose session is that of its process.
    #[doc(alias = "pending")]
    pub fn open(process: u32, op: Op, invoked: u64) -> Self {
        Call {
            process,
            session: process,
            node: None,
            sync: None,
            op,
            ret: None,
            invoked,
            returned: None,
            line: None,
            return_line: None,
        }
    }

    /// Creates a completed call. If `ret` is `None`, any response is legal.
    #[doc(alias = "completed")]
    pub fn done(process: u32, op: Op, ret: Option<Ret>, invoked: u64, returned: u64) -> Self {
        Call { ret, returned: Some(returned), ..Call::open(process, op, invoked) }
    }

    /// The outcome of a call in a history. It is never `Failed`, because a history keeps failed
    /// calls separately.
    pub fn outcome(&self) -> Outcome {
        self.returned.map_or(Outcome::Unknown, |_| Outcome::Ok)
    }

    /// Copies the call, with a different operation and response.
    pub fn with<A, B>(&self, op: A, ret: Option<B>) -> Call<A, B> {
        let Call { process, session, node, invoked, returned, line, return_line, .. } = *self;
        let sync = self.sync.clone();
        Call { process, session, node, sync, op, ret, invoked, returned, line, return_line }
    }

    /// Whether this call returned before `other` was invoked, and so precedes it in real-time
    /// order.
    pub fn precedes(&self, other: &Self) -> bool {
        self.returned.is_some_and(|returned| returned < other.invoked)
    }
}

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
