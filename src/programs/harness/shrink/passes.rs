//! The passes that shrink a plan: to fewer faults, preemptions, calls, clients and nodes, and less
//! time. A candidate gets no fault that the original lacks.
//!
//! A run may take long, so the passes begin with the guesses that remove most.

use std::ops::RangeInclusive;

use seedbed_supervisor::SiteKind;

use super::delays;
use super::shrinker::{Shrinker, Variant};
use crate::harness::period::Period;
use crate::harness::preemptions::SHORT_DELAY;
use crate::harness::size::{GAP_MIN, OwnPass};
use crate::harness::test::{PlanOf, Test};
use crate::harness::time::Time;

/// The number of steps above which a shrunk run counts as long.
const LONG: usize = 60;

/// The number of further seeds in a thorough round. A smaller plan may fail only with another seed,
/// because another node wins an election.
const THOROUGH_SEEDS: u64 = 4;

/// In a thorough round, the preemptions of a candidate also try each number of skips below
/// `SKIPS_TRIED`. In a smaller plan, fewer threads pass a preemption point before the one that
/// matters.
const SKIPS_TRIED: u32 = 4;

/// The numbers of preemptions at which the costly ways to remove one are tried.
const FEW_PREEMPTIONS: RangeInclusive<usize> = 3..=8;

/// The number of further seeds with which a race is tried without a preemption that follows a
/// system call. Under about half of them, another thread goes on first after that call.
const SEEDS_OF_WAKE_UP: u64 = 16;

/// Runs all passes.
pub fn run_all<T: Test>(shrinker: &mut Shrinker<'_, T>) {
    try_own(shrinker, OwnPass::Cut);
    try_own(shrinker, OwnPass::LaterFaults);
    try_own(shrinker, OwnPass::Retarget);
    remove_many_faults(shrinker);
    keep_needed_preemptions(shrinker);
    try_own(shrinker, OwnPass::Core);
    remove_parts(shrinker, false);
    let is_hard = T::cost(shrinker.best).steps > LONG || !shrinker.best.plan.preemptions.is_empty();
    if is_hard && T::EFFORT.tries_further_seeds {
        remove_parts(shrinker, true);
    }
    try_own(shrinker, OwnPass::Milder);
    simplify_preemptions(shrinker);
    delays::move_to_clearer_points(shrinker);
    delays::find_least_lengths(shrinker);
}

/// Tries the candidates that the kind of test proposes for `pass`, and returns whether one is
/// better.
fn try_own<T: Test>(shrinker: &mut Shrinker<'_, T>, pass: OwnPass) -> bool {
    let candidates = shrinker.test.candidates(pass, shrinker.best);
    try_plans(shrinker, &candidates).is_some()
}

/// Accepts the first of the `candidates` that is better, and returns its index.
fn try_plans<T: Test>(shrinker: &mut Shrinker<'_, T>, candidates: &[PlanOf<T>]) -> Option<usize> {
    let replace = |plan: &mut PlanOf<T>, number: usize| plan.clone_from(&candidates[number]);
    shrinker.try_changes(candidates.len(), &[], &replace)
}

/// Tries the candidates of [`OwnPass::ManyFaults`] until none is better. A smaller plan has some of
/// the same ones, which are not run again.
fn remove_many_faults<T: Test>(shrinker: &mut Shrinker<'_, T>) {
    let mut rejected = Vec::new();
    loop {
        let mut candidates = shrinker.test.candidates(OwnPass::ManyFaults, shrinker.best);
        candidates.retain(|candidate| !rejected.contains(candidate));
        let Some(accepted) = try_plans(shrinker, &candidates) else { return };
        rejected.extend(candidates.drain(..accepted));
    }
}

/// The variants of a candidate under the next `count` seeds.
fn next_seeds(count: u64) -> Vec<Variant> {
    (1..=count).map(|seed_offset| Variant { seed_offset, skips: None }).collect()
}

/// The further seeds with which a candidate is tried, if the order of threads may matter.
fn variants_of_race<T: Test>(shrinker: &Shrinker<'_, T>) -> Vec<Variant> {
    next_seeds(T::further_seeds(&shrinker.best.plan))
}

/// The variants of a candidate in a round that `is_thorough`. Another round has none.
fn variants_of_round<T: Test>(shrinker: &Shrinker<'_, T>, is_thorough: bool) -> Vec<Variant> {
    if !is_thorough {
        return Vec::new();
    }
    let mut skips = vec![None; THOROUGH_SEEDS as usize];
    if !shrinker.best.plan.preemptions.is_empty() {
        skips.extend((0..SKIPS_TRIED).map(Some));
    }
    (1..).zip(skips).map(|(seed_offset, skips)| Variant { seed_offset, skips }).collect()
}

