//! The coverage runs, which find the preemption points of a test, and the plans that seeds draw.

use std::collections::BTreeMap;

use seedbed_programs::harness::preemptions::LONG_DELAY_MAX;
use seedbed_programs::harness::random::Random;
use seedbed_programs::harness::stages::{self, Covered, Covering, Runs, STOPS_MAX};
use seedbed_programs::harness::verdict::Stop;
use seedbed_supervisor::local::Coverage;

use super::Simulation;
use super::plan::{self, Plan};
use crate::case::Harness;

/// The number of the only program of a test.
pub const PROGRAM: usize = 0;
/// The number of system calls after which a stage makes no further run.
const STAGE_CALLS: u64 = 50_000;
/// The most system calls of a coverage run under libtest. Other commands may need far more than
/// that before their test begins.
const COVERED_CALLS_MAX: u64 = 50_000;

/// The plan that `seed` draws from the points of a stage.
pub fn plan_of_seed(covered: &Covered<Plan>, seed: u64) -> Plan {
    let points = &covered.points[&PROGRAM];
    let drawn = points.draw_for_run(&mut Random::new(seed, "preemptions"), LONG_DELAY_MAX);
    plan::new(seed, drawn, &points.busy_loops)
}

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

    /// Makes the coverage run of `seed`, and returns whether its stage may have a further one.
    fn cover(&self, covering: &mut Covering<'_, Plan>, seed: u64) -> Result<bool, String> {
        let mut plan = plan::new(seed, Vec::new(), &[]);
        if let Some(earlier) = covering.earlier {
            plan = match stages::only_preemption(&earlier.points[&PROGRAM], seed) {
                Some(only) => plan::new(seed, vec![only], &[]),
                None => plan_of_seed(earlier, seed),
            };
        }
        plan.busy_loops.clone_from(&covering.busy_loops);
        let mut machine = self.machine();
        if self.case.harness == Harness::Libtest {
            machine.limits.max_calls = machine.limits.max_calls.min(COVERED_CALLS_MAX);
        }
        machine.coverage = Some(&covering.coverage[&PROGRAM]);
        let record = machine.run(&plan)?;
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
