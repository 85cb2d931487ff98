//! Histories with one record per call: in JSON, in the style of Porcupine, or in CSV or TSV.
//!
//! An example is `{"ClientId":0,"Input":{"Op":"get","Key":"x"},"Call":10,"Output":{},"Return":30}`.
//! The records may be in any order, and each becomes two events. As in Porcupine, a call that is
//! invoked at the time when another returns is concurrent with that call.
//!
//! - A record with an error, such as `"Err":"timeout"`, has an unknown outcome, and causes a
//!   warning. So does a `status`, `code`, `outcome` or `state` other than 200, 201, 204 or a word
//!   such as `ok`, and a read or an unconditional write whose `ok` is false. If the role `unknown`
//!   is mapped to a whole field, other fields mark unknown outcomes only if they also state
//!   successes, or have statuses of HTTP.
//! - If some calls of a function say that they succeeded, those that say nothing have an unknown
//!   outcome, because many recorders omit a field that is false. So does a call of any function
//!   whose status is empty, if other records state a success or a status of HTTP in that field. A
//!   call with a result has succeeded in both cases.
//! - If some writes return an acknowledgement such as `OK`, those with another result or none have
//!   an unknown outcome. So do attempts such as an `acquire` without a result.
//! - A flag may be `true` or `false`, `t` or `f`, 1 or 0, or `yes` or `no`. So may the answer of a
//!   set, unless it repeats the argument.
//! - A `cas` that returns its expected value has succeeded. One that returns its new value may have
//!   found it, so its outcome is unknown.
//! - A read with a status or an error such as `MISS`, `not found` or `ErrNoKey` found nothing. But
//!   `MISS` beside a value is not understood, because a cache may have fetched that value. A read
//!   with a status such as `HIT` has succeeded.
//! - If an outcome is unknown only because a status is not understood, no model holds. Words for a
//!   failure without a result are understood, such as `timeout`, `not leader` or 503. So is any
//!   error of an update, and any value of a field that `--fields` names as `unknown`, unless it
//!   says that something was not found.
//! - A result that `--fields` declares as `missing` or `unknown` says nothing about other results.
//!   A write that returns the `missing` one has returned nothing.
//! - An `ok` of `--fields` that only states the success of attempts does not apply to other calls,
//!   unless its field has a name such as `status`. For example, with `ok=swapped`, `false` in a
//!   `put` is ignored if only a `cas` ever has `true`. A failure such as `timeout` always counts.
//! - If `--fields` names a `result` in which an update has nothing, or its argument, the update
//!   keeps its result in the default field.
//! - If no read in the file has a `result`, the `value` of a read is its result. It is an error if
//!   another field looks like one.
//! - If the reads with a `value` have a status such as `OK` in `result`, that value is their
//!   result. Otherwise a `value` that differs from the result causes a warning.
//! - A read whose `Output` has no value found nothing, if other reads have a value there, or if the
//!   object has only statuses. In the latter case, a `value` beside the object is its result. Any
//!   other field of that read that looks like a result is an error.
//! - A write or a call on an element of a set is an error without a `value`. Only `null` writes
//!   `nil`, with a warning if the outcome is unknown.
//! - A `duration` that `--fields` does not name counts only if no record has a `return`, because a
//!   call with only a duration may have timed out. Such a call causes a warning.
//! - The units of `duration` and `call` come from `--fields`, or from a name such as `duration_ms`,
//!   or from a value such as `"1.5ms"`. If neither has a unit, they have the same.
//! - A `return` is converted if `--fields` or the names give it another unit than `call`.
//! - A time or a duration may have an exponent. If it then omits digits, as `2E+03` does, it causes
//!   a warning. From `E+09` on, that is taken for a spreadsheet's rounding, and is an error. As a
//!   number in JSON, such a timestamp needs ten digits.
//! - If the calls of one client overlap, all calls are given to new processes. The output names
//!   each field that has no role.
//! - Mapping a role to a field that no record has is an error, or a warning if the role is
//!   optional.
//! - In a table, the header must be among the first 30 rows. A cell that is a decimal number,
//!   `true`, `false`, `null`, or a list or object in JSON is that value, and any other is a text.
//!   `NULL` and `\N` count as empty, even in quotes. A row with too few cells is an error, and so
//!   are vertical bars between cells.
//! - A row that begins with `#`, `//` or `--` is a comment, unless it has the time of a call, or
//!   all cells and an operation such as `get`. Such a call causes a warning.
//! - Spaces around cells are removed if an operation has some, if one follows each delimiter of a
//!   row, or if they align the first rows with the header. Spaces within quotes are then kept only
//!   if a space precedes the opening quote. Otherwise spaces belong to the key or the value.
//! - A key with a dot is a text, and so is such a value of a `kv`. But its value `1.0`, as pandas
//!   writes it, is `1`, unless the history writes both, or appends other texts with dots.

