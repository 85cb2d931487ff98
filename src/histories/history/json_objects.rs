//! Splits JSON text into its top-level objects, without loading the whole text. The objects follow
//! each other on any number of lines, or are enclosed in arrays. Comments may stand between them.

use std::io::BufRead;

use super::text::{Fault, LONGEST, beginning_after, faulty, line_feeds, skips_comment, unreadable};

/// Passes every object to `sink`, with the line on which the object begins. A truncated object is
/// passed as it is, so that the parser reports the error.
pub fn objects(
    mut input: impl BufRead,
    sink: &mut dyn FnMut(usize, &str) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let (mut line, mut in_array) = (1, false);
    let (mut scan, mut begun) = (Scan::default(), Vec::new());
    let mut hand_over = |line: &mut usize, text: &[u8]| {
        sink(*line, str::from_utf8(text).map_err(|_| faulty(*line, "the event is not UTF-8"))?)?;
        *line += line_feeds(text);
        Ok(())
    };
    loop {
        let buffer = input.fill_buf().map_err(|error| unreadable(line, &error))?;
        let length = match (buffer.first(), begun.is_empty()) {
            (None, true) if in_array => {
                return Err(faulty(line, "the array is not closed: the file may be cut off"));
            }
            (None, true) => return Ok(()),
            (None, false) => return hand_over(&mut line, &begun),
            (Some(b'{'), _) | (_, false) => {
                let end = scan.end_in(buffer);
                let part = &buffer[..end.unwrap_or(buffer.len())];
                if begun.len() + part.len() > LONGEST {
                    let reason = format!("the event never ends, or is longer than {LONGEST} bytes");
                    return Err(faulty(line, reason));
                }
                if end.is_some() && begun.is_empty() {
                    hand_over(&mut line, part)?;
                } else {
                    begun.extend_from_slice(part);
                    if end.is_some() {
                        hand_over(&mut line, &std::mem::take(&mut begun))?;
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

/// A place within an object.
#[derive(Default)]
struct Scan {
    depth: usize,
    quoted: bool,
    escaped: bool,
}

impl Scan {
    /// How many of the next bytes belong to the object, if it ends among them.
    fn end_in(&mut self, bytes: &[u8]) -> Option<usize> {
        let is_special = |byte: &u8| matches!(byte, b'"' | b'\\' | b'{' | b'}');
        let mut at = 0;
        loop {
            if !self.escaped {
                at += bytes[at..].iter().position(is_special)?;
            }
            match bytes.get(at)? {
                _ if self.escaped => self.escaped = false,
                b'"' => self.quoted = !self.quoted,
                b'\\' => self.escaped = self.quoted,
                b'{' if !self.quoted => self.depth += 1,
                b'}' if !self.quoted => self.depth -= 1,
                _ => (),
            }
            at += 1;
            if self.depth == 0 {
                return Some(at);
            }
        }
    }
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
