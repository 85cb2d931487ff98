//! The operations of a history that the user renames or skips.

use std::collections::BTreeMap;

use seedbed_support::plural::counted_as;

use super::event::Event;

/// What becomes of the operations with some names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Operations {
    /// Each name in the files, with the name that it gets.
    pub renamed: Vec<(String, String)>,
    /// The operations whose events are left out, after the renaming.
    pub skipped: Vec<String>,
    /// Whether an acquire returns a fencing token, and not a status.
    pub has_tokens: bool,
}

impl Operations {
    /// The name that an operation gets, if it gets another.
    pub(super) fn new_name(&self, function: &str) -> Option<String> {
        self.renamed.iter().find(|(old, _)| old == function).map(|(_, new)| new.clone())
    }

    pub(super) fn skips(&self, event: &Event) -> bool {
        self.skipped.contains(&event.function)
    }
}

/// The number of events of each operation that were left out.
#[derive(Debug, Default)]
pub struct SkippedEvents(BTreeMap<String, usize>);

impl SkippedEvents {
    pub fn count(&mut self, function: &str, events: usize) {
        *self.0.entry(function.to_owned()).or_default() += events;
    }

    /// One note for each operation. `why` ends its sentence.
    pub fn notes(&self, why: &str) -> Vec<String> {
        let note = |(function, count)| {
            format!("Skipped: {} of `{function}`, {why}.", counted_as(count, "event", "events"))
        };
        self.0.iter().map(note).collect()
    }
}
