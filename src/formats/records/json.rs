//! Records in JSON: one object for each call.

use std::io::BufRead;

use serde::Deserializer;

use super::columns::{Cell, Column, Columns, Row, RowSink};
use super::fields::Fields;
use super::json_cells::Object;
use super::roles::Role;
use crate::json_objects::{not_parsed, objects, restore_rounded};
use crate::processes;
use crate::text::{Fault, faulty};
use crate::watch::is_transaction;

/// Passes each record of a text to `sink`.
pub(super) fn rows(
    text: &mut dyn BufRead,
    columns: &mut Columns<'_>,
    sink: RowSink<'_>,
) -> Result<(), Fault> {
    let mut row = Row::default();
    objects(text, &mut |line, text| {
        row.line = line;
        row.cells.clear();
        let parsed = serde_json::Deserializer::from_str(text).deserialize_map(Object {
            columns,
            cells: &mut row.cells,
            parent: None,
        });
        parsed.map_err(|error| not_parsed(line, "record", &error))?;
        for Cell { column, value } in &mut row.cells {
            let column = &columns.all[*column];
            if column.can_have(Role::Call) || column.can_have(Role::Return) {
                restore_rounded(value, text);
            }
        }
        columns.assign_roles(&mut row);
        sink(columns, &mut row)
    })
}

/// Whether JSON begins with a record, and not with an event.
pub(crate) fn begins_with_record(text: &mut dyn BufRead) -> bool {
    let mut is_record = false;
    let _ = rows(text, &mut Columns::new(&Fields::default()), &mut |columns, row| {
        let field = |name| row.cells.iter().find(|cell| columns.all[cell.column].path == name);
        let kind = field("type").map(|cell| cell.value.name());
        let suggests_record = |cell: &Cell| match columns.all[cell.column].hint {
            Some(Role::Call | Role::Return | Role::Duration) => true,
            hint => hint == Some(Role::Function) && field("type").is_none(),
        };
        let has_time = row.cell(Role::Call).is_some();
        is_record = match kind.as_deref() {
            Some("invoke") => false,
            Some("ok" | "fail" | "info") => is_whole_call(columns, row),
            _ => has_time || row.cells.iter().any(suggests_record),
        };
        Err(faulty(row.line, "the first is enough"))
    });
    is_record
}

/// Whether an object with fields of these paths names its function, or is an event that needs none.
fn has_function(paths: &[String], fields: &Fields) -> bool {
    let has = |name: &&str| paths.iter().any(|path| path == name);
    ["type", "value"].iter().all(has)
        || columns_of(paths, fields).iter().any(|column| column.can_have(Role::Function))
}

/// Whether an object with fields of these paths is an event or a record. A function is not enough,
/// because `f` may also be the number of faults in a run.
pub(crate) fn is_call(paths: &[String], fields: &Fields) -> bool {
    let is_of_call = |column: &Column| {
        ["time", "type"].contains(&&*column.path)
            || [Role::Process, Role::Call, Role::Return].iter().any(|role| column.can_have(*role))
    };
    has_function(paths, fields) && columns_of(paths, fields).iter().any(is_of_call)
}

/// Whether fields with these names suggest an event or a record.
pub(crate) fn suggest_call(names: &[String], fields: &Fields) -> bool {
    let columns = columns_of(names, fields);
    let suggests = |role| columns.iter().any(|column| column.likely_role() == Some(role));
    let is_named = columns.iter().any(|column| column.has_named_part);
    let roles = [Role::Process, Role::Function, Role::Key, Role::Value, Role::Result];
    let is_timed = suggests(Role::Call) && roles.into_iter().any(suggests);
    is_named || is_timed || has_function(names, fields)
}

fn columns_of(names: &[String], fields: &Fields) -> Vec<Column> {
    let mut columns = Columns::new(fields);
    for name in names {
        columns.find(None, name);
    }
    columns.all
}

/// Whether an object with the `type` of a response is a record: a client's call with its start.
/// Only a fault or a transaction can begin a history of events without an invocation.
fn is_whole_call(columns: &Columns<'_>, row: &Row) -> bool {
    let find = |role| {
        let is_hinted = |cell: &&Cell| columns.all[cell.column].hint == Some(role);
        row.cell(role).or_else(|| row.cells.iter().find(is_hinted)).map(|cell| cell.value.name())
    };
    find(Role::Call).is_some()
        && find(Role::Function).is_some_and(|name| name != "txn" && !processes::is_fault(&name))
        && !find(Role::Process).is_some_and(|name| processes::is_nemesis(&name))
        && !row.get(Role::Value).is_some_and(is_transaction)
}
