//! From a test to its status. The driver replays its kept traces and runs its seeds, and native
//! runs show what a simulated failure or pass says about the real test.

mod native_runs;
mod replays;
pub mod symptom;

use std::time::{Duration, Instant};

use seedbed_programs::harness::campaign::{Campaign, Seeds};
use seedbed_programs::harness::driver::{self, Driver, Error, Paths, Request, Source, Task};
use seedbed_programs::harness::front_end::FrontEnd;
use seedbed_programs::harness::observer::Observer;
use seedbed_programs::harness::options::{self, DEFAULT_SEEDS};
use seedbed_programs::harness::replays::Entry;
use seedbed_programs::harness::show::{Selection, Show};
use seedbed_programs::harness::test::Test as _;
use seedbed_programs::harness::verdict::Verdict;
use seedbed_support::interrupt::interrupted;
use seedbed_support::plural::counted;

use crate::budget::{self, Allowance, Demand, TEST_TIME};
use crate::case::Case;
use crate::difference::Cause;
use crate::host_files;
use crate::kind::{self, Tally, Test, without_passed_test};
use crate::options::Options;
use crate::outcome::{Failure, Outcome, Status};
use crate::paths::{for_user, named};
use crate::simulation::draws::FEW_THREADS;
use crate::simulation::{Simulation, plan};
use crate::traces::Kept;

/// The system calls that all runs of shrinking may make together.
const SHRINKING_CALLS: u64 = 500_000;
/// A test that passes natively is a difference if at least this percentage of its seeds fail.
const DIFFERENCE_PERCENT: u64 = 95;
/// The percentage of failing seeds from which on a test needs further seeds to be told from a
/// difference.
const SUSPICIOUS_PERCENT: u64 = 70;
/// The seeds that suffice for a difference if none of them passes.
const DIFFERENCE_SEEDS: u64 = 20;

/// What the driver has found.
type Found = driver::Outcome<Test>;

struct Examination<'a> {
    driver: Driver<'a, Test>,
    simulation: &'a Simulation,
    options: &'a Options,
    allowance: Allowance,
    begin: Instant,
    /// The time at which the seeds have begun, on the clock of their budget.
    first_seed: Instant,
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

/// A test whose seed 0 has run.
pub struct Candidate {
    test: Test,
    /// The error says why the test can't be simulated at all.
    pub simulation: Result<Simulation, String>,
    /// The real time that seed 0 has taken.
    time: Duration,
}

impl Candidate {
    pub fn new(case: &Case, options: &Options) -> Candidate {
        let begin = Instant::now();
        let test = Test::new(case, options.limits, options.variation());
        Candidate { simulation: test.find_programs(), test, time: begin.elapsed() }
    }

