//! How long the timers of a run take, and which of them are timeouts.

use rand_chacha::ChaCha8Rng;

use crate::protocol::Delay;
use crate::world::{Clocks, Instance, Timer};

use super::faults::{below, pick};

/// How long timers take. If the scenario does not bound clocks, the run chooses how much they
/// differ.
#[derive(Clone, Copy, Debug)]
pub struct TimerModel {
    /// The factors for the bounds of a timer's length, in quarters.
    stretch: (u64, u64),
}

impl TimerModel {
    /// Chooses the model of a run.
    pub fn draw(rng: &mut ChaCha8Rng) -> TimerModel {
        TimerModel { stretch: [(3, 6), (1, 12), (4, 60)][pick(rng, 3)] }
    }

    /// The least and the greatest number of ticks until a timer fires, if the scenario bounds
    /// clocks.
    pub fn bounds(instance: &Instance, delay: Delay) -> Option<(u64, u64)> {
        let drift = match instance.settings().clocks {
            Clocks::Asynchronous => return None,
            Clocks::Perfect => 0,
            Clocks::Bounded => u64::from(instance.ticks(instance.settings().drift)),
        };
        let lo = u64::from(instance.ticks(delay.lo)).saturating_sub(drift);
        Some((lo, u64::from(instance.ticks(delay.hi)) + drift))
    }

    /// The number of ticks until a timer fires.
    pub fn ticks(&self, instance: &Instance, delay: Delay, rng: &mut ChaCha8Rng) -> u64 {
        let (lo, hi) = TimerModel::bounds(instance, delay).unwrap_or_else(|| {
            let (lo, hi) = (instance.ticks(delay.lo), instance.ticks(delay.hi));
            (u64::from(lo) * self.stretch.0 / 4, u64::from(hi) * self.stretch.1 / 4)
        });
        if lo == hi { lo } else { lo + below(rng, hi - lo + 1) }
    }
}

/// For each timer, how much more often nodes have cancelled or restarted it than it has fired.
#[derive(Debug, Default)]
pub struct TimerCounts(Vec<i64>);

impl TimerCounts {
    /// Counts a timer that was disarmed or armed again before it fired.
    #[cold]
    pub fn cancelled(&mut self, timer: Timer) {
        *self.of(timer) += 1;
    }

    /// Counts a timer that fires, and returns whether that is a *timeout*: so far, the timer was
    /// cancelled at least as often as it fired. A periodic timer is none after its first firing.
    pub fn fired(&mut self, timer: Timer) -> bool {
        let surplus = self.of(timer);
        *surplus -= 1;
        *surplus >= -1
    }

    fn of(&mut self, timer: Timer) -> &mut i64 {
        let index = timer.0 as usize;
        if self.0.len() <= index {
            self.0.resize(index + 1, 0);
        }
        &mut self.0[index]
    }
}
