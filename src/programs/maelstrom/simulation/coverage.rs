//! The coverage run, which finds the instructions at which a program's threads can be preempted.
//!
//! The coverage run has no faults and no verdict. It is the same for all seeds of a test, so each
//! seed can be repeated without the others.

use super::{Phase, Simulation};
use crate::harness::preemptions::{PreemptionPoints, ROUND_CALLS, begin_round};
use crate::maelstrom::Test;
use crate::maelstrom::host::{COVERED_NODES, Mode};
use crate::maelstrom::interleaving::Interleaving;
use crate::maelstrom::plan::Plan;
use crate::maelstrom::program::Program;

/// The most calls that the coverage run makes before it records instructions. What only these calls
/// execute, such as lazy initialisation, is left out.
const WARM_UP_CALLS: usize = 12;
/// The most calls that the coverage run makes after its warm-up.
const CALLS_MAX: usize = 100;
/// The most steps that the nodes take in the coverage run after its warm-up.
const WORK_MAX: u64 = 600;

impl Test {
    /// Makes the coverage run. A program that runs in real time has no preemption points.
    pub(in crate::maelstrom) fn find_preemption_points(
        &self,
        program: &Program,
    ) -> Result<PreemptionPoints, String> {
        if self.mode == Mode::RealTime {
            return Ok(PreemptionPoints::default());
        }
        let mut plan = Plan::of_seed(&self.settings, 0, &PreemptionPoints::default());
        plan.extra.interleaving =
            plan.extra.interleaving.map(Interleaving::with_several_processors);
        plan.preemptions.clear();
        plan.faults.clear();
        plan.calls.retain(|call| plan.extra.client_nodes[call.client] < COVERED_NODES);
        plan.calls.truncate(WARM_UP_CALLS + CALLS_MAX);
        plan.duration = plan.calls.last().map_or(0, |call| call.time);
        self.with_simulation(program, &plan, |mut simulation| {
            simulation.host.prepare_coverage();
            let warm_up = WARM_UP_CALLS.min(plan.calls.len() / 4);
            let is_loaded = |it: &Simulation<'_>| matches!(it.phase, Phase::Setup | Phase::Load);
            // A failure ends the run early. The seeds will show it.
            let mut progress = simulation.start().and_then(|()| {
                simulation.run_while(&|it| {
                    it.phase == Phase::Setup || is_loaded(it) && it.made.len() < warm_up
                })
            });
            let work_max = simulation.work + WORK_MAX;
            for round in 0..CALLS_MAX / ROUND_CALLS {
                let calls_max = simulation.made.len() + ROUND_CALLS;
                progress = progress.and_then(|()| {
                    for preemption in begin_round(simulation.host.coverage(), round) {
                        simulation.host.preempt(0, &preemption);
                    }
                    simulation.run_while(&|it| {
                        is_loaded(it) && it.work < work_max && it.made.len() < calls_max
                    })
                });
            }
            // The seeds may find what this run has written.
            simulation.host.outside();
            PreemptionPoints::of(simulation.host.coverage(), &simulation.plan.busy_loops)
        })
    }
}
