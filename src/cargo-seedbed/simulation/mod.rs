//! A test under the supervisor, as a kind of test of the harness.
//!
//! Seed 0 has no preemption, and always runs first. This *baseline* shows whether the test has
//! threads to preempt, and how long it takes.

mod coverage;
pub mod machine;
mod revision;
pub mod run;
mod shrink;

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use seedbed_programs::harness::aim::AimedFault;
use seedbed_programs::harness::preemptions::{PlannedPreemption, PreemptionPoints};
use seedbed_programs::harness::schedules::Reschedule;
use seedbed_programs::harness::settings::Settings;
use seedbed_programs::harness::stages::{self, STAGES};
use seedbed_programs::harness::test::{self, Execution, Test};
use seedbed_programs::harness::verdict::{Stop, Verdict};
use seedbed_support::interrupt::interrupted;

use crate::case::{Case, Harness};
use crate::host_files;
use crate::options::Limits;
use coverage::Covered;
use machine::{Machine, Record};
use run::{ENDS, Plan, Run};

/// What the start of a process costs, in system calls.
const START_WORK: u64 = 500;
/// The most system calls of a coverage run under libtest. Other commands may need far more than
/// that before their test begins.
const COVERED_CALLS_MAX: u64 = 50_000;

pub type Trace = test::Trace<Simulation>;

/// A test, with what its baseline and its coverage runs have shown.
pub struct Simulation {
    pub case: Case,
    limits: Limits,
    settings: Settings,
    pub baseline: Trace,
    /// The real time that the baseline has taken.
    pub baseline_time: Duration,
    covered: [OnceLock<Result<Covered, String>>; STAGES],
    /// Whether a run has ended that is far longer than the baseline.
    has_long_runs: AtomicBool,
}

fn verdict_of(stop: Option<Stop>) -> Result<Verdict, String> {
    match stop {
        None => Ok(Verdict::Holds),
        // An interrupt kills the test.
        Some(_) if interrupted() => Err("interrupted".to_owned()),
        Some(Stop::Violated(violation) | Stop::Silent(violation)) => {
            Ok(Verdict::Violated(violation))
        }
        Some(Stop::Incomplete(reason) | Stop::TooLarge(reason)) => Ok(Verdict::incomplete(reason)),
        Some(Stop::Unusable(reason)) => Err(reason),
    }
}

impl Simulation {
    /// Runs the baseline of `case`.
    pub fn new(case: &Case, limits: Limits) -> Result<Simulation, String> {
        let begin = host_files::now();
        let Record { plan, run, stop, outside, .. } =
            Machine::new(case, limits).run(&Plan::default())?;
        let mut baseline = Trace::stored("seed 0".to_owned(), verdict_of(stop)?, plan, run);
        baseline.outside_writes = outside.written;
        let (settings, covered, has_long_runs) = Default::default();
        Ok(Simulation {
            case: case.clone(),
            limits,
            settings,
            baseline,
            baseline_time: host_files::now() - begin,
            covered,
            has_long_runs,
        })
    }

    /// The baseline's run, if it has passed.
    pub fn passing(&self) -> Option<&Run> {
        Some(&self.baseline.run).filter(|_| self.baseline.verdict == Verdict::Holds)
    }

    /// The baseline's run, if it tells how long a passing run takes.
    pub fn typical(&self) -> Option<&Run> {
        self.passing().filter(|_| !self.has_long_runs.load(Relaxed))
    }

    /// Whether `failure` is a hang that does end within the limits. From then on, no run counts as
    /// a hang for its length.
    pub fn refutes_hang(&self, failure: &Trace) -> Result<bool, String> {
        if !failure.run.is_given_up {
            return Ok(false);
        }
        let mut machine = self.machine();
        machine.passing = None;
        let ends = match machine.run(&failure.plan)?.stop {
            Some(Stop::Violated(violation)) => violation.property != ENDS && !interrupted(),
            stop => stop.is_none(),
        };
        self.has_long_runs.fetch_or(ends, Relaxed);
        Ok(ends)
    }

