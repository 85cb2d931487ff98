//! What a node runs: an outside command, or a closure of a test.

use std::collections::BTreeMap;

use super::file::Command;
use super::template::Placeholders;

/// The kinds of program.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    Command,
    /// A closure of `seedbed-cluster`, which writes `closures::Report`s.
    Closure,
}

/// A command with its placeholders filled in.
#[derive(Default)]
pub struct Program {
    pub kind: Kind,
    pub words: Vec<String>,
    /// The variables that the program has besides those of its node.
    pub environment: BTreeMap<String, String>,
}

impl Program {
    pub fn new(command: &Command, values: &mut Placeholders) -> Result<Program, String> {
        let mut program =
            Program { words: values.fill_all(&command.words()?)?, ..Program::default() };
        if let Command::Closure { environment, .. } = command {
            program.kind = Kind::Closure;
            for (name, value) in environment {
                program.environment.insert(name.clone(), values.fill(value)?);
            }
        }
        Ok(program)
    }

    /// The program of a command that is to exit. Fails if its line seems to be written for a shell.
    pub fn of_task(command: &Command, values: &mut Placeholders) -> Result<Program, String> {
        let is_operator = |word: &String| ["&&", "||", "|", ">", ">>"].contains(&word.as_str());
        match (command, command.words()?.into_iter().find(is_operator)) {
            (Command::Line(_), Some(it)) => Err(format!(
                "a command gets no shell, which `{it}` needs: write `sh -c '…'`. For a plain \
                 argument, write a list of words"
            )),
            _ => Program::new(command, values),
        }
    }

    pub fn is_closure(&self) -> bool {
        self.kind == Kind::Closure
    }
}
