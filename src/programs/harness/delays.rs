//! The delays of a slow machine that a seed draws.
//!
//! A delay is a preemption at the nth event of some kind, such as the end of a sleep. So plans,
//! shrinking and traces treat both alike. Nearly any timeout expires under some delay, so a test
//! has a bound, which the delays of one draw share.

use seedbed_supervisor::{DelayPoint, Preemption};

use super::random::Random;
use super::time::{MILLISECOND, Time};

/// The default bound of an existing test. `docs/reference/performance.md` has the delays of a
/// loaded machine, from which it is chosen.
pub const DEFAULT_BOUND: Time = 25 * MILLISECOND;

/// The numbers of delays in one draw, of which each entry is equally likely.
const COUNTS: [u64; 8] = [1, 1, 1, 1, 1, 2, 2, 4];

/// Draws delays that take at most the time `bound` together. `passes` gives the number of events of
/// a kind among which one is chosen.
///
/// Each kind of event is equally likely, since a run has few sleeps among many system calls. Most
/// draws use the whole bound: what fails under a short delay usually fails under a longer one.
pub fn draw(
    bound: Time,
    passes: &mut dyn FnMut(DelayPoint) -> u64,
    random: &mut Random,
) -> Vec<Preemption> {
    let mut kinds = Vec::from_iter(DelayPoint::ALL.map(|point| (point, passes(point))));
    kinds.retain(|(_, passes)| *passes > 0);
    let count = COUNTS[random.index(COUNTS.len())];
    let share = bound / count;
    if kinds.is_empty() || share == 0 {
        return Vec::new();
    }
    let draw_one = |_| {
        let (point, passes) = kinds[random.index(kinds.len())];
        let length = if random.one_in(4) { 1 + random.below(share) } else { share };
        Preemption::delay_at(point, random.below(passes) as u32, length as u32)
    };
    (0..count).map(draw_one).collect()
}

/// Like [`draw`], for a program whose events have not been counted. Early events are the likeliest.
pub fn draw_without_counts(bound: Time, seed: u64, number: usize) -> Vec<Preemption> {
    let of_passes = &mut Random::new(seed, ("passes", number as u64));
    let mut passes = |point| {
        let exponents = if point == DelayPoint::SystemCall { 7 } else { 4 };
        1 << of_passes.below(exponents)
    };
    draw(bound, &mut passes, &mut Random::new(seed, ("delays", number as u64)))
}

/// Bisects the lengths from `least` to `most` that have at most two significant digits. `fails`
/// tries one, so the last length for which it returns true is the least that fails.
pub fn bisect(least: u32, most: u32, fails: &mut dyn FnMut(u32) -> bool) {
    let next = |length: &u32| length.checked_add(10_u32.pow(length.ilog10().saturating_sub(1)));
    let all = std::iter::successors(Some(1), next).skip_while(|length| *length < least);
    let lengths = Vec::from_iter(all.take_while(|length| *length <= most));
    let mut untried = &lengths[..];
    while !untried.is_empty() {
        let middle = untried.len() / 2;
        untried = if fails(untried[middle]) { &untried[..middle] } else { &untried[middle + 1..] };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_share_their_bound_and_strike_only_events_that_happen() {
        let mut passes = |point| if point == DelayPoint::Sleep { 3 } else { 0 };
        for (seed, bound) in (0..200).zip([1, 3, 25_000].into_iter().cycle()) {
            let all = draw(bound, &mut passes, &mut Random::new(seed, "test"));
            assert!(all.iter().map(|it| Time::from(it.delay)).sum::<Time>() <= bound);
            assert!(all.iter().all(|it| it.delay_point == Some(DelayPoint::Sleep) && it.skips < 3));
            assert!(bound < 4 || !all.is_empty());
        }
    }

    #[test]
    fn bisection_ends_at_the_least_length_with_two_digits() {
        for (needed, expected) in
            [(1, Some(1)), (99, Some(99)), (1_997, Some(2_000)), (25_001, None)]
        {
            let mut least = None;
            bisect(1, 25_000, &mut |length| {
                if length >= needed {
                    least = Some(length);
                }
                length >= needed
            });
            assert_eq!(least, expected);
        }
    }
}
