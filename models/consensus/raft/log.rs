//! What a server of Raft saves: its term, its vote, and its log.
//!
//! A snapshot stands for the first entries. The log also says who the members are: an entry that
//! names them counts from the moment when it is appended, and no longer if it is overwritten.
//! Lengths count all entries, those of the snapshot too.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;

use crate::parts::is_majority;

/// The number of a term, from 1.
pub type Term = u32;

/// One set of servers, or two during a *joint* change. Each set must agree by a majority.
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

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Command<Op> {
    /// The empty entry with which a term begins.
    Open,
    Do(CallId, Op),
    Members(Members),
}

/// A command, after the term of the leader that has appended it.
pub type Entry<Op> = (Term, Command<Op>);

/// The end of a log, or of its first entries. Of two logs, the newer one has the greater end.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct End {
    pub term: Term,
    pub length: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Snapshot<State> {
    pub end: End,
    pub state: State,
    pub members: Option<Members>,
}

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

    /// The entries after the first so many, as far as they are kept.
    pub fn after(&self, length: usize) -> &[Entry<Op>] {
        self.entries.get(length.saturating_sub(self.start().length)..).unwrap_or_default()
    }

    /// The entry in this place, from 0, if it is kept.
    pub fn entry(&self, place: usize) -> Option<&Entry<Op>> {
        self.entries.get(place.checked_sub(self.start().length)?)
    }

    /// The end of the first so many entries, if that is known.
    pub fn end(&self, length: usize) -> Option<End> {
        if length == self.start().length {
            return Some(self.start());
        }
        Some(End { term: self.entry(length.checked_sub(1)?)?.0, length })
    }

    pub fn last(&self) -> End {
        self.end(self.length()).expect("a log has an end")
    }

    /// Whom the first so many entries name last, if they name members.
    pub fn members(&self, length: usize) -> Option<&Members> {
        let entries = self.entries.iter().take(length.saturating_sub(self.start().length));
        let mut named = entries.rev().filter_map(|(_, command)| match command {
            Command::Members(members) => Some(members),
            _ => None,
        });
        named.next().or(self.snapshot.as_ref().and_then(|snapshot| snapshot.members.as_ref()))
    }

    /// Puts a snapshot in the place of the entries that it stands for. Later ones stay if they
    /// follow it.
    pub fn compact(&mut self, snapshot: Snapshot<State>) {
        let End { length, .. } = snapshot.end;
        let follow = self.end(length) == Some(snapshot.end);
        self.entries
            .drain(..if follow { length - self.start().length } else { self.entries.len() });
        self.snapshot = Some(snapshot);
    }
}
