//! From a test to its verdict: its kept traces, then its seeds, and then its native runs.

mod replays;
mod symptom;

use std::time::{Duration, Instant};

use seedbed_programs::harness::shrink::{Budget, shrink};
use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use crate::case::Case;
use crate::difference::Cause;
use crate::host_files;
use crate::native::ending::RunLimit;
use crate::native::{Conditions, Omission};
use crate::options::{BUDGET, Options};
use crate::outcome::{Failure, Outcome, Status};
use crate::seeds::{Pace, Tally};
use crate::simulation::run::ENDS;
use crate::simulation::{Simulation, Trace};
use crate::traces::{self, Saved, named};

/// The system calls that all runs of shrinking may make together.
const SHRINKING_CALLS: u64 = 500_000;
/// A native loop gets one part in `NATIVE_PART` of the time that the seeds have taken.
const NATIVE_PART: u32 = 10;
/// The time for which a native run may be blocked, if the test hangs under a seed too.
const BLOCKED_AFTER_HANG: Duration = Duration::from_secs(2);
/// The time for which it may be blocked if the test passes a seed, and so needs no outside event.
const BLOCKED_AFTER_PASS: Duration = Duration::from_secs(10);
/// The time for which it may poll or spin, if the test hangs under a seed.
const POLLING_AFTER_HANG: Duration = Duration::from_secs(30);
/// The simulated time of a passing run beyond which a failure is reported without native runs.
const CHECKED_SLEEP_MAX: Duration = Duration::from_secs(30);
/// The fewest seeds that must all fail before the simulation is blamed, if time allows.
const DIFFERENCE_SEEDS: u64 = 20;
const UNREPEATABLE: &str = "its failure does not repeat: a file of your machine may have changed";

struct Examination<'a> {
    simulation: &'a Simulation,
    options: &'a Options,
    pace: Pace<'a>,
    begin: Instant,
    outcome: &'a mut Outcome,
}

/// Tests `case`, beginning with its `traces`.
pub fn examine(case: &Case, traces: &[&Saved], options: &Options, pace: Pace<'_>) -> Outcome {
    let (begin, mut outcome) = (Instant::now(), Outcome::new(case.id.clone()));
    let result = Simulation::new(case, options.limits).and_then(|simulation| {
        // Runs that share a file must take turns.
        let jobs = if simulation.baseline.outside_writes.is_empty() { pace.jobs } else { &|| 1 };
        let (simulation, pace) = (&simulation, Pace { jobs, ..pace });
        let mut examination =
            Examination { simulation, options, pace, begin, outcome: &mut outcome };
        let result = examination.run(traces);
        examination.add_notes();
        result
    });
    if let Err(reason) = result
        && !interrupted()
    {
        outcome.notes.insert(0, reason);
        outcome.status = outcome.status.max(Status::NotSimulated);
    }
    let time_to_failure = outcome.tally.found.map(|found| found - begin);
    Outcome { time: begin.elapsed(), time_to_failure, ..outcome }
}

