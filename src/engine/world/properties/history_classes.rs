//! Classes of histories that no property can tell apart, now or after any continuation.
//!
//! There are such classes if linearizability is the only property that reads the history. A search
//! then replaces each history by the first one of its class that it has met with the same clients.
//! The ordinary judge still sees each history before it is replaced.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use crate::process::growth::Announcing;
use crate::world::base::{DigestMap, digest_of};
use crate::world::system::{Client, Linearizations, Record, Skip};

/// What one property has found in a history.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Summary {
    pub monitor: Linearizations,
    pub skip: Option<Skip>,
}

/// A class of histories.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Class {
    number: usize,
    /// A digest of the class, which is the same in every process.
    pub digest: u64,
}

/// The histories that one of them represents: those of one class, in states with the same clients.
type Represented = (Vec<Client>, Class);

/// The classes that a search has met.
#[derive(Default)]
pub(super) struct HistoryClasses {
    classes: Mutex<Announcing<HashMap<Vec<Summary>, Class>>>,
    representatives: Mutex<DigestMap<Represented, Arc<Record>>>,
    /// Whether some history had no class.
    pub has_failed: AtomicBool,
}

impl HistoryClasses {
    /// The class of a history with a summary for each property, and whether that class is new.
    pub fn intern(&self, summaries: Option<Vec<Summary>>) -> Option<(Class, bool)> {
        let Some(summaries) = summaries else {
            self.has_failed.store(true, Ordering::Relaxed);
            return None;
        };
        let mut classes = self.classes.lock().expect("no thread panics with it");
        let new = Class { number: classes.len(), digest: digest_of(&summaries) };
        let class = *classes.entry(summaries).or_insert(new);
        Some((class, class == new))
    }

    pub fn count(&self) -> usize {
        self.classes.lock().expect("no thread panics with it").len()
    }

    /// The history that represents `history`, which has this class, in states with these clients.
    pub fn representative(
        &self,
        clients: &[Client],
        class: Class,
        history: &Arc<Record>,
    ) -> Arc<Record> {
        let mut all = self.representatives.lock().expect("no thread panics with it");
        Arc::clone(all.entry((clients.to_vec(), class)).or_insert_with(|| Arc::clone(history)))
    }
}
