//! How the rows of a table are written: delimiters, comments, and spaces around cells.

use std::io::Read;

use csv::{ByteRecord, Reader, ReaderBuilder, Terminator};
use seedbed_support::plural::counted_as;

/// The bytes that end a cell and a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dialect {
    pub delimiter: u8,
    pub line_end: u8,
}

/// Whether a row begins like a comment. So does a call of the client `#1`.
pub(super) fn is_marked(row: &ByteRecord) -> bool {
    let first = row.get(0).unwrap_or_default().trim_ascii_start();
    matches!(first, [b'#', ..] | [b'/', b'/', ..] | [b'-', b'-', ..])
}

/// Whether a cell begins or ends with a space or a tab.
pub(super) fn has_padding(cell: &[u8]) -> bool {
    matches!(cell, [b' ' | b'\t', ..] | [.., b' ' | b'\t'])
}

/// Whether a space follows each delimiter of a row.
pub(super) fn is_spaced(row: &ByteRecord) -> bool {
    let mut cells = row.iter().skip(1).filter(|cell| !cell.trim_ascii().is_empty()).peekable();
    cells.peek().is_some() && cells.all(|cell| cell.starts_with(b" "))
}

/// Whether each cell of a row but the last is as wide as its name in the header. A cell without
/// padding may be wider.
pub(super) fn is_aligned(row: &ByteRecord, header: &ByteRecord) -> bool {
    let width = |cell| String::from_utf8_lossy(cell).chars().count();
    row.iter().zip(header).take(header.len() - 1).all(|(cell, name)| {
        // Some programs count bytes. A cell with a delimiter has lost its quotes.
        let quotes = if cell.iter().any(|byte| b",;".contains(byte)) { 2 } else { 0 };
        let widths = [width(cell), cell.len(), width(cell) + quotes];
        widths.contains(&width(name)) || !has_padding(cell) && cell.len() + quotes > name.len()
    })
}

/// The text of a cell in a padded table. The parser leaves the quotes that follow a space.
pub(super) fn unpadded(cell: &str) -> &str {
    let text = cell.trim();
    let quoted = text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    quoted.filter(|_| !cell.starts_with('"')).unwrap_or(text)
}

impl Dialect {
    /// Only the last byte of a line ends a row, so that the reader counts the lines exactly.
    pub fn reader(self, text: &mut dyn Read) -> Reader<&mut dyn Read> {
        let mut builder = ReaderBuilder::new();
        builder.delimiter(self.delimiter).terminator(Terminator::Any(self.line_end));
        builder.has_headers(false).flexible(true).from_reader(text)
    }

    /// Refuses a row that lacks the `width` of the header. `is_last` may consume the next row.
    pub fn check_shape(
        self,
        row: &ByteRecord,
        width: usize,
        is_last: &mut dyn FnMut() -> bool,
    ) -> Result<(), String> {
        let is_row = |line: &[u8]| line.split(|byte| *byte == self.delimiter).count() >= width;
        let has_rows = |cell: &[u8]| cell.split(|byte| *byte == self.line_end).skip(1).any(is_row);
        if row.as_slice().contains(&self.line_end) && row.iter().any(has_rows) {
            return Err(OPEN_QUOTE.to_owned());
        }
        let is_short = row.len() < width;
        let cause = if row.len() == 1 {
            "if it is a comment, begin it with `#`"
        } else if is_short && self.delimiter == b'\t' {
            "if its trailing tabs were trimmed, restore one for each empty cell"
        } else if is_short {
            "an empty cell at the end needs its delimiter too"
        } else if row.iter().skip(width).all(|cell| cell.trim_ascii().is_empty()) {
            return Ok(());
        } else if row.iter().any(|cell| cell.starts_with(b" \"")) {
            "remove the space before the quote of a cell with a delimiter"
        } else {
            "a cell with a delimiter needs quotes"
        };
        let or_cut = if is_short && is_last() { "; or the file may be cut off" } else { "" };
        let cells = counted_as(row.len(), "cell", "cells");
        Err(format!("the row has {cells}, but the header has {width}: {cause}{or_cut}"))
    }
}

pub(super) const OPEN_QUOTE: &str = "a quote in this row is not closed";

/// The first lines of a table with something that the user should know.
#[derive(Default)]
pub(super) struct Remarks {
    /// A cell such as `NULL`.
    pub null: Option<usize>,
    pub comment: Option<usize>,
    /// A call that begins like a comment.
    pub marked_call: Option<usize>,
    /// A key or a value whose spaces are kept.
    pub spaces: Option<usize>,
    /// A key or a value whose spaces are removed.
    pub trimmed: Option<usize>,
}

impl Remarks {
    pub fn notes(&self) -> impl Iterator<Item = String> {
        let all = [
            (self.null, "Cells with `NULL` or `\\N` are read as empty"),
            (self.comment, "Comments between the rows are skipped"),
            (self.marked_call, "Warning: a row that begins like a comment is read as a call"),
            (self.spaces, "The spaces around a key or a value are read as a part of it"),
            (self.trimmed, "The spaces around keys and values are removed"),
        ];
        all.into_iter().filter_map(|(line, note)| Some(format!("{note}, first on line {}.", line?)))
    }
}
