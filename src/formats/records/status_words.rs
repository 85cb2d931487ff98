//! Results of reads that look like statuses, such as `None`, and are taken for values.

use super::advice::Notes;
use super::columns::{Cell, Columns};
use super::order::{Record, is_written};
use super::proposals::{Cause, Detail};
use super::roles::{Role, words};
use crate::edn::Form;
use crate::field_names::says_success;

/// What recorders write in place of a read's value.
const NOTHING_FOUND: [&str; 6] = ["empty", "none", "nil", "missing", "not_found", "notfound"];
const FOUND: [&str; 6] = ["hit", "found", "exists", "present", "good", "fine"];
const NO_RESPONSE: [&str; 5] = ["timeout", "timed_out", "error", "failed", "unknown"];

/// The first read that returns a word in a column.
struct Occurrence {
    word: String,
    column: usize,
    line: usize,
}

/// The words that the reads so far have returned.
#[derive(Default)]
pub(super) struct StatusWords(Vec<Occurrence>);

fn is_among(value: &Form, words: &[&str]) -> bool {
    matches!(value, Form::String(text) if words.iter().any(|word| word.eq_ignore_ascii_case(text)))
}

/// Whether a value is how some language prints the absence of a value.
pub(super) fn is_null(value: &Form) -> bool {
    is_among(value, &["none", "nil", "null", "undefined", "nan"])
}

/// Whether the result of a read says that it found a value, as `hit` or `GET_OK` does. Any other
/// result may be the initial value.
pub(super) fn says_found(result: &Form) -> bool {
    let words = Vec::from_iter(words(&result.name()).into_iter().map(Form::String));
    words.iter().any(|word| says_success(word) || is_among(word, &FOUND))
        && !words.iter().any(|word| is_among(word, &["no", "not", "none", "nothing"]))
}

impl StatusWords {
    /// Notes the result of a read.
    pub fn take(&mut self, Cell { column, value }: &Cell, line: usize) {
        if (is_among(value, &NOTHING_FOUND) || is_among(value, &NO_RESPONSE))
            && !self.0.iter().any(|old| old.column == *column && is_among(value, &[&old.word]))
        {
            self.0.push(Occurrence { word: value.name(), column: *column, line });
        }
    }

    /// Warns of each word that no call writes. Declaring a real value could hide its stale reads.
    pub fn warn(&self, records: &[Record], columns: &Columns<'_>, notes: &mut Notes) {
        for Occurrence { word, column, line } in &self.0 {
            if is_written(records, &|value| is_among(value, &[word])) {
                continue;
            }
            let (role, meaning) = if NOTHING_FOUND.contains(&&*word.to_ascii_lowercase()) {
                (Role::Missing, "that it found nothing")
            } else {
                (Role::Unknown, "that its outcome is unknown")
            };
            let (path, values) = (&columns.all[*column].path, Detail::Values(vec![word.clone()]));
            let advice = columns.advise_with(Cause::ResultOfRead, role, path, values);
            let warning = format!(
                "a read returns `{word}`, which is taken for a value. If it means {meaning}, use \
                 {advice}."
            );
            notes.warn(&warning, *line);
        }
    }
}