mod advice;
mod columns;
mod decimals;
mod dialect;
mod fields;
mod interval;
mod invocation;
mod json;
mod json_cells;
mod omitted;
mod order;
mod outcome;
#[doc(hidden)]
pub mod proposals;
mod read_statuses;
mod roles;
mod scope;
mod status;
mod status_words;
mod table;
mod table_events;
mod unclear;
mod unconfirmed;

use std::collections::BTreeMap;
use std::io::BufRead;

use super::edn::Form;
use super::event::{Event, Process};
use super::field_names::{self, OBSERVING, SILENT};
use super::operations::{Operations, SkippedEvents};
use super::processes::{self, InventedClients, Names};
use super::text::{Fault, faulty};
use advice::{Notes, unreadable};
use columns::{Columns, Row, RowSink};
use decimals::Decimals;
use fields::is_same;
use interval::Intervals;
use omitted::OmittedValues;
use order::Record;
use outcome::{Ending, Reads};
use proposals::{AdviceLog, Cause};
use read_statuses::ReadStatuses;
use roles::Role;
use scope::Exemption;
use status::Statuses;
use status_words::StatusWords;
use unconfirmed::Unconfirmed;

pub use fields::Fields;
pub(super) use json::{begins_with_record, is_call, suggest_call};
pub(super) use table::Table;
pub(super) use table_events::events_of_table;

fn rows(
    text: &mut dyn BufRead,
    table: Option<Table>,
    columns: &mut Columns<'_>,
    sink: RowSink<'_>,
) -> Result<(), Fault> {
    match table {
        Some(table) if table.has_events() => Err(faulty(0, table::OF_EVENTS)),
        Some(table) => table.rows(text, columns, sink),
        None => json::rows(text, columns, sink),
    }
}

/// Whether the first record has a list as its value, and no key.
pub(super) fn begin_with_list(
    text: &mut dyn BufRead,
    table: Option<Table>,
    fields: &Fields,
) -> bool {
    let mut has_list = false;
    let _ = rows(text, table, &mut Columns::new(fields), &mut |_, row| {
        let is_list = matches!(row.get(Role::Value), Some(Form::Vector(_)));
        has_list = is_list && row.get(Role::Key).is_none();
        Err(faulty(row.line, "the first is enough"))
    });
    has_list
}

/// The records of all files.
pub(super) struct Records<'a> {
    columns: Columns<'a>,
    calls: Calls<'a>,
}

/// What the rows so far have said.
struct Calls<'a> {
    operations: &'a Operations,
    all: Vec<Record>,
    functions: Vec<String>,
    /// The index of each function, and of each name of a client.
    function_indices: BTreeMap<String, usize>,
    client_indices: BTreeMap<String, u32>,
    skipped: SkippedEvents,
    intervals: Intervals,
    statuses: Statuses,
    words: StatusWords,
    read_statuses: ReadStatuses,
    omitted: OmittedValues,
    notes: Notes,
    unconfirmed: Unconfirmed,
    /// The first line with a result and no return.
    endless: Option<usize>,
    /// The first line with a read that has no result, and whether any read says what it returned.
    read_without_result: Option<usize>,
    has_answered_reads: bool,
    /// Whether some record has a client, and whether some has none.
    has_clients: bool,
    lacks_clients: bool,
    uses_durations: bool,
    /// Whether some record has a `return`.
    has_returns: bool,
    /// The first duration that is ignored in a record without a `return`: its column and line.
    ignored_duration: Option<(usize, usize)>,
}

/// How records are read. Only all records together show which way is right.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Interpretation {
    /// Whether a duration stands for an absent return. Otherwise the outcome is unknown.
    uses_durations: bool,
    /// Whether a value such as `1.0` in a table is a text.
    keeps_texts: bool,
    exemptions: Vec<Exemption>,
    /// The column for results in which reads have statuses.
    statuses_of_reads: Option<usize>,
}

