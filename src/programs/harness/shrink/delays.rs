//! The passes that give each delay of a plan its clearest place, and its least length.

use seedbed_supervisor::DelayPoint;

use super::shrinker::Shrinker;
use crate::harness::delays::bisect;
use crate::harness::preemptions::SHORT_DELAY;
use crate::harness::test::{PlanOf, Test};

/// The number of first events of each kind to which a delay may move.
const EVENTS_TRIED: usize = 4;

/// Moves each delay to a kind of event that explains more, if one has the same effect. A slow
/// system call after a sleep usually stands for a sleep that ends late.
pub fn move_to_clearer_points<T: Test>(shrinker: &mut Shrinker<'_, T>) {
    for index in 0..shrinker.best.plan.preemptions.len() {
        let planned = shrinker.best.plan.preemptions.get(index);
        let Some(own) = planned.and_then(|it| it.preemption.delay_point) else { continue };
        let clearer = DelayPoint::ALL.iter().take_while(|it| **it < own.min(DelayPoint::WakeUp));
        shrinker.try_changes(clearer.count() * EVENTS_TRIED, &[], &|plan, number| {
            let delay = &mut plan.preemptions[index].preemption;
            delay.delay_point = Some(DelayPoint::ALL[number / EVENTS_TRIED]);
            delay.skips = (number % EVENTS_TRIED) as u32;
        });
    }
}

/// Finds the least length of each delay by bisection, to two significant digits.
pub fn find_least_lengths<T: Test>(shrinker: &mut Shrinker<'_, T>) {
    for index in 0..shrinker.best.plan.preemptions.len() {
        let Some(planned) = shrinker.best.plan.preemptions.get(index) else { return };
        let least = match planned.preemption.delay_point {
            Some(_) => 1,
            None if T::BISECTS_PREEMPTIONS => SHORT_DELAY as u32 + 1,
            None => continue,
        };
        bisect(least, planned.preemption.delay.saturating_sub(1), &mut |length| {
            let shorten = |plan: &mut PlanOf<T>, _| {
                if let Some(planned) = plan.preemptions.get_mut(index) {
                    planned.preemption.delay = length;
                }
            };
            shrinker.try_changes(1, &[], &shorten).is_some()
        });
    }
}
