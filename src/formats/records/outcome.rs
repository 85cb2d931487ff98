//! The outcome of a per-call record: its result, or an unknown outcome.

use super::advice::Notes;
use super::columns::{Cell, Columns, Row};
use super::proposals::{Cause, Detail};
use super::roles::Role;
use super::scope::Class;
use super::status::{Status, Statuses};
use super::status_words::StatusWords;
use super::unconfirmed::Unconfirmed;
use crate::cues::Cue;
use crate::edn::Form;
use crate::field_names::{self, ANSWERING, ATTEMPTS, OBSERVING, Purpose, SILENT, truth};
use crate::operations::Operations;

/// What the reads of one file have in place of a result. It counts if none of them has a result.
#[derive(Default)]
pub(super) struct Reads {
    pub have_results: bool,
    /// The first line with a read that has no result.
    pub first_without_result: Option<usize>,
    /// The `value` of each read that has one, by its place among the records.
    pub values: Vec<(usize, Form)>,
    /// Whether some entry of `values` is more than an input that was never set.
    pub have_values: bool,
    /// The first other column that looks like a result, with its line.
    pub candidate: Option<(usize, usize)>,
    /// Whether some read has a result other than `null`.
    have_found: bool,
    /// Whether some read has both a result and a `value`, which is then no misplaced result.
    have_both: bool,
    /// The line of the first read whose `value` is ignored.
    ignored_value: Option<usize>,
}

impl Reads {
    /// Warns of reads with a `value` in a file that has a field for results. It proposes no option:
    /// the field may have the value that the test expected, with which every read is right.
    pub fn warn_of_values(&self, notes: &mut Notes) {
        let Some(line) = self.ignored_value else { return };
        let remedy = if self.have_found && !self.have_both {
            "If they returned that value, move it into the field that has the results of other \
             reads"
        } else {
            "They are taken to have found nothing. Check in the recorder whether that value is \
             what they returned, or only what the test expected: see docs/histories/records.md"
        };
        let warning = format!("reads have a `value`, which is ignored, and no `result`. {remedy}.");
        notes.warn(&warning, line);
    }
}

/// Gives an update its result back if `--fields` names the field in which only reads have theirs,
/// as with `result=value`.
pub(super) fn restore_result(columns: &mut Columns<'_>, row: &mut Row, function: &str) {
    if columns.fields.named(Role::Result).is_none() || OBSERVING.contains(&function) {
        return;
    }
    let is_argument = row.cell(Role::Result).is_some_and(|cell| row.has(Role::Value, cell.column));
    if !is_argument && row.get(Role::Result).is_some() {
        return;
    }
    let is_result = |Cell { column, value }: &&Cell| {
        columns.all[*column].is_displaced_result && !field_names::is_empty(value) && !value.is_map()
    };
    if let Some(column) = row.cells.iter().find(is_result).map(|cell| cell.column) {
        columns.all[column].is_used = true;
        row.reassign(Role::Result, Some(column));
    } else if is_argument && function == "cas" && row.get(Role::To) == row.get(Role::Result) {
        row.reassign(Role::Result, None);
    }
}

/// One record that has a time of return.
pub(super) struct Ending<'a, 'b> {
    pub columns: &'a mut Columns<'b>,
    pub row: &'a Row,
    pub function: &'a str,
    pub status: Status,
    pub operations: &'a Operations,
    pub statuses: &'a mut Statuses,
    pub unconfirmed: &'a mut Unconfirmed,
    pub words: &'a mut StatusWords,
    pub notes: &'a mut Notes,
}

impl Ending<'_, '_> {
    /// What the call returned, or `None` if its outcome is unknown. The call will have this place
    /// among the records.
    pub fn outcome(mut self, place: usize, reads: &mut Reads) -> Option<Form> {
        if self.status == Status::Unknown {
            return None;
        }
        let observes = OBSERVING.contains(&self.function);
        let outcome = match self.status {
            Status::Missing if observes => return Some(Form::Nil),
            _ if observes => self.of_read(place, reads),
            _ => self.of_update(place),
        };
        for Cell { column: index, value } in self.row.others() {
            let is_input = self.columns.is_input(*index, self.row);
            let column = &mut self.columns.all[*index];
            if field_names::is_empty(value) || is_input || column.is_nested && value.is_map() {
                continue;
            }
            if column.purpose == Some(Purpose::Result) && column.declared.is_empty() {
                if observes {
                    reads.candidate.get_or_insert((*index, self.row.line));
                }
                column.is_read |= observes && !field_names::is_zero(value);
                if outcome.as_ref() != Some(value) && !field_names::is_acknowledgement(value) {
                    // A flag says whether an attempt succeeded, whatever other calls leave in it.
                    let is_flag = truth(value).is_some()
                        && !column.is_read
                        && (ATTEMPTS.contains(&self.function)
                            || SILENT.contains(&self.function)
                                && matches!(value, Form::Boolean(_))
                            || column.suggestion == Some(Role::Ok));
                    column.suggestion = Some(if is_flag { Role::Ok } else { Role::Result });
                }
            } else if *value == Form::Boolean(false) && ATTEMPTS.contains(&self.function) {
                column.suggestion.get_or_insert(Role::Ok);
            }
        }
        outcome
    }

