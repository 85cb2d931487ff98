//! Runs all selected tests on all cores, and reports each as it ends.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread;
use std::time::Instant;

use seedbed_programs::harness::store::write;
use seedbed_supervisor::local::{CoreFile, cancel_steps_if};
use seedbed_support::interrupt::{self, interrupted};
use seedbed_support::plural::counted;
use seedbed_support::progress::Progress;
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::case::Case;
use crate::console;
use crate::examination::examine;
use crate::options::{CommandLine, Options, Shard};
use crate::outcome::{Outcome, Status};
use crate::report::{self, Report};
use crate::seeds::Pace;
use crate::traces::{self, Saved};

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
    pub notes: Vec<String>,
}

/// Lets Ctrl-C, SIGTERM and SIGHUP end all runs, after which the results so far are reported.
pub fn watch_signals() {
    // If no handler can be registered, the signal kills at once.
    let watch = |signal| drop(signal_hook::flag::register(signal, interrupt::flag()));
    [SIGINT, SIGTERM].into_iter().for_each(watch);
    #[cfg(unix)]
    if !interrupt::ignores_hangups() {
        watch(signal_hook::consts::SIGHUP);
    }
    cancel_steps_if(interrupted);
}

/// The trace that `--replay` names.
pub fn given_trace(options: &Options) -> Result<Option<Saved>, String> {
    let read = |path| Saved::read(path).map_err(|wrong| format!("{} {wrong}", path.display()));
    options.replay.as_deref().map(read).transpose()
}

fn open_debugger(CoreFile { path, executable, .. }: &CoreFile) {
    let Ok(executable) = executable else { return };
    let mut gdb = Command::new("gdb");
    if let Err(error) = gdb
        .args(["-q", "-iex", "set print frame-arguments none", "-ex", "backtrace 12"])
        .args([executable, path])
        .status()
    {
        console::warn(&format!("gdb can't be started: {error}"));
    }
}

impl Suite {
    /// The regression traces. Those that no selected test replays get a note.
    fn kept_traces(&mut self) -> Result<Vec<Saved>, String> {
        let is_selected = |saved: &Saved| self.cases.iter().any(|case| case.id == saved.test);
        let (own, others): (_, Vec<_>) =
            traces::regressions(&self.regressions)?.into_iter().partition(is_selected);
        if !self.is_filtered {
            self.notes.extend(others.iter().map(|Saved { path, test, .. }| {
                format!(
                    "{} is not replayed: it is of `{test}`, which does not run. After a rename, \
                     change the name under `test` in that file",
                    path.display()
                )
            }));
        } else if !others.is_empty() {
            self.notes
                .push(format!("left out: {} of other tests", counted(others.len(), "kept trace")));
        }
        Ok(own)
    }

    /// Keeps only the tests of the `given` trace or of the `shard`, and returns their traces.
    fn select(&mut self, given: Option<Saved>, shard: Option<Shard>) -> Result<Vec<Saved>, String> {
        if let Some(saved) = given {
            self.cases.retain(|case| case.id == saved.test);
            (self.ignored, self.notes) = Default::default();
            if self.cases.is_empty() {
                let Saved { path, test, .. } = saved;
                return Err(format!(
                    "{} is of `{test}`, which is not among the selected tests",
                    path.display()
                ));
            }
            return Ok(vec![saved]);
        }
        let traces = self.kept_traces()?;
        if let Some(Shard { index, count }) = shard {
            if count > self.cases.len() {
                return Err(format!(
                    "{count} shards are too many for {}",
                    counted(self.cases.len(), "test")
                ));
            }
            self.cases = self.cases.drain(..).skip(index).step_by(count).collect();
        }
        Ok(traces)
    }

    fn examine_all(&self, traces: &[Saved], report: &Report<'_>) -> Vec<Outcome> {
        let options = report.options;
        let mut outcomes = Vec::from_iter(self.cases.iter().map(|it| Outcome::new(it.id.clone())));
        let workers = options.jobs().min(self.cases.len());
        let (seeds, tests) = (AtomicU64::new(0), AtomicU64::new(0));
        let (progress, shown) = match self.cases.len() {
            count if count == workers => (Progress::start("seeds", None, !options.json), &seeds),
            count => (Progress::start("tests", Some(count as u64), !options.json), &tests),
        };
        let count_seed = || {
            seeds.fetch_add(1, Relaxed);
            Some(shown.load(Relaxed)).filter(|count| *count > 0).inspect(|it| progress.at(*it));
        };
        let unfinished = || self.cases.len() - tests.load(Relaxed) as usize;
        let jobs = || options.jobs().div_ceil(unfinished().max(1));
        let pace = Pace { jobs: &jobs, deadline: None, count_seed: &count_seed };
        let queue = Mutex::new(self.cases.iter().zip(&mut outcomes));
        let next = || queue.lock().expect("no thread panics with it").next();
        let work = || {
            while let Some((case, outcome)) = next().filter(|_| !interrupted()) {
                let own = Vec::from_iter(traces.iter().filter(|saved| saved.test == case.id));
                *outcome = examine(case, &own, options, pace);
                tests.fetch_add(1, Relaxed);
                if !options.json {
                    progress.clear();
                    console::print(&report.lines(outcome));
                }
            }
        };
        thread::scope(|scope| (0..workers).for_each(|_| drop(scope.spawn(work))));
        outcomes
    }

    /// Runs the tests, or only the `given` trace, and returns the exit status.
    pub fn run(
        mut self,
        given: Option<Saved>,
        options: &Options,
        line: &CommandLine,
    ) -> Result<u8, String> {
        let traces = self.select(given, options.shard)?;
        let (report, begin) = (Report { options, line }, Instant::now());
        if !options.json {
            let ignored = (self.ignored > 0).then(|| format!(" ({} ignored)", self.ignored));
            let tests = counted(self.cases.len(), "test") + &ignored.unwrap_or_default();
            console::print(&[report::heading("Starting", Status::Passed, &tests)]);
        }
        let outcomes = self.examine_all(&traces, &report);
        let is_omitted = |it: &&Outcome| it.native.omission.is_some() && !it.status.is_failure();
        let omitted = outcomes.iter().filter(is_omitted).count();
        self.notes.extend((omitted > 0).then(|| {
            format!("only simulated: {}, which may still fail natively", counted(omitted, "test"))
        }));
        let seeds = options.seeds();
        self.notes.extend((seeds.start > 1 && seeds.end - seeds.start == 1).then(|| {
            let seed = seeds.start;
            format!("`--seeds {seed}` is one seed: for {seed} seeds, write `--seeds 0..{seed}`")
        }));
        if options.json {
            console::print_json(&report.json(&outcomes, self.ignored, &self.notes));
        } else {
            let notes =
                self.notes.iter().map(|it| report::heading("Note", Status::NotSimulated, it));
            console::print(&Vec::from_iter(
                notes.chain(report::summary(&outcomes, begin.elapsed())),
            ));
            let failures = outcomes.iter().filter_map(|outcome| outcome.failure.as_ref());
            failures.filter_map(|failure| failure.core_files.first()).for_each(open_debugger);
        }
        options.junit.iter().try_for_each(|path| write(path, &report.junit(&outcomes)))?;
        Ok(report::overall(&outcomes).exit_status())
    }
}
