//! What the flags, statuses and errors of a record say about its call.
//!
//! A status is a success only if it is known to be one. Any other status makes the outcome unknown,
//! which contradicts nothing, and a warning says how to declare its meaning. If the status may
//! stand for a result, no model holds without that declaration.

use std::collections::{BTreeMap, BTreeSet};

use super::columns::{Cell, Column, Columns, Row};
use super::fields::{is_same, plain};
use super::proposals::{Cause, Detail};
use super::roles::Role;
use super::scope::{Class, Exemption, Scopes};
use super::status_words::{is_null, says_found};
use super::unclear::{self, UnclearStatuses};
use crate::cues::Cue;
use crate::edn::Form;
use crate::field_names::{self, Meaning, Purpose, SILENT, truth};

/// What a record says about the end of its call. Of several statements, the greatest counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    Unstated,
    Succeeded,
    Refused,
    Missing,
    Unknown,
}

/// The values of a column that were not understood.
#[derive(Default)]
struct Doubt {
    first_line: usize,
    /// Some of the values. It is empty if they are errors.
    values: BTreeSet<String>,
    /// Whether the column was a result, which other calls may use for something else.
    is_result: bool,
}

/// The most values of a column that a warning lists.
const MOST_VALUES: usize = 12;

/// Reads the statuses of a history's records.
#[derive(Default)]
pub(super) struct Statuses {
    doubts: BTreeMap<usize, Doubt>,
    /// The columns of the last record that would have made its outcome unknown, had `--fields` not
    /// named another field for that.
    pub overruled: Vec<usize>,
    /// Whether the last record is an update whose result only stands for the absence of a value.
    pub has_void_result: bool,
    pub scopes: Scopes,
    pub exemptions: Vec<Exemption>,
    pub unclear: UnclearStatuses,
}

impl Statuses {
    /// Whether the role `ok` of a column, if it has that role, is about a class of calls.
    pub fn is_in_scope(&self, column: usize, class: Class) -> bool {
        !self.exemptions.contains(&Exemption { column, class })
    }

    /// The role that `--fields` gives to the value of a cell, if that applies to this call.
    fn declared(
        &mut self,
        column: &Column,
        cell: &Cell,
        row: &Row,
        function: &str,
    ) -> Option<Role> {
        let is_result = row.has(Role::Result, cell.column);
        let mut listed = column
            .declared
            .iter()
            .filter(|(_, value)| is_same(value, &cell.value.name()))
            .map(|(role, _)| *role);
        listed.find(|role| match (role, Class::of(function)) {
            // What a read returns may equal what means success or refusal for an update.
            (Role::Ok | Role::Refused, Class::Reads) if is_result => false,
            (Role::Ok, class) => self.is_in_scope(cell.column, class),
            (Role::Missing, Class::Writes | Class::Attempts) if is_result => {
                self.has_void_result = !fails_if_missing(function, &cell.value, row);
                !self.has_void_result
            }
            _ => true,
        })
    }

    /// What the fields other than the result say about a call of this function. `of_read` is the
    /// column for results in which a read has its status.
    pub fn read(
        &mut self,
        columns: &mut Columns<'_>,
        row: &Row,
        function: &str,
        of_read: Option<usize>,
    ) -> Status {
        let class = Class::of(function);
        let observes = class == Class::Reads;
        let mut status = Status::Unstated;
        self.overruled.clear();
        self.has_void_result = false;
        for cell in &row.cells {
            let column = &columns.all[cell.column];
            if !column.may_state_outcome() && of_read != Some(cell.column)
                || field_names::is_empty(&cell.value)
            {
                continue;
            }
            let has = |role| row.has(role, cell.column);
            let is_data = observes && has(Role::Result);
            let is_in_scope = self.is_in_scope(cell.column, class);
            let declared = self.declared(column, cell, row, function);
            let is_missing = || observes && field_names::says_missing(&cell.value);
            let is_set = || truth(&cell.value).unwrap_or_else(|| field_names::is_set(&cell.value));
            if column.has_declared_ok && !is_data {
                self.scopes.take(column, cell, class, declared);
            }
            let said = match declared {
                Some(Role::Ok) => Status::Succeeded,
                Some(Role::Refused) => Status::Refused,
                Some(Role::Missing) => Status::Missing,
                Some(_) => Status::Unknown,
                None if has(Role::Unknown) && is_missing() => Status::Missing,
                None if has(Role::Unknown) && is_set() => Status::Unknown,
                None if has(Role::Exists) && observes => match truth(&cell.value) {
                    Some(true) => Status::Unstated,
                    Some(false) => Status::Missing,
                    None => self.doubt(cell, row.line, false),
                },
                None if of_read == Some(cell.column) => self.of_status(cell, row.line, observes),
                // A declaration about the results of updates must not make this read unknown.
                None if observes && column.is_displaced_result && says_found(&cell.value) => {
                    continue;
                }
                None if !is_in_scope && reports_failure(cell, row) => {
                    self.doubt(cell, row.line, false)
                }
                None if !is_in_scope => continue,
                None if has(Role::Ok) && !is_data => match truth(&cell.value) {
                    Some(true) => Status::Succeeded,
                    Some(false) => Status::Refused,
                    None => self.of_status(cell, row.line, observes),
                },
                None if column.purpose.is_none() && column.declared.is_empty() => continue,
                None if columns.is_input(cell.column, row) => continue,
                None if !row.others().any(|other| other.column == cell.column) => continue,
                None => match self.of_other(columns, cell, row.line, observes) {
                    Some(said) => said,
                    None => continue,
                },
            };
            let said = self.weigh(column, (cell, row), class, (said, declared));
            note_use(&mut columns.all[cell.column], &cell.value, said, class);
            status = status.max(said);
        }
        status
    }

