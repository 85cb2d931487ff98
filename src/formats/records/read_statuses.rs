//! Reads whose `result` is a status such as `OK`, and whose value is in another field.

use super::advice::Notes;
use super::columns::{Cell, Columns, Row};
use super::order::{Record, is_written};
use super::proposals::Cause;
use super::roles::Role;
use super::status_words::{is_null, says_found};
use crate::edn::Form;
use crate::field_names::{is_empty, is_zero, says_failure, says_missing, says_success};

/// More distinct results than these are no statuses.
const MOST_STATUSES: usize = 8;

/// A result that stands beside this many distinct values is a status, even if it is also written.
const MANY_VALUES: usize = 3;

/// The first read whose two fields differ.
#[derive(Clone, Copy)]
struct Difference {
    result_column: usize,
    value_column: usize,
    line: usize,
}

/// What the reads with both a result and a value have shown.
#[derive(Default)]
pub(super) struct ReadStatuses {
    /// The column in which an earlier reading has found statuses.
    known: Option<usize>,
    first: Option<Difference>,
    /// The first distinct results and values.
    results: Vec<Form>,
    values: Vec<Form>,
}

fn is_filled(cell: &&Cell) -> bool {
    !is_empty(&cell.value) && !cell.value.is_map()
}

/// The cell that has the value of a read if the column `status` does not.
fn value_beside<'a>(status: usize, columns: &Columns<'_>, row: &'a Row) -> Option<&'a Cell> {
    let is_output = |cell: &&Cell| {
        cell.column != status && columns.all[cell.column].can_have(Role::Result) && is_filled(cell)
    };
    let value = row.cell(Role::Value).filter(|cell| !columns.is_input(cell.column, row));
    row.cell(Role::Result).into_iter().chain(row.others()).find(is_output).or(value)
}

impl ReadStatuses {
    pub fn new(known: Option<usize>) -> Self {
        ReadStatuses { known, ..ReadStatuses::default() }
    }

    /// Gives the role `result` to the value of a read. Returns the column of its status, if that is
    /// one for results.
    pub fn take(&mut self, columns: &mut Columns<'_>, row: &mut Row) -> Option<usize> {
        if columns.fields.named(Role::Result).is_some() {
            let has_failed = |cell: &&Cell| {
                columns.all[cell.column].is_displaced_result && says_failure(&cell.value)
            };
            return row.cells.iter().find(has_failed).map(|cell| cell.column);
        }
        let Some(status) = self.known else {
            self.compare(columns, row);
            return None;
        };
        let value = value_beside(status, columns, row).map(|cell| cell.column);
        value.into_iter().for_each(|column| columns.all[column].is_used = true);
        row.reassign(Role::Result, value);
        Some(status)
    }

    fn compare(&mut self, columns: &Columns<'_>, row: &Row) {
        let is_status = |cell: &&Cell| {
            columns.all[cell.column].can_have(Role::Result) && says_success(&cell.value)
        };
        let result = row.others().find(is_status).or(row.cell(Role::Result));
        let Some(result) = result.filter(is_filled) else { return };
        let value = value_beside(result.column, columns, row);
        let Some(value) = value.filter(|cell| !is_zero(&cell.value) && !is_null(&cell.value))
        else {
            return;
        };
        if result.value != value.value {
            let (result_column, value_column) = (result.column, value.column);
            self.first.get_or_insert(Difference { result_column, value_column, line: row.line });
        }
        for (distinct, cell) in [(&mut self.results, result), (&mut self.values, value)] {
            if distinct.len() <= MOST_STATUSES && !distinct.contains(&cell.value) {
                distinct.push(cell.value.clone());
            }
        }
    }

    fn may_be_statuses(&self, records: &[Record]) -> bool {
        self.results.len() == 1 && self.values.len() >= MANY_VALUES
            || self.results.len() <= MOST_STATUSES
                && !is_written(records, &|value| self.results.contains(value))
    }

    /// The column for results in which reads have only known statuses, if there is one.
    pub fn column(&self, records: &[Record]) -> Option<usize> {
        let first = self.first?;
        let is_status =
            |result| says_success(result) || says_failure(result) || says_missing(result);
        let are_known = self.results.iter().any(says_success) && self.results.iter().all(is_status);
        (are_known && self.may_be_statuses(records)).then_some(first.result_column)
    }

    /// Warns of reads whose `value` is ignored.
    pub fn warn(&self, records: &[Record], columns: &Columns<'_>, notes: &mut Notes) {
        if let Some(first) =
            self.first.filter(|first| columns.all[first.value_column].can_have(Role::Value))
        {
            let [result, value] =
                [first.result_column, first.value_column].map(|column| &columns.all[column].path);
            let mut warning = format!(
                "reads have a `{value}` that differs from their `{result}`, and is ignored."
            );
            // The field may have the value that the test expected, with which every read is right.
            if let [only] = &self.results[..]
                && says_found(only)
                && !is_written(records, &|value| value == only)
            {
                let advice = columns.advise(Cause::IgnoredValue, Role::Result, value);
                warning += &format!(" If `{result}` is a status, use {advice}.");
            }
            notes.warn(&warning, first.line);
        }
    }

    /// Says that the statuses were recognised, if they were.
    pub fn note(&self, columns: &Columns<'_>) -> Option<String> {
        let path = &columns.all[self.known?].path;
        Some(format!("Reads have a status in `{path}`, so their value is used as the result."))
    }
}
