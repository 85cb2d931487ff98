//! Crash tests of one command: `seedbed crash`, which `docs/crashes.md` describes.
//!
//! The *command* stores something, and prints a line for each *promise*. It runs under the
//! supervisor, in a copy of its folder, and stops at each point: before each system call that
//! changes a file or syncs. There, an *image* is a copy of the folder as a crash or a power loss
//! would leave it. The *check* runs in each distinct image, and gets the promises so far.
//!
//! The command runs once to count its points, once for each model of the file system, and again to
//! save the images of failures. All these runs are the same.
//!
//! Each module depends only on those above it.
//!
//! | module | contents |
//! |---|---|
//! | `folder` | the copy of the user's folder, and its limits |
//! | `machine` | where the setup, the command and the checks run |
//! | `states` | the runs of the command, and the images at its points |
//! | `report`, `page` | the result, as text, JSON and HTML |
//! | `findings` | the checks of all images, on all cores |
//! | `search` | the course of a test, and its verdict |

mod findings;
mod folder;
mod machine;
mod page;
mod report;
mod search;
mod states;

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Serialize;

use crate::harness::limits::Limits;
pub use report::{Failure, Report};
pub use search::Options;

/// The most points that a test tries by default.
pub const POINTS_MAX: usize = 1_000;

/// A kind of fault. Each kind can leave all that the earlier ones can.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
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
    pub harshest: Fault,
    /// The most points that are tried. Of a command with more, a sample is.
    pub points_max: usize,
    /// The seed of the commands' schedules and random bytes, and of the random power losses.
    pub seed: u64,
    pub limits: Limits,
}
