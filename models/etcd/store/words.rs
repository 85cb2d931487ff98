//! How counterexamples show the store: its revisions, the history of each key, and its leases.
//!
//! A history has the versions that are not compacted, oldest first. A deletion is a tombstone, as
//! in etcd. The digest is left out, because it follows from the histories. So is the switch for
//! the broken variant, which is a setting.

use models_parts::words::map;
use seedbed::{Shown, show};

use crate::words::show_attributes;

use super::{Change, Store};

impl Store {
    /// Appends the store's state to the fields of `shown`.
    pub(crate) fn show_fields(&self, shown: Shown) -> Shown {
        let keys = self.keys.iter().map(|(key, changes)| (key, show_history(changes)));
        let leases = self.leases.iter().map(|(id, ttl)| (id, show!(Lease { ttl })));
        shown
            .field("revision", &self.revision)
            .optional("compact_revision", self.compacted)
            .field("keys", &map(keys))
            .field("leases", &map(leases))
    }
}

fn show_history(changes: &[Change]) -> Vec<Shown> {
    let version = |Change { sub, kv }: &Change| {
        let name = if kv.version == 0 { show!(Tombstone) } else { show!(KeyValue) };
        show_attributes(name, kv).field_if(*sub > 0, "sub_revision", sub)
    };
    changes.iter().map(version).collect()
}
