//! The coverage runs, which find the preemption points of a test, and the plans that seeds draw.

use seedbed_programs::harness::preemptions::{LONG_DELAY_MAX, PreemptionPoints};
use seedbed_programs::harness::random::Random;
use seedbed_programs::harness::stages::{self, ALL_STAGES, STAGE_STOPS, STOPS_MAX};
use seedbed_programs::harness::verdict::Stop;
use seedbed_supervisor::Site;
use seedbed_supervisor::local::Coverage;

use super::machine::Machine;
use super::run::Plan;
use crate::case::Harness;

/// The number of system calls after which a stage makes no further run.
const STAGE_CALLS: u64 = 50_000;

/// What the coverage runs up to one stage have found.
pub struct Covered {
    pub points: PreemptionPoints,
    coverage: Coverage,
    /// Whether a limit has kept the runs from following all code.
    pub is_partial: bool,
    /// The plans of this stage's runs that have failed.
    pub failing: Vec<Plan>,
}

impl Covered {
    /// The state before the first stage, in which only some `busy_loops` are known.
    pub fn empty(harness: Harness, busy_loops: &[Site]) -> Covered {
        let mut coverage = Coverage::with_stops_max(STOPS_MAX);
        if harness == Harness::Libtest {
            coverage.skip_first_thread();
        }
        Covered::new(coverage, busy_loops, false)
    }

    fn new(coverage: Coverage, busy_loops: &[Site], is_cut: bool) -> Covered {
        let points = PreemptionPoints::of(&coverage, busy_loops);
        Covered {
            points,
            is_partial: is_cut || coverage.is_exhausted(),
            coverage,
            failing: Vec::new(),
        }
    }

    pub fn plan(&self, seed: u64) -> Plan {
        let drawn = self.points.draw_for_run(&mut Random::new(seed, "preemptions"), LONG_DELAY_MAX);
        Plan::new(seed, drawn, &self.points.busy_loops)
    }

    /// Makes the runs of `stage`, which follows this one, each on a new `machine`.
    pub fn extended<'a>(
        &self,
        stage: usize,
        machine: &dyn Fn() -> Machine<'a>,
    ) -> Result<Covered, String> {
        let (mut coverage, mut busy_loops) =
            (self.coverage.clone(), self.points.busy_loops.clone());
        let (mut calls, mut is_cut, mut failing) = (0, self.is_partial, Vec::new());
        for seed in ALL_STAGES[stage].covered.clone() {
            let plan = match stages::only_preemption(&self.points, seed) {
                None if stage > 0 => Plan { busy_loops, ..self.plan(seed) },
                only => Plan::new(seed, Vec::from_iter(only), &busy_loops),
            };
            let mut machine = machine();
            machine.coverage = Some(&coverage);
            let record = machine.run(&plan)?;
            failing.extend(matches!(record.stop, Some(Stop::Violated(_))).then_some(plan));
            (coverage, busy_loops) =
                (record.coverage.expect("the run has one"), record.plan.busy_loops);
            calls += record.run.usage.calls;
            is_cut |= matches!(record.stop, Some(Stop::Incomplete(_)));
            if is_cut
                || calls > STAGE_CALLS
                || coverage.stops() > self.coverage.stops() + STAGE_STOPS
            {
                break;
            }
        }
        Ok(Covered { failing, ..Covered::new(coverage, &busy_loops, is_cut) })
    }
}
