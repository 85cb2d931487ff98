//! Standard output and standard error. Only this module prints.

use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;

use seedbed_programs::harness::text::excerpt;
use serde_json::Value;

/// The first error of a write to standard output.
static ERROR: OnceLock<io::Error> = OnceLock::new();

fn write_line(mut stdout: impl Write, line: &str) {
    // A reader such as `head` leaves on purpose.
    if let Err(error) = writeln!(stdout, "{line}").and_then(|()| stdout.flush())
        && error.kind() != ErrorKind::BrokenPipe
    {
        ERROR.get_or_init(|| error);
    }
}

/// Prints lines to standard output, without those of another thread between them.
pub fn print(lines: &[String]) {
    write_line(anstream::stdout(), &lines.join("\n"));
}

pub fn print_json(value: &Value) {
    write_line(io::stdout(), &value.to_string());
}

/// The exit `status`, unless some of the output is lost.
pub fn unless_lost(status: u8) -> Result<u8, String> {
    match ERROR.get() {
        Some(error) => Err(format!("standard output can't be written: {error}")),
        None => Ok(status),
    }
}

pub fn warn(text: &str) {
    let lines = Vec::from_iter(text.lines().map(|line| excerpt(line, usize::MAX)));
    let _ = writeln!(io::stderr(), "{}", lines.join("\n"));
}