impl Examination<'_> {
    /// Sets the status of the outcome. The error says why the test, or its report, is incomplete.
    fn run(&mut self, traces: &[&Saved]) -> Result<(), String> {
        for saved in traces {
            if self.reproduces(saved)? {
                return Ok(());
            }
        }
        if self.options.replay.is_some() {
            let is_vacuous = self.outcome.tally.lacks_evidence;
            self.outcome.status = if is_vacuous { Status::Vacuous } else { Status::Passed };
            return Ok(());
        }
        self.run_seeds()?;
        match self.outcome.tally.first_failure.take() {
            Some(failure) => self.judge_failure(failure),
            None if interrupted() => Ok(()),
            None => self.judge_without_failure(),
        }
    }

    /// Runs those seeds that the test needs, and counts them in the outcome.
    fn run_seeds(&mut self) -> Result<(), String> {
        let simulation = self.simulation;
        let budget = self.options.budget().map(|it| it.saturating_sub(simulation.baseline_time));
        self.pace.deadline = budget.map(|budget| host_files::now() + budget);
        let mut seeds = self.options.seeds();
        // Seed 0 has run in any case, and its failure must not go unreported.
        if seeds.start == 0 || simulation.needs_one_seed() || simulation.baseline.has_failed() {
            self.outcome.tally.run(simulation, 0..1, self.pace);
            seeds.start = seeds.start.max(1);
        }
        // The seeds of a broken test can be left out, unless its native runs would spoil them.
        let run = &simulation.baseline.run;
        let leaves_files = !run.changes.is_empty() || run.leaves_temporary_files;
        if simulation.baseline.property().is_some() && !leaves_files {
            self.check_natively(&simulation.baseline)?;
            self.pace.deadline = budget.map(|budget| host_files::now() + budget);
        }
        if !simulation.needs_one_seed() && !self.outcome.native.always_fails() {
            let (tally, first) = (&mut self.outcome.tally, self.options.seeds().start);
            let rest = tally.run(simulation, seeds, self.pace);
            if tally.failures() == 0
                && let Some(failure) =
                    simulation.failure_of_coverage(first + tally.seeds().saturating_sub(1))
            {
                tally.add(failure);
            }
            if let Some(failure) = &tally.first_failure
                && simulation.refutes_hang(failure)?
            {
                tally.repeat_failures(simulation)?;
                tally.run(simulation, rest, self.pace);
            }
        }
        Ok(())
    }

    /// The conditions of a native run of a test that `hangs` under a seed, or does not.
    fn conditions(&self, hangs: bool) -> Conditions {
        let Simulation { baseline, baseline_time, .. } = self.simulation;
        // A thread may wait for an alarm, or for a socket's timeout. A run that was given up does
        // not tell how long that takes.
        let waits = if baseline.run.is_given_up { 0 } else { baseline.run.end };
        let usual = 2 * Duration::from_micros(waits) + 10 * *baseline_time;
        let run_limit = if hangs {
            RunLimit {
                blocked: BLOCKED_AFTER_HANG + usual,
                polling: Some(POLLING_AFTER_HANG + usual),
            }
        } else if self.simulation.passing().is_some() {
            RunLimit { blocked: BLOCKED_AFTER_PASS + usual, polling: None }
        } else {
            RunLimit::LONGEST
        };
        Conditions {
            run_limit,
            // A run that fails early does not tell what the test writes.
            writes_files: self.simulation.passing().is_none()
                || !self.outcome.tally.writes.is_empty()
                || !baseline.run.writes.is_empty()
                || baseline.run.uses_temporary_files,
        }
    }

    /// Makes the native runs that the report of `failure` needs.
    fn check_natively(&mut self, failure: &Trace) -> Result<(), String> {
        if self.options.no_native {
            return Ok(());
        }
        // Seed 0 has shown that the test can pass, so its sleeps are not worth waiting for.
        let sleeps = self.simulation.passing().map(|run| Duration::from_micros(run.end));
        if sleeps > Some(CHECKED_SLEEP_MAX) {
            self.outcome.native.omission = Some(Omission::Sleeps);
            return Ok(());
        }
        let conditions = self.conditions(failure.property() == Some(ENDS));
        self.outcome.native.check(&self.simulation.case, conditions)
    }

    fn judge_without_failure(&mut self) -> Result<(), String> {
        let (case, budget) = (&self.simulation.case, self.begin.elapsed() / NATIVE_PART);
        let conditions = self.conditions(false);
        let Outcome { native, tally, status, waiting, .. } = self.outcome;
        if let Some(plan) = &tally.given_up {
            let mut machine = self.simulation.machine();
            machine.takes_stacks = true;
            *waiting = machine.run(plan)?.run.stacks;
        }
        let run = &self.simulation.baseline.run;
        let sleep_max = budget.max(self.options.budget().unwrap_or(BUDGET) / NATIVE_PART);
        match Duration::from_micros(run.end) {
            _ if self.options.no_native => {}
            _ if self.simulation.passing().is_none() => native.omission = Some(Omission::MayNotEnd),
            _ if !run.changes.is_empty() => native.omission = Some(Omission::ChangesFiles),
            sleep if sleep >= sleep_max => native.omission = Some(Omission::Sleeps),
            // A second run would find the files of the first, and a loop would pile them up.
            _ if run.leaves_temporary_files => native.search(case, conditions, Duration::ZERO)?,
            _ => native.search(case, conditions, budget)?,
        }
        if native.failures > 0 {
            native.check(case, conditions)?;
            *status = if native.always_fails() { Status::Broken } else { Status::FlakyNotRepeated };
        } else if tally.gap.is_none() && !interrupted() {
            let is_vacuous =
                tally.lacks_evidence || native.lacks_evidence || tally.is_vacuous(self.simulation);
            *status = if is_vacuous { Status::Vacuous } else { Status::Passed };
        }
        tally.gap.take().map_or(Ok(()), Err)
    }

    /// Whether any seed passes. If only a few have run, this tries some more.
    fn has_passing_seed(&self) -> bool {
        let (tally, mut further) = (&self.outcome.tally, Tally::default());
        if tally.passes > 0 || self.simulation.passing().is_some() {
            return true;
        } else if tally.seeds() < DIFFERENCE_SEEDS && !self.simulation.needs_one_seed() {
            further.run(self.simulation, 1..DIFFERENCE_SEEDS, self.pace);
        }
        further.passes > 0
    }

    fn judge_failure(&mut self, trace: Trace) -> Result<(), String> {
        self.outcome.status = Status::Flaky;
        let mut failure = Failure::new(trace);
        let result = self.classify(&mut failure);
        self.outcome.failure = Some(failure);
        result
    }

    /// Shrinks and saves `failure`, and finds out what it says about the test. After an interrupt,
    /// it is saved as it is.
    fn classify(&mut self, failure: &mut Failure) -> Result<(), String> {
        let (simulation, trace) = (self.simulation, &mut failure.trace);
        let progress = &Progress::hidden();
        shrink(
            simulation,
            &(),
            trace,
            Budget { steps: SHRINKING_CALLS, jobs: (self.pace.jobs)(), progress },
        )?;
        let repeats = simulation.repeat(trace) != Ok(false);
        let has_passing_seed = !self.outcome.native.always_fails() && self.has_passing_seed();
        // Native runs may leave files, which later simulated runs would see.
        let is_kept = self.options.keep && repeats && has_passing_seed;
        let failure_rate = is_kept.then(|| self.replayer().failure_rate(trace)).transpose()?;
        self.check_natively(trace)?;
        let native = &self.outcome.native;
        self.outcome.status = match (native.passes, native.failures) {
            _ if native.always_fails() => Status::Broken,
            _ if !repeats => Status::FlakyNotRepeated,
            _ if has_passing_seed => Status::Flaky,
            _ if interrupted() => Status::Interrupted,
            (0, _) => Status::Broken,
            (_, 0) => Status::Difference,
            _ => Status::Flaky,
        };
        if !repeats {
            return Err(UNREPEATABLE.to_owned());
        }
        failure.path = Some(traces::save(&simulation.case, trace, None)?);
        match self.outcome.status {
            Status::Difference => self.outcome.cause = Some(Cause::of(simulation, trace)),
            Status::Flaky if self.options.keep => self.keep(failure, failure_rate)?,
            _ => {}
        }
        Ok(())
    }

    /// Notes what the user should know of a test with any verdict.
    fn add_notes(&mut self) {
        let (simulation, Outcome { tally, native, notes, status, .. }) =
            (self.simulation, &mut *self.outcome);
        let baseline = &simulation.baseline;
        tally.outside_writes.extend(baseline.outside_writes.iter().cloned());
        notes.extend(tally.gap.take().filter(|_| !interrupted()));
        if !tally.outside_writes.is_empty() {
            notes.push(format!(
                "it has changed {}, which its runs share",
                named(&tally.outside_writes)
            ));
        }
        // The folders of the build are not compared, so only the simulation tells of them.
        let are_unknown = native.failures > 0 || native.is_cut || simulation.passing().is_none();
        tally.writes.extend(baseline.run.writes.iter().cloned());
        let likely = if are_unknown { &tally.writes } else { &baseline.run.changes };
        let folders = &simulation.case.build_folders;
        let built = likely.iter().filter(|path| folders.iter().any(|it| path.starts_with(it)));
        if native.has_run() {
            native.changes.extend(built.cloned());
        }
        if !native.changes.is_empty() {
            notes.push(format!("its native runs may have changed {}", named(&native.changes)));
        }
        if baseline.run.usage.has_read_input {
            notes.push("it reads its standard input, which is empty".to_owned());
        }
        if tally.lacks_evidence || native.lacks_evidence {
            let run = if tally.lacks_evidence { "run" } else { "native run" };
            notes.push(format!(
                "a {run} exits with 0, but libtest reports no passed test: the process has exited \
                 early, has run no test, or has redirected its output"
            ));
        } else if *status == Status::Vacuous {
            notes.push("no thread has been preempted: it needs more seeds".to_owned());
        } else if *status == Status::Passed && simulation.has_partial_coverage() {
            notes.push("it is so long that only its beginning has preemptions".to_owned());
        }
    }
}
