//! The function and the argument of a record.

use super::advice::{Notes, lacks, unreadable};
use super::columns::{Cell, Columns, Row};
use super::roles::Role;
use crate::edn::Form;
use crate::field_names::{OBSERVING, is_empty};
use crate::operations::{Operations, Values};

/// The functions that mean nothing without a value.
const NEED_A_VALUE: [&str; 9] =
    ["put", "write", "append", "enqueue", "push", "insert", "transfer", "remove", "contains"];

/// The further commands of memcached that store a value.
const STORE_A_TEXT: [&str; 4] = ["set", "add", "replace", "prepend"];

/// Whether a function of an object with these values means nothing without one.
fn needs_value(function: &str, values: Values) -> bool {
    NEED_A_VALUE.contains(&function)
        || values.needs_element(function)
        || values == Values::Texts && STORE_A_TEXT.contains(&function)
}

/// Whether a function takes no value, whatever a record has as its input.
pub(super) fn takes_no_value(function: &str) -> bool {
    function == "delete" || OBSERVING.contains(&function)
}

/// The function of a record. The case of its letters does not matter.
pub(super) fn function(
    columns: &Columns<'_>,
    row: &Row,
    operations: &Operations,
) -> Result<String, String> {
    let of_code = |code: Option<usize>| {
        let names = columns.fields.named(Role::Function).map(|mapping| &mapping.details);
        let taken = "name the functions in their order, as in `--fields f=Input.Op:get/put/append`";
        let name = code.and_then(|code| names?.get(code).cloned());
        name.ok_or_else(|| format!("the function is a number that has no name: {taken}"))
    };
    let name = match row.get(Role::Function) {
        None => return Err(lacks(Role::Function, "a function", columns, row)),
        Some(Form::String(name)) => name.trim().to_lowercase(),
        Some(Form::Boolean(truth)) => of_code(Some(usize::from(*truth)))?,
        Some(Form::Integer(code)) => of_code(usize::try_from(*code).ok())?,
        Some(_) => {
            let forms = "the name or the number of an operation";
            return Err(unreadable(Role::Function, "a function", forms, columns, row));
        }
    };
    let renamed = operations.renamed.iter().find(|(old, _)| old.eq_ignore_ascii_case(&name));
    Ok(renamed.map_or(name, |(_, new)| new.clone()))
}

/// The argument of a record. Only an explicit `null` writes `nil`.
pub(super) fn argument(
    function: &str,
    values: Values,
    columns: &Columns<'_>,
    row: &Row,
    notes: &mut Notes,
) -> Result<Form, String> {
    let find = |role| {
        // The column of an argument may also be that of the results.
        let is_given =
            |cell: &&Cell| role == Role::From || !row.empty_columns.contains(&cell.column);
        row.cell(role).filter(is_given).map(|cell| cell.value.clone())
    };
    let need = |role, what: &str| {
        find(role)
            .ok_or_else(|| lacks(role, &format!("the {what} of its {function}"), columns, row))
    };
    match (function, row.get(Role::Value)) {
        ("cas", Some(pair @ Form::Vector(_))) => Ok(pair.clone()),
        ("cas", _) => {
            let is_named = row.others().any(|it| columns.all[it.column].hint == Some(Role::From));
            let from = match find(Role::From) {
                Some(from) => from,
                None if !is_named => {
                    let warning = "a `cas` has no `from`, so it is taken to expect nil. \
                                   `--fields from=NAME` names the field.";
                    notes.warn(warning, row.line);
                    Form::Nil
                }
                None => need(Role::From, "expected value")?,
            };
            Ok(Form::Vector(vec![from, need(Role::To, "new value")?]))
        }
        _ if takes_no_value(function) => Ok(Form::Nil),
        (_, None) if needs_value(function, values) => need(Role::Value, "argument"),
        ("add", None) if values == Values::Amounts => {
            let is_amount = |cell: &Cell| {
                columns.all[cell.column].hint == Some(Role::Value) && !is_empty(&cell.value)
            };
            if row.others().any(is_amount) {
                return Err(lacks(Role::Value, "the argument of its add", columns, row));
            }
            if row.empty_columns.iter().any(|column| columns.all[*column].can_have(Role::Value)) {
                notes.warn("an `add` has an empty `value`, so it is taken to add 1.", row.line);
            }
            Ok(Form::Nil)
        }
        (_, value) => Ok(value.cloned().unwrap_or(Form::Nil)),
    }
}
