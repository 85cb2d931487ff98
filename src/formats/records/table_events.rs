//! Tables with one row for each event, whose columns are the fields of JSON Lines.

use std::io::BufRead;

use clojure_reader::edn::Edn;
use seedbed_support::markup::shortened;

use super::columns::{Cell, Columns, Row};
use super::decimals::Decimals;
use super::fields::Fields;
use super::interval::{omits_digits, on_omitted_digits};
use super::roles::Role;
use super::table::Table;
use crate::edn::{Form, emit_str};
use crate::event::Event;
use crate::field_names;
use crate::fractions::{self, Precision};
use crate::json_lines::{AsEdn, Line, Type, as_json, emit_parsed};
use crate::other_fields::{OtherField, Undefined};
use crate::text::{Fault, faulty};
use crate::watch::Watch;

/// Passes the event of each row to `sink`. Returns notes and warnings for the user.
pub(crate) fn events_of_table(
    table: Table,
    text: &mut dyn BufRead,
    watch: &mut Watch,
    sink: &mut dyn FnMut(Event) -> Result<(), Fault>,
) -> Result<Vec<String>, Fault> {
    let fields = Fields::default();
    let mut columns = Columns::new(&fields);
    // Arguments and results share a column, so a program that adds `.0` adds it to both.
    columns.decimals = Decimals::new(watch.operations.values, true);
    let mut abbreviated = None;
    table.rows(text, &mut columns, &mut |columns, row| {
        let time = time_column(columns);
        let is_time = |cell: &&Cell| time == Some(cell.column);
        if row.cells.iter().find(is_time).is_some_and(|cell| omits_digits(&cell.value)) {
            abbreviated.get_or_insert(row.line);
        }
        let (fields, other) =
            fields_of(row, table, time, columns).map_err(|why| faulty(row.line, why))?;
        emit_parsed(row.line, fields, other, watch, sink)
    })?;
    let notes = columns.remarks.notes().chain(columns.decimals.warnings());
    Ok(notes.chain(abbreviated.map(on_omitted_digits)).collect())
}

fn time_column(columns: &Columns<'_>) -> Option<usize> {
    let named = |name| columns.all.iter().position(|column| column.path.eq_ignore_ascii_case(name));
    ["time", "timestamp", "ts"].into_iter().find_map(named)
}

fn fields_of<'a>(
    row: &Row,
    table: Table,
    time_column: Option<usize>,
    columns: &'a Columns<'_>,
) -> Result<(Line<AsEdn>, Undefined<'a>), String> {
    let (mut line, mut other) = (Line::default(), Undefined::default());
    // A column with the name of a role outranks an alias such as `client`.
    let [process, function, key, argument] =
        [Role::Process, Role::Function, Role::Key, Role::Value].map(|role| {
            let exact = columns.all.iter().position(|it| it.path.eq_ignore_ascii_case(role.name()));
            exact.or(row.cell(role).map(|cell| cell.column))
        });
    for Cell { column, value } in
        row.cells.iter().filter(|cell| !row.empty_columns.contains(&cell.column))
    {
        let path = &columns.all[*column].path;
        let copy = || Some(AsEdn(value.clone()));
        let word = || value.name().trim_start_matches(':').to_lowercase();
        let wrong = |what: &str| {
            format!("`{path}` is {}, which is not {what}", shortened(&emit_str(value), 60))
        };
        match path.to_ascii_lowercase().as_str() {
            // The columns of a single table are numbered by their positions.
            _ if table.type_position == Some(*column) => {
                line.r#type = Some(kind(&word()).ok_or_else(|| wrong("invoke, ok, fail or info"))?);
            }
            _ if process == Some(*column) => line.process = copy(),
            _ if function == Some(*column) => line.f = Some(word()),
            _ if key == Some(*column) => line.key = copy(),
            _ if argument == Some(*column) => line.value = copy(),
            _ if time_column == Some(*column) => line.time = Some(AsEdn(time(value, table))),
            "index" => line.index = copy(),
            "node" => line.node = copy(),
            "session" => line.session = Some(word().parse().map_err(|_| wrong("a number"))?),
            "sync" => {
                let label = serde_json::from_str(&as_json(value).to_string());
                line.sync = label.map_err(|_| wrong("an object with kind, object and grant"))?;
            }
            "final" | "final_" => line.is_final = field_names::truth(value).map(Form::Boolean),
            _ => {
                other.names.push(path.into());
                if field_names::may_matter_in_event(path) {
                    other.fields.push(OtherField { name: path.clone(), value: value.clone() });
                }
            }
        }
    }
    other.is_value_absent = line.value.is_none();
    Ok((line, other))
}

fn kind(name: &str) -> Option<Type> {
    match name {
        "invoke" => Some(Type::Invoke),
        "ok" => Some(Type::Ok),
        "fail" => Some(Type::Fail),
        "info" => Some(Type::Info),
        _ => None,
    }
}

/// A time with an exponent or a decimal comma as a number, and any other as it is.
fn time(cell: &Form, table: Table) -> Form {
    let Form::String(text) = cell else { return cell.clone() };
    let text = table.with_decimal_point(text);
    if fractions::in_parts(&text, 1).is_none() || fractions::precision(&text) == Precision::Lost {
        cell.clone()
    } else if text.contains('.') {
        Form::Other(Edn::symbol(text))
    } else {
        serde_json::from_str(&text).map_or_else(|_| cell.clone(), |AsEdn(number)| number)
    }
}
