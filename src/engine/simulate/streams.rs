//! The random streams of a seed. A draw for one purpose does not shift the draws for another.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::SeedableRng;

/// What the simulator draws from a stream. The run of every seed depends on these numbers.
#[derive(Clone, Copy)]
pub(super) enum Stream {
    Faults = 1,
    MessageDelays = 2,
    TimerDelays = 3,
    ProtocolChoices = 4,
    Clients = 5,
    OverdueOrder = 6,
    FaultWindow = 7,
    Scheduler = 8,
    SecondRun = 9,
}

impl Stream {
    /// This stream of a seed, from its beginning.
    pub fn of(self, seed: u64) -> ChaCha8Rng {
        stream(seed, self as u64)
    }
}

/// The stream of a seed with this number.
pub fn stream(seed: u64, number: u64) -> ChaCha8Rng {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(number);
    rng
}