impl Interpretation {
    /// The default interpretation, except that a duration stands for an absent return.
    pub fn with_durations() -> Self {
        Interpretation { uses_durations: true, ..Interpretation::default() }
    }
}

impl<'a> Records<'a> {
    pub fn new(
        fields: &'a Fields,
        operations: &'a Operations,
        how: Interpretation,
        advice: &'a AdviceLog,
    ) -> Self {
        let mut calls = Calls {
            operations,
            all: Vec::new(),
            functions: Vec::new(),
            function_indices: BTreeMap::new(),
            client_indices: BTreeMap::new(),
            skipped: SkippedEvents::default(),
            intervals: Intervals::default(),
            statuses: Statuses::default(),
            words: StatusWords::default(),
            read_statuses: ReadStatuses::new(how.statuses_of_reads),
            omitted: OmittedValues::default(),
            notes: Notes::default(),
            unconfirmed: Unconfirmed::default(),
            endless: None,
            read_without_result: None,
            has_answered_reads: false,
            has_clients: false,
            lacks_clients: false,
            has_returns: false,
            ignored_duration: None,
            uses_durations: how.uses_durations || fields.named(Role::Duration).is_some(),
        };
        calls.statuses.exemptions = how.exemptions;
        let mut columns = Columns::new(fields);
        columns.decimals = Decimals::new(operations.values, how.keeps_texts);
        advice.entries().clear();
        columns.advice = Some(advice);
        Records { columns, calls }
    }

    /// Whether the records have only durations, which were ignored, so that no outcome was read.
    pub fn need_durations(&self) -> bool {
        self.calls.ignored_duration.is_some() && !self.calls.has_returns
    }

    /// After a first reading of the outcomes: the interpretation that they need, if it is another.
    pub fn interpretation(&mut self) -> Option<Interpretation> {
        let Records { columns, calls } = self;
        let needed = Interpretation {
            uses_durations: false,
            keeps_texts: columns.decimals.need_texts(calls.function_indices.contains_key("append")),
            exemptions: calls.statuses.scopes.exemptions(columns),
            statuses_of_reads: calls.read_statuses.column(&calls.all),
        };
        (needed != Interpretation::default())
            .then_some(Interpretation { uses_durations: calls.uses_durations, ..needed })
    }

    /// Reads the records of one file.
    pub fn read(
        &mut self,
        text: &mut dyn BufRead,
        table: Option<Table>,
        file: usize,
    ) -> Result<(), Fault> {
        let Records { columns, calls } = self;
        let mut reads = Reads::default();
        rows(text, table, columns, &mut |columns, row| {
            calls.add(columns, row, file, &mut reads).map_err(|why| faulty(row.line, why))
        })?;
        reads.warn_of_values(&mut calls.notes);
        calls.read_without_result = calls.read_without_result.or(reads.first_without_result);
        calls.has_answered_reads |= reads.have_results || reads.have_values;
        if reads.have_results || columns.fields.named(Role::Result).is_some() {
            return Ok(());
        }
        if let Some((column, line)) = reads.candidate {
            let name = &columns.all[column].path;
            let reason = format!(
                "no read has a field for `result`, but this one has `{name}`: if that is what it \
                 returned, use {}",
                columns.advise(Cause::AbsentResult, Role::Result, name)
            );
            return Err(faulty(line, reason));
        }
        for (place, value) in reads.values.into_iter().filter(|_| reads.have_values) {
            calls.all[place].result = value;
            calls.notes.add(advice::VALUE_IS_RESULT, calls.all[place].line);
        }
        Ok(())
    }

    /// Decides what the reads without a value in their `Output` have found. A fault comes with its
    /// file.
    pub fn resolve_omitted_values(&mut self) -> Result<(), (usize, Fault)> {
        let Records { columns, calls } = self;
        calls.omitted.resolve(&mut calls.all, &calls.functions, columns, &mut calls.notes)
    }

