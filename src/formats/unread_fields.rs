//! Names each field of the clients' events that has no role, once.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::markup::shortened;
use seedbed_support::sorting::CompactSort;

use super::field_names::{self, MOST_NAMED, Purpose};

/// Fields that Jepsen and Maelstrom add to calls, and that say nothing about their effect.
const JEPSENS_OWN: [&str; 4] = ["debug", "sub-via", "poll-ms", "abort?"];

/// Where a field first occurs.
#[derive(Debug)]
struct Occurrence {
    file: usize,
    line: usize,
    /// Whether some event with the field lacks the `value` that the field may hold.
    may_be_value: bool,
}

/// The fields that no format defines.
#[derive(Debug, Default)]
pub(super) struct UnreadFields {
    found: BTreeMap<String, Occurrence>,
    /// The fields that another note names.
    explained: BTreeSet<String>,
}

impl UnreadFields {
    /// Notes the fields of one event.
    pub fn take(&mut self, names: &[Cow<'_, str>], file: usize, line: usize, lacks_value: bool) {
        for name in names {
            if let Some(first) = self.found.get_mut(&**name) {
                first.may_be_value |= lacks_value;
            } else {
                let first = Occurrence { file, line, may_be_value: lacks_value };
                self.found.insert(name.to_string(), first);
            }
        }
    }

    /// Leaves a field out of the notes, because another note names it.
    pub fn explain(&mut self, name: &str) {
        if !self.explained.contains(name) {
            self.explained.insert(name.to_owned());
        }
    }

    /// One note for each field. `place` describes a line of a file.
    pub fn notes(&self, place: &dyn Fn(usize, usize) -> String) -> Vec<String> {
        let is_unread = |name: &String| !self.explained.contains(name) && !is_usual(name);
        let mut unread = Vec::from_iter(self.found.iter().filter(|(name, _)| is_unread(name)));
        unread.compact_sort_by_key(|(_, first)| (first.file, first.line));
        let note = |(name, first): &(&String, &Occurrence)| {
            format!(
                "{} field `{}` has no role and is ignored, first on {}. An event has its argument \
                 or result in `value`, and its key in `key`.",
                if first.may_be_value { "Warning: the" } else { "The" },
                shortened(name, 200),
                place(first.file, first.line)
            )
        };
        let mut notes = Vec::from_iter(unread.iter().take(MOST_NAMED).map(note));
        notes.extend(field_names::on_further_fields(unread.len() - notes.len()));
        notes
    }
}

/// Whether Jepsen's histories usually have a field. An error in an `ok` event has its own warning.
fn is_usual(name: &str) -> bool {
    JEPSENS_OWN.contains(&name)
        || matches!(field_names::purpose(name), Some(Purpose::Error | Purpose::Position))
}
