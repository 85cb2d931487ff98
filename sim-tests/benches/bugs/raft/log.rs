//! The replicated log, whose prefix may have been replaced by a snapshot. Indices start at 1.

use std::collections::BTreeSet;

use models::services::sessions::SessionsOf;
use seedbed::judge::object::{Kv, kv};
use seedbed::prelude::*;

pub type Term = u32;

/// The key-value store, with the last response to each client.
pub type StateMachine = SessionsOf<Kv>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Command {
    NoOp,
    Request { id: CallId, op: kv::Op },
    Configuration { members: BTreeSet<NodeId> },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    pub term: Term,
    pub command: Command,
}

/// The term and index of an entry. The log with the greater last position is more up to date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position {
    pub term: Term,
    pub index: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot {
    pub last_included: Position,
    pub state_machine: StateMachine,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Log {
    pub snapshot: Option<Snapshot>,
    /// The entries after the snapshot.
    pub entries: Vec<Entry>,
}

impl Log {
    /// The position of the snapshot's last entry. Its index is 0 if there is no snapshot.
    pub fn last_included(&self) -> Position {
        self.snapshot.as_ref().map(|snapshot| snapshot.last_included).unwrap_or_default()
    }

    pub fn last(&self) -> Position {
        let included = self.last_included();
        let term = self.entries.last().map_or(included.term, |entry| entry.term);
        Position { term, index: included.index + self.entries.len() }
    }

    pub fn entry(&self, index: usize) -> Option<&Entry> {
        self.entries.get(index.checked_sub(self.last_included().index + 1)?)
    }

    /// The position at `index`, unless the log is shorter or the snapshot ends after `index`.
    pub fn position(&self, index: usize) -> Option<Position> {
        if index == self.last_included().index {
            return Some(self.last_included());
        }
        Some(Position { term: self.entry(index)?.term, index })
    }

    pub fn contains(&self, position: Position) -> bool {
        self.position(position.index) == Some(position)
    }

    /// The entries after `index`, which must have a [`position`](Self::position).
    pub fn entries_after(&self, index: usize) -> &[Entry] {
        &self.entries[index - self.last_included().index..]
    }

    /// Deletes the entries after `index`, which must not be before the end of the snapshot.
    pub fn truncate(&mut self, index: usize) {
        self.entries.truncate(index - self.last_included().index);
    }

    /// Replaces a prefix by a snapshot. Later entries stay, unless the log conflicts with it.
    pub fn compact(&mut self, snapshot: Snapshot) {
        if self.contains(snapshot.last_included) {
            self.entries = self.entries_after(snapshot.last_included.index).to_vec();
        } else {
            self.entries.clear();
        }
        self.snapshot = Some(snapshot);
    }
}
