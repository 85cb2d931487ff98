//! The variants of the protocol: its optional features, and its seeded bugs.

/// The configuration of all servers.
#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub feature: Feature,
    /// Whether the leader sends AppendEntries periodically. Without heartbeats, servers send as
    /// little as the feature allows, which keeps the state space small.
    pub heartbeats: bool,
}

impl Config {
    /// Whether a follower forwards requests to the leader. If not, they wait until it is elected.
    pub fn forwards_requests(&self) -> bool {
        self.heartbeats || self.feature == Feature::Retries
    }

    /// Whether the leader sends a new commit index at once, and not only with the next entry.
    pub fn announces_commits(&self) -> bool {
        self.heartbeats || self.feature == Feature::Snapshots
    }
}

/// How a scenario differs from basic Raft. Features can't be combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// Elections and log replication. A new leader appends a no-op, and reads go through the log.
    Basic,
    /// A new leader appends no no-op, as in figure 8 of the paper.
    WithoutNoOp,
    /// A leader appends a request again if its log has it only from an earlier term.
    Retries,
    /// The leader answers a read without a log entry, once a majority has confirmed its term.
    ReadIndex,
    /// A server replaces entries by a snapshot as soon as it has applied them.
    Snapshots,
    /// Each leader may add or remove one server.
    Membership,
}

/// The seeded bugs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A candidate becomes the leader as soon as it has voted for itself.
    LeadsWithOwnVote,
    /// A voter does not check that the candidate's log is up to date.
    VotesForStaleLog,
    /// A follower truncates its log after the entries that it receives, even without a conflict.
    AlwaysTruncates,
    /// A follower acknowledges entries that it has rejected because the previous one is missing.
    AcknowledgesMismatch,
    /// A server loses its vote when it restarts.
    ForgetsVote,
    /// A server loses its log when it restarts.
    ForgetsLog,
    /// A server saves its persistent state only after it has sent the messages that depend on it.
    SavesAfterSending,
    /// A leader commits an entry of an earlier term by counting its replicas (figure 8).
    CommitsOldTerm,
    /// A request that is in the log twice is applied twice.
    AppliesTwice,
    /// A leader answers a read before it has committed an entry of its term.
    ReadsEarly,
    /// A follower that installs a snapshot also discards the entries after it.
    SnapshotDropsLog,
    /// A leader changes the membership before it has committed an entry of its term.
    ChangesEarly,
}
