//! The coverage runs, which find the preemption points of a cluster's programs.
//!
//! These runs have no faults and no verdict. They are the same for all seeds of a test, so each
//! seed can be repeated without the others. A cluster with a load needs one run, in which each few
//! calls have another schedule. A run without a load has only one schedule. Such a cluster is
//! covered in [`stages`].

use std::collections::BTreeMap;

use seedbed_supervisor::local::Coverage;
use seedbed_support::small::by_insertion;

use super::{Phase, Progress, Simulation, Test, with_simulation};
use crate::clusters::host::{Commands, Covered};
use crate::clusters::plan::Plan;
use crate::harness::aim::Aims;
use crate::harness::outside::Outside;
use crate::harness::preemptions::{PreemptionPoints, ROUND_CALLS, begin_round};
use crate::harness::settings::Settings;
use crate::harness::stages::{self, ALL_STAGES, STAGE_STOPS, STOPS_MAX};
use crate::harness::verdict::{Stop, WITHIN_LIMITS};

/// The most calls that the coverage run makes before it records instructions. What only these calls
/// execute, such as lazy initialisation, is left out.
const WARM_UP_CALLS: usize = 8;
/// The most calls that the coverage run makes after its warm-up.
const CALLS_MAX: usize = 40;
/// The most steps that the nodes take in a coverage run after its warm-up.
const WORK_MAX: u64 = 2_000;

impl Test {
    /// The number of the stage from which `seed` draws its preemptions.
    pub(in crate::clusters) fn stage_of(&self, seed: u64) -> usize {
        if self.is_one_round() { stages::of_seed(seed) } else { 0 }
    }