    pub fn machine(&self) -> Machine<'_> {
        let mut machine = Machine::new(&self.case, self.limits);
        machine.passing = self.typical();
        machine.computations = &self.baseline.run.computations;
        machine
    }

    /// The number of the thread on which the test begins.
    fn first_thread(&self) -> u32 {
        (self.case.harness == Harness::Libtest).into()
    }

    /// Whether the test has started a thread or a process in `run`.
    pub fn has_threads(&self, run: &Run) -> bool {
        run.usage.further_threads > self.first_thread()
    }

    /// Whether the test has no second thread or process, no timer and no random byte.
    pub fn needs_one_seed(&self) -> bool {
        let run = &self.baseline.run;
        !self.has_threads(run)
            && !run.usage.has_timer
            && run.usage.newest_random_thread < Some(self.first_thread())
    }

    pub fn has_partial_coverage(&self) -> bool {
        self.covered.iter().filter_map(OnceLock::get).flatten().any(|covered| covered.is_partial)
    }

    /// What the coverage runs up to `stage` have found. The first call makes these runs.
    fn covered(&self, stage: usize) -> Result<&Covered, String> {
        let machine = || {
            let mut machine = self.machine();
            if self.case.harness == Harness::Libtest {
                machine.limits.max_calls = self.limits.max_calls.min(COVERED_CALLS_MAX);
            }
            machine
        };
        let cover = || match stage.checked_sub(1) {
            Some(earlier) => self.covered(earlier)?.extended(stage, &machine),
            None => Covered::empty(self.case.harness, &self.baseline.plan.busy_loops)
                .extended(stage, &machine),
        };
        Ok(self.covered[stage].get_or_init(cover).as_ref()?)
    }

    /// The first failure of the coverage runs that `seed` needs, if it repeats without coverage.
    pub fn failure_of_coverage(&self, seed: u64) -> Option<Trace> {
        let stages = self.covered[..=stages::of_seed(seed)].iter().filter_map(OnceLock::get);
        let plans = stages.flatten().flat_map(|covered| &covered.failing);
        let failure = plans
            .flat_map(|plan| Trace::record(self, &(), plan))
            .find(|it| it.property().is_some())?;
        Some(Trace { from: format!("coverage run {}", failure.plan.seed), ..failure })
    }

    pub fn run_seed(&self, seed: u64) -> Result<Trace, String> {
        if seed == 0 {
            let Trace { from, verdict, plan, run, outside_writes, .. } = &self.baseline;
            let copy = Trace::stored(from.clone(), verdict.clone(), plan.clone(), run.clone());
            return Ok(Trace { outside_writes: outside_writes.clone(), ..copy });
        }
        let trace = Trace::record(self, &(), &self.plan(&(), seed)?)?;
        // The test may start its threads only with some random bytes.
        if !trace.has_failed() && trace.plan.preemptions.is_empty() && self.has_threads(&trace.run)
        {
            return Trace::record(self, &(), &self.covered(stages::of_seed(seed))?.plan(seed));
        }
        Ok(trace)
    }

    /// Runs the plan of `failure` again, for its stacks. Returns whether it fails in the same way.
    pub fn repeat(&self, failure: &mut Trace) -> Result<bool, String> {
        let mut machine = self.machine();
        machine.takes_stacks = true;
        let Record { run, stop, .. } = machine.run(&failure.plan)?;
        let is_same = verdict_of(stop)? == failure.verdict;
        if is_same {
            failure.run = run;
        }
        Ok(is_same)
    }
}

impl Test for Simulation {
    type Plan = Plan;
    type Run = Run;
    type Programs = ();

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn find_programs(&self) -> Result<(), String> {
        Ok(())
    }

    fn plan(&self, (): &(), seed: u64) -> Result<Plan, String> {
        match seed > 0 && self.has_threads(&self.baseline.run) {
            true => Ok(self.covered(stages::of_seed(seed))?.plan(seed)),
            false => Ok(Plan { seed, ..self.baseline.plan.clone() }),
        }
    }

    fn is_valid(&self, _: &Plan) -> bool {
        true
    }

    fn execute(&self, (): &(), plan: &Plan) -> Result<Execution<Self>, String> {
        let Record { plan, run, stop, outside, .. } = self.machine().run(plan)?;
        let work = START_WORK + run.usage.calls;
        Ok(Execution { plan, run, stop, inputs: BTreeSet::new(), outside, work })
    }

    fn judge(&self, _: &Run, stop: Option<Stop>) -> Result<Verdict, String> {
        verdict_of(stop)
    }

    fn difference(&self, first: &Run, second: &Run) -> Option<Vec<String>> {
        let is_same = (&first.preemptions, first.end) == (&second.preemptions, second.end);
        (!is_same).then(|| vec!["the run differs from the recorded one".to_owned()])
    }
}

impl Reschedule for Simulation {
    fn movable_parts(plan: &mut Plan) -> (&mut [PlannedPreemption], &mut [AimedFault]) {
        (&mut plan.preemptions, &mut [])
    }

    fn reseeded(plan: &Plan, seed: u64) -> Plan {
        Plan { seed, ..plan.clone() }
    }

    /// The points of the first stage that has all those of `plan`, or else of the last.
    fn points_for<'a>(
        &'a self,
        (): &'a (),
        plan: &Plan,
        _: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String> {
        for stage in 0..STAGES - 1 {
            let points = &self.covered(stage)?.points;
            let mut sites = plan.preemptions.iter().filter_map(|it| it.preemption.site.as_ref());
            if sites.all(|site| points.contains(site)) {
                return Ok(Some(points));
            }
        }
        Ok(Some(&self.covered(STAGES - 1)?.points))
    }

    /// Each preemption must have happened.
    fn has_evidence(&self, trace: &Trace) -> bool {
        trace.run.preemptions.len() >= trace.plan.preemptions.len()
    }
}
