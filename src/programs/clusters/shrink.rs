//! The passes that shrink a cluster's plan: to fewer faults, preemptions, clients and calls, and
//! less time.
//!
//! A run of real servers takes long, so the passes begin with the guesses that remove most.

use super::plan::Plan;
use super::{Test, Trace};
use crate::harness::plan::{Period, Plan as _};
use crate::harness::preemptions::SHORT_DELAY;
use crate::harness::shrink::{self, GAP_MIN, Measure, Shrink, Size, Variant};
use crate::harness::time::{MILLISECOND, Time};

/// The length above which a gap in a plan is worth the runs that shorten it.
const GAP_SHORTENED: Time = 500 * MILLISECOND;

/// The number of further seeds with which a plan that has preemptions is tried.
const FURTHER_SEEDS: u64 = 3;

type Shrinker<'a> = shrink::Shrinker<'a, Test>;

impl Shrink for Test {
    fn size(Trace { plan, run, .. }: &Trace) -> Size {
        let mut size = Size::from([
            (Measure::Calls, run.calls.len()),
            (Measure::Faults, plan.faults.len() + plan.aims.faults.len()),
            (Measure::Clients, plan.clients.len()),
            (Measure::Microseconds, run.end as usize),
        ]);
        size.extend(
            (!plan.preemptions.is_empty())
                .then(|| (Measure::Preemptions, run.preemptions().count())),
        );
        size
    }

    /// Accepts every candidate that panics at the same place, if at all, because each pass only
    /// removes something from the plan.
    fn is_better(candidate: &Trace, best: &Trace) -> bool {
        let [one, other] = [candidate, best].map(|it| it.run.panic().map(|(_, it)| &it.location));
        one == other
    }

    fn run_passes(shrinker: &mut Shrinker<'_>) {
        let parts = |plan: &Plan| {
            plan.faults.len()
                + plan.aims.faults.len()
                + plan.clients.len()
                + plan.calls.len()
                + plan.preemptions.len()
        };
        let seed = shrinker.best.plan.seed;
        cut_after_violation(shrinker);
        keep_needed_preemptions(shrinker);
        keep_core(shrinker);
        loop {
            let (earlier, variants) = (parts(&shrinker.best.plan), variants(&shrinker.best.plan));
            shrinker.leave_out(|plan| &mut plan.faults, &[]);
            shrinker.leave_out(|plan| &mut plan.aims.faults, &[]);
            shrinker.try_changes(1, &[], &|plan, _| plan.aims.spare_companions());
            shrinker.leave_out(|plan| &mut plan.preemptions, &[]);
            shrinker.leave_out(|plan| &mut plan.calls, &variants);
            remove_clients(shrinker);
            cut_after_violation(shrinker);
            shrinker.shorten_gaps(GAP_SHORTENED, 2, &[]);
            if parts(&shrinker.best.plan) == earlier {
                break;
            }
        }
        simplify_preemptions(shrinker);
        shrinker.best.from = format!("seed {seed}, shrunk");
    }
}

/// The further seeds with which a candidate is tried, if the plan has preemptions. Whether a
/// preemption hits a race depends on the order of the threads, which any change of a plan shifts.
fn variants(best: &Plan) -> Vec<Variant<Plan>> {
    let seeds = 1..=if best.preemptions.is_empty() { 0 } else { FURTHER_SEEDS };
    let variant = |number| -> Variant<Plan> {
        Box::new(move |plan| plan.seed = plan.seed.wrapping_add(number))
    };
    seeds.map(variant).collect()
}

/// Tries the plan without preemptions, and else with only the last ones that have happened.
fn keep_needed_preemptions(shrinker: &mut Shrinker<'_>) {
    const KEPT: [usize; 6] = [0, 1, 2, 4, 8, usize::MAX];
    let happened = Vec::from_iter(shrinker.best.run.preemptions().cloned());
    shrinker.try_changes(KEPT.len(), &variants(&shrinker.best.plan), &|plan, number| {
        let kept = &happened[happened.len().saturating_sub(KEPT[number])..];
        plan.preemptions.retain(|planned| kept.contains(&planned.preemption));
    });
}

/// Removes each preemption that only this order of the threads needs, and shortens the others.
fn simplify_preemptions(shrinker: &mut Shrinker<'_>) {
    let remove = |plan: &mut Plan, index: usize| drop(plan.preemptions.remove(index));
    let shorten = |plan: &mut Plan, index: usize| {
        let delay = &mut plan.preemptions[index].preemption.delay;
        *delay = (*delay).min(SHORT_DELAY as u32);
    };
    loop {
        let (count, variants) =
            (shrinker.best.plan.preemptions.len(), variants(&shrinker.best.plan));
        if shrinker.try_changes(count, &variants, &remove).is_none()
            && shrinker.try_changes(count, &[], &shorten).is_none()
            && !remove_two_preemptions(shrinker, &variants)
        {
            return;
        }
    }
}

/// Tries the plan without each pair of its preemptions, and returns whether one could go. One
/// preemption may only undo another, by handing the processor back, so that neither can go alone.
fn remove_two_preemptions(shrinker: &mut Shrinker<'_>, variants: &[Variant<Plan>]) -> bool {
    const COUNTS: std::ops::RangeInclusive<usize> = 3..=8;
    let count = shrinker.best.plan.preemptions.len();
    if !COUNTS.contains(&count) {
        return false;
    }
    let pairs = Vec::from_iter((1..count).flat_map(|last| (0..last).map(move |it| [last, it])));
    let remove = |plan: &mut Plan, number: usize| {
        for index in pairs[number] {
            plan.preemptions.remove(index);
        }
    };
    shrinker.try_changes(pairs.len(), variants, &remove).is_some()
}

/// Tries to end the load as soon as the violation is complete. If nothing can undo the violation,
/// the whole run ends then.
fn cut_after_violation(shrinker: &mut Shrinker<'_>) {
    let (run, core) = (&shrinker.best.run, shrinker.best.core());
    let times = core.iter().map(|call| run.calls[*call].last_time());
    let end = times.max().unwrap_or(run.end).saturating_sub(run.origin) + GAP_MIN;
    let is_irrevocable = shrinker.best.is_irrevocable();
    shrinker.try_changes(1, &[], &|plan, _| {
        plan.is_cut = is_irrevocable && (plan.is_cut || end <= plan.duration);
        plan.remove_time(&Period::rest(end, plan.duration));
    });
}

/// Tries only the calls that contradict each other, and else only the calls on their keys.
fn keep_core(shrinker: &mut Shrinker<'_>) {
    let run = &shrinker.best.run;
    let core = Vec::from_iter(shrinker.best.core().iter().map(|call| run.calls[*call].clone()));
    let origin = run.origin;
    shrinker.try_changes(2, &[], &|plan, number| {
        plan.calls.retain(|call| {
            core.iter().any(|kept| match number {
                0 => kept.invoked.time == origin + call.time,
                _ => kept.request["key"] == call.request["key"],
            })
        });
    });
}

/// Removes clients that get no call of the workload. A self-checking one stays: another client may
/// depend on it, and would then fail for another reason.
fn remove_clients(shrinker: &mut Shrinker<'_>) {
    let cluster = &shrinker.test.cluster;
    let remove = |plan: &mut Plan, number: usize| {
        if !cluster.is_self_checking(plan.clients[number]) {
            plan.clients.remove(number);
        }
    };
    while shrinker.try_changes(shrinker.best.plan.clients.len(), &[], &remove).is_some() {}
}
