//! Runs scenarios under `cargo test`, in your own crate.
//!
//! [`Scenario::check`](crate::scenario::Scenario::check) and
//! [`Scenario::simulate`](crate::scenario::Scenario::simulate) return a [`Report`], which has
//! assertions. [`test()`] replays the regression traces, and then checks and simulates a whole list
//! of scenarios. [`TestOptions`] does the same with fixed seeds, on madsim, or with stateright. A
//! failure message names the trace file, and the commands that replay and keep it.
//!
//! | environment variable | effect |
//! |---|---|
//! | `SEEDBED_SEEDS=A..B` | simulates this range of seeds instead of the test's own |
//! | `SEEDBED_SEED=7` | simulates a single seed |
//! | `SEEDBED_FOR=60s` | simulates each scenario for this long, under the scheduler `mix` |
//! | `SEEDBED_SCHEDULER=walk` | simulates under this scheduler |
//! | `SEEDBED_REPLAY=FILE` | replays a saved trace instead of running its scenario |
//! | `SEEDBED_KEEP=1` | keeps the trace of each failure in `reports/regressions` |
//! | `SEEDBED_KEEP=FILE` | assigns a saved trace to the test that runs, and accepts its replay |
//! | `SEEDBED_STRICT=1` | fails if a regression trace may no longer detect its bug |
//! | `SEEDBED_SCENARIO=NAME` | names the scenario for `SEEDBED_KEEP=FILE`, if several fit |
//! | `SEEDBED_JUNIT=FILE` | writes one JUnit XML file for all tests of a run |
//! | `GITHUB_ACTIONS` | reports failures as GitHub annotations, too |
//!
//! The JUnit file has the test cases of every list of scenarios, and one for every `assert_` call
//! on a report. All tests of one run of `cargo test` or `cargo nextest` add to the same file, and
//! the next run starts a new one. A test that was killed appears as an error. A relative path
//! begins at the root of the workspace, so its packages share one file. The class of a test case is
//! its `#[test]` function. A name that repeats within a class gets a number: `token check (2)`.

mod assignment;
mod claims;
mod conditions;
mod directed;
mod engines;
mod formats;
mod kept;
mod list;
mod options;
mod other_programs;
mod report;
mod requested;
pub mod script;
mod single;
mod sources;
mod summary;
mod test_scenarios;
mod test_state;

pub use directed::{Impossible, Reached};
pub use formats::{annotations, junit};
pub use options::TestOptions;
pub use report::{Report, Verdict};

use std::ops::Range;
use std::path::PathBuf;

use seedbed_libtest::commands;
use seedbed_libtest::package::Package;

use crate::report::regressions;
use crate::scenario::{AnyScenario, catalogue};

/// The options for testing a list of scenarios. [`test()`] uses the defaults, and
/// [`TestOptions`] has further ones.
#[doc(alias = "test suite")]
#[derive(Clone, Debug)]
pub struct Suite {
    /// The seeds to simulate in each large world. The default is `0..200`.
    pub seeds: Range<u64>,
    /// The maximum number of transitions in the check of each small world, including those that
    /// lead to a known state. The default is 2,000,000. With 0, model checking is skipped.
    pub states_max: usize,
    /// The folder to which the traces of failures are written. The default is `target/seedbed`.
    pub failures: PathBuf,
    /// The folder of the regression traces, by default `reports/regressions`. It need not exist.
    /// Its subfolders are read, too. With the default, so is that folder in a workspace's root.
    #[doc(alias = "regression traces")]
    pub corpus: PathBuf,
    /// The command that runs seedbed's command line for these scenarios. Failure messages show it.
    /// The default is `cargo run --` for the crate's program or its only example, with
    /// `--features cli` if that needs it. A crate without a program gets no such line.
    pub command: String,
}

impl Default for Suite {
    fn default() -> Self {
        let package = Package::current();
        Suite {
            seeds: requested::seeds().unwrap_or(0..200),
            states_max: 2_000_000,
            failures: package.failures(),
            corpus: regressions::default_folder(),
            command: commands::run_command(&package),
        }
    }
}

/// The result of one test case: a model check, a simulation or the replay of a regression trace.
#[derive(Clone, Debug)]
pub struct TestCase {
    /// The name, for example `token/passed check`.
    pub name: String,
    /// The failure message, or `None` if the test case passed.
    pub failure: Option<String>,
    /// The duration of the test case, in seconds.
    pub seconds: f64,
}

/// Tests a list of scenarios: replays the regression traces, and then model-checks and simulates
/// each scenario. Prints one line per scenario.
///
/// # Panics
/// If a result differs from the scenario's expected result.
#[track_caller]
pub fn test(scenarios: impl IntoIterator<Item: Into<AnyScenario>>) {
    Suite::default().test(&catalogue(scenarios));
}

impl Suite {
    /// Runs all test cases, and prints one line per scenario. Also writes the JUnit file and the
    /// GitHub annotations, if the environment asks for them.
    ///
    /// # Panics
    /// If a result differs from the scenario's expected result.
    #[track_caller]
    pub fn test(&self, catalogue: &[AnyScenario]) {
        TestOptions::from(self.clone()).test_list(catalogue);
    }

    /// Runs all test cases, and returns their results instead of panicking on a failure.
    pub fn run(&self, catalogue: &[AnyScenario]) -> Vec<TestCase> {
        TestOptions::from(self.clone()).run_list(catalogue)
    }
}
