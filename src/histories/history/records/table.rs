//! Records in CSV or TSV: a header that names the fields, and one row for each call.
//!
//! The header is the row near the beginning that names the most roles. That also decides the
//! delimiter, and skips a title. An empty cell is an absent field, except that it is `null` as a
//! `result` or as the `from` of a `cas`. `NULL` and `\N` count as empty. A cell that is a decimal
//! number, `true`, `false`, `null`, or a list or object in JSON is that value. Every other cell is
//! a text. [`Decimals`] has the exceptions for keys and for objects that hold strings.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::io::{BufRead, Read};

use csv::{ByteRecord, Reader, ReaderBuilder, Terminator};

use super::columns::{Cell, Column, Columns, Row, RowSink};
use super::decimals::Decimals;
use super::fields::{Fields, plain};
use super::roles::Role;
use crate::history::edn::Form;
use crate::history::json_lines::AsEdn;
use crate::history::text::{Fault, faulty, line_feeds};
use crate::history::{field_names, long_integers};

/// The number of rows at the start of a file among which the header must be. `FIRST_BYTES` limits
/// their size.
const FIRST_ROWS: usize = 30;
const FIRST_BYTES: u64 = 1 << 16;

/// A record needs a function, a time of its call, and something else.
const FEWEST_COLUMNS: usize = 3;

/// What databases export for a cell without a value.
const SQL_NULLS: [&str; 2] = ["NULL", "\\N"];

/// How a table is written.
#[derive(Clone, Copy)]
pub(in crate::history) struct Table {
    delimiter: u8,
    line_end: u8,
    rows_before_header: usize,
}

impl Table {
    /// Finds the header, if the text is a table. The header of a file that `is_named_as_table` need
    /// not name any role.
    pub fn detect(
        text: &mut dyn BufRead,
        fields: &Fields,
        is_named_as_table: bool,
    ) -> Option<Table> {
        let mut start = Vec::new();
        text.take(FIRST_BYTES).read_to_end(&mut start).ok()?;
        let line_end = if start.contains(&b'\n') { b'\n' } else { b'\r' };
        let mut columns = Columns::new(fields);
        let mut best = None;
        for delimiter in *b",;\t" {
            let table = Table { delimiter, line_end, rows_before_header: 0 };
            let mut text = &start[..];
            let rows = table.reader(&mut text).into_byte_records().map_while(Result::ok);
            for (index, row) in rows.take(FIRST_ROWS).enumerate() {
                let names = Vec::from_iter(names(&row).filter(|name| !name.is_empty()));
                // The lines of Jepsen's logs have keywords.
                if names.len() < FEWEST_COLUMNS || names.iter().any(|name| name.starts_with(':')) {
                    continue;
                }
                let mut roles = BTreeSet::new();
                for name in names.iter().filter(|name| name.split(' ').count() <= 3) {
                    let column = columns.find(None, name);
                    roles.extend(columns.all[column].likely_role());
                }
                let score = (roles.len(), names.len());
                let is_data = names.iter().any(|name| name.starts_with(char::is_numeric));
                if (is_named_as_table && !is_data || roles.len() >= FEWEST_COLUMNS)
                    && best.is_none_or(|(highest, _)| highest < score)
                {
                    best = Some((score, Table { rows_before_header: index, ..table }));
                }
            }
        }
        best.map(|(_, table)| table)
    }

    /// Only the last byte of a line ends a row, so that the reader counts the lines exactly.
    fn reader(self, text: &mut dyn Read) -> Reader<&mut dyn Read> {
        let mut builder = ReaderBuilder::new();
        builder.delimiter(self.delimiter).terminator(Terminator::Any(self.line_end));
        builder.has_headers(false).flexible(true).from_reader(text)
    }

