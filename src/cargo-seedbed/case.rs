//! The tests that are to run, and how the process of each is started.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

use seedbed_programs::harness::executable::refuse_foreign;
use seedbed_programs::harness::text::quoted;
use seedbed_support::corpus::default_corpus;
use seedbed_support::output::FAILURES;
use seedbed_support::parse::parse_threads;
use serde::{Deserialize, Serialize};

/// The subfolder of the regression traces that has those of commands.
const SUBFOLDER_OF_COMMANDS: &str = "commands";

/// What a report has in the place of a test's name, for the tests of a binary together.
pub const TOGETHER: &str = "[tests together]";

/// The name of a test, which outlasts a rebuild.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Id {
    /// The test binary, named as by nextest, or the command of `stress`.
    pub binary: String,
    /// The test within the binary; `None` if all of it is one test.
    pub name: Option<String>,
    /// Whether this stands for several tests of the binary, which run together in one process.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_together: bool,
}

impl Id {
    /// The id of a binary or a command that is one test.
    pub fn of_binary(binary: String) -> Id {
        Id { binary, name: None, is_together: false }
    }

    /// The name of the test's function, without its modules.
    pub fn function(&self) -> Option<&str> {
        self.name.as_ref()?.rsplit("::").next()
    }
}

impl Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.binary)?;
        if self.is_together {
            write!(f, " {TOGETHER}")?;
        }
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

    pub fn variable(&self, name: &str) -> Option<&str> {
        self.environment.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    /// The value of `RUST_TEST_THREADS`, if that is set.
    pub fn test_threads(&self) -> Result<Option<usize>, String> {
        let Some(value) = self.variable("RUST_TEST_THREADS") else { return Ok(None) };
        let threads = parse_threads(value);
        threads.map(Some).map_err(|reason| format!("RUST_TEST_THREADS={value}: {reason}"))
    }
}

/// What runs the test within its process.
#[derive(Clone, Copy, PartialEq)]
pub enum Harness {
    /// Rust's own harness, whose first thread only waits for the test's thread.
    Libtest,
    /// That of a target with `harness = false`.
    Custom,
    /// That of any command, which may be a test binary of Rust.
    Unknown,
}

impl Harness {
    /// Whether the `output` of a process that has exited with 0 shows that libtest has not run a
    /// test to its end. Other harnesses have only their exit status.
    pub fn lacks_evidence(self, output: &str) -> bool {
        let is_libtest = match self {
            Harness::Libtest => true,
            Harness::Custom => false,
            Harness::Unknown => begins_like_libtest(output),
        };
        is_libtest && passed_tests(output) == 0
    }
}

/// Whether `output` begins with an empty line, and one such as `running 2 tests`.
fn begins_like_libtest(output: &str) -> bool {
    let line = output.strip_prefix("\nrunning ").and_then(|rest| rest.lines().next());
    line.and_then(|line| line.split_once(' ')).is_some_and(|(count, noun)| {
        count.parse::<u64>().is_ok() && ["test", "tests"].contains(&noun)
    })
}

/// The greatest number of passed tests in a summary of libtest in `output`. libtest writes its
/// counts at once, but the output of another thread may part them from the words `test result`.
pub fn passed_tests(output: &str) -> usize {
    let summaries = output.match_indices(" passed; 0 failed; ");
    let counts = summaries.filter_map(|(end, _)| output[..end].rsplit_once(". ")?.1.parse().ok());
    counts.max().unwrap_or(0)
}

/// The tests of one binary that run in one process, as under `cargo test`.
#[derive(Clone, Default)]
pub struct Group {
    /// The names of the tests, in libtest's order.
    pub tests: Vec<String>,
    /// The most tests that may run at a time, if the user has limited that.
    pub threads_max: Option<usize>,
}

