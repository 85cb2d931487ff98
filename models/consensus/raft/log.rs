//! The persistent state of a Raft server: its term, its vote, its log and its snapshot.
//!
//! A snapshot replaces a prefix of the log. The log also determines the cluster's configuration: a
//! configuration entry takes effect as soon as it is appended, and loses its effect if it is
//! overwritten. A *length* counts all entries, including those in the snapshot, so it equals the
//! paper's index of the last entry.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::is_majority;
use seedbed::prelude::*;

/// A term number. The first election is in term 1.
pub type Term = u32;

/// A cluster configuration: one set of servers, or two during joint consensus. A quorum needs a
/// majority of each set.
#[doc(alias("configuration", "joint consensus"))]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Members(pub Vec<BTreeSet<NodeId>>);

impl Members {
    pub fn all(&self) -> impl Iterator<Item = NodeId> {
        self.0.iter().flatten().copied()
    }

    pub fn agree(&self, agrees: impl Fn(&NodeId) -> bool) -> bool {
        self.0.iter().all(|set| is_majority(set.iter().filter(|it| agrees(it)).count(), set.len()))
    }
}

/// The content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Command<Op> {
    /// The no-op entry that a leader appends at the start of its term.
    #[doc(alias = "no-op")]
    Open,
    /// A client request.
    Do(CallId, Op),
    /// A configuration entry.
    Members(Members),
}

/// A log entry: the term in which a leader created it, and its command.
pub type Entry<Op> = (Term, Command<Op>);

/// The term and index of the last entry of a log or of a prefix. Of two logs, the more up-to-date
/// one has the greater `End`.
#[doc(alias("lastLogIndex", "lastLogTerm", "prevLogIndex", "prevLogTerm"))]
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct End {
    pub term: Term,
    pub length: usize,
}

/// A snapshot: the state and the configuration after a prefix of the log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Snapshot<State> {
    pub end: End,
    pub state: State,
    pub members: Option<Members>,
}

/// The persistent state of a server: `currentTerm`, `votedFor`, the snapshot and the entries.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Log<Op, State> {
    pub term: Term,
    pub vote: Option<NodeId>,
    pub snapshot: Option<Snapshot<State>>,
    /// The entries after the snapshot.
    pub entries: Vec<Entry<Op>>,
}

impl<Op, State> Default for Log<Op, State> {
    fn default() -> Self {
        Log { term: 0, vote: None, snapshot: None, entries: Vec::new() }
    }
}

impl<Op, State> Log<Op, State> {
    pub fn start(&self) -> End {
        self.snapshot.as_ref().map_or(End::default(), |snapshot| snapshot.end)
    }

    pub fn length(&self) -> usize {
        self.start().length + self.entries.len()
    }

    /// The entries after the first `length`, except those that the snapshot has replaced.
    pub fn after(&self, length: usize) -> &[Entry<Op>] {
        self.entries.get(length.saturating_sub(self.start().length)..).unwrap_or_default()
    }

    /// The entry at the zero-based position `place`, unless the snapshot has replaced it.
    pub fn entry(&self, place: usize) -> Option<&Entry<Op>> {
        self.entries.get(place.checked_sub(self.start().length)?)
    }

    /// The term and index of entry number `length`, if the log or the snapshot still records them.
    pub fn end(&self, length: usize) -> Option<End> {
        if length == self.start().length {
            return Some(self.start());
        }
        Some(End { term: self.entry(length.checked_sub(1)?)?.0, length })
    }

    pub fn last(&self) -> End {
        self.end(self.length()).expect("a log has an end")
    }

    /// The latest configuration among the first `length` entries, if there is one.
    pub fn members(&self, length: usize) -> Option<&Members> {
        let entries = self.entries.iter().take(length.saturating_sub(self.start().length));
        let mut named = entries.rev().filter_map(|(_, command)| match command {
            Command::Members(members) => Some(members),
            _ => None,
        });
        named.next().or(self.snapshot.as_ref().and_then(|snapshot| snapshot.members.as_ref()))
    }

    /// Replaces a prefix of the log with a snapshot. Later entries are kept only if the log
    /// contains the snapshot's last entry.
    pub fn compact(&mut self, snapshot: Snapshot<State>) {
        let End { length, .. } = snapshot.end;
        let follow = self.end(length) == Some(snapshot.end);
        self.entries
            .drain(..if follow { length - self.start().length } else { self.entries.len() });
        self.snapshot = Some(snapshot);
    }
}
