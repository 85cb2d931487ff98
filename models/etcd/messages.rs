//! What a client asks the server, and how such a call can end.
//!
//! A call is a request of [etcd's API](super::api), or a watch that ends with its first event. The
//! single server and the members of a cluster serve the same calls. The public paths of these types
//! are in [`server`](super::server) and [`client`](super::client).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;

use super::api::{self, Request, Response, Revision, Watch, WatchResponse};

/// A client's request to the server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Question {
    /// Executes a request immediately.
    Do(Request),
    /// Waits for the deletion of a key that existed at a revision. It models a watch from that
    /// revision up to the first deletion.
    AwaitDeletion(String, Revision),
    /// Waits for the first events from a revision on. The store must keep its history.
    AwaitEvent(Watch),
}

/// The server's reply to a [`Question`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Reply {
    /// The request was executed or rejected.
    Done(Result<Response, api::Error>),
    /// The key is deleted.
    Deleted,
    /// The watch has events, or its revision is compacted.
    Happened(WatchResponse),
}

/// What each client waits for.
pub(super) type Waiting = BTreeMap<NodeId, (CallId, Question)>;

/// Why an operation failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Error {
    /// The store rejected a request.
    Refused(api::Error),
    /// The call was cancelled, for example by a timeout.
    Cancelled,
    /// The session's key no longer exists.
    SessionExpired,
}