    /// Ends the reading, and returns what the user should know.
    pub fn finish(&mut self) -> Result<Vec<String>, String> {
        let Records { columns, calls } = self;
        calls.unconfirmed.doubt(
            &mut calls.all,
            &calls.functions,
            &calls.statuses,
            columns,
            &mut calls.notes,
        );
        calls.read_statuses.warn(&calls.all, columns, &mut calls.notes);
        calls.words.warn(&calls.all, columns, &mut calls.notes);
        let mut notes = Vec::from_iter(calls.endless.map(|line| {
            format!(
                "Warning: a record has a result but no return time, first on line {line}. Its \
                 outcome is treated as unknown."
            )
        }));
        notes.extend(calls.ignored_duration.map(|(column, line)| {
            let path = &columns.all[column].path;
            format!(
                "Warning: some records have a return time, and others only `{path}`, first on line \
                 {line}. The outcome of those is treated as unknown. If they did not time out, \
                 use {}.",
                columns.advise(Cause::IgnoredDuration, Role::Duration, path)
            )
        }));
        notes.extend(calls.statuses.warnings(columns));
        notes.extend(calls.statuses.exemptions.iter().map(|exemption| exemption.note(columns)));
        notes.extend(calls.read_statuses.note(columns));
        notes.extend(calls.notes.texts());
        if let Some(line) = calls.read_without_result.filter(|_| !calls.has_answered_reads) {
            notes.push(format!(
                "Warning: no read has a `result`, so all reads are taken to have returned \
                 nothing, first on line {line}. `--fields result=NAME` names the field."
            ));
        }
        notes.extend(columns.decimals.warnings());
        notes.extend(calls.intervals.notes(columns));
        notes.extend(order::on_equal_times(&calls.all));
        notes.extend(columns.remarks.notes());
        for mapping in &columns.fields.mappings {
            let (role, path) = (mapping.role.name(), &mapping.path);
            if columns.all.iter().any(|column| is_same(&column.path, path)) {
                continue;
            }
            let lacks = format!("no record has `{path}`, which `--fields` names for `{role}`");
            let mut functions = calls.functions.iter().map(String::as_str);
            match mapping.role {
                Role::Value if functions.all(invocation::takes_no_value) => (),
                Role::Result if functions.all(|function| SILENT.contains(&function)) => (),
                role if role.takes_values()
                    || matches!(role, Role::From | Role::To | Role::Exists) =>
                {
                    notes.push(format!("Warning: {lacks}."));
                }
                _ => return Err(lacks),
            }
        }
        notes.extend(advice::on_unused_fields(columns));
        notes.extend(calls.skipped.notes("as `--skip` says"));
        Ok(notes)
    }

    /// After [`Records::finish`]: why no model holds, if some status is not understood.
    pub fn unclear_status(&self) -> Option<String> {
        self.calls.statuses.unclear.reason(&self.calls.all, &self.columns)
    }

    /// The events of all records in their order, each with its file.
    pub fn into_events(self) -> (Clients, impl Iterator<Item = (usize, Event)> + use<>) {
        let Records { columns, mut calls } = self;
        let mut names = order::number_clients(&mut calls.all, &calls.client_indices);
        let is_process = |column: &&columns::Column| column.suggestion == Some(Role::Process);
        let candidate = columns.all.iter().find(is_process);
        let has_file_per_client = !calls.has_clients
            && candidate.is_none()
            && calls.all.first().map(|it| it.file) != calls.all.last().map(|it| it.file);
        let mut reason = (calls.lacks_clients && !has_file_per_client).then(|| {
            let advice = match candidate {
                Some(column) => columns.advise(Cause::AbsentClient, Role::Process, &column.path),
                None => columns.fields.extended("process=NAME"),
            };
            format!("the records do not say which client made each call: use {advice}")
        });
        order::sort(&mut calls.all);
        let are_renumbered = order::overlap(&calls.all);
        // Two calls that meet at one time are only ordered if they are of the same real client.
        if are_renumbered || reason.is_some() {
            names = Names::default();
            order::renumber(&mut calls.all);
            let overlap = "calls of one client overlap, so the history has no sessions";
            reason.get_or_insert_with(|| overlap.to_owned());
        }
        let have_arguments = calls.all.iter().all(|record| record.value != Form::Nil);
        let invented =
            reason.map(|reason| InventedClients { reason, have_arguments, may_be_joined: true });
        let clients = Clients { names, are_renumbered, invented };
        (clients, order::Events::of(calls.all, calls.functions))
    }
}

/// Where the processes of the events come from.
pub(super) struct Clients {
    pub names: Names,
    pub are_renumbered: bool,
    pub invented: Option<InventedClients>,
}