/// Tries the plan without preemptions, and else with only the last ones that have happened.
fn keep_needed_preemptions<T: Test>(shrinker: &mut Shrinker<'_, T>) {
    const KEPT: [usize; 6] = [0, 1, 2, 4, 8, usize::MAX];
    let happened = T::preemptions(&shrinker.best.run);
    shrinker.try_changes(KEPT.len(), &variants_of_race(shrinker), &|plan, number| {
        let kept = &happened[happened.len().saturating_sub(KEPT[number])..];
        plan.preemptions.retain(|planned| kept.contains(&planned.preemption));
    });
}

/// Repeats the passes that remove parts of the plan, until none removes a part or a step.
fn remove_parts<T: Test>(shrinker: &mut Shrinker<'_, T>, is_thorough: bool) {
    loop {
        let before = T::cost(shrinker.best);
        let of_race = variants_of_race(shrinker);
        let variants = variants_of_round(shrinker, is_thorough);
        shrinker.leave_out(|plan| &mut plan.faults, &variants);
        shrinker.leave_out(|plan| &mut plan.aims.faults, &variants);
        shrinker.try_changes(1, &[], &|plan, _| plan.aims.spare_companions());
        shrinker.leave_out(|plan| &mut plan.preemptions, &variants);
        let variants = variants_of_round(shrinker, is_thorough);
        let is_race = !shrinker.best.plan.preemptions.is_empty();
        let of_calls = if is_thorough && is_race { &variants } else { &of_race };
        shrinker.leave_out(|plan| &mut plan.calls, of_calls);
        while try_own(shrinker, OwnPass::Client) {}
        try_own(shrinker, OwnPass::Cut);
        shorten_gaps(shrinker, &variants);
        while try_own(shrinker, OwnPass::Node) {}
        if T::cost(shrinker.best) == before {
            return;
        }
    }
}

/// Shortens each long gap in the plan, from the last to the first.
fn shorten_gaps<T: Test>(shrinker: &mut Shrinker<'_, T>, variants: &[Variant]) {
    for &[begin, end] in Vec::from_iter(shrinker.best.plan.times()).array_windows().rev() {
        if end - begin > T::EFFORT.gap_min {
            shrinker.try_changes(T::EFFORT.quarters_max + 1, variants, &|plan, quarters| {
                let kept = (end - begin) * quarters as Time / 4;
                plan.remove_time(&Period(begin + kept.max(GAP_MIN)..end));
            });
        }
    }
}

/// Removes each preemption that only this order of the threads needs, and shortens the others.
fn simplify_preemptions<T: Test>(shrinker: &mut Shrinker<'_, T>) {
    let remove = |plan: &mut PlanOf<T>, index: usize| drop(plan.preemptions.remove(index));
    let shorten = |plan: &mut PlanOf<T>, index: usize| {
        let delay = &mut plan.preemptions[index].preemption.delay;
        *delay = (*delay).min(SHORT_DELAY as u32);
    };
    loop {
        let count = shrinker.best.plan.preemptions.len();
        let variants = variants_of_race(shrinker);
        if shrinker.try_changes(count, &variants, &remove).is_none()
            && shrinker.try_changes(count, &[], &shorten).is_none()
            && !remove_two_preemptions(shrinker, &variants)
            && !remove_preemption_after_wake_up(shrinker)
        {
            return;
        }
    }
}

/// Tries the plan without each pair of its preemptions, and returns whether one could go. One
/// preemption may only undo another, by handing the processor back, so that neither can go alone.
fn remove_two_preemptions<T: Test>(shrinker: &mut Shrinker<'_, T>, variants: &[Variant]) -> bool {
    let count = shrinker.best.plan.preemptions.len();
    if !FEW_PREEMPTIONS.contains(&count) {
        return false;
    }
    let pairs = Vec::from_iter((1..count).flat_map(|last| (0..last).map(move |it| [last, it])));
    let remove = |plan: &mut PlanOf<T>, number: usize| {
        for index in pairs[number] {
            plan.preemptions.remove(index);
        }
    };
    shrinker.try_changes(pairs.len(), variants, &remove).is_some()
}

/// Tries the plan without each preemption that follows a system call, and returns whether one could
/// go. It may only decide whether a woken or a new thread runs first, which a seed decides too.
fn remove_preemption_after_wake_up<T: Test>(shrinker: &mut Shrinker<'_, T>) -> bool {
    let count = shrinker.best.plan.preemptions.len();
    let remove = |plan: &mut PlanOf<T>, index: usize| {
        let site = plan.preemptions[index].preemption.site.as_ref();
        if site.is_some_and(|site| site.kind == SiteKind::AfterSystemCall) {
            plan.preemptions.remove(index);
        }
    };
    FEW_PREEMPTIONS.contains(&count)
        && shrinker.try_changes(count, &next_seeds(SEEDS_OF_WAKE_UP), &remove).is_some()
}
