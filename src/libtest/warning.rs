//! Warnings of a test. They go directly to standard error, because libtest hides what a passing
//! test prints.

use std::io::{self, Write};
use std::sync::{Mutex, PoisonError};

/// Prints a text with one write, so that it stays whole among the lines of other tests.
pub fn say(text: &str) {
    let _ = io::stderr().write_all(format!("seedbed: {text}\n").as_bytes());
}

/// Prints a text, unless this process has warned with it before.
pub fn warn(text: &str) {
    static PRINTED: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut printed = PRINTED.lock().unwrap_or_else(PoisonError::into_inner);
    if !printed.iter().any(|earlier| earlier == text) {
        printed.push(text.to_owned());
        say(text);
    }
}
