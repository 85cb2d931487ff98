//! A test under the supervisor.
//!
//! Seed 0 has no preemption, and always runs first. This *baseline* shows whether the test has
//! threads to preempt, which events a slow machine could delay, and how long it takes.

pub mod clock;
pub mod coverage;
pub mod draws;
pub mod machine;
pub mod neighbours;
pub mod plan;
pub mod revision;
pub mod run;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use seedbed_programs::harness::stages::{STAGES, Stages};
use seedbed_programs::harness::time::Time;
use seedbed_programs::harness::verdict::{Stop, Verdict};
use seedbed_supervisor::DelayPoint;
use seedbed_support::interrupt::interrupted;

use crate::case::{Case, Harness};
use crate::host_files;
use crate::options::{Limits, Variation};
use machine::{Machine, Record};
use plan::Plan;
use run::{ENDS, Run};

/// The run of seed 0.
pub struct Baseline {
    pub verdict: Verdict,
    pub plan: Plan,
    pub run: Run,
    /// The paths outside the private folders that the run has written.
    pub outside_writes: BTreeSet<PathBuf>,
    /// The real time that the run has taken.
    pub time: Duration,
}

/// A test, with what its baseline and its coverage runs have shown.
pub struct Simulation {
    pub case: Case,
    limits: Limits,
    /// The time that the delays and the preemptions of one run may take together.
    pub max_delay: Time,
    pub baseline: Baseline,
    stages: Stages<Plan>,
    /// The real time of the last coverage run.
    microseconds_of_coverage_run: AtomicU64,
    /// Whether a run has ended that is far longer than the baseline.
    has_long_runs: AtomicBool,
}

pub fn verdict_of(stop: Option<Stop>) -> Result<Verdict, String> {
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
    pub fn new(case: &Case, limits: Limits, variation: Variation) -> Result<Simulation, String> {
        let begin = host_files::now();
        let Record { plan, run, stop, outside, .. } =
            Machine::new(case, limits).run(&plan::baseline(case, variation.date))?;
        let time = host_files::now() - begin;
        let verdict = verdict_of(stop)?;
        Ok(Simulation {
            case: case.clone(),
            limits,
            max_delay: variation.max_delay,
            baseline: Baseline { verdict, plan, run, outside_writes: outside.written, time },
            stages: Stages::default(),
            microseconds_of_coverage_run: AtomicU64::new(0),
            has_long_runs: AtomicBool::new(false),
        })
    }

    /// The baseline's run, if it has passed.
    pub fn passing(&self) -> Option<&Run> {
        if self.baseline.verdict == Verdict::Holds { Some(&self.baseline.run) } else { None }
    }

    /// The baseline's run, if it tells how long a passing run takes.
    pub fn typical(&self) -> Option<&Run> {
        if self.has_long_runs.load(Relaxed) { None } else { self.passing() }
    }

    /// Whether the failed `run` of `plan` is a hang that does end within the limits. From then on,
    /// no run counts as a hang for its length.
    /// A run that would end only beyond the limits is still reported as a hang.
    pub fn refutes_hang(&self, plan: &Plan, run: &Run) -> Result<bool, String> {
        if !run.is_given_up {
            return Ok(false);
        }
        let mut machine = self.machine();
        machine.passing = None;
        let ends = match machine.run(plan)?.stop {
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

    /// Whether this is a single test that has started a thread or a process in `run`.
    pub fn has_threads(&self, run: &Run) -> bool {
        !self.case.id.is_together && run.usage.further_threads > self.first_thread()
    }

    /// Whether the test reads a clock or has a timer in seed 0.
    pub fn observes_time(&self) -> bool {
        let usage = &self.baseline.run.usage;
        usage.has_timer || usage.passes_of(DelayPoint::ClockReading) > 0
    }

    /// Whether this case runs several tests, but only one at a time.
    pub fn is_sequential(&self) -> bool {
        self.case.group.threads_max == Some(1)
    }

    pub fn has_partial_coverage(&self) -> bool {
        self.stages.finished(STAGES - 1).any(|covered| covered.is_partial)
    }

    /// The plans of the coverage runs that the seeds up to `last` have needed, and that have
    /// failed.
    pub fn failing_coverage_plans(&self, last: u64) -> impl Iterator<Item = &Plan> {
        self.stages.finished(self.stage_of(last)).flat_map(|covered| &covered.failing)
    }
}
