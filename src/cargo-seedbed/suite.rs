//! Gives the selected tests their traces, has them examined, and sums up the results.

use std::ops::Range;
use std::process::Command;
use std::time::Instant;

use seedbed_programs::harness::driver::Owner;
use seedbed_programs::harness::store::write;
use seedbed_supervisor::local::{CoreFile, cancel_steps_if};
use seedbed_support::interrupt::{self, interrupted};
use seedbed_support::plural::counted;
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::case::{Harness, Id, Suite};
use crate::options::{CommandLine, Options};
use crate::outcome::{Outcome, Status};
use crate::report::{self, Report};
use crate::runner::{self, Job};
use crate::traces::{self, Kept};
use crate::{console, together};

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
    /// Gives each regression trace to its test. Those that name no selected test get a note.
    fn kept_traces(&mut self, line: &CommandLine) -> Result<Vec<Vec<Kept>>, String> {
        let mut by_case = Vec::from_iter(self.cases.iter().map(|_| Vec::new()));
        let mut left_out = 0;
        for mut kept in traces::regressions(&self.regressions)? {
            let id = &kept.saved.test.id;
            let owner = self.owner(id);
            if let Some(index) = owner
                && let Some(reason) = together::obstacle(&self.cases[index], &kept.saved.trace.plan)
            {
                self.notes.push(format!("{} is not replayed: {reason}", kept.path.display()));
                continue;
            }
            let owner_id = owner.map(|index| &self.cases[index].id);
            if owner_id != Some(id) {
                // The filter may have left out the trace's own test, so no assignment is advised.
                if !self.is_filtered {
                    self.notes.push(self.note_on_other_test(&kept, owner_id, line));
                } else if let Some(namesake) = owner_id {
                    let path = kept.path.display();
                    self.notes.push(format!("{path} is replayed by `{namesake}`: it is of `{id}`"));
                } else {
                    left_out += 1;
                }
                kept.owner = Owner::Related;
            }
            if let Some(index) = owner {
                by_case[index].push(kept);
            }
        }
        if left_out > 0 {
            self.notes
                .push(format!("left out: {} of other tests", counted(left_out, "kept trace")));
        }
        Ok(by_case)
    }

    /// The note on a trace whose test does not run, and which a `namesake` may replay.
    fn note_on_other_test(&self, kept: &Kept, namesake: Option<&Id>, line: &CommandLine) -> String {
        let path = kept.path.to_string_lossy();
        let mut options = vec!["--replay", &path, "--keep"];
        if self.cases.iter().any(|case| case.harness != Harness::Unknown) {
            options.push(namesake.and_then(|id| id.name.as_deref()).unwrap_or("TEST"));
        }
        let fate =
            namesake.map_or("is not replayed".to_owned(), |id| format!("is replayed by `{id}`"));
        format!(
            "{path} {fate}: it is of `{}`, which does not run. After a rename, assign it with: {}",
            kept.saved.test.id,
            line.with(&options)
        )
    }

    /// Takes the test of the `given` trace, or those of the shard, each with its traces.
    fn select(
        &mut self,
        given: Option<Kept>,
        options: &Options,
        line: &CommandLine,
    ) -> Result<Vec<Job>, String> {
        if let Some(given) = given {
            let id = &given.saved.test.id;
            // The user may have changed the command since, or may assign the trace to another test.
            let may_be_other = options.shared.keep || self.cases[0].harness == Harness::Unknown;
            let index = match self.owner(id) {
                Some(index) => index,
                None if may_be_other && self.cases.len() == 1 => 0,
                None => {
                    let path = given.path.display();
                    return Err(format!(
                        "{path} is of `{id}`, which is not among the selected tests"
                    ));
                }
            };
            let case = self.cases.remove(index);
            *self = Suite::default();
            return Ok(vec![Job { case, traces: vec![given] }]);
        }
        let traces = self.kept_traces(line)?;
        let jobs = self.cases.drain(..).zip(traces).map(|(case, traces)| Job { case, traces });
        let (mut groups, tests): (Vec<_>, Vec<_>) = jobs.partition(|job| job.case.id.is_together);
        if !options.together.unwrap_or(!self.uses_nextest) {
            let traces = groups.drain(..).flat_map(|job| job.traces).count();
            if traces > 0 {
                let traces = counted(traces, "kept trace");
                self.notes.push(format!("left out: {traces} of tests together (`--together`)"));
            }
        }
        let (index, count) = options.shared.shard.unwrap_or((0, 1));
        if count > tests.len() {
            return Err(format!(
                "{count} shards are too many for {}",
                counted(tests.len(), "test")
            ));
        }
        let of_shard = |all: Vec<Job>| all.into_iter().skip(index).step_by(count);
        Ok(of_shard(tests).chain(of_shard(groups)).collect())
    }

    /// Runs the tests, or only the `given` trace, and returns the exit status.
    pub fn run(
        mut self,
        given: Option<Kept>,
        options: &Options,
        line: &CommandLine,
    ) -> Result<u8, String> {
        let jobs = self.select(given, options, line)?;
        let report = Report::new(options, line);
        let begin = Instant::now();
        if !options.shared.json {
            let count = jobs.iter().filter(|job| !job.case.id.is_together).count();
            let mut tests = counted(count.max(1), "test");
            if self.ignored > 0 {
                tests += &format!(" ({} ignored)", self.ignored);
            }
            console::print(&[report::heading("Starting", Status::Passed, &tests)]);
        }
        let outcomes = runner::examine_all(jobs, &report, &mut self.notes);
        let single = || outcomes.iter().filter(|outcome| !outcome.id.is_together);
        let is_omitted = |it: &&Outcome| it.native.omission.is_some() && !it.status.is_failure();
        let omitted = single().filter(is_omitted).count();
        if omitted > 0 {
            let tests = counted(omitted, "test");
            self.notes.push(format!("only simulated: {tests}, which may still fail natively"));
        }
        if outcomes.iter().any(|outcome| outcome.is_short_of_time) {
            let tests = match single().filter(|outcome| outcome.is_short_of_time).count() {
                0 => "the tests together".to_owned(),
                short => counted(short, "test"),
            };
            self.notes.push(format!(
                "short of time: {tests}, to which `--seeds 0..100` gives more seeds"
            ));
        }
        let Range { start: seed, end } = options.shared.all_seeds();
        if seed > 1 && end - seed == 1 && !options.has_seeds_of_shard {
            self.notes.push(format!(
                "`--seeds {seed}` is one seed: for {seed} seeds, write `--seeds 0..{seed}`"
            ));
        }
        if options.shared.json {
            console::print_json(&report.json(&outcomes, self.ignored, &self.notes));
        } else {
            let notes =
                self.notes.iter().map(|it| report::heading("Note", Status::NotSimulated, it));
            console::print(&Vec::from_iter(
                notes.chain(report.summary(&outcomes, begin.elapsed())),
            ));
            let failures = outcomes.iter().filter_map(|outcome| outcome.failure.as_ref());
            failures.filter_map(|failure| failure.core_files.first()).for_each(open_debugger);
        }
        options.shared.junit.iter().try_for_each(|path| write(path, &report.junit(&outcomes)))?;
        Ok(report::overall(&outcomes).exit_status())
    }
}
