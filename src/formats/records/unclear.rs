//! Records whose outcome is unknown only because their status is not understood.

use std::mem::take;

use seedbed_support::markup::shortened;

use super::columns::{Cell, Column, Columns, Row};
use super::fields::plain;
use super::order::Record;
use super::roles::Role;
use super::scope::Class;
use crate::cues::{self, Cue};
use crate::edn::Form;
use crate::field_names::{Purpose, truth};

/// A value in a column, and what it suggests.
struct Statement {
    cue: Cue,
    column: usize,
    value: Form,
}

/// The statuses that may stand for results.
#[derive(Default)]
pub(super) struct UnclearStatuses {
    /// The statement with the greatest cue in the record that is being read.
    current: Option<Statement>,
    /// Whether another field of that record says that the key is missing.
    pub has_missing_key: bool,
    /// Each statement that may hide a result, with the place of its record.
    found: Vec<(usize, Statement)>,
}

/// What a cell suggests that has no declared meaning, and does not state a success.
pub(super) fn cue_of(column: &Column, cell: &Cell, row: &Row, class: Class) -> Cue {
    let cue = Cue::of(&cell.value);
    let flag = truth(&cell.value);
    let is_error = column.purpose == Some(Purpose::Error);
    let lacks_result = match class {
        _ if row.has(Role::Unknown, cell.column) || column.purpose == Some(Purpose::Failure) => {
            true
        }
        Class::Reads => false,
        Class::Attempts => is_error,
        // The only result of a write is its success.
        Class::Writes => {
            is_error
                || column.has_declared_ok
                || flag == Some(false) && column.purpose == Some(Purpose::Success)
        }
    };
    match cue {
        Cue::Failure | Cue::Unclear if lacks_result => Cue::NoResult,
        Cue::Unclear if is_error && cell.value == Form::Boolean(true) => Cue::Failure,
        cue => cue,
    }
}

impl UnclearStatuses {
    /// Notes a cell of the current record that may leave its outcome unknown.
    pub fn take(&mut self, cell: &Cell, cue: Cue) {
        if self.current.as_ref().is_none_or(|current| current.cue < cue) {
            self.current = Some(Statement { cue, column: cell.column, value: cell.value.clone() });
        }
    }

    /// Ends the current record, which has this place among all.
    pub fn end_record(&mut self, place: usize) {
        let has_missing_key = take(&mut self.has_missing_key);
        let Some(statement) = self.current.take() else { return };
        if statement.cue.may_hide_result() || statement.cue == Cue::Failure && has_missing_key {
            self.found.push((place, statement));
        }
    }

    /// Why no model holds, if such a status has left the outcome of a record unknown.
    pub fn reason(&self, records: &[Record], columns: &Columns<'_>) -> Option<String> {
        let (place, statement) =
            self.found.iter().find(|(place, _)| records[*place].returned.is_none())?;
        let path = &columns.all[statement.column].path;
        let value = statement.value.name();
        let line = records[*place].line;
        let option = columns.fields.extended(&format!("ROLE={path}:{}", plain(&value)));
        Some(cues::not_understood(
            &format!("`{}` in `{path}` on line {line}", shortened(&value, 60)),
            &format!("use {option}, where ROLE is `missing`, `refused`, `ok` or `unknown`"),
        ))
    }
}
