//! The passes that shrink a program's plan.
//!
//! A candidate has fewer calls, faults or nodes, or less time between them (delta debugging). It
//! gets no fault that the original lacks. A run that violates a safety property is finally cut down
//! to the causal past of its violation.

use std::collections::BTreeMap;

use seedbed_support::small::SmallSet;

use super::plan::Plan;
use super::{Test, Trace};
use crate::harness::plan::{Period, Plan as _};
use crate::harness::shrink::{self, GAP_MIN, Measure, Shrink, Size, Variant};
use crate::harness::time::Time;

/// The number of steps above which a shrunk run counts as long. The candidates of a long run are
/// also tried with further seeds.
const LONG: usize = 60;

/// The number of further seeds for a candidate. A smaller plan may fail only with another seed,
/// because another node wins an election.
const FURTHER_SEEDS: u64 = 4;

/// Besides further seeds, the preemptions of a candidate try each number of skips below
/// `SKIPS_TRIED`. In a smaller plan, fewer threads pass a preemption point before the one that
/// matters.
const SKIPS_TRIED: u64 = 4;

type Shrinker<'a> = shrink::Shrinker<'a, Test>;

/// The cost of a trace, which shrinking lowers. The most important field comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Cost {
    /// The total number of calls, faults, preemptions and nodes in the plan.
    parts: usize,
    /// The number of steps that would remain after a cut to the violation's causal past, or of all
    /// steps if the violation is not one of safety.
    steps: usize,
    duration: Time,
}

impl Cost {
    fn of(Trace { plan, run, verdict, .. }: &Trace) -> Cost {
        let steps = match verdict.violation().filter(|violation| violation.is_irrevocable) {
            Some(violation) => run.causal_past(violation).into_iter().map(usize::from).sum(),
            None => run.steps.len(),
        };
        let aimed: usize = plan.aims.faults.iter().map(|fault| 1 + fault.others.len()).sum();
        let parts =
            plan.calls.len() + plan.faults.len() + aimed + plan.preemptions.len() + plan.nodes;
        Cost { parts, steps, duration: plan.duration }
    }
}

impl Shrink for Test {
    fn size(Trace { plan, run, .. }: &Trace) -> Size {
        Size::from([
            (Measure::Steps, run.steps.len()),
            (Measure::Calls, run.calls.len()),
            (Measure::Faults, plan.faults.len() + plan.aims.faults.len()),
            (Measure::Nodes, plan.nodes),
            (Measure::Preemptions, run.preemptions().count()),
        ])
    }

    fn is_better(candidate: &Trace, best: &Trace) -> bool {
        Cost::of(candidate) < Cost::of(best)
    }

    fn run_passes(shrinker: &mut Shrinker<'_>) {
        let (from, steps) = (shrinker.best.from.clone(), shrinker.best.run.steps.len());
        keep_needed_preemptions(shrinker);
        keep_contradiction(shrinker);
        minimize(shrinker, 0);
        if Cost::of(shrinker.best).steps > LONG || !shrinker.best.plan.preemptions.is_empty() {
            minimize(shrinker, FURTHER_SEEDS);
        }
        cut_to_causal_past(shrinker);
        shrinker.best.from = match shrinker.best.run.steps.len() > steps {
            true => format!("{from}; with a shrunk plan"),
            false => format!("{from}; shrunk from {steps} steps"),
        };
    }
}

/// The variants of a candidate: `further_seeds` other seeds, and then, if there are any and `best`
/// has preemptions, other numbers of skips.
fn variants(best: &Plan, further_seeds: u64) -> Vec<Variant<Plan>> {
    let varies_skips = further_seeds > 0 && !best.preemptions.is_empty();
    let count = further_seeds + if varies_skips { SKIPS_TRIED } else { 0 };
    let variant = |number: u64| -> Variant<Plan> {
        Box::new(move |plan| {
            plan.seed = plan.seed.wrapping_add(number);
            if let Some(skips) = number.checked_sub(1 + further_seeds) {
                plan.preemptions.iter_mut().for_each(|it| it.preemption.skips = skips as u32);
            }
        })
    };
    (1..=count).map(variant).collect()
}

