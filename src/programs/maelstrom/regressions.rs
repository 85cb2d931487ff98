//! The regression traces of a program: whether one fits, and whether its replay has tested enough.

use super::run::Run;
use super::workload::response::kind;
use super::{Test, Trace, skip};
use crate::harness::incompatibility::Incompatibility;
use crate::harness::settings::Nemesis;
use crate::harness::store::Saved;
use crate::harness::verdict::{Outcome, Skip};

/// Whether each call of a run has ended as it may without any fault.
fn are_calls_served(run: &Run) -> bool {
    run.calls.iter().all(|call| {
        call.outcome() == Outcome::Ok
            || call.outcome() == Outcome::Failed && kind(&call.request) == "cas"
    })
}

impl Test {
    /// Whether a replay could have shown its bug. Each call must be served. After a fault, a fix
    /// may be to refuse a call, so it is enough that some call succeeds, and that the final reads
    /// do.
    pub(super) fn has_evidence(&self, Trace { plan, run, .. }: &Trace) -> bool {
        are_calls_served(run)
            || match skip::of(self.settings.workload, run) {
                None => true,
                Some(
                    Skip::NoRequestSucceeds | Skip::NoFinalReadSucceeds | Skip::FinalReadFails,
                ) => false,
                Some(_) => plan.fault_count() > 0,
            }
    }

    pub(super) fn incompatibility_of(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        let plan = &saved.trace.plan;
        if self.settings.workload != saved.test.settings.workload {
            Some(Incompatibility::Calls)
        } else if self.settings.node_count < plan.extra.nodes {
            Some(Incompatibility::NodeCount(plan.extra.nodes))
        } else {
            let settings = [&saved.test.settings, &self.settings];
            Incompatibility::of_faults(settings, plan.kinds_of_faults(), &plan.faults)
        }
    }

    pub(super) fn excluded_fault_of(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        let plan = &saved.trace.plan;
        let nodes = plan.extra.nodes;
        let settings = [&saved.test.settings, &self.settings];
        let random = Vec::from_iter(plan.faults.iter().map(|it| (it.fault.kind(false), it.begin)));
        let mut partitions =
            plan.faults.iter().filter(|it| it.fault.kind(false) == Nemesis::Partition);
        let of_shape = partitions.find_map(|planned| {
            let blocks = |from, to| Some(planned.fault.blocks(nodes, from, to));
            Incompatibility::of_partition(settings, nodes, &blocks)
        });
        of_shape.or(Incompatibility::of_targets(settings, nodes, &random, &plan.aims))
    }
}
