//! What the properties of a cluster read from the members' private state.
//!
//! These functions give the store of a member that has applied its whole log, and compare the
//! terms, logs and match indices of the members. They assert nothing themselves: the properties
//! that use them are in `etcd/cluster/scenarios.rs`.

use seedbed::holds;
use seedbed::prelude::*;

use crate::store::Store;

use super::{Disk, Node, Term};

/// Whether each follower durably stores its leader's log up to its match index, unless it has the
/// log of a later leader by now.
pub(crate) fn match_indices_are_durable(system: &System<'_, Node>) -> bool {
    system.nodes().all(|node| {
        let Node::Server(member) = node.state() else { return true };
        let Disk { term, log, .. } = node.disk();
        let leads = system.config.service.leader(*term) == node.id && log.term == *term;
        let is_stored = |(follower, length): (&NodeId, &usize)| {
            let stored = &system.durable(*follower).log;
            holds!(
                (stored.term, stored.entries.len()) >= (*term, *length),
                "{}, the leader of term {term}, has match_index {length} for {follower}, whose \
                 synced log has term {} and {} entries",
                node.id,
                stored.term,
                stored.entries.len()
            )
        };
        !leads || member.saved.iter().all(is_stored)
    })
}

impl Disk {
    /// The store, if it reflects the whole log of the newest term, and that is at least `term`.
    pub(crate) fn applied_store(&self, term: Term) -> Option<&Store> {
        let is_current = self.term >= term && self.log.term == self.term;
        (is_current && self.applied == self.log.entries.len()).then_some(&self.store)
    }

    /// The term of the leader that sent the log, and the number of applied entries.
    pub(crate) fn progress(&self) -> (Term, usize) {
        (self.log.term, self.applied)
    }

    /// Whether this member has reached the term of the leader that sent the other one's log.
    pub(crate) fn knows_leader_of(&self, other: &Disk) -> bool {
        self.term >= other.log.term
    }

    /// Whether this member's log has all entries that the other one has applied.
    pub(crate) fn stores_applied_of(&self, other: &Disk) -> bool {
        self.log.entries.starts_with(&other.log.entries[..other.applied])
    }
}
