//! From a test to its status. The driver replays its kept traces and runs its seeds, and native
//! runs then show what a simulated failure or pass says about the real test.

mod replays;
mod symptom;

use std::time::{Duration, Instant};

use seedbed_programs::harness::campaign::{Campaign, Seeds};
use seedbed_programs::harness::driver::{self, Driver, Error, Paths, Request, Source, Task};
use seedbed_programs::harness::front_end::FrontEnd;
use seedbed_programs::harness::observer::Observer;
use seedbed_programs::harness::options;
use seedbed_programs::harness::replays::Entry;
use seedbed_programs::harness::show::{Selection, Show};
use seedbed_programs::harness::test::Test as _;
use seedbed_programs::harness::verdict::Verdict;
use seedbed_support::interrupt::interrupted;

use crate::case::Case;
use crate::difference::Cause;
use crate::host_files;
use crate::kind::{Test, without_passed_test};
use crate::native::ending::RunLimit;
use crate::native::{Conditions, Omission};
use crate::options::{BUDGET, Options};
use crate::outcome::{Failure, Outcome, Status};
use crate::paths::{for_user, named};
use crate::simulation::Simulation;
use crate::simulation::run::ENDS;
use crate::traces::Kept;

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

/// What the driver has found.
type Found = driver::Outcome<Test>;

struct Examination<'a> {
    driver: Driver<'a, Test>,
    simulation: &'a Simulation,
    options: &'a Options,
    begin: Instant,
    /// When no further seed is started.
    deadline: Option<Instant>,
    outcome: &'a mut Outcome,
}

/// The observer of a test whose runs must take turns, because they share a file.
struct InTurns<'a>(&'a dyn Observer);

impl Observer for InTurns<'_> {
    fn jobs(&self) -> usize {
        1
    }

    fn seed_has_run(&self) {
        self.0.seed_has_run();
    }
}

/// Tests `case`, beginning with its `traces`. With `--replay`, it has only that one.
pub fn examine(
    case: &Case,
    traces: &[Kept],
    options: &Options,
    observer: &dyn Observer,
) -> Outcome {
    let begin = Instant::now();
    let mut outcome = Outcome::new(case.id.clone());
    let test = &Test::new(case, options.limits);
    let request = &Request {
        // Whether a failure is kept also depends on the native runs.
        options: options::Options { keep: false, ..options.shared.clone() },
        shrinking_steps: SHRINKING_CALLS,
        regressions: for_user(&case.regressions),
        failures: for_user(&case.failures),
    };
    let result = test.find_programs().map_err(Error::from).and_then(|simulation| {
        let in_turns = InTurns(observer);
        let observer =
            if simulation.baseline.outside_writes.is_empty() { observer } else { &in_turns };
        let driver = Driver { test, programs: &simulation, request, observer };
        let mut examination = Examination {
            driver,
            simulation: &simulation,
            options,
            begin,
            deadline: None,
            outcome: &mut outcome,
        };
        let result = examination.run(traces);
        examination.add_notes();
        result
    });
    if let Err(error) = result
        && !interrupted()
    {
        outcome.notes.insert(0, error.message(FrontEnd::COMMAND_LINE));
        outcome.status = outcome.status.max(Status::NotSimulated);
    }
    let time_to_failure = outcome.tally.found.map(|found| found - begin);
    Outcome { time: begin.elapsed(), time_to_failure, ..outcome }
}

