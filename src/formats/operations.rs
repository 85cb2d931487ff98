//! The operations of a history that the user renames or skips.

use std::collections::BTreeMap;

use seedbed_support::plural::counted_as;

use super::event::Event;
use super::field_names::ANSWERING;

/// What becomes of the operations with some names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Operations {
    /// Each name in the files, with the name that it gets.
    pub renamed: Vec<(String, String)>,
    /// The operations whose events are left out, after the renaming.
    pub skipped: Vec<String>,
    /// Whether an acquire returns a fencing token, and not a status.
    pub has_tokens: bool,
    /// What the object does with the values of its calls.
    pub values: Values,
}

/// What the values of an object's calls are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Values {
    /// Values of any type, or nothing is known about them.
    #[default]
    Any,
    /// Strings, as in a key-value store.
    Texts,
    /// The elements of a set.
    Elements,
    /// The amounts of a counter, which are 1 by default.
    Amounts,
}

impl Values {
    /// Whether a function is a call on one element of a set, which it must name.
    pub(super) fn needs_element(self, function: &str) -> bool {
        self == Values::Elements && (ANSWERING.contains(&function) || function == "broadcast")
    }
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