impl Calls<'_> {
    fn add(
        &mut self,
        columns: &mut Columns<'_>,
        row: &mut Row,
        file: usize,
        reads: &mut Reads,
    ) -> Result<(), String> {
        let function = invocation::function(columns, row, self.operations)?;
        if self.operations.skipped.iter().any(|name| name.eq_ignore_ascii_case(&function)) {
            self.skipped.count(&function, 2);
            return Ok(());
        }
        let (process, is_named) = self.client(columns, row, file)?;
        let (invoked, returned) = self.interval(columns, row)?;
        let value =
            invocation::argument(&function, self.operations.values, columns, row, &mut self.notes)?;
        let index = self.function_index(&function);
        let mut result = None;
        if returned.is_some() {
            result = self.outcome(columns, row, index, reads);
        } else if row.cell(Role::Return).is_none()
            && row.get(Role::Duration).is_none()
            && row.get(Role::Unknown) != Some(&Form::Boolean(true))
            && row.get(Role::Result).is_some_and(is_number_or_text)
        {
            self.endless.get_or_insert(row.line);
        }
        if result.is_none() && value == Form::Nil && ["put", "write"].contains(&&*function) {
            let warning = format!(
                "a `{function}` with an unknown outcome has the `value` null, so it may delete \
                 the value. If it was to write another, record that one."
            );
            self.notes.warn(&warning, row.line);
        }
        self.all.push(Record {
            file,
            line: row.line,
            process,
            is_named,
            function: index,
            key: row.get(Role::Key).cloned(),
            value,
            invoked,
            returned: returned.filter(|_| result.is_some()),
            result: result.unwrap_or(Form::Nil),
        });
        Ok(())
    }

    /// The result of a record that has a time of return, unless its outcome is unknown. `index` is
    /// that of its function.
    fn outcome(
        &mut self,
        columns: &mut Columns<'_>,
        row: &mut Row,
        index: usize,
        reads: &mut Reads,
    ) -> Option<Form> {
        let (place, function) = (self.all.len(), self.functions[index].as_str());
        let Calls { statuses, unconfirmed, words, notes, operations, .. } = self;
        outcome::restore_result(columns, row, function);
        let observes = OBSERVING.contains(&function);
        let of_read = if observes { self.read_statuses.take(columns, row) } else { None };
        let status = statuses.read(columns, row, function, of_read);
        let ending = Ending {
            columns,
            row,
            function,
            status,
            operations,
            statuses,
            unconfirmed,
            words,
            notes,
        };
        let result = ending.outcome(place, reads);
        if let Some(result) = result.as_ref().filter(|_| observes) {
            self.omitted.take(place, result, columns, row);
        }
        unconfirmed.take(place, index, status, columns, row);
        unconfirmed.take_overruled(place, &statuses.overruled);
        statuses.unclear.end_record(place);
        result
    }

    /// The time of a record's call, and that of its return if it has one.
    fn interval(
        &mut self,
        columns: &Columns<'_>,
        row: &Row,
    ) -> Result<(i128, Option<i128>), String> {
        let (invoked, mut returned) = self.intervals.read(columns, row)?;
        if row.get(Role::Return).is_some() {
            self.has_returns = true;
        } else if let Some(cell) = row.cell(Role::Duration).filter(|it| it.value != Form::Nil) {
            if self.uses_durations {
                returned = Some(self.intervals.end(columns, row, invoked)?);
            } else {
                self.ignored_duration.get_or_insert((cell.column, row.line));
            }
        }
        Ok((invoked, returned))
    }

    /// The number of a record's client, or the index of its name; and whether it has a name.
    fn client(
        &mut self,
        columns: &Columns<'_>,
        row: &Row,
        file: usize,
    ) -> Result<(u32, bool), String> {
        let Some(client) = row.get(Role::Process) else {
            self.lacks_clients = true;
            return Ok((file as u32, false));
        };
        self.has_clients = true;
        match processes::decode(client) {
            Ok(Process::Client(number)) => Ok((number, false)),
            Ok(Process::Other) => {
                let next = self.client_indices.len() as u32;
                Ok((*self.client_indices.entry(client.name()).or_insert(next), true))
            }
            Err(_) => {
                let forms = "a non-negative integer or a name";
                Err(unreadable(Role::Process, "a client", forms, columns, row))
            }
        }
    }

    fn function_index(&mut self, function: &str) -> usize {
        self.function_indices.get(function).copied().unwrap_or_else(|| {
            self.function_indices.insert(function.to_owned(), self.functions.len());
            self.functions.push(function.to_owned());
            self.functions.len() - 1
        })
    }
}

fn is_number_or_text(value: &Form) -> bool {
    !field_names::is_empty(value)
        && !value.is_map()
        && !matches!(value, Form::Boolean(_) | Form::Vector(_))
}