    /// Passes each record of a text to `sink`.
    pub(super) fn rows(
        self,
        text: &mut dyn BufRead,
        columns: &mut Columns<'_>,
        sink: RowSink<'_>,
    ) -> Result<(), Fault> {
        let line_end = [self.line_end];
        let mut text = text.chain(&line_end[..]);
        let mut reader = self.reader(&mut text);
        let mut next = |record: &mut ByteRecord| {
            let is_read = reader.read_byte_record(record);
            let is_read = is_read.map_err(|error| faulty(0, format!("can't be read: {error}")))?;
            let position = reader.position();
            let line = match self.line_end {
                b'\n' => position.line() as usize - 1 - line_feeds(record.as_slice()),
                _ => position.record() as usize,
            };
            Ok(is_read.then_some(line.max(1)))
        };
        let mut header = ByteRecord::new();
        let mut row = Row::default();
        let mut title = Vec::new();
        for _ in 0..=self.rows_before_header {
            title.push((row.line, header.clone()));
            row.line = next(&mut header)?.unwrap_or(0);
        }
        let indices = columns_of(&header, columns).map_err(|why| faulty(row.line, why))?;
        let has_time = |cells: &ByteRecord| {
            let mut times =
                cells.iter().zip(&indices).filter(|(_, it)| columns.all[**it].can_have(Role::Call));
            times.any(|(cell, _)| cell.trim_ascii().first().is_some_and(u8::is_ascii_digit))
        };
        if let Some((line, _)) =
            title.iter().find(|(_, it)| it.len() == header.len() && has_time(it))
        {
            return Err(faulty(*line, "this call stands above the header: move the header up"));
        }
        let is_padded = header.iter().skip(1).any(|name| name.starts_with(b" "));
        let mut record = ByteRecord::new();
        while let Some(line) = next(&mut record)? {
            if record.as_slice().trim_ascii().is_empty() || record == header {
                continue;
            }
            row.line = line;
            row.cells.clear();
            row.empty_columns.clear();
            self.check_shape(&record, header.len()).map_err(|why| faulty(line, why))?;
            for (bytes, &column) in record.iter().zip(&indices) {
                let text = str::from_utf8(bytes).map_err(|_| faulty(line, NOT_UTF_8))?;
                let text = if is_padded { text.trim() } else { text.trim_end_matches('\r') };
                if text == "invoke" && columns.all[column].path == "type" {
                    return Err(faulty(line, OF_EVENTS));
                }
                let is_null = SQL_NULLS.contains(&text);
                columns.first_null = columns.first_null.or(is_null.then_some(line));
                let text = if is_null { "" } else { text };
                row.empty_columns.extend(text.is_empty().then_some(column));
                let value = self.value(text, &columns.all[column], &mut columns.decimals);
                row.cells.extend(value.map(|value| Cell { column, value }));
            }
            columns.assign_roles(&mut row);
            sink(columns, &mut row)?;
        }
        Ok(())
    }

    fn check_shape(self, record: &ByteRecord, width: usize) -> Result<(), String> {
        let is_row = |line: &[u8]| line.split(|byte| *byte == self.delimiter).count() >= width;
        let has_rows = |cell: &[u8]| cell.split(|byte| *byte == self.line_end).skip(1).any(is_row);
        if record.as_slice().contains(&self.line_end) && record.iter().any(has_rows) {
            return Err("a quote in this row is not closed".to_owned());
        }
        let cause = if record.len() < width {
            "the file may be cut off"
        } else if record.iter().skip(width).any(|cell| !cell.trim_ascii().is_empty()) {
            "a cell with a delimiter needs quotes"
        } else {
            return Ok(());
        };
        Err(format!("the row has {} cells, but the header has {width}: {cause}", record.len()))
    }

    fn value(self, text: &str, column: &Column, decimals: &mut Decimals) -> Option<Form> {
        if text.is_empty() {
            let is_null = column.can_have(Role::Result) || column.can_have(Role::From);
            return is_null.then_some(Form::Nil);
        }
        let is_time = [Role::Call, Role::Return, Role::Duration].map(|it| column.can_have(it));
        if is_time.contains(&true) && text != "null" {
            // Spreadsheets use semicolons where the comma is the decimal mark.
            let text = if self.delimiter == b';' { text.replace(',', ".") } else { text.into() };
            return Some(Form::String(text));
        }
        let is_number = text.bytes().all(|byte| byte.is_ascii_digit() || b"-.".contains(&byte));
        let is_argument = [Role::Value, Role::From, Role::To].iter().any(|it| column.can_have(*it));
        let is_key = column.can_have(Role::Key);
        let is_number = if is_key {
            is_number && decimals.is_numeric_key(text)
        } else if is_argument || column.can_have(Role::Result) {
            decimals.is_numeric_value(text, is_number, is_argument)
        } else {
            is_number
        };
        // Most numbers need no parser of JSON.
        if is_number
            && !text.starts_with(['0', '-'])
            && let Ok(integer) = text.parse()
        {
            return Some(Form::Integer(integer));
        }
        let is_json = is_number
            || !is_key
                && (text.starts_with(['[', '{']) || ["true", "false", "null"].contains(&text));
        let json = is_json.then(|| serde_json::from_str(&long_integers::protected(text)).ok());
        Some(json.flatten().map_or_else(|| Form::String(text.to_owned()), |AsEdn(value)| value))
    }
}

const NOT_UTF_8: &str = "the row is not UTF-8: save the file as CSV in UTF-8";

const OF_EVENTS: &str = "this table has one row for each event, but CSV needs one row for each \
    call: join the rows of each call, or write the events as JSON Lines";

fn names(header: &ByteRecord) -> impl Iterator<Item = String> {
    header.iter().map(|name| String::from_utf8_lossy(name).trim().to_owned())
}

/// The column of each cell of the header. A cell without a name is named after its position.
fn columns_of(header: &ByteRecord, columns: &mut Columns<'_>) -> Result<Vec<usize>, String> {
    let name = |(position, name): (usize, String)| {
        Cow::from(if name.is_empty() { format!("column{position}") } else { name })
    };
    let names = Vec::from_iter((1..).zip(names(header)).map(name));
    match field_names::repeated(&names) {
        Some(name) => Err(format!("the header has the field `{}` twice", plain(name))),
        None => Ok(names.iter().map(|name| columns.find(None, name)).collect()),
    }
}
