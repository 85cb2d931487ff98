//! Time units as real durations.

use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::Rng;

use crate::world::Instance;

/// The length of a scenario's unit of time. On madsim everything takes a millisecond or more, which
/// must be little compared with a tick.
pub(super) const UNIT: Duration = Duration::from_millis(if cfg!(madsim) { 10_000 } else { 10 });

/// The duration of a number of ticks.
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
