//! Crash tests of one command: `seedbed crash`, which `docs/unchanged-code/crash-safety.md`
//! describes.
//!
//! The *command* stores something, and prints a line for each *promise*. It runs under the
//! supervisor, in a copy of its folder, and stops at each point: before each system call that
//! changes a file or syncs. There, an *image* is a copy of the folder as a crash or a power loss
//! would leave it. The *check* runs in each distinct image, and gets the promises so far.
//!
//! The command runs once to count its points, once for each model of the file system, once for each
//! disk error, and again to save the images of failures. These runs differ only by their faults.
//!
//! Each module depends only on those above it.
//!
//! | module | contents |
//! |---|---|
//! | `folder` | the copy of the user's folder, and its limits |
//! | `calls` | the calls at the points of a run, and the disk error that fails one |
//! | `promises` | the promises of a run, and whether they seem to be buffered |
//! | `machine` | where the setup, the command and the checks run |
//! | `checker` | the check of one state |
//! | `run` | a run that stops at each point |
//! | `failure` | the faults that lead to a state, in words |
//! | `states` | the series of states that faults leave |
//! | `recovery` | the sample of states whose recovery is crashed |
//! | `saved` | the saved states of failures |
//! | `report`, `page` | the result, as text, JSON and HTML |
//! | `findings` | the checks of all states, on all cores |
//! | `search` | all distinct states, from the mildest fault on |
//! | `evidence` | the controls, which decide whether a search without a failure is a pass |
//! | `course` | the course of a test, from its setup to its report |

mod calls;
mod checker;
mod course;
mod evidence;
mod failure;
mod findings;
mod folder;
mod machine;
mod page;
mod promises;
mod recovery;
mod report;
mod run;
mod saved;
mod search;
mod states;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;

use crate::harness::limits::Limits;
pub use failure::Failure;
pub use report::Report;

/// The most points that a test tries by default.
pub const POINTS_MAX: usize = 1_000;

/// The number of states whose recovery is crashed, unless the user gives another one.
pub const RECOVERIES: usize = 25;

/// How severe a fault is. Each severity can leave all that the earlier ones can.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// The processes are killed, and each finished write survives. A long one may be cut short.
    Crash,
    /// The power is lost, on a file system that keeps names in their order but not data, like ext4.
    PowerLoss,
    /// The power is lost, on a file system that keeps only what POSIX promises.
    PosixPowerLoss,
}

/// A program with its arguments, and the variables that only it gets.
#[derive(Clone, Default)]
pub struct Command {
    pub words: Vec<String>,
    pub environment: BTreeMap<String, String>,
}

/// The crash test of one command.
pub struct Test {
    /// The name with which the first line of the report begins.
    pub name: String,
    /// The absolute path of the folder in whose copy the commands run; `None` for an empty one.
    pub folder: Option<PathBuf>,
    /// The command that prepares the folder. All that it writes is durable.
    pub setup: Option<Command>,
    pub command: Command,
    pub check: Command,
    /// The variables of all commands.
    pub environment: BTreeMap<String, String>,
    /// Whether the commands run closures of `seedbed-cluster`, which write `closures::Report`s.
    pub has_closures: bool,
    /// The harshest kind of fault that is tried.
    pub harshest: Severity,
    /// Whether `/tmp` is on the file system of the folder, and not on one of its own.
    pub has_one_file_system: bool,
    /// Whether each write and sync of the command fails in a run of its own.
    pub has_disk_errors: bool,
    /// The number of states in which the check is crashed, and then run again.
    pub recoveries: usize,
    /// The most points that are tried. Of a command with more, a sample is.
    pub points_max: usize,
    /// The seed of the commands' schedules and random bytes, and of the random power losses.
    pub seed: u64,
    pub limits: Limits,
}

/// How a crash test is run.
pub struct Options<'a> {
    /// The number of checks at a time.
    pub jobs: usize,
    /// The folder in which the test's failures are saved. It is replaced if there are any.
    pub out: &'a Path,
    /// Whether a terminal gets a progress line.
    pub shows_progress: bool,
    /// Gets what the user should know before the search begins.
    pub warn: &'a (dyn Fn(&str) + Sync),
    /// Whether the search ends at its first failure.
    pub fails_fast: bool,
    /// Gives the shell command that runs the check again in a saved state.
    pub recheck: &'a (dyn Fn(&Path) -> String + Sync),
}
