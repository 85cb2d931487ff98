//! The regression traces of a cluster: whether one fits, and whether its replay has tested enough.

use super::cluster::Cluster;
use super::host::Commands;
use super::plan::Plan;
use super::{Test, Trace};
use crate::harness::aim::AimedFault;
use crate::harness::preemptions::{PlannedPreemption, PreemptionPoints};
use crate::harness::regressions::{Keep, Misfit};
use crate::harness::schedules::Reschedule;
use crate::harness::settings::Nemesis;
use crate::harness::store::Saved;
use crate::harness::verdict::Verdict;

impl Reschedule for Test {
    fn movable_parts(plan: &mut Plan) -> (&mut [PlannedPreemption], &mut [AimedFault]) {
        (&mut plan.preemptions, &mut plan.aims.faults)
    }

    fn reseeded(plan: &Plan, seed: u64) -> Plan {
        Plan { seed, is_cut: false, ..plan.clone() }
    }

    fn points_for<'a>(
        &self,
        commands: &'a Commands,
        plan: &Plan,
        node: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String> {
        Ok(self.covered_for(commands, plan)?.points.get(&self.cluster.nodes[node].group))
    }

    /// A call must have succeeded, and after faults a final one. A plan without calls needs none.
    /// An invariant needs a published value.
    fn has_evidence(&self, Trace { plan, run, verdict, .. }: &Trace) -> bool {
        if !self.invariants.is_empty() && run.publications().next().is_none() {
            return false;
        } else if self.cluster.has_own_histories() && *verdict == Verdict::Holds {
            // Such clients need not mark any call as final.
            return true;
        }
        let has_faults = plan.kinds_of_faults().next().is_some();
        let needs_final = has_faults && !self.cluster.may_stay_unavailable;
        let mut successes = run.calls.iter().filter(|call| call.has_succeeded());
        run.calls.is_empty() && !needs_final
            || successes.any(|call| call.is_final() || !needs_final)
    }
}

impl Keep for Test {
    const SUBFOLDER: &str = "clusters";

    fn name_in_files(&self) -> String {
        self.cluster.source.name()
    }

    fn target(&self) -> Option<&str> {
        self.origin.as_ref().map(|origin| origin.target.as_str())
    }

    fn kinds_of_faults(plan: &Plan) -> Vec<Nemesis> {
        plan.kinds_of_faults().collect()
    }

    fn misfit(&self, saved: &Saved<Test>) -> Option<Misfit> {
        let (new, old, plan) = (&self.cluster, &saved.test.cluster, &saved.trace.plan);
        let names =
            |cluster: &Cluster| Vec::from_iter(cluster.nodes.iter().map(|it| it.name.clone()));
        let of_nodes = plan.faults.iter().filter(|planned| planned.fault.links().is_none());
        let endless = of_nodes.clone().filter(|it| it.fault.kills() && it.end.is_none());
        let aimed = plan.aims.faults.iter();
        let aimed = aimed.flat_map(|fault| fault.others.iter().copied().chain([fault.node]));
        let mut hit = of_nodes.flat_map(|planned| planned.fault.nodes()).chain(aimed);
        let mut links = plan.faults.iter().filter_map(|planned| planned.fault.links()).flatten();
        if names(new) != names(old) || !plan.is_valid(new) {
            Some(Misfit::Nodes(names(old)))
        } else if (&new.object, &new.operations) != (&old.object, &old.operations) {
            Some(Misfit::Calls)
        } else if let Some(misfit) = Misfit::of_faults(self, saved, &plan.faults) {
            Some(misfit)
        } else if new.may_stay_down < old.may_stay_down.min(endless.count()) {
            Some(Misfit::MayStayDown(old.may_stay_down))
        } else if let Some(node) = hit.find(|node| !new.targets.nodes.contains(node)) {
            Some(Misfit::Spared(new.name_of(node).to_owned()))
        } else if self.origin.is_some() {
            // A misfit would fail the `#[test]`, even if its cluster survives the fault of a link.
            None
        } else {
            let link =
                links.find(|it| old.targets.may_fail(**it) && !new.targets.may_fail(**it))?;
            Some(Misfit::Spared(link.map(|node| new.name_of(node)).join("->")))
        }
    }
}
