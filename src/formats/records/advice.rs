//! What the user is told about fields that are absent or have no role.

use std::collections::BTreeMap;

use seedbed_support::markup::shortened;

use super::columns::{Column, Columns, Row};
use super::proposals::{Cause, Detail, Proposal};
use super::roles::Role;
use crate::edn::emit_str;
use crate::field_names::{self, MOST_NAMED};

pub(super) const VALUE_IS_RESULT: &str =
    "Reads have no `result`, so their `value` is used as the result.";

/// Warnings and notes, each with the first line that caused it.
#[derive(Default)]
pub(super) struct Notes(BTreeMap<String, usize>);

impl Notes {
    pub fn add(&mut self, note: &str, line: usize) {
        if !self.0.contains_key(note) {
            self.0.insert(note.to_owned(), line);
        }
    }

    pub fn warn(&mut self, warning: &str, line: usize) {
        self.add(&format!("Warning: {warning}"), line);
    }

    pub fn texts(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(note, line)| format!("{note} The first is on line {line}."))
    }
}

/// Why a record is refused whose field for a role is absent, or is not `what` in a known form.
pub(super) fn unreadable(
    role: Role,
    what: &str,
    forms: &str,
    columns: &Columns<'_>,
    row: &Row,
) -> String {
    let Some(cell) = row.cell(role) else { return lacks(role, what, columns, row) };
    let (path, value) = (&columns.all[cell.column].path, emit_str(&cell.value));
    let reason =
        format!("`{path}` is {}, which is not {what}: write {forms}", shortened(&value, 60));
    let mut others = row.others().map(|cell| &columns.all[cell.column]);
    match others.find(|column| column.hint == Some(role)) {
        Some(other) => {
            let advice = columns.advise(Cause::UnreadableField, role, &other.path);
            format!("{reason}. If `{}` is the `{}`, use {advice}", other.path, role.name())
        }
        None => reason,
    }
}

/// Why a record is refused that lacks `what` for a role, and which option may supply it.
pub(super) fn lacks(role: Role, what: &str, columns: &Columns<'_>, row: &Row) -> String {
    let name = role.name();
    let lack = format!("the record has no field for `{name}` that is {what}");
    let others = row.others().map(|cell| &columns.all[cell.column]);
    let others = Vec::from_iter(others.filter(|column| column.first_line.is_some()));
    // If there is a column for values, this record's cell is only empty.
    let may_be_argument = |column: &Column, role: Role| {
        matches!(role, Role::Value | Role::From | Role::To)
            && column.purpose.is_none()
            && !(role == Role::Value && columns.all.iter().any(|it| it.can_have(role)))
    };
    let suggested = |role: Role| {
        let is_open = row.cell(role).is_none() && columns.fields.named(role).is_none();
        let column = match others[..] {
            [only] if may_be_argument(only, role) => Some(only),
            _ => others.iter().copied().find(|column| column.hint == Some(role)),
        };
        let path = column.filter(|_| is_open)?.path.clone();
        Some(Proposal { role, path, detail: Detail::None })
    };
    let Some(own) = suggested(role) else {
        let mut empty = row.empty_columns.iter().map(|column| &columns.all[*column]);
        if let Some(column) = empty.find(|column| column.can_have(role)) {
            let or_null = if columns.remarks.null.is_some() { " or NULL" } else { "" };
            return format!("{lack}: its cell in `{}` is empty{or_null}", column.path);
        }
        return lacks_among(&lack, role, &others);
    };
    let hinted = others.iter().find(|column| column.hint == Some(role));
    if let Some((column, other)) = hinted.and_then(|it| Some((it, columns.displaced_by(it, role)?)))
    {
        let (from, to) = (&column.path, &other.path);
        return format!("{lack}: if `{from}` has it, move it into `{to}`, as in other records");
    }
    let needed = [Role::Process, Role::Function, Role::Call, Role::Return];
    let mut mappings = vec![own];
    if needed.contains(&role) {
        mappings = needed.into_iter().filter_map(suggested).collect();
        let has_end = row.cell(Role::Return).is_some() || suggested(Role::Return).is_some();
        mappings.extend(suggested(Role::Duration).filter(|_| !has_end));
    }
    let advice = columns.advise_all(Cause::AbsentField, mappings);
    format!("{lack}: if the names mean that, use {advice}")
}

/// Completes the description of a `lack` for which none of the `unused` columns is a likely remedy.
pub(super) fn lacks_among(lack: &str, role: Role, unused: &[&Column]) -> String {
    let paths = unused.iter().take(MOST_NAMED).map(|column| format!("`{}`", column.path));
    let paths = Vec::from_iter(paths).join(", ");
    let heading = if paths.is_empty() { "" } else { ". These fields have no role: " };
    format!("{lack}: name it with `--fields {}=NAME`{heading}{paths}", role.name())
}

/// One note for each field that had no role in any record.
pub(super) fn on_unused_fields(columns: &Columns<'_>) -> Vec<String> {
    let has_return = columns.all.iter().any(|it| it.is_used && it.can_have(Role::Return));
    let note = |column: &Column| {
        let line = column.first_line.filter(|_| !column.is_used)?;
        let path = shortened(&column.path, 200);
        let ignored = format!("field `{path}` has no role and is ignored, first on line {line}");
        Some(match column.suggestion.filter(|role| *role != Role::Duration || !has_return) {
            Some(role) => {
                let remedy = match columns.displaced_by(column, role) {
                    Some(other) => format!("move it into `{}`, as in other records", other.path),
                    None => format!("use {}", columns.advise(Cause::UnusedField, role, &path)),
                };
                format!("Warning: the {ignored}. If it is the `{}`, {remedy}.", role.name())
            }
            None => {
                let option = columns.fields.extended(&format!("ROLE={path}"));
                format!("The {ignored}. {option} gives it a role.")
            }
        })
    };
    let mut all = columns.all.iter().filter_map(note);
    let mut notes = Vec::from_iter(all.by_ref().take(MOST_NAMED));
    notes.extend(field_names::on_further_fields(all.count()));
    notes
}
