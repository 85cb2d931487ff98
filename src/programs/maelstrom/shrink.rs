//! What shrinking needs to know of a program: the size of a trace, and its own candidates. A run
//! that violates a safety property is finally cut down to the causal past of its violation.

use std::collections::BTreeMap;

use seedbed_support::small::SmallSet;

use super::plan::Plan;
use super::program::Program;
use super::{Test, Trace};
use crate::harness::period::Period;
use crate::harness::size::{Cost, GAP_MIN, Measure, OwnPass, Size};

pub fn size(Trace { plan, run, .. }: &Trace) -> Size {
    Size::from([
        (Measure::Steps, run.steps.len()),
        (Measure::Calls, run.calls.len()),
        (Measure::Faults, plan.fault_count()),
        (Measure::Nodes, plan.extra.nodes),
        (Measure::Preemptions, run.preemptions().count()),
    ])
}

/// Of a run that violates a safety property, only the steps in the causal past count.
pub fn cost(Trace { plan, run, verdict, .. }: &Trace) -> Cost {
    let steps = match verdict.violation().filter(|violation| violation.is_irrevocable) {
        Some(violation) => run.causal_past(violation).into_iter().map(usize::from).sum(),
        None => run.steps.len(),
    };
    let companions: usize = plan.aims.faults.iter().map(|fault| fault.others.len()).sum();
    let events = plan.calls.len() + plan.fault_count() + plan.preemptions.len();
    Cost { parts: events + companions + plan.extra.nodes, steps }
}

/// Whether `candidate` costs less than `best`, or else takes less time.
pub fn is_better(candidate: &Trace, best: &Trace) -> bool {
    let rank = |trace: &Trace| {
        let delays = trace.plan.preemptions.iter().map(|it| u64::from(it.preemption.delay));
        (cost(trace), trace.plan.duration, delays.sum::<u64>())
    };
    rank(candidate) < rank(best)
}

pub fn candidates(pass: OwnPass, best: &Trace) -> Vec<Plan> {
    match pass {
        OwnPass::Core => up_to_contradiction(best),
        // With fewer peers, a program may crash for another reason.
        OwnPass::Node if !best.core().is_empty() => {
            let nodes = (0..best.plan.extra.nodes).rev();
            nodes.map(|node| best.plan.with(|plan| remove_node(plan, node))).collect()
        }
        OwnPass::Node | OwnPass::Client | OwnPass::Cut | OwnPass::Milder => Vec::new(),
        OwnPass::LaterFaults | OwnPass::Retarget | OwnPass::ManyFaults => Vec::new(),
    }
}

/// The plan with only the calls that contradict each other, and that which ends right after the
/// last of them.
fn up_to_contradiction(best: &Trace) -> Vec<Plan> {
    let run = &best.run;
    let time = |step: usize| run.steps[step].time.saturating_sub(run.origin);
    let calls = best.core().iter().map(|call| &run.calls[*call]);
    let invocations = SmallSet::from_iter(calls.clone().map(|call| time(call.invoked)));
    let last = calls.map(|call| call.last_step()).max().unwrap_or(run.steps.len() - 1);
    let rest = Period::rest(time(last) + GAP_MIN, best.plan.duration);
    let ended = best.plan.with(|plan| plan.remove_time(&rest));
    vec![ended.with(|plan| plan.calls.retain(|call| invocations.contains(&call.time))), ended]
}

/// Stops each node after its last step on which the violation of a safety property depends. The
/// result is a prefix of the run, in the order of causality.
pub fn cut_to_causal_past(test: &Test, program: &Program, best: &mut Trace) {
    let Some(violation) = best.verdict.violation().filter(|it| it.is_irrevocable) else { return };
    let steps = best.run.steps.iter().zip(best.run.causal_past(violation));
    let mut cut = BTreeMap::new();
    for (step, matters) in steps {
        if matters && let Some(at) = step.at {
            *cut.entry(at).or_default() += 1;
        }
    }
    let plan = best.plan.with(|plan| plan.extra.cut = Some(cut));
    if let Ok(trace) = Trace::record(test, program, &plan)
        && trace.property() == best.property()
        && trace.run.steps.len() < best.run.steps.len()
    {
        // Without the cut, as for a changed program, the run needs all its calls.
        *best = Trace { plan, ..trace };
    }
}

/// Removes `node` from a plan, with its clients, faults and preemptions, unless it gets a call.
fn remove_node(plan: &mut Plan, node: usize) {
    if plan.calls.iter().any(|call| plan.extra.client_nodes[call.client] == node) {
        return;
    }
    let rename = |other: usize| (other != node).then(|| other - usize::from(other > node));
    for call in &mut plan.calls {
        call.client -= plan.extra.client_nodes[..call.client]
            .iter()
            .filter(|client_node| **client_node == node)
            .count();
    }
    plan.extra.client_nodes = plan.extra.client_nodes.iter().copied().filter_map(rename).collect();
    plan.faults.retain_mut(|planned| {
        planned.fault.renamed(rename).inspect(|renamed| planned.fault = *renamed).is_some()
    });
    plan.aims.faults.retain_mut(|fault| {
        fault.others = fault.others.iter().copied().filter_map(rename).collect();
        rename(fault.node).inspect(|renamed| fault.node = *renamed).is_some()
    });
    plan.preemptions.retain_mut(|planned| {
        rename(planned.node).inspect(|renamed| planned.node = *renamed).is_some()
    });
    if let Some(interleaving) = &mut plan.extra.interleaving {
        interleaving.processors.remove(node);
    }
    if node < plan.extra.boots.len() {
        plan.extra.boots.remove(node);
    }
    plan.extra.nodes -= 1;
}
