//! The preemptions of a run, and the coverage run that finds the instructions for them.
//!
//! The coverage run has no faults and no verdict. It is the same for all seeds of a test, so each
//! seed can be repeated without the others.

use seedbed_supervisor::Switch;
use seedbed_supervisor::local::Coverage;

use super::{Phase, Simulation, Test, with_simulation};
use crate::harness::aim::Aims;
use crate::harness::outside::Outside;
use crate::harness::preemptions::{PlannedPreemption, PreemptionPoints};
use crate::harness::time::{MILLISECOND, Time};
use crate::servers::host::{Commands, Covered};
use crate::servers::plan::Plan;
use crate::servers::run::Event;

/// The most calls that the coverage run makes before it records instructions. What only these calls
/// execute, such as lazy initialisation, is left out.
const WARM_UP_CALLS: usize = 8;
/// The most calls that the coverage run makes after its warm-up.
const CALLS_MAX: usize = 40;
/// The most steps that the nodes take in the coverage run after its warm-up.
const WORK_MAX: u64 = 2_000;

/// The most stops of the coverage of one program. A request to axum takes 60,000 without
/// optimisation.
const STOPS_MAX: u32 = 400_000;

/// The time for which a node that has got a preemption takes several packets at once.
const BATCHING: Time = 2 * MILLISECOND;

/// Makes the coverage run.
pub fn cover(test: &Test, commands: &Commands) -> Result<Covered, String> {
    let cluster = &test.cluster;
    let mut plan = Plan::of_seed(cluster, test.workload.as_ref(), &test.settings, 0);
    plan.faults.clear();
    plan.aims = Aims::default();
    plan.calls.truncate(WARM_UP_CALLS + CALLS_MAX);
    plan.duration = plan.calls.last().map_or(0, |call| call.time);
    plan.latency = None;
    with_simulation(test, commands, &plan, |mut simulation, _| {
        let groups = cluster.preempted_nodes().map(|node| cluster.nodes[node].group);
        simulation.coverage =
            groups.map(|group| (group, Coverage::with_stops_max(STOPS_MAX))).collect();
        let warm_up = WARM_UP_CALLS.min(plan.calls.len() / 4);
        // A run without a load has only its final calls.
        let is_loaded = |it: &Simulation<'_>| plan.calls.is_empty() || it.phase == Phase::Load;
        let is_cold = |it: &Simulation<'_>| {
            it.phase == Phase::Startup || it.phase == Phase::Load && it.made.len() <= warm_up
        };
        // A failure ends the run early. The seeds will show it.
        if simulation.begin().and_then(|()| simulation.run_while(&is_cold)).is_ok() {
            simulation.coverage.values_mut().for_each(Coverage::begin);
            let work_max = simulation.work + WORK_MAX;
            let _ = simulation.run_while(&|it| is_loaded(it) && it.work < work_max);
        }
        // The seeds may find what this run has written.
        Outside::of(&simulation.outside);
        let points = |coverage: &Coverage| PreemptionPoints::new(coverage.sites());
        let all = &simulation.coverage;
        Covered {
            points: all.iter().map(|(group, coverage)| (*group, points(coverage))).collect(),
            is_partial: all.values().any(Coverage::is_exhausted),
        }
    })
}

impl Simulation<'_> {
    /// Makes the preemption with the index `index` in the plan pending, if its node is up.
    pub(super) fn arm_preemption(&mut self, index: usize) {
        let PlannedPreemption { node, preemption, .. } = &self.plan.preemptions[index];
        let machine = &mut self.machines[*node];
        machine.batches_until = self.now + BATCHING;
        machine.process.iter_mut().for_each(|process| process.preempt(preemption.clone()));
    }

    /// Records the preemptions among the `switches` of a step of `node`.
    pub(super) fn record_preemptions(&mut self, node: usize, switches: Vec<Switch>) {
        for switch in switches.into_iter().filter(|it| matches!(it, Switch::Preempted { .. })) {
            self.record(Event::Switch { node, switch });
        }
    }
}