    fn of_read(&mut self, place: usize, reads: &mut Reads) -> Option<Form> {
        let row = self.row;
        if self.status == Status::Refused {
            return self.unknown(
                "reads have `ok` false, so their outcome is treated as unknown. If they found \
                 nothing, name that field with `--fields exists=NAME`.",
            );
        }
        let result = row.get(Role::Result);
        reads.have_found |= result.is_some();
        reads.have_both |= result.is_some() && row.get(Role::Value).is_some();
        if let Some(cell) = row.cell(Role::Result) {
            self.words.take(cell, row.line);
        }
        if row.cell(Role::Result).is_some() {
            reads.have_results = true;
        } else {
            reads.first_without_result.get_or_insert(row.line);
        }
        if let Some(Cell { column, value }) = row.cell(Role::Value)
            && *value != Form::Nil
            && result.is_none()
        {
            let is_input = self.columns.is_input(*column, row);
            let is_set = !field_names::is_zero(value);
            reads.have_values |= is_set || !is_input;
            if reads.have_results && is_set && !is_input {
                reads.ignored_value.get_or_insert(row.line);
            }
            reads.values.push((place, value.clone()));
        }
        Some(result.cloned().unwrap_or(Form::Nil))
    }

    fn of_update(&mut self, place: usize) -> Option<Form> {
        let (function, row) = (self.function, self.row);
        // An `Output` without a value holds flags and errors, unless the call returns a map.
        let is_bare = |fields: Vec<(Form, Form)>| {
            fields.iter().all(|(name, _)| field_names::may_matter(&name.name()))
        };
        let result = row.get(Role::Result).filter(|_| !self.envelope().is_some_and(is_bare));
        let mut result = result.unwrap_or(&Form::Nil);
        if let Some(cell) = row.cell(Role::Result).filter(|_| self.statuses.has_void_result) {
            result = &Form::Nil;
            if self.status == Status::Unstated {
                self.unconfirmed.take_other_result(place, cell.column, true);
            }
        }
        if matches!((result, self.status), (Form::Nil, Status::Unstated | Status::Succeeded)) {
            return Some(Form::Nil);
        }
        let is_silent = SILENT.contains(&function) && function != "transfer";
        let answers = ANSWERING.contains(&function);
        let flag = self.flag(result);
        let is_refused = self.status == Status::Refused
            || self.status == Status::Missing && function != "delete"
            || flag == Some(false) && !answers && self.status != Status::Succeeded
            || *result == Form::Boolean(false) && !answers;
        let is_echo = [Role::Value, Role::From, Role::To].map(|it| row.get(it) == Some(result));
        let says_failure = field_names::says_failure(result) && !is_echo[0];
        if is_refused && (is_silent || answers) || says_failure && (is_silent || function == "cas")
        {
            if let Some(cell) = row.cell(Role::Result).filter(|_| Cue::of(result) == Cue::Absence) {
                self.statuses.unclear.take(cell, Cue::Absence);
            }
            return self.unknown(&format!(
                "the `result` or `ok` of a `{function}` reports a failure, so its outcome is \
                 treated as unknown. Omit the calls that definitely did not take effect."
            ));
        }
        if is_refused {
            return Some(Form::Boolean(false));
        }
        if answers {
            return Some(flag.map_or_else(|| result.clone(), Form::Boolean));
        }
        let is_acquire = field_names::is_acquire(function);
        let needs_status = is_silent || ATTEMPTS.contains(&function);
        if field_names::is_acknowledgement(result) || flag == Some(true) && needs_status {
            if needs_status {
                self.unconfirmed.take_acknowledgement(function, result);
            }
            Some(Form::Nil)
        } else if is_acquire && (self.operations.has_tokens || result.is_map()) {
            Some(result.clone())
        } else if ATTEMPTS.contains(&function) {
            // A `cas` that fails may return the value that it found, which may equal the new one.
            let is_scalar_cas =
                function == "cas" && !matches!(row.get(Role::Value), Some(Form::Vector(_)));
            let confirms = if is_scalar_cas { is_echo[1] } else { is_echo.contains(&true) };
            self.of_attempt(result, confirms, is_acquire)
        } else if is_silent {
            self.of_write(result, is_echo[0], place)
        } else {
            Some(result.clone())
        }
    }

