//! Reads whose `Output` is an object without a field for the value. Go's `omitempty` and the JSON
//! of Protocol Buffers write that for a missing key. But the object may also be the value itself.

use super::advice::{Notes, VALUE_IS_RESULT, lacks_among};
use super::columns::{Cell, Column, Columns, Row};
use super::order::{Record, is_written};
use super::proposals::Cause;
use super::roles::Role;
use super::status_words::is_null;
use crate::edn::Form;
use crate::field_names::{Purpose, is_empty, is_zero, says_success};
use crate::text::{Fault, faulty};

/// What the reads so far have had in their `Output`.
#[derive(Default)]
pub(super) struct OmittedValues {
    /// The places among the records of the reads without a value, and the column of their object.
    places: Vec<usize>,
    object: usize,
    /// The column in which some read has its value within an object.
    inner: Option<usize>,
    /// The `value` that such reads have beside their object, by their places.
    outer_values: Vec<(usize, Form)>,
    /// The first such read with another field that looks like a result: its place and that column.
    candidate: Option<(usize, usize)>,
}

const LACK: &str = "the record has no field for `result` that is a value";

fn lack_with_advice(path: &str, columns: &Columns<'_>) -> String {
    let advice = columns.advise(Cause::AbsentResult, Role::Result, path);
    format!("{LACK}: if `{path}` is what reads return, use {advice}")
}

impl OmittedValues {
    /// Notes the read at a place, which has this result so far.
    pub fn take(&mut self, place: usize, result: &Form, columns: &Columns<'_>, row: &Row) {
        let Some(cell) = row.cell(Role::Result) else { return };
        let column = &columns.all[cell.column];
        if column.parent.is_some() {
            self.inner = Some(cell.column);
        } else if result.is_map()
            && columns.fields.named(Role::Result).is_none()
            && !column.can_have(Role::Value)
        {
            self.places.push(place);
            self.object = cell.column;
            self.take_other_fields(place, columns, row);
        }
    }

    /// Notes where else a read without a value in its object may have one.
    fn take_other_fields(&mut self, place: usize, columns: &Columns<'_>, row: &Row) {
        let is_filled = |cell: &&Cell| !is_empty(&cell.value) && !is_null(&cell.value);
        let outer = row.cell(Role::Value).filter(|cell| columns.all[cell.column].parent.is_none());
        self.outer_values.extend(outer.filter(is_filled).map(|cell| (place, cell.value.clone())));
        let may_be_result = |cell: &&Cell| {
            let column = &columns.all[cell.column];
            column.purpose == Some(Purpose::Result)
                && column.declared.is_empty()
                && !columns.is_input(cell.column, row)
                && cell.value != Form::Boolean(false)
                && (column.parent == Some(self.object) || !says_success(&cell.value))
        };
        let candidate = row.others().filter(is_filled).find(may_be_result);
        self.candidate = self.candidate.or(candidate.map(|cell| (place, cell.column)));
    }

    /// The place of a read that may have its value in a field that is not used, and the remedy.
    fn misplaced(&self, columns: &Columns<'_>) -> Option<(usize, String)> {
        let candidate = self.candidate.map(|(place, column)| (place, &*columns.all[column].path));
        let Some(inner) = self.inner else {
            return candidate.map(|(place, path)| (place, lack_with_advice(path, columns)));
        };
        let outer = self.outer_values.iter().find(|(_, value)| !is_zero(value));
        let (place, from) = candidate.or(outer.map(|(place, _)| (*place, "value")))?;
        let to = &columns.all[inner].path;
        let remedy = format!(
            "if the read returned `{from}`, move that into `{to}`, as in other records. If it \
             found nothing, write `null` there"
        );
        Some((place, format!("{LACK}: {remedy}")))
    }

    /// Lets the reads without a value in their object return the `value` beside it, or nothing.
    ///
    /// # Errors
    /// If a read may have its value elsewhere. The fault comes with its file.
    pub fn resolve(
        &self,
        records: &mut [Record],
        functions: &[String],
        columns: &Columns<'_>,
        notes: &mut Notes,
    ) -> Result<(), (usize, Fault)> {
        if self.places.is_empty() {
            return Ok(());
        }
        let is_unread = |column: &&Column| {
            column.parent == Some(self.object) && column.first_line.is_some() && !column.is_used
        };
        let unread = Vec::from_iter(columns.all.iter().filter(is_unread));
        let has_maps = is_written(records, &Form::is_map);
        if self.inner.is_none() && (has_maps || !unread.is_empty()) {
            let mut reads = self.places.iter().map(|place| &records[*place]);
            let read = reads.find(|read| ["get", "read"].contains(&&*functions[read.function]));
            let Some(read) = read else { return Ok(()) };
            let candidate = unread.iter().find(|column| column.purpose == Some(Purpose::Result));
            let reason = match candidate.filter(|_| !has_maps) {
                Some(Column { path, .. }) => lack_with_advice(path, columns),
                None => lacks_among(LACK, Role::Result, &unread),
            };
            return Err((read.file, faulty(read.line, reason)));
        }
        if let Some((place, reason)) = self.misplaced(columns) {
            return Err((records[place].file, faulty(records[place].line, reason)));
        }
        self.places.iter().for_each(|place| records[*place].result = Form::Nil);
        for (place, value) in self.outer_values.iter().filter(|_| self.inner.is_none()) {
            records[*place].result = value.clone();
            notes.add(VALUE_IS_RESULT, records[*place].line);
        }
        let mut reads = self.places.iter().map(|place| &records[*place]);
        let Some(&Record { line, .. }) = reads.find(|read| read.result == Form::Nil) else {
            return Ok(());
        };
        let path = &columns.all[self.object].path;
        let taken = format!("without a value in `{path}` are taken to have found nothing.");
        if is_written(records, &|value| matches!(value, Form::Integer(0) | Form::Boolean(false))) {
            notes.warn(&format!("reads {taken} If they found 0 or false, record that."), line);
        } else {
            notes.add(&format!("Reads {taken}"), line);
        }
        Ok(())
    }
}
