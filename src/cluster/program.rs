//! What a server, a setup or the step before the load runs.

use std::collections::BTreeMap;
use std::fmt;
use std::process::Termination;

use seedbed_programs::clusters::file::Command;

#[cfg(feature = "tokio")]
use crate::node::{Flavor, block_on};
use crate::node::{Main, Node};

/// A closure of the test, or an outside command.
///
/// A closure may return what a `#[test]` may: nothing, or a `Result`.
pub struct Program {
    /// The command of a closure is completed when its test is known.
    pub(crate) command: Command,
    pub(crate) main: Option<Main>,
}

impl Program {
    /// Runs `main` on the runtime of `#[tokio::main]`.
    #[cfg(feature = "tokio")]
    pub fn new<T: Termination>(main: impl AsyncFnOnce(Node) -> T + Send + 'static) -> Program {
        Program::blocking(|node| block_on(Flavor::MultiThread, main(node)))
    }

    /// Runs the plain closure `main`, which may start any runtime.
    pub fn blocking<T: Termination>(main: impl FnOnce(Node) -> T + Send + 'static) -> Program {
        let command = Command::Closure { closure: Vec::new(), environment: BTreeMap::new() };
        Program { command, main: Some(Box::new(|node| main(node).report())) }
    }

    /// Runs an outside command, such as `redis-server --protected-mode no`. The `line` is split
    /// into words, and gets no shell. It may have [placeholders](crate#placeholders).
    pub fn command(line: impl Into<String>) -> Program {
        Program { command: Command::Line(line.into()), main: None }
    }

    /// Runs an outside command, of which `words` has the program and each argument. They may have
    /// [placeholders](crate#placeholders).
    pub fn words(words: impl IntoIterator<Item: Into<String>>) -> Program {
        Program { command: Command::Words(strings(words)), main: None }
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.command {
            Command::Line(line) => line.fmt(f),
            Command::Words(words) => words.fmt(f),
            Command::Closure { .. } => f.write_str("closure"),
        }
    }
}

pub(crate) fn strings(items: impl IntoIterator<Item: Into<String>>) -> Vec<String> {
    items.into_iter().map(Into::into).collect()
}