    /// What the coverage runs up to this `stage` have found. The first call makes these runs.
    pub(in crate::clusters) fn covered<'a>(
        &self,
        commands: &'a Commands,
        stage: usize,
    ) -> Result<&'a Covered, String> {
        Ok(commands.covered[stage].get_or_init(|| self.cover(commands, stage)).as_ref()?)
    }

    /// The first stage of the coverage that has all points of `plan`, or else the last.
    pub(in crate::clusters) fn covered_for<'a>(
        &self,
        commands: &'a Commands,
        plan: &Plan,
    ) -> Result<&'a Covered, String> {
        let last = self.stage_of(u64::MAX);
        for stage in 0..last {
            let covered = self.covered(commands, stage)?;
            let has_lost = plan.preemptions.iter().any(|planned| {
                let points = covered.points.get(&self.cluster.nodes[planned.node].group);
                points
                    .zip(planned.preemption.site.as_ref())
                    .is_some_and(|(all, site)| !all.contains(site))
            });
            if !has_lost {
                return Ok(covered);
            }
        }
        self.covered(commands, last)
    }

    fn plan_of_coverage(&self, seed: u64) -> Plan {
        let settings = Settings { long_faults: false, ..self.settings.clone() };
        let mut plan = Plan::of_seed(&self.cluster, self.workload.as_ref(), &settings, seed);
        plan.faults.clear();
        plan.aims = Aims::default();
        plan.calls.truncate(WARM_UP_CALLS + CALLS_MAX);
        plan.duration = plan.calls.last().map_or(0, |call| call.time);
        plan.latency = None;
        plan
    }

    /// Gives the `plan` of a coverage run its preemptions, at the points of the `earlier` stage.
    fn preempt_for_coverage(&self, plan: &mut Plan, earlier: &Covered) {
        plan.add_preemptions(&self.cluster, &earlier.points);
        if let Some(first) = plan.preemptions.first_mut()
            && let Some(points) = earlier.points.get(&self.cluster.nodes[first.node].group)
            && let Some(preemption) = stages::only_preemption(points, plan.seed)
        {
            first.preemption = preemption;
            plan.preemptions.truncate(1);
        }
    }

    fn cover(&self, commands: &Commands, stage: usize) -> Result<Covered, String> {
        let earlier = stage.checked_sub(1).map(|it| self.covered(commands, it)).transpose()?;
        let groups = self.cluster.preempted_nodes().map(|node| self.cluster.nodes[node].group);
        let empty = by_insertion(groups.map(|group| (group, Coverage::with_stops_max(STOPS_MAX))));
        let mut all = earlier.map_or(empty, |earlier| earlier.coverage.clone());
        let stops =
            |all: &BTreeMap<usize, Coverage>| all.values().map(Coverage::stops).sum::<u32>();
        let (stops_max, mut busy_loops) = (stops(&all) + STAGE_STOPS, None);
        let mut is_cut = earlier.is_some_and(|earlier| earlier.is_partial);
        for seed in ALL_STAGES[stage].covered.clone() {
            let mut plan = self.plan_of_coverage(seed);
            earlier.inspect(|earlier| self.preempt_for_coverage(&mut plan, earlier));
            plan.busy_loops = busy_loops.unwrap_or(plan.busy_loops);
            let (is_within_limits, is_open);
            (all, busy_loops, is_within_limits, is_open) =
                with_simulation(self, commands, &plan, |mut simulation, _| {
                    simulation.coverage.clone_from(&all);
                    // A failure ends the run early. The seeds will show it.
                    let is_within_limits = match simulation.run_rounds() {
                        Err(Stop::Violated(violation)) => violation.property != WITHIN_LIMITS,
                        other => other.is_ok(),
                    };
                    // The seeds may find what this run has written.
                    Outside::of(&simulation.outside);
                    let (busy_loops, is_open) =
                        (simulation.plan.busy_loops.clone(), simulation.has_open_call());
                    (simulation.coverage, Some(busy_loops), is_within_limits, is_open)
                })?;
            is_cut |= is_open && self.is_one_round();
            if !is_within_limits || !self.is_one_round() || stops(&all) > stops_max {
                break;
            }
        }
        let busy_loops = busy_loops.unwrap_or_default();
        let points = all.iter().map(|(group, it)| (*group, PreemptionPoints::of(it, &busy_loops)));
        let is_partial = is_cut || all.values().any(Coverage::is_exhausted);
        Ok(Covered { points: by_insertion(points), coverage: all, is_partial })
    }
}

impl Simulation<'_> {
    /// Whether a call has not ended, or none has begun.
    fn has_open_call(&self) -> bool {
        self.run.calls.is_empty() || self.run.calls.iter().any(|call| call.end.is_none())
    }

    /// Runs the warm-up and the rounds of a coverage run.
    fn run_rounds(&mut self) -> Progress {
        let warm_up = WARM_UP_CALLS.min(self.plan.calls.len() / 4);
        self.coverage.values_mut().for_each(Coverage::pause);
        self.begin()?;
        self.run_while(&|it| {
            it.phase == Phase::Startup || it.phase == Phase::Load && it.made.len() <= warm_up
        })?;
        let work_max = self.work + WORK_MAX;
        if self.plan.calls.is_empty() {
            self.coverage.values_mut().for_each(Coverage::begin);
            return self.run_while(&|it| it.has_open_call() && it.work < work_max);
        }
        for round in 0..CALLS_MAX / ROUND_CALLS {
            for (group, coverage) in &mut self.coverage {
                let preemptions = begin_round(coverage, round);
                for node in self
                    .cluster
                    .preempted_nodes()
                    .filter(|it| self.cluster.nodes[*it].group == *group)
                {
                    if let Some(process) = self.machines[node].life.process_mut() {
                        preemptions.iter().for_each(|it| process.preempt(it.clone()));
                    }
                }
            }
            let calls_max = self.made.len() + ROUND_CALLS;
            self.run_while(&|it| {
                it.phase == Phase::Load && it.work < work_max && it.made.len() < calls_max
            })?;
        }
        Ok(())
    }
}
