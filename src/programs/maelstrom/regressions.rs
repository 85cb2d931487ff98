//! The regression traces of a program: whether one fits, and whether its replay has tested enough.

use super::interleaving::Interleaving;
use super::plan::Plan;
use super::program::Program;
use super::skip;
use super::{Test, Trace};
use crate::harness::aim::AimedFault;
use crate::harness::preemptions::{PlannedPreemption, PreemptionPoints};
use crate::harness::regressions::{Incompatibility, Keep};
use crate::harness::schedules::Reschedule;
use crate::harness::settings::{Nemesis, name_of};
use crate::harness::store::{Saved, Store};
use crate::harness::verdict::Skip;

impl Reschedule for Test {
    fn movable_parts(plan: &mut Plan) -> (&mut [PlannedPreemption], &mut [AimedFault]) {
        (&mut plan.preemptions, &mut plan.aims.faults)
    }

    /// The plan of an earlier revision also gets the parts that the latest one has added.
    fn reseeded(plan: &Plan, seed: u64) -> Plan {
        let mut plan = Plan { seed, cut: None, is_strict: true, ..plan.clone() };
        plan.interleaving.get_or_insert_with(|| Interleaving::of_seed(seed, plan.nodes));
        plan
    }

    fn points_for<'a>(
        &self,
        program: &'a Program,
        _: &Plan,
        _: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String> {
        self.covered(program).map(Some)
    }

    /// Each call must be served. After a fault, a fix may be to refuse a call, so it is enough that
    /// some call succeeds, and that the final reads do.
    fn has_evidence(&self, Trace { plan, run, .. }: &Trace) -> bool {
        Test::are_calls_served(run)
            || match skip::of(self.settings.workload, run) {
                None => true,
                Some(
                    Skip::NoRequestSucceeds | Skip::NoFinalReadSucceeds | Skip::FinalReadFails,
                ) => false,
                Some(_) => !Test::kinds_of_faults(plan).is_empty(),
            }
    }
}

impl Keep for Test {
    const SUBFOLDER: &str = "programs";

    fn name_in_files(&self) -> String {
        name_of(&self.settings.workload)
    }

    fn kinds_of_faults(plan: &Plan) -> Vec<Nemesis> {
        let random = plan.faults.iter().map(|planned| planned.fault.kind(planned.end.is_none()));
        random.chain(plan.aims.faults.iter().map(|fault| fault.effect.kind())).collect()
    }

    fn incompatibility(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        let plan = &saved.trace.plan;
        if self.settings.workload != saved.test.settings.workload {
            Some(Incompatibility::Calls)
        } else if self.settings.node_count < plan.nodes {
            Some(Incompatibility::NodeCount(plan.nodes))
        } else {
            Incompatibility::of_faults(self, saved, &plan.faults)
        }
    }

    fn excluded_fault(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        let Plan { nodes, ref faults, ref aims, .. } = saved.trace.plan;
        let settings = [&saved.test.settings, &self.settings];
        let random = Vec::from_iter(faults.iter().map(|it| (it.fault.kind(false), it.begin)));
        let mut partitions = faults.iter().filter(|it| it.fault.kind(false) == Nemesis::Partition);
        let of_shape = partitions.find_map(|planned| {
            let blocks = |from, to| Some(planned.fault.blocks(nodes, from, to));
            Incompatibility::of_partition(settings, nodes, &blocks)
        });
        of_shape.or(Incompatibility::of_targets(settings, nodes, &random, aims))
    }
}