    /// The result of an update as a flag. A table has no booleans: spreadsheets write `FALSE`,
    /// psql `f`, and Redis 0. A letter or a digit may be a value instead, except in a set's answer.
    fn flag(&mut self, result: &Form) -> Option<bool> {
        let flag = truth(result)?;
        if result.name().len() > 1 {
            return Some(flag);
        }
        let is_echo = self.row.get(Role::Value) == Some(result);
        if !self.operations.values.needs_element(self.function) {
            return None;
        } else if is_echo {
            if let Form::Integer(digit) = result {
                self.warn(&format!(
                    "the `result` {digit} of `{} {digit}` may be its element or {flag}, so it is \
                     not judged. Write `true` or `false`.",
                    self.function
                ));
            }
            return None;
        }
        if *result == Form::Integer(0) && self.function != "contains" {
            self.warn(&format!(
                "the `result` 0 of `{}` is read as false: the call did not change the set. If it \
                 is a status, move it into a field `status`.",
                self.function
            ));
        }
        Some(flag)
    }

    /// The outcome of an attempt whose result is neither `true` nor `false`.
    fn of_attempt(&mut self, result: &Form, is_echo: bool, is_acquire: bool) -> Option<Form> {
        let cell = self.row.cell(Role::Result);
        let Some(cell) = cell.filter(|_| !field_names::is_empty(result)) else {
            return Some(Form::Nil);
        };
        let column = &self.columns.all[cell.column];
        let is_declared =
            column.declared.iter().any(|(role, _)| matches!(role, Role::Ok | Role::Refused));
        // Beside a result that denies the attempt, `ok` may only say that a response has come.
        let denies = truth(result) == Some(false) && (is_acquire || *result != Form::Integer(0));
        let has_flag = self.row.get(Role::Ok).is_some() && !denies || is_declared;
        // A lock without fences ignores a token.
        let is_token = is_acquire && !is_declared && matches!(result, Form::Integer(1..));
        let is_ambiguous = *result == Form::Integer(0) && self.function == "cas";
        if self.status == Status::Succeeded && has_flag || is_echo && !is_ambiguous {
            return Some(Form::Nil);
        }
        if is_token {
            let path = &column.path;
            let advice = self.columns.advise_with(
                Cause::ResultOfAcquire,
                Role::Ok,
                path,
                Detail::OpenValues,
            );
            self.warn(&format!(
                "a positive number that `{}` returns in `{path}` is taken for a grant. If it is \
                 a status, name the values that mean a grant, as in {advice}. If it is the \
                 fencing token of a mutex, `--object fenced-mutex` checks it.",
                self.function
            ));
            return Some(Form::Nil);
        }
        let is_new_value = self.function == "cas" && self.row.get(Role::To) == Some(result);
        if is_new_value && !is_declared && truth(result).is_none() {
            return self.unknown(
                "a `cas` returns its new value, which it may have written or only found, so its \
                 outcome is treated as unknown. Record whether it succeeded in a field `ok`.",
            );
        }
        self.statuses.doubt(cell, self.row.line, true);
        self.statuses.unclear.take(cell, Cue::of(result));
        None
    }

    /// The outcome of a write that has a result. That may be a status, or the previous value.
    fn of_write(&mut self, result: &Form, is_echo: bool, place: usize) -> Option<Form> {
        let says_more =
            !field_names::is_empty(result) && !is_echo && self.status == Status::Unstated;
        let Some(cell) = self.row.cell(Role::Result).filter(|_| says_more) else {
            return Some(Form::Nil);
        };
        if self.columns.all[cell.column].has_declared_ok
            && self.statuses.is_in_scope(cell.column, Class::Writes)
        {
            self.statuses.doubt(cell, self.row.line, true);
            return None;
        }
        let is_zero = field_names::is_zero(result);
        if !is_zero {
            self.statuses.unclear.take(cell, Cue::of(result));
        }
        self.unconfirmed.take_other_result(place, cell.column, is_zero);
        Some(Form::Nil)
    }

    /// The fields of the record's `Output`, if that is an object without a field for the result.
    fn envelope(&self) -> Option<Vec<(Form, Form)>> {
        let cell = self.row.cell(Role::Result)?;
        let is_named = self.columns.fields.named(Role::Result).is_some();
        let is_outermost = self.columns.all[cell.column].parent.is_none();
        (!is_named && is_outermost).then(|| cell.value.entries())?
    }

    fn warn(&mut self, warning: &str) {
        self.notes.warn(warning, self.row.line);
    }

    fn unknown(&mut self, warning: &str) -> Option<Form> {
        self.warn(warning);
        None
    }
}