    /// Notes whether a cell may hide a result, given what it has `said` and the role that is
    /// `declared` for its value. Returns what the cell says in the light of its row.
    fn weigh(
        &mut self,
        column: &Column,
        (cell, row): (&Cell, &Row),
        class: Class,
        (mut said, declared): (Status, Option<Role>),
    ) -> Status {
        if said == Status::Missing && declared.is_none() && is_miss_beside_value(cell, row) {
            said = self.doubt(cell, row.line, false);
        }
        let is_doubted = said == Status::Unknown
            || said == Status::Refused && class == Class::Reads
            || self.overruled.contains(&cell.column);
        if is_doubted && declared.is_some() {
            self.unclear.take(cell, Cue::Declared);
        } else if is_doubted {
            self.unclear.take(cell, unclear::cue_of(column, cell, row, class));
        } else if said == Status::Missing && !row.has(Role::Exists, cell.column) {
            self.unclear.has_missing_key = true;
        }
        said
    }

    /// What a field without a role says, if it is about the outcome.
    fn of_other(
        &mut self,
        columns: &Columns<'_>,
        cell: &Cell,
        line: usize,
        observes: bool,
    ) -> Option<Status> {
        let column = &columns.all[cell.column];
        let is_error =
            |purpose| field_names::meaning_of(purpose, &cell.value) == Some(Meaning::Error);
        let said = match column.purpose {
            _ if column.is_nested && cell.value.is_map() => return None,
            Some(purpose @ (Purpose::Error | Purpose::Failure | Purpose::Kind)) => {
                if !is_error(purpose) {
                    let denies = purpose == Purpose::Error || truth(&cell.value) == Some(false);
                    return denies.then_some(Status::Unstated);
                } else if observes && field_names::says_missing(&cell.value) {
                    return Some(Status::Missing);
                }
                // A field such as `type` is set in every record, so the advice names its values.
                if purpose == Purpose::Kind {
                    self.doubt(cell, line, false);
                }
                self.doubts
                    .entry(cell.column)
                    .or_insert(Doubt { first_line: line, ..Doubt::default() });
                Status::Unknown
            }
            Some(Purpose::Success) if truth(&cell.value) == Some(true) => Status::Succeeded,
            Some(Purpose::Success | Purpose::Status) => self.of_status(cell, line, observes),
            _ if column.declared.is_empty() => return None,
            _ => self.of_status(cell, line, observes),
        };
        if said == Status::Unknown && is_overruled(columns, cell.column) {
            self.overruled.push(cell.column);
            return Some(Status::Unstated);
        }
        Some(said)
    }

    fn of_status(&mut self, cell: &Cell, line: usize, observes: bool) -> Status {
        if field_names::says_success(&cell.value) {
            Status::Succeeded
        } else if observes && field_names::says_missing(&cell.value) {
            Status::Missing
        } else if observes && says_found(&cell.value) && Cue::of(&cell.value) == Cue::Unclear {
            Status::Succeeded
        } else {
            self.doubt(cell, line, false)
        }
    }

    /// Remembers a value that is not understood, for a warning.
    pub fn doubt(&mut self, cell: &Cell, first_line: usize, is_result: bool) -> Status {
        let new = Doubt { first_line, is_result, ..Doubt::default() };
        let values = &mut self.doubts.entry(cell.column).or_insert(new).values;
        if values.len() <= MOST_VALUES {
            values.insert(plain(&cell.value.name()));
        }
        Status::Unknown
    }

    /// One warning for each column with errors, or with values that were not understood.
    pub fn warnings(&self, columns: &Columns<'_>) -> Vec<String> {
        let warning = |(column, doubt): (&usize, &Doubt)| {
            let path = &columns.all[*column].path;
            let values = Vec::from_iter(doubt.values.iter().take(MOST_VALUES).map(String::as_str));
            let what = if values.is_empty() { "an error".to_owned() } else { values.join(" or ") };
            let found =
                format!("records have {what} in `{path}`, first on line {}", doubt.first_line);
            if is_overruled(columns, *column) {
                let why = "`--fields` names another field for `unknown`";
                return format!("Warning: {found}. That is ignored, because {why}.");
            }
            let advice = self.advice(columns, *column, doubt);
            format!("Warning: {found}, so their outcome is treated as unknown. {advice}")
        };
        self.doubts.iter().map(warning).collect()
    }

