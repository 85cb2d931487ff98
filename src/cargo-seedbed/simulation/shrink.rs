//! The passes that shrink a plan to the preemptions that its failure needs.

use seedbed_programs::harness::preemptions::SHORT_DELAY;
use seedbed_programs::harness::shrink::{Measure, Shrink, Shrinker, Size, Variant};
use seedbed_supervisor::Switch;

use super::run::Plan;
use super::{Simulation, Trace};

/// The number of further orders of the threads under which a smaller plan is tried.
const FURTHER_SEEDS: u64 = 3;

impl Shrink for Simulation {
    fn size(trace: &Trace) -> Size {
        Size::from([(Measure::Preemptions, trace.run.preemptions.len())])
    }

    /// Accepts every candidate, because each pass only removes something from the plan.
    fn is_better(_: &Trace, _: &Trace) -> bool {
        true
    }

    fn run_passes(shrinker: &mut Shrinker<'_, Self>) {
        let (from, happened) = (shrinker.best.from.clone(), shrinker.best.run.preemptions.clone());
        shrinker.try_changes(1, &[], &|plan, _| {
            plan.preemptions.retain(|planned| {
                happened.iter().any(|switch| match switch {
                    Switch::Preempted { by, .. } => *by == planned.preemption,
                    _ => false,
                })
            });
        });
        shrinker.leave_out(|plan| &mut plan.preemptions, &[]);
        let reseed = |number| -> Variant<Plan> {
            Box::new(move |plan| plan.seed = plan.seed.wrapping_add(number))
        };
        let variants = Vec::from_iter((1..=FURTHER_SEEDS).map(reseed));
        let remove = |plan: &mut Plan, index: usize| drop(plan.preemptions.remove(index));
        let shorten = |plan: &mut Plan, index: usize| {
            let delay = &mut plan.preemptions[index].preemption.delay;
            *delay = (*delay).min(SHORT_DELAY as u32);
        };
        while let count @ 1.. = shrinker.best.plan.preemptions.len()
            && (shrinker.try_changes(count, &variants, &remove).is_some()
                || shrinker.try_changes(count, &[], &shorten).is_some())
        {}
        shrinker.best.from = if happened.is_empty() { from } else { format!("{from}, shrunk") };
    }
}
