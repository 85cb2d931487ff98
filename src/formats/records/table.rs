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

use csv::ByteRecord;

use super::columns::{Cell, Column, Columns, Row, RowSink};
use super::decimals::Decimals;
use super::dialect::{
    Dialect, OPEN_QUOTE, has_padding, is_aligned, is_marked, is_spaced, unpadded,
};
use super::fields::{Fields, plain};
use super::roles::Role;
use crate::edn::Form;
use crate::field_names::{ANSWERING, ATTEMPTS, OBSERVING, SILENT};
use crate::json_lines::AsEdn;
use crate::text::{Fault, faulty, line_feeds};
use crate::{field_names, long_integers};

/// The number of rows at the start of a file among which the header must be. `FIRST_BYTES` limits
/// their size.
const FIRST_ROWS: usize = 30;
const FIRST_BYTES: u64 = 1 << 16;

/// A record needs a function, a time of its call, and something else.
const FEWEST_COLUMNS: usize = 3;

/// What databases export for a cell without a value.
const SQL_NULLS: [&str; 2] = ["NULL", "\\N"];

/// The roles whose cells are compared with each other.
const DATA: [Role; 5] = [Role::Key, Role::Value, Role::From, Role::To, Role::Result];

/// How a table is written.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Table {
    dialect: Dialect,
    rows_before_header: usize,
    /// Whether the first rows show that the spaces around cells mean nothing.
    is_padded: bool,
    /// If each row is an event, the position of its type.
    pub(super) type_position: Option<usize>,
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
        let first_rows = |dialect: Dialect, count| {
            let mut text = &start[..];
            let rows = dialect.reader(&mut text).into_byte_records().map_while(Result::ok);
            Vec::from_iter(rows.take(count))
        };
        // Pipes are only recognised, so that the refusal can name them.
        for delimiter in *b",;\t|" {
            let dialect = Dialect { delimiter, line_end };
            for (index, row) in first_rows(dialect, FIRST_ROWS).into_iter().enumerate() {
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
                let score = (roles.len(), !is_marked(&row), names.len());
                let is_data = names.iter().any(|name| name.starts_with(char::is_numeric));
                // The type of an event is no role of a record.
                let has_type = names.iter().any(|name| {
                    name.eq_ignore_ascii_case("type") || name.eq_ignore_ascii_case("event")
                });
                let known = roles.len() + usize::from(has_type && roles.contains(&Role::Function));
                if (is_named_as_table && !is_data || known >= FEWEST_COLUMNS)
                    && best.is_none_or(|(highest, _)| highest < score)
                {
                    best = Some((
                        score,
                        Table {
                            dialect,
                            rows_before_header: index,
                            is_padded: false,
                            type_position: None,
                        },
                    ));
                }
            }
        }
        let (_, mut table) = best?;
        table.survey(
            &first_rows(table.dialect, 2 * FIRST_ROWS)[table.rows_before_header..],
            &mut columns,
        );
        Some(table)
    }

    /// Looks at the header and the rows that follow it.
    fn survey(&mut self, rows: &[ByteRecord], columns: &mut Columns<'_>) {
        let Ok(header) = Header::of(&rows[0], columns) else { return };
        let all = || header.columns.iter().map(|index| &columns.all[*index]);
        let named = |name| all().position(|column| column.path.eq_ignore_ascii_case(name));
        let invocation = |row: &ByteRecord| {
            row.iter().zip(all()).position(|(cell, column)| {
                column.likely_role().is_none() && is_word(cell, "invoke")
            })
        };
        if all().all(|column| column.likely_role() != Some(Role::Call)) {
            let by_names = named("process").and(named("f")).and(named("type"));
            self.type_position = by_names.or_else(|| rows[1..].iter().find_map(invocation));
        }
        let calls = Vec::from_iter(rows.iter().filter(|row| {
            row.len() >= rows[0].len()
                && **row != rows[0]
                && !row.as_slice().trim_ascii().is_empty()
                && (!is_marked(row) || self.is_call(row, &header))
        }));
        let has_filling = |row: &&ByteRecord| row.iter().rev().skip(1).any(has_padding);
        self.is_padded = calls.iter().any(|row| header.shows_padding(row))
            || calls.iter().any(has_filling) && calls.iter().all(|row| is_aligned(row, &rows[0]));
    }

    /// Whether each row is an event, and not a whole call.
    pub fn has_events(self) -> bool {
        self.type_position.is_some()
    }

    /// Spreadsheets use semicolons where the comma is the decimal mark.
    pub(super) fn with_decimal_point(self, time: &str) -> String {
        if self.dialect.delimiter == b';' { time.replace(',', ".") } else { time.to_owned() }
    }

    /// Whether a row has the type of an event, the time of a call, or all cells and an operation.
    fn is_call(self, row: &ByteRecord, header: &Header) -> bool {
        let cell = |position: Option<usize>| {
            position.and_then(|position| row.get(position)).unwrap_or_default()
        };
        let time = bare(cell(header.call)).trim_start_matches(['-', '+', '.']);
        let mut functions = OBSERVING.iter().chain(&SILENT).chain(&ATTEMPTS).chain(&ANSWERING);
        time.starts_with(|first: char| first.is_ascii_digit())
            || row.len() >= header.columns.len()
                && functions.any(|function| is_word(cell(header.function), function))
            || ["invoke", "ok", "fail", "info"]
                .iter()
                .any(|kind| is_word(cell(self.type_position), kind))
    }

    /// Passes each record of a text to `sink`.
    pub(super) fn rows(
        self,
        text: &mut dyn BufRead,
        columns: &mut Columns<'_>,
        sink: RowSink<'_>,
    ) -> Result<(), Fault> {
        let line_end = [self.dialect.line_end];
        let mut text = text.chain(&line_end[..]);
        let mut reader = self.dialect.reader(&mut text);
        let mut next = |record: &mut ByteRecord| {
            let is_read = reader.read_byte_record(record);
            let is_read = is_read.map_err(|error| faulty(0, format!("can't be read: {error}")))?;
            let position = reader.position();
            let line = match self.dialect.line_end {
                b'\n' => position.line() as usize - 1 - line_feeds(record.as_slice()),
                _ => position.record() as usize,
            };
            Ok(is_read.then_some(line.max(1)))
        };
        let mut names = ByteRecord::new();
        let mut row = Row::default();
        let mut title = Vec::new();
        for _ in 0..=self.rows_before_header {
            title.push((row.line, names.clone()));
            row.line = next(&mut names)?.unwrap_or(0);
        }
        if self.dialect.delimiter == b'|' {
            return Err(faulty(row.line, WITH_PIPES));
        }
        let header = Header::of(&names, columns).map_err(|why| faulty(row.line, why))?;
        if let Some((line, _)) = title
            .iter()
            .find(|(_, cells)| cells.len() == names.len() && self.is_call(cells, &header))
        {
            return Err(faulty(*line, "this call stands above the header: move the header up"));
        }
        let mut record = ByteRecord::new();
        while let Some(line) = next(&mut record)? {
            if record.as_slice().trim_ascii().is_empty()
                || record == names
                || self.is_comment(&record, line, &header, columns)?
            {
                continue;
            }
            let mut is_last = || next(&mut ByteRecord::new()) == Ok(None);
            self.dialect
                .check_shape(&record, names.len(), &mut is_last)
                .map_err(|why| faulty(line, why))?;
            row.line = line;
            self.fill(&mut row, &record, &header, columns).map_err(|why| faulty(line, why))?;
            sink(columns, &mut row)?;
        }
        Ok(())
    }

    fn is_comment(
        self,
        record: &ByteRecord,
        line: usize,
        header: &Header,
        columns: &mut Columns<'_>,
    ) -> Result<bool, Fault> {
        if !is_marked(record) {
            return Ok(false);
        }
        // Where calls begin like comments, a short row may be a call that is cut off.
        let may_be_call = columns.remarks.marked_call.is_some() && record.len() > 1;
        if may_be_call || record.len() >= FEWEST_COLUMNS && self.is_call(record, header) {
            columns.remarks.marked_call.get_or_insert(line);
            return Ok(false);
        }
        if record.as_slice().contains(&self.dialect.line_end) {
            return Err(faulty(line, OPEN_QUOTE));
        }
        columns.remarks.comment.get_or_insert(line);
        Ok(true)
    }

    /// Replaces the cells of a row with those of a record.
    fn fill(
        self,
        row: &mut Row,
        record: &ByteRecord,
        header: &Header,
        columns: &mut Columns<'_>,
    ) -> Result<(), &'static str> {
        row.cells.clear();
        row.empty_columns.clear();
        let is_padded = self.is_padded || header.shows_padding(record);
        for (bytes, &index) in record.iter().zip(&header.columns) {
            let column = &columns.all[index];
            let text = str::from_utf8(bytes).map_err(|_| NOT_UTF_8)?;
            let mut text = if is_padded { unpadded(text) } else { text.trim_end_matches('\r') };
            let is_data = || DATA.iter().any(|role| column.can_have(*role));
            if is_padded && has_padding(bytes.strip_suffix(b"\r").unwrap_or(bytes)) && is_data() {
                columns.remarks.trimmed.get_or_insert(row.line);
            }
            if text == "invoke" && column.path == "type" && !self.has_events() {
                return Err(OF_EVENTS);
            }
            if SQL_NULLS.contains(&text) {
                columns.remarks.null.get_or_insert(row.line);
                text = "";
            }
            if text.is_empty() {
                row.empty_columns.push(index);
            } else if has_padding(text.as_bytes()) && is_data() {
                columns.remarks.spaces.get_or_insert(row.line);
            }
            if let Some(value) = self.value(text, column, &mut columns.decimals) {
                row.cells.push(Cell { column: index, value });
            }
        }
        columns.assign_roles(row);
        Ok(())
    }

    fn value(self, text: &str, column: &Column, decimals: &mut Decimals) -> Option<Form> {
        if text.is_empty() {
            let is_null = column.can_have(Role::Result) || column.can_have(Role::From);
            return is_null.then_some(Form::Nil);
        }
        let is_time = column.can_have(Role::Call)
            || column.can_have(Role::Return)
            || column.can_have(Role::Duration);
        if is_time && text != "null" {
            let as_text = |_| Form::String(self.with_decimal_point(text));
            return Some(text.parse().map_or_else(as_text, Form::Integer));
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

const WITH_PIPES: &str = "the cells are separated by pipes (`|`): save the table with commas, \
    semicolons or tabs, and without borders";

pub(super) const OF_EVENTS: &str = "this table has one row for each event, but is read as one of \
    calls: name its columns `process`, `type`, `f`, `key`, `value` and `time`, and use neither \
    `--fields` nor other files with calls";

/// The text of a cell without its padding and its quotes.
fn bare(cell: &[u8]) -> &str {
    unpadded(str::from_utf8(cell).unwrap_or_default())
}

/// Whether a cell has a word, which may be written as a keyword.
fn is_word(cell: &[u8], word: &str) -> bool {
    let cell = bare(cell);
    cell.strip_prefix(':').unwrap_or(cell).eq_ignore_ascii_case(word)
}

fn names(header: &ByteRecord) -> impl Iterator<Item = String> {
    header.iter().map(|name| unpadded(&String::from_utf8_lossy(name)).to_owned())
}

/// What the header says about the cells of each row.
struct Header {
    /// The column of each cell.
    columns: Vec<usize>,
    /// The positions of the function, and of the time of the call.
    function: Option<usize>,
    call: Option<usize>,
}

impl Header {
    /// A cell without a name is named after its position.
    fn of(row: &ByteRecord, columns: &mut Columns<'_>) -> Result<Header, String> {
        let name = |(position, name): (usize, String)| {
            Cow::from(if name.is_empty() { format!("column{position}") } else { name })
        };
        let names = Vec::from_iter((1..).zip(names(row)).map(name));
        if let Some(name) = field_names::repeated(&names) {
            return Err(format!("the header has the field `{}` twice", plain(name)));
        }
        let indices = Vec::from_iter(names.iter().map(|name| columns.find(None, name)));
        let position = |role| {
            let all = || indices.iter().map(|index| &columns.all[*index]);
            let suggested = || all().position(|column| column.hint == Some(role));
            all().position(|column| column.can_have(role)).or_else(suggested)
        };
        Ok(Header {
            function: position(Role::Function),
            call: position(Role::Call),
            columns: indices,
        })
    }

    /// Whether a row has spaces that can't be data.
    fn shows_padding(&self, row: &ByteRecord) -> bool {
        self.function.and_then(|position| row.get(position)).is_some_and(has_padding)
            || is_spaced(row)
    }
}
