//! The regression traces of a cluster: whether one fits, and whether its replay has tested enough.

use super::cluster::{Cluster, Role};
use super::faults::{Fault, LeaderFault, sites};
use super::plan::PlannedCall;
use super::run::{Event, Run, TimedEvent};
use super::targets::Link;
use super::workload::Workload;
use super::{Test, Trace};
use crate::harness::front_end::Setting;
use crate::harness::incompatibility::Incompatibility;
use crate::harness::store::Saved;
use crate::harness::verdict::Verdict;

/// The number of faults of `run` for which the leader was found.
fn leaders_found(run: &Run) -> usize {
    run.events.iter().filter(|timed| matches!(timed.event, Event::Leader { .. })).count()
}

/// For each time that the user's fault with the index `fault` begins in `run`, the index of that
/// event.
fn beginnings(run: &Run, fault: usize) -> impl Iterator<Item = usize> {
    (0..run.events.len()).filter(move |event| match run.events[*event].event {
        Event::FaultBegins(Fault::Command { index, .. }) => index == fault,
        _ => false,
    })
}

/// The number of times that the user's fault with the index `fault` takes effect in `run`.
fn effects(run: &Run, fault: usize) -> usize {
    let has_hit = |event: &usize| run.hits.contains(&run.events[*event].timestamp.position);
    beginnings(run, fault).filter(has_hit).count()
}

impl Test {
    /// Whether a replay could have shown its bug. A call must have succeeded, and after faults a
    /// final one. A plan without calls needs none. An invariant needs a published value, and no
    /// client may have given up too early.
    pub(super) fn has_evidence(&self, Trace { plan, run, verdict, .. }: &Trace) -> bool {
        let lacks_value = !self.invariants.is_empty() && run.publications().next().is_none();
        if lacks_value || run.impatient.is_some() {
            return false;
        } else if self.cluster.has_own_histories() && *verdict == Verdict::Holds {
            // Such clients need not mark any call as final.
            return true;
        }
        let has_faults = plan.kinds_of_faults().next().is_some();
        // The earliest traces make final calls only on some objects.
        let lacks_final_phase = self.workload.is_some() && !self.has_final_phase();
        let needs_final = has_faults && !self.cluster.may_stay_unavailable && !lacks_final_phase;
        let mut successes = run.calls.iter().filter(|call| call.has_succeeded());
        run.calls.is_empty() && !needs_final
            || successes.any(|call| call.is_final() || !needs_final)
    }

    /// Says which fault of the `recorded` run is missing in its `replay`, because a command or a
    /// log text of the test no longer works.
    pub(super) fn lost_fault(&self, replay: &Run, recorded: &Run) -> Option<String> {
        if leaders_found(recorded) > 0 && leaders_found(replay) == 0 {
            let setting = self.cluster.front_end.name(Setting::Leader);
            return Some(format!("`{setting}` no longer finds the target of its fault"));
        }
        for (index, fault) in self.cluster.tasks.faults.iter().enumerate() {
            let is_needed = effects(recorded, index) > 0
                || beginnings(recorded, index).any(|event| self.is_cut_short(recorded, event));
            if is_needed && effects(replay, index) == 0 {
                return Some(format!("its fault `{}` no longer takes effect", fault.name));
            }
        }
        None
    }

    /// Whether `run` ends during the user's fault that begins with the event at the index `event`,
    /// and before the command of that fault has failed.
    fn is_cut_short(&self, run: &Run, event: usize) -> bool {
        let is_failed_command = |timed: &TimedEvent| match timed.event {
            Event::Exit { node, .. } => {
                self.cluster.nodes.get(node).is_some_and(|it| matches!(it.role, Role::Tasks))
            }
            _ => false,
        };
        run.end_of_fault(event).is_none() && !run.events[event..].iter().any(is_failed_command)
    }

    /// Whether some of the user's faults, or of those at the leader, that begin in the `recorded`
    /// run take no effect in its `replay`.
    pub(super) fn has_fewer_effects(&self, replay: &Run, recorded: &Run) -> bool {
        let mut faults = 0..self.cluster.tasks.faults.len();
        leaders_found(replay) < leaders_found(recorded)
            || faults.any(|index| effects(replay, index) < beginnings(recorded, index).count())
    }