impl Examination<'_> {
    /// Sets the status of the outcome. The error says why the test, or its report, is incomplete.
    fn run(&mut self, traces: &[Kept]) -> Result<(), Error> {
        if self.options.replay.is_some() {
            return self.replay(&traces[0]);
        }
        // The seeds of a broken test can be left out, unless its native runs would spoil them.
        let baseline = &self.simulation.baseline;
        let leaves_files = !baseline.run.changes.is_empty() || baseline.run.leaves_temporary_files;
        if baseline.verdict.violation().is_some() && !leaves_files && traces.is_empty() {
            self.check_natively(&baseline.verdict)?;
        }
        let seeds = self.seeds();
        let mut found = self.driver.find(Task::Test(traces, &seeds))?;
        self.outcome.replays = found.regressions.0.len();
        if let Source::Kept(path) = &found.source {
            let kept = traces.iter().find(|kept| kept.path == *path).expect("it has been replayed");
            return self.judge_replayed_failure(kept, found);
        }
        self.outcome.notes.extend(found.regressions.0.iter().flat_map(Entry::notes));
        let verdict_of_seeds = found.summary.verdict();
        let verdict = found.verdict();
        self.outcome.tally = std::mem::take(&mut found.summary.totals.statistics);
        if found.failure().is_some() {
            self.outcome.status = Status::Flaky;
            let result = self.judge_failure(&mut found);
            self.outcome.failure = self.failure_of(found);
            return result;
        } else if interrupted() {
            return Ok(());
        }
        if let Verdict::Vacuous { reason, .. } = verdict_of_seeds {
            self.outcome.notes.push(reason);
        }
        self.judge_without_failure(&verdict)
    }

    /// The seeds that the test needs.
    fn seeds(&mut self) -> Seeds {
        let baseline = &self.simulation.baseline;
        let budget = self.options.budget().map(|it| it.saturating_sub(baseline.time));
        self.deadline = budget.map(|budget| host_files::now() + budget);
        let mut range = self.options.shared.all_seeds();
        let mut listed = Vec::new();
        if self.simulation.needs_one_seed() || self.outcome.native.always_fails() {
            range = 0..1;
        } else if range.start > 0 && baseline.verdict != Verdict::Holds {
            // Seed 0 has run in any case, and its failure must not go unreported.
            listed.push(0);
        }
        Seeds { listed, range, budget, repeat: Some(1), is_rerun: false }
    }

    /// The conditions of a native run of a test that `hangs` under a seed, or does not.
    ///
    /// The times after which that run counts as a hang grow by twice the simulated time and ten
    /// times the real time of seed 0.
    fn conditions(&self, hangs: bool) -> Conditions {
        let baseline = &self.simulation.baseline;
        // A thread may wait for an alarm, or for a socket's timeout. A run that was given up does
        // not tell how long that takes.
        let waits = if baseline.run.is_given_up { 0 } else { baseline.run.end };
        let usual = 2 * Duration::from_micros(waits) + 10 * baseline.time;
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

    /// Makes the native runs that the report of a failure with this `verdict` needs.
    fn check_natively(&mut self, verdict: &Verdict) -> Result<(), String> {
        if self.options.no_native {
            return Ok(());
        }
        // Seed 0 has shown that the test can pass, so its sleeps are not worth waiting for.
        let sleeps = self.simulation.passing().map(|run| Duration::from_micros(run.end));
        if sleeps > Some(CHECKED_SLEEP_MAX) {
            self.outcome.native.omission = Some(Omission::Sleeps);
            return Ok(());
        }
        let conditions = self.conditions(verdict.violation().is_some_and(|it| it.property == ENDS));
        self.outcome.native.check(&self.simulation.case, conditions)
    }

    /// Searches natively for a failure of a test whose simulation has this `verdict`.
    ///
    /// There is no native run if seed 0 lasts a tenth of the time for the test's seeds, in
    /// simulated time: a second by default, and 6 seconds with `--for 60s`.
    fn judge_without_failure(&mut self, verdict: &Verdict) -> Result<(), Error> {
        let case = &self.simulation.case;
        let budget = self.begin.elapsed() / NATIVE_PART;
        let conditions = self.conditions(false);
        let Outcome { native, tally, status, waiting, notes, .. } = self.outcome;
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
        } else if !interrupted() {
            *status = Status::of_simulation(verdict);
            if native.lacks_evidence
                && *verdict == Verdict::Holds
                && let Verdict::Vacuous { reason, .. } = without_passed_test("native run")
            {
                *status = Status::Vacuous;
                notes.push(reason);
            }
        }
        tally.gap.take().map_or(Ok(()), |gap| Err(gap.into()))
    }

    /// Whether any seed passes. If only a few have run, this tries some more.
    fn has_passing_seed(&self) -> bool {
        let tally = &self.outcome.tally;
        if tally.passes > 0 || self.simulation.passing().is_some() {
            return true;
        } else if tally.seeds() >= DIFFERENCE_SEEDS || self.simulation.needs_one_seed() {
            return false;
        }
        let budget = self.deadline.map(|end| end.saturating_duration_since(host_files::now()));
        let seeds =
            Seeds { range: 1..DIFFERENCE_SEEDS, budget, repeat: Some(1), ..Seeds::default() };
        let further =
            Campaign::run(self.driver.test, self.simulation, &seeds, self.driver.observer);
        further.is_ok_and(|it| it.summary.totals.statistics.passes > 0)
    }

    /// Has the failure of a seed shrunk and saved, and finds out what it says about the test.
    fn judge_failure(&mut self, found: &mut Found) -> Result<(), Error> {
        let concluded = self.driver.conclude(found, Paths::default());
        let repeats = !matches!(concluded, Err(Error::Unrepeatable));
        let has_passing_seed = !self.outcome.native.always_fails() && self.has_passing_seed();
        // Native runs may leave files, which later simulated runs would see.
        let mut measured = None;
        if self.options.shared.keep && repeats && has_passing_seed {
            measured = self.driver.measure(found)?;
        }
        let trace = found.failure().expect("a seed has failed");
        self.check_natively(&trace.verdict)?;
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
        concluded?;
        if self.outcome.status == Status::Difference {
            self.outcome.cause = Some(Cause::of(self.simulation, trace));
        } else if self.outcome.status == Status::Flaky && self.options.shared.keep {
            if measured.is_none() {
                measured = self.driver.measure(found)?;
            }
            measured.map(|measured| self.driver.keep(measured, found)).transpose()?;
        }
        Ok(())
    }

    /// What the report has of the failure that the driver has `found`.
    fn failure_of(&self, found: Found) -> Option<Failure> {
        let trace = found.trace?;
        let selection = Selection::all(self.options.replay.is_some());
        Some(Failure {
            listing: self.driver.test.listing(&trace, &selection),
            trace,
            path: found.files.map(|files| files.trace),
            is_regression: false,
            kept: found.kept,
            core_files: Vec::new(),
        })
    }

    /// Notes what the user should know of a test with any verdict.
    fn add_notes(&mut self) {
        let simulation = self.simulation;
        let Outcome { tally, native, notes, status, .. } = self.outcome;
        let baseline = &simulation.baseline;
        tally.outside_writes.extend(baseline.outside_writes.iter().cloned());
        if !interrupted() {
            notes.extend(tally.gap.take());
        }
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
        if *status == Status::Passed && simulation.has_partial_coverage() {
            notes.push("it is so long that only its beginning has preemptions".to_owned());
        }
    }
}
