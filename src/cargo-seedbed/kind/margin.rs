//! Looks for the least delay that breaks a test whose seeds pass.
//!
//! Seeds sample the delays up to the bound. These *probes* give one longer delay to each of the
//! first events that a slow machine usually hits. A failure beyond the bound only gets a note, so
//! that the user can choose another bound.

use seedbed_programs::harness::delays::bisect;
use seedbed_programs::harness::test::{self, Trace};
use seedbed_programs::harness::time::Time;
use seedbed_supervisor::{DelayPoint, Preemption};
use seedbed_support::interrupt::interrupted;

use crate::simulation::Simulation;
use crate::simulation::plan::{self, Plan};

/// A probe's delay is `REACH` times the bound.
const REACH: Time = 4;
/// A test gets one probe for each `SEEDS_PER_PROBE` seeds that it has had, up to `PROBES_MAX`. With
/// more than seed 0, it gets at least one for each of the `POINTS`, since its seeds may have ended
/// before the first with a delay.
const SEEDS_PER_PROBE: u64 = 5;
const PROBES_MAX: u64 = 16;
const POINTS: [DelayPoint; 4] =
    [DelayPoint::Sleep, DelayPoint::Timeout, DelayPoint::Start, DelayPoint::ClockReading];

/// The run that fails under the least delay which the probes find for a test with so many `seeds`.
/// `record` makes a run.
pub fn probe<T: test::Test>(
    simulation: &Simulation,
    seeds: u64,
    record: &dyn Fn(&Plan) -> Option<Trace<T>>,
) -> Option<Trace<T>> {
    let baseline = simulation.passing().filter(|_| simulation.observes_time())?;
    let least = if seeds > 1 { POINTS.len() as u64 } else { 0 };
    let count = (seeds / SEEDS_PER_PROBE).clamp(least, PROBES_MAX) as u32;
    let events = (0..count).flat_map(|skips| POINTS.map(|point| (point, skips)));
    let events = events.filter(|(point, skips)| *skips < baseline.usage.passes_of(*point));
    let mut most = (REACH * simulation.max_delay) as u32;
    let mut least_failure = None;
    for (point, skips) in events.take(count as usize).take_while(|_| !interrupted()) {
        let longest = most;
        let mut fails = |length: u32| {
            let mut plan = simulation.baseline.plan.clone();
            plan::add_preemptions(&mut plan, [Preemption::delay_at(point, skips, length)]);
            let Some(trace) = record(&plan).filter(|it| it.property().is_some()) else {
                return false;
            };
            // Another event must do with a clearly shorter delay.
            most = length - length.div_ceil(10);
            least_failure = Some(trace);
            true
        };
        if fails(longest) {
            bisect(1, longest.saturating_sub(1), &mut fails);
        }
    }
    least_failure
}
