//! How the threads of each node interleave, and how a seed draws that.
//!
//! A race needs two handlers that overlap, and a switch between them at the right place. So some
//! calls are made in bursts, and each burst comes with preemptions of a thread.

use serde::{Deserialize, Serialize};

use crate::harness::preemptions::{LONG_DELAY_MAX, SEVERAL_PROCESSORS};
use crate::harness::random::Random;
use crate::harness::settings::Settings;
use crate::harness::time::{MILLISECOND, Time};

/// The shortest window that a seed draws. A node takes the inputs within its window together.
const WINDOW_MIN: Time = 200;
/// The longest window that a seed draws. A node takes the inputs within its window together.
const WINDOW_MAX: Time = MILLISECOND;

/// The longest time by which the window and a preemption delay a node's reaction.
pub const DELAY_MAX: Time = WINDOW_MAX + LONG_DELAY_MAX;

/// The parameters of a plan that decide how the threads and the inputs of each node overlap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interleaving {
    /// For each node, how many processors it sees.
    pub processors: Vec<u8>,
    /// For how long a node may be kept from running, so that it takes several inputs at once.
    pub window: Time,
}

impl Interleaving {
    /// Draws the interleaving of a seed. Every second node sees several processors, and in the next
    /// seed the other nodes do.
    pub fn of_seed(seed: u64, nodes: usize) -> Interleaving {
        let processors =
            |node: usize| if seed % 2 == node as u64 % 2 { SEVERAL_PROCESSORS } else { 1 };
        Interleaving {
            processors: (0..nodes).map(processors).collect(),
            window: WINDOW_MIN + Random::new(seed, "window").below(WINDOW_MAX - WINDOW_MIN),
        }
    }

    pub fn with_several_processors(self) -> Interleaving {
        Interleaving { processors: vec![SEVERAL_PROCESSORS; self.processors.len()], ..self }
    }

    pub fn is_valid(&self, nodes: usize) -> bool {
        self.processors.len() == nodes && self.window <= WINDOW_MAX
    }
}

/// Whether a seed also preempts threads at instructions, and not only before writes.
///
/// The coverage run that finds the instructions takes about a second, and a few tries among a
/// thousand instructions are worth nothing. So the seeds up to `seed` must make enough calls.
pub fn preempts_at_instructions(settings: &Settings, seed: u64) -> bool {
    const CALLS_MIN: f64 = 1_000.0;
    (seed as f64 + 1.0) * settings.rate * settings.time_limit >= CALLS_MIN
}