    pub(super) fn incompatibility_of(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        let new = &self.cluster;
        let old = &saved.test.cluster;
        let plan = &saved.trace.plan;
        let names =
            |cluster: &Cluster| Vec::from_iter(cluster.nodes.iter().map(|it| it.name.clone()));
        let of_nodes = plan.faults.iter().filter(|planned| planned.fault.links().is_none());
        let endless = of_nodes.clone().filter(|it| it.fault.kills() && it.end.is_none());
        let aimed = plan.aims.faults.iter();
        let aimed = aimed.flat_map(|fault| fault.others.iter().copied().chain([fault.node]));
        let mut hit = of_nodes.flat_map(|planned| planned.fault.nodes()).chain(aimed);
        let operations = self.workload.as_ref().map_or(&[][..], Workload::operations);
        let is_chosen = |call: &PlannedCall| operations.iter().any(|it| call.request["f"] == *it);
        if let Some(incompatibility) =
            plan.faults.iter().find_map(|it| moved_fault(&it.fault, old, new))
        {
            Some(incompatibility)
        } else if names(new) != names(old) || !plan.is_valid(new) {
            Some(Incompatibility::Nodes(names(old)))
        } else if new.object != old.object
            || new.operations != old.operations && !plan.calls.iter().all(is_chosen)
            || self.own_object().is_some_and(|object| {
                !plan.calls.iter().all(|call| object.has_operation(&call.request))
            })
        {
            Some(Incompatibility::Calls)
        } else if let Some(incompatibility) = Incompatibility::of_faults(
            [&saved.test.settings, &self.settings],
            plan.kinds_of_faults(),
            &plan.faults,
        ) {
            Some(incompatibility)
        } else if new.may_stay_down < old.may_stay_down.min(endless.count()) {
            Some(Incompatibility::MayStayDown(old.may_stay_down))
        } else {
            let node = hit.find(|node| !new.targets.nodes.contains(node))?;
            Some(Incompatibility::Spared(new.name_of(node).to_owned()))
        }
    }

    pub(super) fn excluded_fault_of(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        let new = &self.cluster;
        let old = &saved.test.cluster;
        let plan = &saved.trace.plan;
        let settings = [&saved.test.settings, &self.settings];
        let sites = sites(old);
        let may_fail = |link: &Link| old.targets.may_fail(*link);
        let mut links = plan.faults.iter().filter_map(|planned| planned.fault.links()).flatten();
        if let Some(link) = links.find(|it| may_fail(it) && !new.targets.may_fail(**it)) {
            return Some(Incompatibility::Spared(link.map(|node| new.name_of(node)).join("->")));
        }
        let link_between = |from: usize, to: usize| {
            let link_from = |one: &usize| sites[to].iter().map(|it| [*one, *it]).find(may_fail);
            sites[from].iter().find_map(link_from)
        };
        let of_shape = plan.faults.iter().find_map(|planned| {
            let Fault::Partition(blocked) = &planned.fault else { return None };
            let blocks = |from, to| Some(blocked.contains(&link_between(from, to)?));
            Incompatibility::of_partition(settings, sites.len(), &blocks)
        });
        // The number of servers that stay down does not depend on the targets.
        let random = plan.faults.iter().filter(|it| it.end.is_some() || old.may_stay_down == 0);
        let random = Vec::from_iter(random.map(|it| (it.fault.kind(), it.begin)));
        of_shape.or(Incompatibility::of_targets(
            settings,
            new.targets.nodes.len(),
            &random,
            &plan.aims,
        ))
    }
}

/// Refuses a `fault` of the user whose index stands for another one in the `new` cluster.
fn moved_fault(fault: &Fault, old: &Cluster, new: &Cluster) -> Option<Incompatibility> {
    let (Fault::Command { index, .. } | Fault::AtLeader(LeaderFault::Command(index))) = *fault
    else {
        return None;
    };
    let kept = old.tasks.faults.get(index)?;
    let is_same =
        new.tasks.faults.get(index).is_some_and(|it| {
            it.name == kept.name || it.signal.is_some() && it.signal == kept.signal
        });
    if is_same {
        return None;
    }
    Some(Incompatibility::CustomFault { name: kept.name.clone(), index })
}