/// A test, or several together, in one process. It passes if that process exits with 0.
#[derive(Clone)]
pub struct Case {
    pub id: Id,
    /// The command that has the test: that of `stress`, or `cargo test` with its arguments.
    pub command: Vec<String>,
    pub invocation: Invocation,
    pub harness: Harness,
    /// The tests of a case that runs several together. Any other case has none.
    pub group: Group,
    /// The real paths of the user's folders in which a run's writes are private.
    pub private_folders: Vec<PathBuf>,
    /// Those of the private folders that cargo builds in.
    pub build_folders: Vec<PathBuf>,
    /// The folder of the regression traces.
    pub regressions: PathBuf,
    /// The folder for the traces of failures.
    pub failures: PathBuf,
}

/// The selected tests, and what was left out.
#[derive(Default)]
pub struct Suite {
    pub cases: Vec<Case>,
    /// The folders of the regression traces.
    pub regressions: BTreeSet<PathBuf>,
    /// Whether the user has chosen only some tests, so that other traces are to be expected.
    pub is_filtered: bool,
    /// The number of tests that are left out for their `#[ignore]`.
    pub ignored: usize,
    /// Whether the workspace has a configuration of nextest, which runs no tests together.
    pub uses_nextest: bool,
    pub notes: Vec<String>,
}

impl Suite {
    /// The index of the case that replays a trace of the test `id`: that test, or else the only one
    /// with the name of its function. That may have moved into another module or test binary.
    pub fn owner(&self, id: &Id) -> Option<usize> {
        let cases = &self.cases;
        if let Some(own) = cases.iter().position(|case| case.id == *id) {
            return Some(own);
        }
        let function = id.function()?;
        let mut namesakes =
            (0..cases.len()).filter(|it| cases[*it].id.function() == Some(function));
        match (namesakes.next(), namesakes.next()) {
            (Some(only), None) => Some(only),
            _ => None,
        }
    }
}

impl Case {
    /// Any `command` as one test.
    pub fn of_command(command: &[String]) -> Result<Case, String> {
        let invocation = Invocation::of(command)?;
        let name = quoted(&command[..1]);
        let program = which::which(&invocation.program)
            .map_err(|_| format!("{name} is not found, or is not executable"))?;
        refuse_foreign(&name, &program)?;
        let folder = invocation.folder.as_path();
        let checkout = folder.ancestors().find(|it| it.join(".git").exists());
        Ok(Case {
            id: Id::of_binary(quoted(command)),
            command: command.to_vec(),
            harness: Harness::Unknown,
            group: Group::default(),
            private_folders: checkout.into_iter().chain([folder]).map(Path::to_owned).collect(),
            build_folders: Vec::new(),
            regressions: default_corpus().join(SUBFOLDER_OF_COMMANDS),
            failures: FAILURES.into(),
            invocation,
        })
    }

    pub fn with_arguments(&self, arguments: Vec<String>) -> Case {
        Case { invocation: Invocation { arguments, ..self.invocation.clone() }, ..self.clone() }
    }

    /// The case that runs these `tests` of this binary together.
    pub fn together(&self, tests: Vec<String>, threads_max: Option<usize>) -> Case {
        let mut case = self.with_arguments(arguments_for(&tests, threads_max));
        case.id = Id { is_together: true, ..Id::of_binary(case.id.binary) };
        case.group = Group { tests, threads_max };
        case
    }

    /// This case of tests together, with only these `tests`.
    pub fn narrowed(&self, tests: Vec<String>) -> Case {
        self.together(tests, self.group.threads_max)
    }
}

/// The arguments with which libtest runs exactly these `tests`, on so many `threads` or else on its
/// default number.
pub fn arguments_for(tests: &[String], threads: Option<usize>) -> Vec<String> {
    let mut arguments = ["--exact", "--nocapture", "--include-ignored"].map(str::to_owned).to_vec();
    arguments.extend(threads.map(|threads| format!("--test-threads={threads}")));
    arguments.extend_from_slice(tests);
    arguments
}
