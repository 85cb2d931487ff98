//! Splits JSON text into its top-level objects, without loading the whole text. The objects follow
//! each other on any number of lines, or are enclosed in arrays. Comments may stand between them.

use std::io::BufRead;

use memchr::memchr2;

use super::edn::Form;
use super::fractions::rounded_text;
use super::long_integers::{DIGITS_OF_A_DOUBLE, protected};
use super::text::{Fault, LONGEST, beginning_after, faulty, skips_comment, unreadable};

/// Passes every object to `sink`, with the line on which the object begins, and with its long
/// numbers [`protected`]. A truncated object is passed too, so that the parser reports the error.
pub fn objects(
    mut input: impl BufRead,
    sink: &mut dyn FnMut(usize, &str) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let (mut line, mut in_array) = (1, false);
    let (mut scan, mut begun) = (Scan::default(), Vec::new());
    let mut hand_over = |line: &mut usize, text: &[u8], scan: &mut Scan| {
        let Scan { may_have_long_number, line_feeds, .. } = std::mem::take(scan);
        let text = str::from_utf8(text).map_err(|_| faulty(*line, "the event is not UTF-8"))?;
        sink(*line, &if may_have_long_number { protected(text) } else { text.into() })?;
        *line += line_feeds;
        Ok(())
    };
    loop {
        let buffer = input.fill_buf().map_err(|error| unreadable(line, &error))?;
        let length = match (buffer.first(), begun.is_empty()) {
            (None, true) if in_array => {
                return Err(faulty(line, "the array is not closed: the file may be cut off"));
            }
            (None, true) => return Ok(()),
            (None, false) => return hand_over(&mut line, &begun, &mut scan),
            (Some(b'{'), _) | (_, false) => {
                let end = scan.end_in(buffer);
                let part = &buffer[..end.unwrap_or(buffer.len())];
                if begun.len() + part.len() > LONGEST {
                    let reason = format!("the event never ends, or is longer than {LONGEST} bytes");
                    return Err(faulty(line, reason));
                }
                if end.is_some() && begun.is_empty() {
                    hand_over(&mut line, part, &mut scan)?;
                } else {
                    begun.extend_from_slice(part);
                    if end.is_some() {
                        hand_over(&mut line, &std::mem::take(&mut begun), &mut scan)?;
                    }
                }
                part.len()
            }
            (Some(&byte), true) => {
                input.consume(1);
                match byte {
                    b'[' | b']' if in_array == (byte == b']') => in_array = !in_array,
                    b'\n' => line += 1,
                    b',' | b' ' | b'\t' | b'\r' => (),
                    _ if skips_comment(byte, &mut input, line)? => (),
                    _ => return Err(faulty(line, unexpected(byte, &mut input))),
                }
                continue;
            }
        };
        input.consume(length);
    }
}

fn unexpected(byte: u8, rest: &mut dyn BufRead) -> String {
    format!("expected an event (an object), but found {}", beginning_after(byte, rest))
}

/// A place within an object, and what came before it.
#[derive(Default)]
struct Scan {
    depth: usize,
    quoted: bool,
    escaped: bool,
    /// The characters so far of the number that ends here.
    length_of_number: usize,
    may_have_long_number: bool,
    /// The line feeds between the strings. The parser refuses one within a string.
    line_feeds: usize,
}

impl Scan {
    /// How many of the next bytes belong to the object, if it ends among them.
    fn end_in(&mut self, bytes: &[u8]) -> Option<usize> {
        let mut at = 0;
        loop {
            if self.quoted {
                at += self.end_of_string(&bytes[at..])?;
            }
            let byte = *bytes.get(at)?;
            at += 1;
            let length_of_number = std::mem::take(&mut self.length_of_number);
            match byte {
                b'"' => self.quoted = true,
                b'-' | b'.' | b'0'..=b'9' => {
                    self.length_of_number = length_of_number + 1;
                    self.may_have_long_number |= self.length_of_number >= DIGITS_OF_A_DOUBLE;
                }
                b'e' | b'E' => self.may_have_long_number |= length_of_number > 0,
                b'\n' => self.line_feeds += 1,
                b'{' => self.depth += 1,
                b'}' if self.depth == 1 => return Some(at),
                b'}' => self.depth -= 1,
                _ => (),
            }
        }
    }

    /// How many of the next bytes belong to the current string, if it ends among them.
    fn end_of_string(&mut self, bytes: &[u8]) -> Option<usize> {
        let mut at = 0;
        while self.quoted {
            if self.escaped {
                bytes.get(at)?;
                self.escaped = false;
            } else {
                at += plain_bytes(&bytes[at..])?;
                self.escaped = bytes[at] == b'\\';
                self.quoted = self.escaped;
            }
            at += 1;
        }
        Some(at)
    }
}

/// The number of bytes before a quote or a backslash. Most strings are too short for `memchr2`.
fn plain_bytes(bytes: &[u8]) -> Option<usize> {
    let (first, rest) = bytes.split_at(bytes.len().min(16));
    let near = first.iter().position(|byte| matches!(byte, b'"' | b'\\'));
    near.or_else(|| Some(first.len() + memchr2(b'"', b'\\', rest)?))
}

/// An error of the parser in an object that begins on this line.
pub fn not_parsed(line: usize, what: &str, error: &serde_json::Error) -> Fault {
    let text = error.to_string();
    let reason = text.rsplit_once(" at line ").map_or(text.as_str(), |(reason, _)| reason);
    let reason = format!("this is not a valid {what}: {reason}, at column {}", error.column());
    match error.is_eof() {
        true => faulty(line, format!("{reason}; the file may be cut off")),
        false => faulty(line + error.line().saturating_sub(1), reason),
    }
}

/// Gives a rounded `time` its text in `json` back, so that it is refused as in a table.
pub(super) fn restore_rounded(time: &mut Form, json: &str) {
    if let Form::Integer(parsed) = *time
        && let Some(text) = rounded_text(parsed, json)
    {
        *time = Form::String(text.to_owned());
    }
}
