//! Time units as real durations.

use std::time::{Duration, Instant};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::Rng;

use crate::world::Instance;

/// The length of a scenario's unit of time on madsim. There everything takes a millisecond or more,
/// which must be little compared with a tick.
pub(super) const UNIT: Duration = Duration::from_secs(10);

/// Whether time passes on the clocks of a scenario's nodes.
fn has_clocks(instance: &Instance) -> bool {
    instance.timed() || instance.settings().horizon > 0
}

/// A node's clock.
#[derive(Clone, Copy)]
pub(super) struct Clock {
    /// When the clock showed 0; `None` if it stays there.
    pub(super) start: Option<Instant>,
    /// The length of a unit of time.
    pub(super) unit: Duration,
}

impl Clock {
    /// The clock of a scenario's nodes, if its world has begun at `start`.
    pub(super) fn of(instance: &Instance, start: Instant, unit: Duration) -> Clock {
        Clock { start: has_clocks(instance).then_some(start), unit }
    }

    /// The whole units since the start. The clock stops at `u32::MAX`.
    pub(super) fn now(self) -> u32 {
        self.start.map_or(0, |start| self.units(start.elapsed()))
    }

    /// A duration in whole units.
    pub(super) fn units(self, duration: Duration) -> u32 {
        u32::try_from(duration.as_nanos() / self.unit.as_nanos()).unwrap_or(u32::MAX)
    }
}

/// The duration of a number of ticks on madsim.
pub(super) fn duration(instance: &Instance, ticks: u64) -> Duration {
    let micros = UNIT.as_micros() * u128::from(ticks) / u128::from(instance.settings().scale);
    Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX))
}

/// A length of time between two bounds, in whole microseconds.
pub(super) fn between(rng: &mut ChaCha8Rng, lo: Duration, hi: Duration) -> Duration {
    let range = (hi - lo).as_micros() + 1;
    let chosen = (u128::from(rng.next_u64()) * range) >> 64;
    lo + Duration::from_micros(u64::try_from(chosen).unwrap_or(0))
}
