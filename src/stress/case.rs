//! One test, and how its process is started.

use std::fmt::{self, Display};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde::{Deserialize, Serialize};

/// The name of a test, which outlasts a rebuild.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Id {
    /// The test binary, named as by nextest, or the command of `stress`.
    pub binary: String,
    /// The test within the binary; `None` if all of it is one test.
    pub name: Option<String>,
}

impl Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.binary)?;
        self.name.iter().try_for_each(|name| write!(f, " {name}"))
    }
}

/// A command with its working directory and all its variables.
#[derive(Clone, Serialize, Deserialize)]
pub struct Invocation {
    pub program: PathBuf,
    pub arguments: Vec<String>,
    pub folder: PathBuf,
    pub environment: Vec<(String, String)>,
}

impl Invocation {
    /// The command `words`, as this process would start it. Variables that are not UTF-8 are lost.
    pub fn of(words: &[String]) -> Result<Invocation, String> {
        let (program, arguments) = words.split_first().ok_or("no command is given")?;
        let variables = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        Ok(Invocation {
            program: program.into(),
            arguments: arguments.to_vec(),
            folder: std::env::current_dir()
                .map_err(|error| format!("the working directory can't be read: {error}"))?,
            environment: variables.collect(),
        })
    }

    /// The command for a native run, whose standard input is empty.
    pub fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).current_dir(&self.folder).stdin(Stdio::null());
        command.env_clear().envs(self.environment.iter().cloned());
        command
    }
}

/// What runs the test within its process.
#[derive(Clone, Copy, PartialEq)]
pub enum Harness {
    /// Rust's own harness, whose first thread only waits for the test's thread.
    Libtest,
    Other,
}

/// A test that runs in a process of its own, and passes if that exits with 0.
#[derive(Clone)]
pub struct Case {
    pub id: Id,
    pub invocation: Invocation,
    pub harness: Harness,
    /// The real paths of the user's folders in which a run's writes are private.
    pub private_folders: Vec<PathBuf>,
    /// The folder of the regression traces.
    pub regressions: PathBuf,
    /// The folder for the traces of failures.
    pub failures: PathBuf,
}

impl Case {
    pub fn with_arguments(&self, arguments: Vec<String>) -> Case {
        Case { invocation: Invocation { arguments, ..self.invocation.clone() }, ..self.clone() }
    }
}
