//! Runs of a test without the supervisor, which give each verdict a second opinion.

pub mod process;

use std::fmt::{self, Display};
use std::io;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use seedbed_programs::harness::colours::without_colours;
use seedbed_support::interrupt::interrupted;
use seedbed_support::plural::counted;
use serde::Serialize;

use crate::case::Case;
use crate::host_files;
use process::{Ending, Streams};

/// The number of native runs before a failure is reported.
const CHECKS: u32 = 5;

/// Native runs take turns. Tests that share a port or a file often rely on a lock within their
/// binary, which does not reach across processes.
static TURN: Mutex<()> = Mutex::new(());

/// How a test runs natively.
#[derive(Clone, Copy)]
pub struct Conditions {
    pub time_limit: Duration,
    /// Whether the test is known to need far less time, so that it hangs if it reaches the limit.
    pub is_timeout_failure: bool,
    /// Whether the test may write to the user's folders.
    pub writes_files: bool,
}

/// Why a test that passes its seeds has no native result.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Omission {
    /// Its sleeps would take real time.
    Sleeps,
    /// A run would find the files that the one before has left.
    ChangesFiles,
    /// Its only run has reached a limit that says nothing about the test.
    Unfinished,
}

impl Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Omission::Sleeps => "no native run: it sleeps too long",
            Omission::ChangesFiles => "no native run: it leaves files changed",
            Omission::Unfinished => "no native run has ended within its limits",
        })
    }
}

/// What the native runs of a test have shown.
#[derive(Default, Serialize)]
pub struct Native {
    pub passes: u32,
    pub failures: u32,
    /// Whether a run has reached a limit that says nothing about the test. None follows it.
    pub is_cut: bool,
    pub omission: Option<Omission>,
    /// The output of the first run that has failed, and then a line on how it has ended.
    #[serde(skip)]
    pub output: Vec<String>,
}

impl Display for Native {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let runs = counted(self.passes + self.failures, "run");
        match (self.passes, self.failures) {
            (0, 0) if self.is_cut => f.write_str("natively, it has not ended within its limits"),
            (0, 0) => f.write_str("it has not run natively"),
            (passes, 0) => write!(f, "natively, it passes {passes} of {runs}"),
            (_, failures) => write!(f, "natively, it fails {failures} of {runs}"),
        }
    }
}

impl Native {
    /// Runs the test until it has had the runs that a failure needs.
    pub fn check(&mut self, case: &Case, conditions: Conditions) -> Result<(), String> {
        self.run_while(case, conditions, &|native, _| native.passes + native.failures < CHECKS)
    }

    /// Runs the test at least once, and then until it fails or has used its `budget`.
    pub fn search(
        &mut self,
        case: &Case,
        conditions: Conditions,
        budget: Duration,
    ) -> Result<(), String> {
        self.run_while(case, conditions, &|native, elapsed| {
            native.failures == 0 && (native.passes == 0 || elapsed < budget)
        })
    }

    pub fn has_run(&self) -> bool {
        self.passes + self.failures > 0 || self.is_cut
    }

    /// Whether a run has ended early, and so may not have removed its files.
    pub fn may_leave_files(&self) -> bool {
        self.failures > 0 || self.is_cut
    }

    pub fn always_fails(&self) -> bool {
        self.failures >= CHECKS && self.passes == 0
    }

    fn run_while(
        &mut self,
        case: &Case,
        conditions: Conditions,
        goes_on: &dyn Fn(&Native, Duration) -> bool,
    ) -> Result<(), String> {
        let _files =
            (conditions.writes_files && goes_on(self, Duration::ZERO)).then(host_files::write);
        let begin = Instant::now();
        while !self.is_cut && !interrupted() && goes_on(self, begin.elapsed()) {
            let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
            self.run(case, conditions)
                .map_err(|error| format!("it can't be run natively: {error}"))?;
        }
        Ok(())
    }

    fn run(&mut self, case: &Case, conditions: Conditions) -> io::Result<()> {
        let (ending, output) =
            process::run(&case.invocation, Streams::Both, conditions.time_limit)?;
        let failure = match ending {
            Ending::Exit(status) if status.success() => {
                self.passes += 1;
                return Ok(());
            }
            Ending::Exit(status) => format!("({status})"),
            Ending::Timeout if conditions.is_timeout_failure => {
                format!("(it has not ended within {} s)", conditions.time_limit.as_secs())
            }
            Ending::Timeout | Ending::Cut => {
                self.is_cut = true;
                return Ok(());
            }
        };
        self.failures += 1;
        if self.failures == 1 {
            self.output.extend(output.lines().map(without_colours));
            self.output.push(failure);
        }
        Ok(())
    }
}
