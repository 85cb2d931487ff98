//! What shrinking needs to know of a cluster: the size of a trace, and its own candidates.

mod faults;

use seedbed_supervisor::Preemption;

use super::Trace;
use super::cluster::Cluster;
use super::plan::{Plan, PlannedCall};
use super::run::Call;
use crate::harness::period::Period;
use crate::harness::size::{GAP_MIN, Measure, OwnPass, Size};

pub fn size(Trace { plan, run, .. }: &Trace) -> Size {
    let mut size = Size::from([
        (Measure::Calls, run.calls.len()),
        (Measure::Faults, plan.fault_count()),
        (Measure::Clients, plan.extra.clients.len()),
        (Measure::Microseconds, run.end as usize),
    ]);
    for (measure, is_delay) in [(Measure::Preemptions, false), (Measure::Delays, true)] {
        let counts = |it: &Preemption| it.delay_point.is_some() == is_delay;
        if plan.preemptions.iter().any(|planned| counts(&planned.preemption)) {
            size.insert(measure, run.preemptions().filter(|it| counts(it)).count());
        }
    }
    size
}

pub fn candidates(cluster: &Cluster, pass: OwnPass, best: &Trace) -> Vec<Plan> {
    match pass {
        OwnPass::Cut => vec![cut_after_violation(best)],
        OwnPass::LaterFaults => faults::without_later(best),
        OwnPass::Retarget => vec![faults::aimed_at_leaders(cluster, best)],
        OwnPass::ManyFaults => faults::without_many(cluster, best),
        OwnPass::Core => with_only_core(best),
        OwnPass::Client => without_a_client(cluster, &best.plan),
        OwnPass::Node | OwnPass::Milder => Vec::new(),
    }
}

/// The plan whose load ends as soon as the violation is complete. If nothing can undo the
/// violation, the whole run ends then.
fn cut_after_violation(best: &Trace) -> Plan {
    let run = &best.run;
    let times = best.core().iter().map(|call| run.calls[*call].last_time());
    let end = times.max().unwrap_or(run.end).saturating_sub(run.origin) + GAP_MIN;
    best.plan.with(|plan| {
        plan.extra.is_cut = best.is_irrevocable() && (plan.extra.is_cut || end <= plan.duration);
        plan.remove_time(&Period::rest(end, plan.duration));
    })
}

/// The plan with only the calls that contradict each other, and that with all calls on their keys.
fn with_only_core(best: &Trace) -> Vec<Plan> {
    let keeping = |is_like: &dyn Fn(&PlannedCall, &Call) -> bool| {
        let is_kept = |call: &_| best.core().iter().any(|it| is_like(call, &best.run.calls[*it]));
        best.plan.with(|plan| plan.calls.retain(is_kept))
    };
    vec![
        keeping(&|call, kept| kept.invoked.time == best.run.origin + call.time),
        keeping(&|call, kept| kept.request["key"] == call.request["key"]),
    ]
}

/// The plans without one client, which are valid if that gets no call. A self-checking client
/// stays: another client may depend on it, and would then fail for another reason.
fn without_a_client(cluster: &Cluster, plan: &Plan) -> Vec<Plan> {
    let removable = plan.extra.clients.iter().filter(|client| !cluster.is_self_checking(**client));
    removable.map(|client| plan.with(|it| it.extra.clients.retain(|own| own != client))).collect()
}
