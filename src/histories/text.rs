//! Line-by-line reading of text of any size, with line numbers in errors.

use std::io::{self, BufRead, Read};

/// The maximum length of one event, in bytes.
pub const LONGEST: usize = 1 << 24;

/// A parse error with its line, but without the name of the file.
#[doc(alias = "ParseError")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The line number, from 1.
    pub line: usize,
    /// A description of the error.
    pub reason: String,
}

/// Creates a parse error for a line.
pub fn faulty(line: usize, reason: impl Into<String>) -> Fault {
    Fault { line, reason: reason.into() }
}

/// The most bytes of the text that was found that a message shows.
const FOUND: usize = 20;

/// The beginning of what was found, in quotes.
#[doc(hidden)]
pub fn beginning(rest: &[u8]) -> String {
    let found = String::from_utf8_lossy(&rest[..rest.len().min(FOUND)]);
    format!("{:?}", found.lines().next().unwrap_or_default().trim_end_matches('\u{fffd}'))
}

/// Creates an error for a line that could not be read.
pub fn unreadable(line: usize, error: &io::Error) -> Fault {
    faulty(line, format!("can't be read: {error}"))
}

/// Whether a text begins with a comment, which lasts to the end of the line. A `#` that begins a
/// tag or a set of EDN, or discards a form, begins no comment.
#[doc(hidden)]
pub fn is_comment(text: &[u8]) -> bool {
    match text {
        [b'#', next, ..] if next.is_ascii_alphabetic() || b"_{:".contains(next) => false,
        _ => matches!(text, [b'/', b'/', ..] | [b'#' | b';', ..]),
    }
}

/// Skips the rest of a line if the byte that was just consumed begins a comment.
#[doc(hidden)]
pub fn skips_comment(byte: u8, rest: &mut dyn BufRead, line: usize) -> Result<bool, Fault> {
    let next = rest.fill_buf().map_err(|error| unreadable(line, &error))?.first();
    if !is_comment(&[byte, next.copied().unwrap_or(b'\n')]) {
        return Ok(false);
    }
    skip_to_line_end(rest).map(|()| true).map_err(|error| unreadable(line, &error))
}

/// Skips the text before the next line feed or carriage return.
#[doc(hidden)]
pub fn skip_to_line_end(input: &mut dyn BufRead) -> io::Result<()> {
    loop {
        match input.fill_buf()?.iter().take_while(|byte| !b"\r\n".contains(byte)).count() {
            0 => return Ok(()),
            length => input.consume(length),
        }
    }
}

/// The number of line feeds. Counting in bytes lets the compiler compare many bytes at once.
#[doc(hidden)]
pub fn line_feeds(text: &[u8]) -> usize {
    let add = |count: u8, byte: &u8| count.wrapping_add(u8::from(*byte == b'\n'));
    text.chunks(128).map(|chunk| usize::from(chunk.iter().fold(0, add))).sum()
}

/// Skips the comments and blanks with which a text begins, and returns the line of what follows.
#[doc(hidden)]
pub fn skip_leading_comments(input: &mut dyn BufRead) -> io::Result<usize> {
    let mut line = 1;
    loop {
        match input.fill_buf()? {
            text if is_comment(text) => skip_to_line_end(input)?,
            [blank, ..] if blank.is_ascii_whitespace() => {
                line += usize::from(*blank == b'\n');
                input.consume(1);
            }
            _ => return Ok(line),
        }
    }
}

/// The beginning of what was found, of which one byte is already consumed.
#[doc(hidden)]
pub fn beginning_after(byte: u8, rest: &mut dyn BufRead) -> String {
    let rest = rest.fill_buf().unwrap_or_default();
    beginning(&[&[byte], &rest[..rest.len().min(FOUND)]].concat())
}

/// A reader of numbered lines, whose length is limited to [`LONGEST`] bytes.
pub struct LineReader<R> {
    input: R,
    line: usize,
    bytes: Vec<u8>,
}

impl<R: BufRead> LineReader<R> {
    /// Creates a reader at the beginning of a text.
    pub fn new(input: R) -> Self {
        LineReader { input, line: 0, bytes: Vec::new() }
    }

    /// Parses the next line in place, if `parse` finds a whole line at the beginning of the buffer
    /// and returns its length. Otherwise the line is left for [`LineReader::next_line`].
    #[doc(hidden)]
    pub fn parse_next<T>(
        &mut self,
        parse: impl FnOnce(&[u8]) -> Option<(T, usize)>,
    ) -> Result<Option<(usize, T)>, Fault> {
        let buffer = self.input.fill_buf().map_err(|error| unreadable(self.line + 1, &error))?;
        let Some((parsed, length)) = parse(buffer) else { return Ok(None) };
        self.input.consume(length);
        self.line += 1;
        Ok(Some((self.line, parsed)))
    }

    /// The next line with its number, from 1, including its line feed.
    pub fn next_line(&mut self) -> Result<Option<(usize, &str)>, Fault> {
        let bytes = &mut self.bytes;
        bytes.clear();
        self.line += 1;
        let limit = LONGEST as u64 + 1;
        let read = (&mut self.input).take(limit).read_until(b'\n', bytes);
        read.map_err(|error| unreadable(self.line, &error))?;
        if bytes.len() > LONGEST {
            return Err(faulty(self.line, format!("the line is longer than {} bytes", LONGEST)));
        }
        match (bytes.is_empty(), str::from_utf8(bytes)) {
            (true, _) => Ok(None),
            (false, Ok(text)) => Ok(Some((self.line, text))),
            (false, Err(_)) => Err(faulty(self.line, "the line is not UTF-8")),
        }
    }
}
