//! Runs of a test without the supervisor, which give each verdict a second opinion.

pub mod ending;
#[cfg(target_os = "linux")]
pub mod process;
#[cfg(target_os = "linux")]
pub mod snapshot;
#[cfg(target_os = "linux")]
mod tree;
#[cfg(not(target_os = "linux"))]
mod unsupported;
#[cfg(target_os = "linux")]
pub mod watchdog;

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::io;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use seedbed_programs::harness::colours::without_colours;
use seedbed_support::interrupt::interrupted;
use seedbed_support::plural::counted;
use serde::Serialize;

use crate::case::Case;
use crate::host_files;
use ending::{Ending, RunLimit};
use snapshot::Snapshot;
#[cfg(not(target_os = "linux"))]
pub use unsupported::{process, snapshot, watchdog};

/// The number of native runs before a failure is reported.
const CHECKS: u32 = 5;
/// The time of a test's native runs after which no further one of these starts.
const CHECKS_TIME: Duration = Duration::from_secs(150);

/// The failures in a row after which a test that passes a seed counts as broken, and the time after
/// which fewer suffice.
const FAILURES_MAX: u32 = 20;
const FAILURES_TIME: Duration = Duration::from_secs(5);

/// Waits until no test runs natively. None does while the guard lives.
///
/// Native runs take turns, so that a changed file is blamed on one test. Besides, tests that share
/// a port or a file often rely on a lock within their binary, which reaches no other process.
pub fn turn() -> MutexGuard<'static, ()> {
    static TURN: Mutex<()> = Mutex::new(());
    TURN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// How a test runs natively.
#[derive(Clone, Copy)]
pub struct Conditions {
    pub run_limit: RunLimit,
    /// Whether the test may write files that a simulated run could read.
    pub writes_files: bool,
}

/// Why a test has no native result.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Omission {
    /// Its sleeps would take real time.
    Sleeps,
    /// A run would find the files that the one before has left.
    ChangesFiles,
    /// No simulated run has ended, and a native one would not be cut short.
    MayNotEnd,
}

impl Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Omission::Sleeps => "no native run: it sleeps too long",
            Omission::ChangesFiles => "no native run: it leaves files changed",
            Omission::MayNotEnd => "no native run: no simulated one has ended",
        })
    }
}

/// What the native runs of a test have shown.
#[derive(Default, Serialize)]
pub struct Native {
    pub passes: u32,
    pub failures: u32,
    /// Whether the user has interrupted a run.
    pub is_cut: bool,
    pub omission: Option<Omission>,
    /// The output of the first run that has failed, and then a line on how it has ended.
    #[serde(skip)]
    pub output: Vec<String>,
    /// Whether a run has exited with 0 without running the test to its end.
    #[serde(skip)]
    pub lacks_evidence: bool,
    /// The files in the user's folders that have changed during the runs.
    #[serde(skip)]
    pub changes: BTreeSet<PathBuf>,
    #[serde(skip)]
    time: Duration,
}

impl Display for Native {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let runs = counted(self.passes + self.failures, "run");
        match (self.passes, self.failures) {
            (0, 0) if self.is_cut => f.write_str("its native run was interrupted"),
            (0, 0) => f.write_str("it has not run natively"),
            (passes, 0) => write!(f, "natively, it passes {passes} of {runs}"),
            (_, failures) => write!(f, "natively, it fails {failures} of {runs}"),
        }
    }
}

impl Native {
    /// Runs the test until it has had the runs that a failure needs.
    pub fn check(&mut self, case: &Case, conditions: Conditions) -> Result<(), String> {
        self.run_while(case, conditions, &|native, _| {
            native.passes + native.failures < CHECKS && native.time < CHECKS_TIME
        })
    }

    /// Runs a test that may be flaky until it passes, or has failed too often for mere chance.
    pub fn look_for_pass(&mut self, case: &Case, conditions: Conditions) -> Result<(), String> {
        self.run_while(case, conditions, &|native, elapsed| {
            native.passes == 0 && native.failures < FAILURES_MAX && elapsed < FAILURES_TIME
        })
    }

    /// Runs the test unless it has run, and then until it fails or changes a file. It gets at most
    /// `runs_max` runs in all, and no further one that would exceed the `budget` of all its runs.
    pub fn search(
        &mut self,
        case: &Case,
        conditions: Conditions,
        budget: Duration,
        runs_max: u32,
    ) -> Result<(), String> {
        self.run_while(case, conditions, &|native, elapsed| {
            let has_time = || elapsed.max(native.time + native.time / native.passes) < budget;
            native.failures == 0
                && native.changes.is_empty()
                && (native.passes == 0 || native.passes < runs_max && has_time())
        })
    }

    pub fn has_run(&self) -> bool {
        self.passes + self.failures > 0 || self.is_cut
    }

    pub fn always_fails(&self) -> bool {
        let has_all_runs = self.failures >= CHECKS || self.time >= CHECKS_TIME;
        has_all_runs && self.failures > 0 && self.passes == 0
    }

    fn run_while(
        &mut self,
        case: &Case,
        conditions: Conditions,
        goes_on: &dyn Fn(&Native, Duration) -> bool,
    ) -> Result<(), String> {
        if interrupted() || !goes_on(self, Duration::ZERO) {
            return Ok(());
        }
        let writes_files = conditions.writes_files || !self.changes.is_empty();
        let _files = if writes_files { Some(host_files::write()) } else { None };
        let begin = Instant::now();
        let _turn = turn();
        let before = Snapshot::of(case);
        let changes = || Snapshot::of(case).changes_since(&before);
        let run =
            |native: &mut Native| native.run(case, conditions.run_limit, &|| !changes().is_empty());
        // A comparison may take longer than a run, so only the first and the last run get one.
        let mut result = run(self);
        self.changes.extend(changes());
        let mut has_repeated = false;
        while result.is_ok() && !interrupted() && goes_on(self, begin.elapsed()) {
            result = run(self);
            has_repeated = true;
        }
        if has_repeated {
            self.changes.extend(changes());
        }
        result.map_err(|error| format!("it can't be run natively: {error}"))
    }

    fn run(
        &mut self,
        case: &Case,
        run_limit: RunLimit,
        has_changed_files: &dyn Fn() -> bool,
    ) -> io::Result<()> {
        let begin = Instant::now();
        let (ending, output) = process::run(case, true, run_limit, has_changed_files)?;
        self.time += begin.elapsed();
        let failure = match ending {
            Ending::Exit(status) if status.success() => {
                self.passes += 1;
                self.lacks_evidence |= case.harness.lacks_evidence(&output);
                return Ok(());
            }
            Ending::Exit(status) => format!("({status})"),
            Ending::Hang => {
                format!("(it hangs, and is killed after {} s)", begin.elapsed().as_secs())
            }
            Ending::Interrupt => {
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