    /// Examines the test, beginning with its `traces`. With `--replay`, it has only that one.
    /// `share` is its part of the suite's time.
    pub fn examine(
        &self,
        traces: &[Kept],
        share: Duration,
        options: &Options,
        observer: &dyn Observer,
    ) -> Outcome {
        let begin = Instant::now() - self.time;
        let test = &self.test;
        let mut outcome = Outcome::new(test.id.clone());
        let simulation = self.simulation.as_ref().map_err(|reason| Error::from(reason.clone()));
        let result = simulation.and_then(|simulation| {
            let request = &Request {
                // Whether a failure is kept also depends on the native runs.
                options: options::Options { keep: false, ..options.shared.clone() },
                shrinking_steps: SHRINKING_CALLS,
                regressions: for_user(&simulation.case.regressions),
                failures: for_user(&simulation.case.failures),
            };
            let in_turns = InTurns(observer);
            let observer =
                if simulation.baseline.outside_writes.is_empty() { observer } else { &in_turns };
            let mut examination = Examination {
                driver: Driver { test, programs: simulation, request, observer },
                simulation,
                options,
                allowance: Allowance::new(&options.shared, Demand::of(simulation), share),
                begin,
                first_seed: host_files::now(),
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
}

impl Examination<'_> {
    /// Sets the status of the outcome. The error says why the test, or its report, is incomplete.
    fn run(&mut self, traces: &[Kept]) -> Result<(), Error> {
        if self.options.replay.is_some() {
            return self.replay(&traces[0]);
        }
        // The seeds of a broken test can be left out, unless its native runs would spoil them.
        let Simulation { case, baseline, .. } = self.simulation;
        let leaves_files = !baseline.run.changes.is_empty() || baseline.run.leaves_temporary_files;
        if baseline.verdict.violation().is_none() {
            self.search_before_seeds()?;
        } else if !leaves_files && traces.is_empty() && !case.id.is_together {
            self.check_natively(case, &baseline.verdict)?;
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
        if found.failure().is_none() && self.outcome.native.failures == 0 && !interrupted() {
            self.search_after_seeds()?;
            let is_default = budget::is_default(&self.options.shared);
            if self.outcome.native.failures > 0 && is_default && !leaves_files {
                let seeds = self.seeds();
                found = self.driver.find(Task::Test(&[], &seeds))?;
                self.outcome.tally = std::mem::take(&mut found.summary.totals.statistics);
            }
        }
        if found.failure().is_some() {
            self.outcome.status = Status::Flaky;
            let result = self.judge_failure(&mut found);
            self.outcome.failure = self.failure_of(found);
            return result;
        }
        if let Verdict::Vacuous { reason, .. } = verdict_of_seeds
            && !interrupted()
        {
            self.outcome.notes.push(reason);
        }
        self.judge_without_failure(&verdict)
    }

    /// The seeds that the test needs, which begin now.
    fn seeds(&mut self) -> Seeds {
        let baseline = &self.simulation.baseline;
        if self.outcome.native.failures > 0 {
            self.allowance.extend(&self.options.shared);
            self.first_seed = host_files::now();
        }
        let mut range = self.allowance.seeds.clone();
        let mut listed = Vec::new();
        if self.outcome.native.always_fails() {
            range = 0..1;
        } else if range.start > 0 && baseline.verdict != Verdict::Holds {
            // Seed 0 has run in any case, and its failure must not go unreported.
            listed.push(0);
        }
        Seeds { listed, range, budget: self.time_left(), repeat: Some(1), is_rerun: false }
    }

    /// The time for which further seeds may start, if that is limited.
    fn time_left(&self) -> Option<Duration> {
        let spent = self.simulation.baseline.time + (host_files::now() - self.first_seed);
        self.allowance.time.map(|time| time.saturating_sub(spent))
    }

    /// Gives its status to a test whose simulation has no failure, but this `verdict`.
    fn judge_without_failure(&mut self, verdict: &Verdict) -> Result<(), Error> {
        let Outcome { native, tally, status, waiting, notes, is_short_of_time, .. } = self.outcome;
        if native.failures > 0 {
            *status = if native.always_fails() { Status::Broken } else { Status::FlakyNotRepeated };
        } else if interrupted() {
            return Ok(());
        } else {
            *status = Status::of_simulation(verdict);
        }
        if native.lacks_evidence
            && *status == Status::Passed
            && let Verdict::Vacuous { reason, .. } = without_passed_test("native run")
        {
            *status = Status::Vacuous;
            notes.push(reason);
        }
        *is_short_of_time = *status == Status::Passed
            && budget::is_default(&self.options.shared)
            && tally.seeds() < self.allowance.seeds.end;
        if let Some(plan) = &tally.given_up {
            let mut machine = self.simulation.machine();
            machine.takes_stacks = true;
            *waiting = machine.run(plan)?.run.stacks;
        }
        tally.gap.take().map_or(Ok(()), |gap| Err(gap.into()))
    }

    /// The tally of further seeds, if nearly all seeds so far fail, and they are too few to tell a
    /// flaky test from a difference.
    fn further_tally(&self) -> Option<Tally> {
        let mut further: Option<Tally> = None;
        for end in [DIFFERENCE_SEEDS, DEFAULT_SEEDS.end] {
            let tally = further.as_ref().unwrap_or(&self.outcome.tally);
            let needed = if tally.passes == 0 { DIFFERENCE_SEEDS } else { DEFAULT_SEEDS.end };
            if tally.seeds() >= needed.min(end) || !tally.fails_in(SUSPICIOUS_PERCENT) {
                continue;
            }
            let budget = Some(TEST_TIME);
            let seeds = Seeds { range: 0..end, budget, repeat: Some(1), ..Seeds::default() };
            let Driver { test, observer, .. } = self.driver;
            let campaign = Campaign::run(test, self.simulation, &seeds, observer).ok()?;
            let result = campaign.summary.totals.statistics;
            if result.seeds() > tally.seeds() {
                further = Some(result);
            }
        }
        further
    }

    /// Has the failure of a seed shrunk and saved, and finds out what it says about the test.
    fn judge_failure(&mut self, found: &mut Found) -> Result<(), Error> {
        let concluded = self.driver.conclude(found, Paths::default());
        let repeats = !matches!(concluded, Err(Error::Unrepeatable));
        let is_together = self.outcome.id.is_together;
        // Tests that pass one after another clash, however often they do.
        let is_clash = is_together && self.simulation.passing().is_some();
        if !is_clash
            && self.outcome.native.failures == 0
            && let Some(mut further) = self.further_tally()
        {
            further.found = self.outcome.tally.found;
            self.outcome.tally = further;
        }
        let tally = &self.outcome.tally;
        let has_passing_seed = tally.passes > 0 || self.simulation.passing().is_some();
        let nearly_always_fails = !is_clash && tally.fails_in(DIFFERENCE_PERCENT);
        // Native runs may leave files, which later simulated runs would see.
        let mut measured = None;
        if self.options.shared.keep && repeats && !nearly_always_fails {
            measured = self.driver.measure(found)?;
        }
        let trace = found.failure().expect("a seed has failed");
        let mut case = self.simulation.case.clone();
        if is_together {
            case = case.narrowed(plan::tests_of(&trace.plan));
        }
        self.check_natively(&case, &trace.verdict)?;
        let native = &self.outcome.native;
        self.outcome.status = match (native.passes, native.failures) {
            _ if native.always_fails() && !is_clash => Status::Broken,
            _ if !repeats => Status::FlakyNotRepeated,
            (1.., 0) if nearly_always_fails && !interrupted() => Status::Difference,
            _ if has_passing_seed => Status::Flaky,
            _ if interrupted() => Status::Interrupted,
            (0, _) => Status::Broken,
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
        let selection = Selection::all(self.options.verbose);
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
        if tally.with_fewer_threads > 0 {
            let seeds = counted(tally.with_fewer_threads, "seed");
            notes.push(format!(
                "only {FEW_THREADS} tests run at a time in {seeds}, so as not to exceed `--memory`"
            ));
        }
        if baseline.run.usage.has_read_input {
            notes.push("it reads its standard input, which is empty".to_owned());
        }
        if *status == Status::Passed
            && let Some(run) = self.driver.test.margin.get()
        {
            notes.extend(kind::margin(run, simulation.max_delay));
        }
        if *status == Status::Passed && simulation.has_partial_coverage() {
            notes.push("it is so long that only its beginning has preemptions".to_owned());
        }
    }
}
