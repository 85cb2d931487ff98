//! Reads whose `Output` is an object without a field for the value. Go's `omitempty` and the JSON
//! of Protocol Buffers write that for a missing key. But the object may also be the value itself.

use super::advice::{Notes, lacks_among};
use super::columns::{Column, Columns, Row};
use super::order::{Record, is_written};
use super::proposals::Cause;
use super::roles::Role;
use crate::history::edn::Form;
use crate::history::field_names::Purpose;
use crate::history::text::{Fault, faulty};

/// What the reads so far have had in their `Output`.
#[derive(Default)]
pub(super) struct OmittedValues {
    /// The places among the records of the reads without a value, and the column of their object.
    places: Vec<usize>,
    object: usize,
    /// Whether some read has its value within an object.
    has_inner_values: bool,
}

impl OmittedValues {
    /// Notes the read at a place, which has this result so far.
    pub fn take(&mut self, place: usize, result: &Form, columns: &Columns<'_>, row: &Row) {
        let Some(cell) = row.cell(Role::Result) else { return };
        let column = &columns.all[cell.column];
        if column.parent.is_some() {
            self.has_inner_values = true;
        } else if result.is_map()
            && columns.fields.named(Role::Result).is_none()
            && !column.can_have(Role::Value)
        {
            self.places.push(place);
            self.object = cell.column;
        }
    }

    /// Lets the reads without a value find nothing, if the other records show that they did.
    ///
    /// # Errors
    /// If a `get` or a `read` may have its value elsewhere. The fault comes with its file.
    pub fn resolve(
        &self,
        records: &mut [Record],
        functions: &[String],
        columns: &Columns<'_>,
        notes: &mut Notes,
    ) -> Result<(), (usize, Fault)> {
        let Some(line) = self.places.first().map(|place| records[*place].line) else {
            return Ok(());
        };
        let is_unread = |column: &&Column| {
            column.parent == Some(self.object) && column.first_line.is_some() && !column.is_used
        };
        let unread = Vec::from_iter(columns.all.iter().filter(is_unread));
        let has_maps = is_written(records, &Form::is_map);
        if !self.has_inner_values && (has_maps || !unread.is_empty()) {
            let mut reads = self.places.iter().map(|place| &records[*place]);
            let read = reads.find(|read| ["get", "read"].contains(&&*functions[read.function]));
            let Some(read) = read else { return Ok(()) };
            let lack = "the record has no field for `result` that is a value";
            let candidate = unread.iter().find(|column| column.purpose == Some(Purpose::Result));
            let reason = match candidate.filter(|_| !has_maps) {
                Some(Column { path, .. }) => {
                    let advice = columns.advise(Cause::AbsentResult, Role::Result, path);
                    format!("{lack}: if `{path}` is what reads return, use {advice}")
                }
                None => lacks_among(lack, Role::Result, &unread),
            };
            return Err((read.file, faulty(read.line, reason)));
        }
        self.places.iter().for_each(|place| records[*place].result = Form::Nil);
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
