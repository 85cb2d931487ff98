//! The messages between servers.

use seedbed::judge::object::kv;
use seedbed::prelude::*;

use super::log::{Entry, Position, Snapshot, Term};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Message {
    /// The sender's current term.
    pub term: Term,
    pub body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Body {
    /// A candidate's request for a vote.
    RequestVote { last_log: Position },
    /// The response to RequestVote. Refusals are not sent.
    VoteGranted,
    /// The leader's entries after `prev_log`. Without entries, it is a heartbeat.
    AppendEntries { prev_log: Position, entries: Vec<Entry>, leader_commit: usize },
    /// Replaces AppendEntries if the leader has compacted the entries that a follower needs.
    InstallSnapshot { snapshot: Snapshot },
    /// The sender's log matches the leader's up to `match_index`.
    Accepted { match_index: usize },
    /// The sender's log matches the leader's at most up to `retry_after`.
    Rejected { retry_after: usize },
    /// A client's request, which a follower forwards to the leader.
    Forward { id: CallId, op: kv::Op },
    /// After this read has arrived, the leader asks whether its term is still current.
    ReadIndex { id: CallId },
    /// The response to ReadIndex.
    ReadIndexOk { id: CallId },
}
