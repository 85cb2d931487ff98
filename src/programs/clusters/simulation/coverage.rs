//! The coverage runs, which find the preemption points of a cluster's programs.
//!
//! These runs have no verdict. They are the same for all seeds of a test, so each seed can be
//! repeated without the others. A cluster with a load has one run without faults, in which each few
//! calls have another schedule. If it has outages, a second stage adds a run with faults, which
//! finds the code of elections and catch-ups. A run without a load has only one schedule. Such a
//! cluster is covered in more [`stages`].

use seedbed_supervisor::local::Coverage;
use seedbed_support::small::{SmallMap, by_insertion};

use super::{Phase, Progress, Simulation, Test, with_simulation};
use crate::clusters::TestKind;
use crate::clusters::host::Commands;
use crate::clusters::plan::Plan;
use crate::harness::aim::Aims;
use crate::harness::outside::Outside;
use crate::harness::period::{Period, PlannedFault};
use crate::harness::preemptions::{ROUND_CALLS, begin_round};
use crate::harness::settings::Settings;
use crate::harness::stages::{self, Covered, Covering, Runs, STOPS_MAX};
use crate::harness::time;
use crate::harness::verdict::{Stop, WITHIN_LIMITS};

/// The most calls that the coverage run makes before it records instructions. What only these calls
/// execute, such as lazy initialisation, is left out.
const WARM_UP_CALLS: usize = 8;
/// The most calls that the coverage run makes after its warm-up.
const CALLS_MAX: usize = 40;
/// The most steps that the nodes take in a coverage run after its warm-up.
const WORK_MAX: u64 = 2_000;
/// The same for the coverage run with faults.
const WORK_WITH_FAULTS_MAX: u64 = 10_000;
/// One in so many seeds draws from the coverage with faults. The others keep their preemptions for
/// the code that serves calls, which runs far more often.
const WITH_FAULTS_ONE_IN: u64 = 8;

impl Test {
    /// The number of the stage from which `seed` draws its preemptions.
    pub(in crate::clusters) fn stage_of(&self, seed: u64) -> usize {
        match self.kind() {
            TestKind::Ordinary if seed.is_multiple_of(WITH_FAULTS_ONE_IN) && seed > 0 => {
                self.last_stage()
            }
            TestKind::Ordinary => 0,
            TestKind::OneRoundOfServers | TestKind::OneRoundOfClients => stages::of_seed(seed),
        }
    }

    /// The number of the stage that has most preemption points.
    pub(in crate::clusters) fn last_stage(&self) -> usize {
        match self.kind() {
            TestKind::Ordinary => self.settings.nemesis.iter().any(|it| it.is_outage()).into(),
            TestKind::OneRoundOfServers | TestKind::OneRoundOfClients => stages::STAGES - 1,
        }
    }

    /// What the coverage runs up to this `stage` have found. The first call makes these runs.
    pub(in crate::clusters) fn covered<'a>(
        &self,
        commands: &'a Commands,
        stage: usize,
    ) -> Result<&'a Covered<Plan>, String> {
        let empty = || {
            let groups = self.cluster.preempted_nodes().map(|node| self.cluster.nodes[node].group);
            by_insertion(groups.map(|group| (group, Coverage::with_stops_max(STOPS_MAX))))
        };
        let run = |covering: &mut Covering<'_, Plan>, seed| self.cover(commands, covering, seed);
        commands.covered.up_to(stage, &Runs { empty: &empty, busy_loops: &[], run: &run })
    }

    fn plan_of_coverage(&self, seed: u64) -> Plan {
        let settings = Settings { long_faults: false, ..self.settings.clone() };
        let mut plan = Plan::of_seed(&self.cluster, self.workload.as_ref(), &settings, seed);
        plan.faults.clear();
        plan.aims = Aims::default();
        plan.calls.truncate(WARM_UP_CALLS + CALLS_MAX);
        plan.duration = plan.calls.last().map_or(0, |call| call.time);
        plan.extra.latency = None;
        plan
    }

    /// The plan of the coverage run with faults. It has the first occurrence of each kind, and
    /// calls for one more fault interval.
    fn plan_of_coverage_with_faults(&self) -> Plan {
        let mut plan = Plan::of_seed(&self.cluster, self.workload.as_ref(), &self.settings, 0);
        let mut first_begins = SmallMap::new();
        plan.faults
            .retain(|it| *first_begins.entry(it.fault.kind()).or_insert(it.begin) == it.begin);
        plan.aims = Aims::default();
        let last = plan.faults.iter().flat_map(PlannedFault::times).max().unwrap_or(0);
        let end = last + time::from_seconds(self.settings.nemesis_interval);
        plan.remove_time(&Period::rest(end, plan.duration));
        plan
    }

    /// Gives the `plan` of a coverage run its preemptions, at the points of the `earlier` stage.
    fn preempt_for_coverage(&self, plan: &mut Plan, earlier: &Covered<Plan>) {
        plan.add_preemptions(&self.cluster, &earlier.points);
        if let Some(first) = plan.preemptions.first_mut()
            && let Some(points) = earlier.points.get(&self.cluster.nodes[first.node].group)
            && let Some(preemption) = stages::only_preemption(points, plan.seed)
        {
            first.preemption = preemption;
            plan.preemptions.truncate(1);
        }
    }

    /// Makes the coverage run of `seed`, and returns whether its stage may have a further one.
    fn cover(
        &self,
        commands: &Commands,
        covering: &mut Covering<'_, Plan>,
        seed: u64,
    ) -> Result<bool, String> {
        let mut plan = self.plan_of_coverage(seed);
        match covering.earlier {
            Some(_) if self.kind() == TestKind::Ordinary => {
                plan = self.plan_of_coverage_with_faults();
            }
            Some(earlier) => self.preempt_for_coverage(&mut plan, earlier),
            None => {}
        }
        plan.busy_loops.clone_from(&covering.busy_loops);
        let so_far = &covering.coverage;
        let (coverage, busy_loops, is_within_limits, is_open) =
            with_simulation(self, commands, &plan, |mut simulation, _| {
                simulation.coverage.clone_from(so_far);
                // A failure ends the run early. The seeds will show it.
                let is_within_limits = match simulation.run_rounds() {
                    Err(Stop::Violated(violation)) => violation.property != WITHIN_LIMITS,
                    other => other.is_ok(),
                };
                // The seeds may find what this run has written.
                Outside::of(&simulation.outside);
                let is_open = simulation.has_open_call();
                (simulation.coverage, simulation.plan.busy_loops.clone(), is_within_limits, is_open)
            })?;
        covering.coverage = coverage;
        covering.busy_loops = busy_loops;
        match self.kind() {
            TestKind::Ordinary => Ok(false),
            TestKind::OneRoundOfServers | TestKind::OneRoundOfClients => {
                covering.is_cut |= is_open;
                Ok(is_within_limits)
            }
        }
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
        if !self.plan.faults.is_empty() {
            let work_max = self.work + WORK_WITH_FAULTS_MAX;
            self.coverage.values_mut().for_each(Coverage::begin);
            return self.run_while(&|it| it.phase == Phase::Load && it.work < work_max);
        }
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
