//! The outline of the first object of a JSON text: its fields, and where its lists of objects are.
//! The object may be of any size. Its syntax is not checked.

use std::io::{self, BufRead};
use std::ops::Range;

use super::edn::DEEPEST;
use super::text::skip_leading_comments;

/// The most names that are kept of one object or list, and the most bytes of each.
const MOST_NAMES: usize = 1_000;
const LONGEST_NAME: usize = 200;

/// A list that contains an object, and that is within no other list.
#[derive(Clone, Debug, Default)]
pub(super) struct List {
    pub path: String,
    pub line: usize,
    /// The position of the list, from the beginning of the outermost object.
    pub bytes: Range<u64>,
    /// The distinct fields of its elements, sorted.
    pub names: Vec<String>,
    /// The same for the objects within its elements.
    pub inner_names: Vec<String>,
}

#[derive(Default)]
pub(super) struct Outline {
    /// The paths of the first fields that are within no list.
    pub paths: Vec<String>,
    pub lists: Vec<List>,
    /// Whether the object ends, and whether more than comments follows it.
    pub is_closed: bool,
    pub is_followed: bool,
}

#[derive(Default)]
struct Scanner {
    outline: Outline,
    offset: u64,
    line: usize,
    is_quoted: bool,
    is_escaped: bool,
    /// The beginning of the last string.
    string: Vec<u8>,
    /// The current field of each open object that is within no list.
    path: Vec<String>,
    /// The current list, and the number of its open brackets and braces.
    list: List,
    depth: usize,
}

impl Outline {
    /// The outline is empty if the text begins with no object.
    pub fn of(text: &mut dyn BufRead) -> io::Result<Outline> {
        let mut scanner = Scanner { line: skip_leading_comments(text)?, ..Scanner::default() };
        if !text.fill_buf()?.starts_with(b"{") {
            return Ok(scanner.outline);
        }
        while !scanner.outline.is_closed && scanner.path.len() < DEEPEST {
            let buffer = text.fill_buf()?;
            if buffer.is_empty() {
                break;
            }
            let end = buffer.iter().position(|byte| scanner.ends_with(*byte));
            let length = end.map_or(buffer.len(), |end| end + 1);
            text.consume(length);
        }
        scanner.end_list();
        skip_leading_comments(text)?;
        Ok(Outline { is_followed: !text.fill_buf()?.is_empty(), ..scanner.outline })
    }
}

impl Scanner {
    /// Takes the next byte, and returns whether it closes the outermost object.
    fn ends_with(&mut self, byte: u8) -> bool {
        self.offset += 1;
        match byte {
            _ if self.is_escaped => self.is_escaped = false,
            b'\\' => self.is_escaped = true,
            b'"' if self.is_quoted => self.is_quoted = false,
            _ if self.is_quoted && self.string.len() < LONGEST_NAME => self.string.push(byte),
            _ if self.is_quoted => (),
            b'"' => {
                self.is_quoted = true;
                self.string.clear();
            }
            b'\n' => self.line += 1,
            b':' => self.take_name(),
            b'[' if self.depth == 0 => {
                (self.list.line, self.list.bytes.start) = (self.line, self.offset - 1);
                self.depth = 1;
            }
            b'{' if self.depth == 0 => self.path.push(String::new()),
            b'}' if self.depth == 0 => {
                self.path.pop();
                self.outline.is_closed = self.path.is_empty();
            }
            b'[' | b'{' => self.depth += 1,
            b']' | b'}' if self.depth > 1 => self.depth -= 1,
            b']' | b'}' => self.end_list(),
            _ => (),
        }
        self.outline.is_closed
    }

    fn take_name(&mut self) {
        let name = String::from_utf8_lossy(&self.string);
        if let (0, Some(last)) = (self.depth, self.path.last_mut()) {
            *last = name.into_owned();
            if self.outline.paths.len() < MOST_NAMES {
                self.outline.paths.push(self.path.join("."));
            }
            return;
        }
        let names = if self.depth == 2 { &mut self.list.names } else { &mut self.list.inner_names };
        if names.len() < MOST_NAMES
            && let Err(place) = names.binary_search_by(|known| known.as_str().cmp(&name))
        {
            names.insert(place, name.into_owned());
        }
    }

    fn end_list(&mut self) {
        let list = std::mem::take(&mut self.list);
        if list.has_names() {
            let (path, bytes) = (self.path.join("."), list.bytes.start..self.offset);
            self.outline.lists.push(List { path, bytes, ..list });
        }
        self.depth = 0;
    }
}

impl List {
    /// Whether the list may have more names than were kept.
    pub fn has_further_names(&self) -> bool {
        self.names.len().max(self.inner_names.len()) == MOST_NAMES
    }

    fn has_names(&self) -> bool {
        !self.names.is_empty() || !self.inner_names.is_empty()
    }
}
