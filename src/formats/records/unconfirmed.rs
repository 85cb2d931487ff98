//! Calls whose records don't say that they succeeded. Only the other records show whether that
//! means an unknown outcome.

use std::collections::BTreeSet;

use super::advice::Notes;
use super::columns::{Columns, Row};
use super::order::Record;
use super::proposals::{Cause, Detail};
use super::roles::Role;
use super::scope::Class;
use super::status::{Status, Statuses};
use crate::edn::Form;
use crate::field_names::is_empty;

/// The most ways to write an acknowledgement that are remembered.
const MOST_ACKNOWLEDGEMENTS: usize = 64;

/// A call without a status in one column.
struct Gap {
    /// The call's place among the records.
    place: usize,
    column: usize,
}

/// What the records so far have left unsaid.
#[derive(Default)]
pub(super) struct Unconfirmed {
    /// The functions of which some call says that it succeeded.
    confirmed: BTreeSet<usize>,
    /// The places of the calls that have neither a status nor a result, and whether they have an
    /// empty object for a response, as Go writes a struct without fields.
    silent: Vec<(usize, bool)>,
    /// The empty status fields of the calls in `silent`.
    empty: Vec<Gap>,
    /// The calls with a status that is ignored, unless its column turns out to state outcomes.
    overruled: Vec<Gap>,
    /// The distinct results that look like acknowledgements, such as `OK`, with their functions.
    acknowledgements: Vec<(String, Form)>,
    /// The writes that return something else, and whether that is a zero.
    other_results: Vec<(Gap, bool)>,
}

impl Unconfirmed {
    /// Notes the status of the call at a place, whose function has this index.
    pub fn take(
        &mut self,
        place: usize,
        function: usize,
        status: Status,
        columns: &Columns<'_>,
        row: &Row,
    ) {
        if status == Status::Succeeded {
            self.confirmed.insert(function);
        } else if status == Status::Unstated && row.get(Role::Result).is_none_or(is_empty) {
            self.silent.push((place, row.get(Role::Result).is_some_and(Form::is_map)));
            let cells = row.cells.iter().filter(|cell| is_empty(&cell.value));
            let empty = cells.map(|cell| cell.column).chain(row.empty_columns.iter().copied());
            let statuses = empty.filter(|column| columns.all[*column].has_statuses());
            self.empty.extend(statuses.map(|column| Gap { place, column }));
        }
    }

    /// Notes that a call of a function has returned an acknowledgement.
    pub fn take_acknowledgement(&mut self, function: &str, result: &Form) {
        let all = &mut self.acknowledgements;
        if all.len() < MOST_ACKNOWLEDGEMENTS
            && !all.iter().any(|it| it.0 == function && it.1 == *result)
        {
            all.push((function.to_owned(), result.clone()));
        }
    }

    /// For each function, whether some call returns an acknowledgement. A result that some call has
    /// written may be a previous value instead.
    fn acknowledged(&self, records: &[Record], functions: &[String]) -> Vec<bool> {
        let is_written = |result: &Form| records.iter().any(|record| record.value == *result);
        let has_one = |function: &String| {
            self.acknowledgements.iter().any(|(own, result)| own == function && !is_written(result))
        };
        functions.iter().map(has_one).collect()
    }

    /// Notes a write whose result in a column may be a status, or the previous value.
    pub fn take_other_result(&mut self, place: usize, column: usize, is_zero: bool) {
        self.other_results.push((Gap { place, column }, is_zero));
    }

    /// Forgets the outcome of each write with another result than the acknowledgement of comparable
    /// ones. Without those, the result is ignored. Go writes a zero for a result that it lacks.
    fn doubt_results(
        &self,
        records: &mut [Record],
        (functions, acknowledged): (&[String], &[bool]),
        columns: &Columns<'_>,
        notes: &mut Notes,
    ) {
        let mut warned = BTreeSet::new();
        for (gap, is_zero) in &self.other_results {
            let record = &mut records[gap.place];
            let function = &functions[record.function];
            let effect = if acknowledged[record.function] {
                record.returned = None;
                "is no acknowledgement as in other records, so its outcome is treated as unknown"
            } else if *is_zero {
                continue;
            } else {
                "is ignored"
            };
            if warned.insert((record.function, gap.column)) {
                let path = &columns.all[gap.column].path;
                let advice =
                    columns.advise_with(Cause::ResultOfWrite, Role::Ok, path, Detail::OpenValues);
                let warning = format!(
                    "the `result` of a `{function}` {effect}. If it is a status, name the values \
                     that mean success, as in {advice}."
                );
                notes.warn(&warning, record.line);
            }
        }
    }

    /// Notes the columns in which the call at a place has an overruled status.
    pub fn take_overruled(&mut self, place: usize, columns: &[usize]) {
        self.overruled.extend(columns.iter().map(|&column| Gap { place, column }));
    }

    /// Forgets the outcome of each call that lacks the status which comparable calls have.
    pub fn doubt(
        &self,
        records: &mut [Record],
        functions: &[String],
        statuses: &Statuses,
        columns: &Columns<'_>,
        notes: &mut Notes,
    ) {
        // The warning on the values of such a column covers these calls.
        for gap in self.overruled.iter().filter(|gap| columns.all[gap.column].states_outcomes) {
            records[gap.place].returned = None;
        }
        let acknowledged = self.acknowledged(records, functions);
        self.doubt_results(records, (functions, &acknowledged), columns, notes);
        for (place, has_response) in &self.silent {
            let record = &mut records[*place];
            let is_expected = self.confirmed.contains(&record.function)
                || !has_response && acknowledged[record.function];
            if is_expected && record.returned.take().is_some() {
                let warning = format!(
                    "some records of `{}` say that they succeeded, and others have no status and \
                     no result. The outcome of those is treated as unknown.",
                    functions[record.function]
                );
                notes.warn(&warning, record.line);
            }
        }
        for gap in &self.empty {
            let (record, column) = (&mut records[gap.place], &columns.all[gap.column]);
            let class = Class::of(&functions[record.function]);
            if column.states_all_outcomes
                && statuses.is_in_scope(gap.column, class)
                && record.returned.take().is_some()
            {
                let warning = format!(
                    "some records state their outcome in `{}`, and others have nothing there and \
                     no result. The outcome of those is treated as unknown.",
                    column.path
                );
                notes.warn(&warning, record.line);
            }
        }
    }
}
