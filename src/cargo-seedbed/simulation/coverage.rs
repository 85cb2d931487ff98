//! The coverage runs, which find the preemption points of a test.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use seedbed_programs::harness::stages::{self, Covered, Covering, Runs, STAGES, STOPS_MAX};
use seedbed_programs::harness::verdict::Stop;
use seedbed_supervisor::local::Coverage;

use super::Simulation;
use super::draws::FIRST_PREEMPTED_GROUP_SEED;
use super::plan::{self, Plan};
use crate::case::Harness;

/// The number of the only program of a test.
pub const PROGRAM: usize = 0;
/// The number of system calls after which a stage makes no further run.
const STAGE_CALLS: u64 = 50_000;
/// The most system calls of a coverage run under libtest. Other commands may need far more than
/// that before their test begins.
const COVERED_CALLS_MAX: u64 = 50_000;
/// Tests together get each stage after `GROUP_SEEDS_FACTOR` times as many seeds as a single test,
/// since their coverage costs more.
const GROUP_SEEDS_FACTOR: u64 = 3;
/// The time in which the runs of a stage usually reach its limit on stops.
const STAGE_TIME: Duration = Duration::from_secs(2);
/// How many times as long as seed 0 the first stage of tests together usually takes.
const FIRST_STAGE_FACTOR: u32 = 15;

impl Simulation {
    /// What the coverage runs up to `stage` have found. The first call makes these runs.
    pub fn covered(&self, stage: usize) -> Result<&Covered<Plan>, String> {
        let empty = || {
            let mut coverage = Coverage::with_stops_max(STOPS_MAX);
            if self.case.harness == Harness::Libtest {
                coverage.skip_first_thread();
            }
            BTreeMap::from([(PROGRAM, coverage)])
        };
        let run = |covering: &mut Covering<'_, Plan>, seed| self.cover(covering, seed);
        let busy_loops = &self.baseline.plan.busy_loops;
        self.stages.up_to(stage, &Runs { empty: &empty, busy_loops, run: &run })
    }

    /// The number of the stage from which `seed` draws its preemptions.
    pub fn stage_of(&self, seed: u64) -> usize {
        stages::of_seed(if self.case.id.is_together { seed / GROUP_SEEDS_FACTOR } else { seed })
    }

    /// The expected time of the coverage runs that `seed` would have to make first, and half as
    /// much for the seeds that are to use them. It is zero before the first coverage run of a
    /// single test.
    pub fn time_to_begin(&self, seed: u64) -> Duration {
        let last_run = Duration::from_micros(self.microseconds_of_coverage_run.load(Relaxed));
        let stage = self.stage_of(seed);
        let is_covered = self.stages.finished(STAGES - 1).count() > stage;
        let coverage = if is_covered {
            Duration::ZERO
        } else if seed == FIRST_PREEMPTED_GROUP_SEED && self.preempts(seed, false) {
            self.baseline.time * FIRST_STAGE_FACTOR
        } else {
            (last_run * stages::runs_of(stage)).min(last_run + STAGE_TIME)
        };
        coverage * 3 / 2
    }

    /// Makes the coverage run of `seed`, and returns whether its stage may have a further one.
    fn cover(&self, covering: &mut Covering<'_, Plan>, seed: u64) -> Result<bool, String> {
        let mut plan = self.plain_plan(seed);
        if let Some(earlier) = covering.earlier {
            let points = &earlier.points[&PROGRAM];
            match stages::only_preemption(points, seed) {
                Some(only) => plan::add_preemptions(&mut plan, [only]),
                None => plan = self.preempted_plan(seed, points),
            }
        }
        plan.busy_loops.clone_from(&covering.busy_loops);
        let mut machine = self.machine();
        if self.case.harness == Harness::Libtest {
            machine.limits.max_calls = machine.limits.max_calls.min(COVERED_CALLS_MAX);
        }
        machine.coverage = Some(&covering.coverage[&PROGRAM]);
        let begin = Instant::now();
        let record = machine.run(&plan)?;
        self.microseconds_of_coverage_run.store(begin.elapsed().as_micros() as u64, Relaxed);
        if let Some(Stop::Violated(_)) = record.stop {
            covering.failing.push(plan);
        }
        covering.coverage.insert(PROGRAM, record.coverage.expect("the run has one"));
        covering.busy_loops = record.plan.busy_loops;
        covering.work += record.run.usage.calls;
        covering.is_cut |= matches!(record.stop, Some(Stop::Incomplete(_)));
        Ok(!covering.is_cut && covering.work <= STAGE_CALLS)
    }
}
