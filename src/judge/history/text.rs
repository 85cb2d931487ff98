//! Reads a text of any size line by line. Errors name the line.

use std::io::{self, BufRead, Read};

/// The greatest length of one event, in bytes.
pub const LONGEST: usize = 1 << 24;

/// An error in a text, without the file's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The line, from 1.
    pub line: usize,
    /// What is wrong there.
    pub reason: String,
}

/// Reports an error on a line.
pub fn faulty(line: usize, reason: impl Into<String>) -> Fault {
    Fault { line, reason: reason.into() }
}

/// So many bytes are shown of what was found.
pub(super) const FOUND: usize = 20;

/// The beginning of what was found, in quotes.
pub(super) fn beginning(rest: &[u8]) -> String {
    let found = String::from_utf8_lossy(&rest[..rest.len().min(FOUND)]);
    format!("{:?}", found.lines().next().unwrap_or_default().trim_end_matches('\u{fffd}'))
}

/// Reports that reading failed.
pub fn unreadable(line: usize, error: &io::Error) -> Fault {
    faulty(line, format!("can't be read: {error}"))
}

/// The numbered lines of a text. The length of a line is limited.
pub struct LineReader<R> {
    input: R,
    line: usize,
    bytes: Vec<u8>,
}

impl<R: BufRead> LineReader<R> {
    /// Starts at the beginning of a text.
    pub fn new(input: R) -> Self {
        LineReader { input, line: 0, bytes: Vec::new() }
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
