//! Results of reads that look like statuses, such as `None`, and are taken for values.

use super::advice::Notes;
use super::columns::{Cell, Columns};
use super::order::{Record, is_written};
use super::proposals::{Cause, Detail};
use super::roles::Role;
use crate::history::edn::Form;
use crate::history::field_names::{is_empty, says_missing, truth};

/// What recorders write in place of a read's value.
const NOTHING_FOUND: [&str; 6] = ["empty", "none", "nil", "missing", "not_found", "notfound"];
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

/// Whether a read may return this if no write has taken effect: a number, or a word for nothing.
pub(super) fn may_be_initial(result: &Form) -> bool {
    let Form::String(text) = result else { return true };
    let word = Form::String(text.trim_matches(|letter: char| !letter.is_alphabetic()).to_owned());
    is_empty(&word)
        || is_null(&word)
        || is_among(&word, &NOTHING_FOUND)
        || is_among(&word, &["absent", "miss", "unset", "n/a", "na"])
        || says_missing(&word)
        || truth(&word) == Some(false)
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