    fn advice(&self, columns: &Columns<'_>, column: usize, doubt: &Doubt) -> String {
        let path = &columns.all[column].path;
        let option = |role, detail| columns.advise_with(Cause::Status, role, path, detail);
        let values = Vec::from_iter(doubt.values.iter().map(String::as_str));
        let is_flag = |value: &&str| truth(&Form::String((*value).to_owned())).is_some();
        let is_success = doubt.is_result || columns.all[column].purpose == Some(Purpose::Success);
        let Some(first) = values.first() else {
            let is_lost =
                |other: &usize| *other != column && can_be_overruled(&columns.all[*other]);
            let effect = if self.doubts.keys().any(is_lost) {
                "lets only this field mark unknown outcomes"
            } else {
                "does the same without this warning"
            };
            return format!("{} {effect}.", columns.advise(Cause::Error, Role::Unknown, path));
        };
        if is_success && values.iter().all(is_flag) {
            let meaning = "true or 1 means that the call succeeded, and false or 0 that it did not";
            return format!("If {meaning}, use {}.", columns.advise(Cause::Flag, Role::Ok, path));
        }
        let declaring = |role, likely: &[&str]| {
            // Of several values, an arbitrary one may mean the opposite.
            let only = (values.len() == 1).then_some(first);
            match values.iter().find(|value| likely.contains(value)).or(only) {
                Some(value) => option(role, Detail::Values(vec![(*value).to_owned()])),
                None => option(role, Detail::OpenValues),
            }
        };
        let mut advice = format!(
            "Use {} if that value means a missing key, {} for a refused attempt, or {} for a \
             success.",
            declaring(Role::Missing, &["404"]),
            declaring(Role::Refused, &["409", "412"]),
            declaring(Role::Ok, &["0"]),
        );
        if !doubt.is_result && values.len() <= MOST_VALUES {
            let same =
                option(Role::Unknown, Detail::Values(doubt.values.iter().cloned().collect()));
            advice += &format!(" {same} does the same as now without this warning.");
        }
        advice
    }
}

/// Whether a read reports a miss of a cache beside a value, which the cache may have fetched.
fn is_miss_beside_value(cell: &Cell, row: &Row) -> bool {
    let is_value = |other: &Cell| {
        other.column != cell.column
            && matches!(other.value, Form::String(_) | Form::Integer(_))
            && !field_names::is_zero(&other.value)
            && !is_null(&other.value)
    };
    field_names::letters(&cell.value.name()).ends_with("miss")
        && [Role::Result, Role::Value].into_iter().filter_map(|role| row.cell(role)).any(is_value)
}

/// Whether a cell reports a failure, and does not only repeat the argument or the result.
fn reports_failure(cell: &Cell, row: &Row) -> bool {
    field_names::says_unknown_outcome(&cell.value)
        && [Role::Value, Role::Result].iter().all(|role| row.get(*role) != Some(&cell.value))
}

/// Whether an update has failed if its result is one that means a missing key for a read. A put
/// needs no key: its `None` is the previous value, or only says that it returns nothing.
fn fails_if_missing(function: &str, result: &Form, row: &Row) -> bool {
    if function == "cas" {
        let expects_value = row.get(Role::From).is_some_and(|from| from != result);
        let is_pair = matches!(row.get(Role::Value), Some(Form::Vector(_)));
        return !is_null(result) || (expects_value || is_pair) && row.get(Role::Ok).is_none();
    }
    !is_null(result) && !SILENT.contains(&function) && !["set", "add"].contains(&function)
}

/// Notes that a value in a column has `said` how a call of a class ended.
fn note_use(column: &mut Column, value: &Form, said: Status, class: Class) {
    column.is_used = true;
    let is_status = column.purpose == Some(Purpose::Status);
    let is_http = is_status && matches!(value, Form::Integer(100..600));
    if !column.states_all_outcomes && (said == Status::Succeeded || is_http) {
        column.states_outcomes = true;
        column.states_all_outcomes = is_status || class != Class::Attempts;
    }
}

/// Whether the errors in a column don't count, because only another one marks unknown outcomes.
fn is_overruled(columns: &Columns<'_>, column: usize) -> bool {
    columns.fields.named(Role::Unknown).is_some() && can_be_overruled(&columns.all[column])
}

/// A column that states successes always counts, because its other values can't be successes too.
fn can_be_overruled(column: &Column) -> bool {
    !column.states_outcomes
        && !column.is_displaced_result
        && column.declared.is_empty()
        && ![Role::Ok, Role::Exists, Role::Result].into_iter().any(|role| column.can_have(role))
}