/// Tries the plan without preemptions, and else with only those that have happened.
fn keep_needed_preemptions(shrinker: &mut Shrinker<'_>) {
    let happened = Vec::from_iter(shrinker.best.run.preemptions().cloned());
    shrinker.try_changes(2, &[], &|plan, number| {
        plan.preemptions.retain(|planned| number == 1 && happened.contains(&planned.preemption));
    });
}

/// Tries a plan with only the calls that contradict each other, and else a plan that ends right
/// after the last of them.
fn keep_contradiction(shrinker: &mut Shrinker<'_>) {
    let run = &shrinker.best.run;
    let time = |step: usize| run.steps[step].time.saturating_sub(run.origin);
    let calls = shrinker.best.core().iter().map(|call| &run.calls[*call]);
    let invocations = SmallSet::from_iter(calls.clone().map(|call| time(call.invoked)));
    let last = calls.map(|call| call.last_step()).max().unwrap_or(run.steps.len() - 1);
    let end = time(last) + GAP_MIN;
    shrinker.try_changes(2, &[], &|plan, number| {
        plan.remove_time(&Period::rest(end, plan.duration));
        if number == 0 {
            plan.calls.retain(|call| invocations.contains(&call.time));
        }
    });
}

/// Repeats the passes that remove parts of the plan, until none removes a part or a step.
fn minimize(shrinker: &mut Shrinker<'_>, further_seeds: u64) {
    loop {
        let before = Cost::of(shrinker.best);
        let with_preemptions = variants(&shrinker.best.plan, further_seeds);
        shrinker.leave_out(|plan| &mut plan.faults, &with_preemptions);
        shrinker.leave_out(|plan| &mut plan.aims.faults, &with_preemptions);
        shrinker.try_changes(1, &[], &|plan, _| plan.aims.spare_companions());
        shrinker.leave_out(|plan| &mut plan.preemptions, &with_preemptions);
        let remaining = variants(&shrinker.best.plan, further_seeds);
        let is_race = !shrinker.best.plan.preemptions.is_empty();
        shrinker.leave_out(|plan| &mut plan.calls, if is_race { &remaining } else { &[] });
        shrinker.shorten_gaps(10 * GAP_MIN, 3, &remaining);
        // With fewer peers, a program may crash for another reason.
        if !shrinker.best.core().is_empty() {
            let from_last = |plan: &mut Plan, number| remove_node(plan, plan.nodes - 1 - number);
            while shrinker.try_changes(shrinker.best.plan.nodes, &[], &from_last).is_some() {}
        }
        let after = Cost::of(shrinker.best);
        if (after.parts, after.steps) == (before.parts, before.steps) {
            return;
        }
    }
}

/// Stops each node after its last step on which the violation of a safety property depends. The
/// result is a prefix of the run, in the order of causality.
fn cut_to_causal_past(Shrinker { test, programs, best, .. }: &mut Shrinker<'_>) {
    let Some(violation) = best.verdict.violation().filter(|it| it.is_irrevocable) else { return };
    let steps = best.run.steps.iter().zip(best.run.causal_past(violation));
    let mut cut = BTreeMap::new();
    for at in steps.filter_map(|(step, matters)| step.at.filter(|_| matters)) {
        *cut.entry(at).or_default() += 1;
    }
    let plan = Plan { cut: Some(cut), ..best.plan.clone() };
    if let Ok(trace) = Trace::record(test, programs, &plan)
        && trace.property() == best.property()
        && trace.run.steps.len() < best.run.steps.len()
    {
        // Without the cut, as for a changed program, the run needs all its calls.
        **best = Trace { plan, ..trace };
    }
}

/// Removes `node` from a plan, with its clients, faults and preemptions, unless it gets a call.
fn remove_node(plan: &mut Plan, node: usize) {
    if plan.calls.iter().any(|call| plan.client_nodes[call.client] == node) {
        return;
    }
    let rename = |other: usize| (other != node).then(|| other - usize::from(other > node));
    for call in &mut plan.calls {
        call.client -= plan.client_nodes[..call.client]
            .iter()
            .filter(|client_node| **client_node == node)
            .count();
    }
    plan.client_nodes = plan.client_nodes.iter().copied().filter_map(rename).collect();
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
    if let Some(interleaving) = &mut plan.interleaving {
        interleaving.processors.remove(node);
    }
    if node < plan.boots.len() {
        plan.boots.remove(node);
    }
    plan.nodes -= 1;
}
