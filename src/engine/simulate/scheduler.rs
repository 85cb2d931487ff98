//! The schedulers: what decides the order of events in the fault phase of a run.
//!
//! `latency` and `calibrated` give each event a due time, and the queue orders them. `walk` and
//! `pct` choose among the events that are enabled. In a world without clocks, that is everything
//! pending. In a timed world an event is enabled from its due time on, and the passing of time is
//! one more choice, unless an enabled event is urgent. So all schedulers stay within the world's
//! bounds.

mod pct;
mod walk;

use std::fmt;
use std::str::FromStr;

use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::protocol::NodeId;

use pct::Pct;
use walk::Walk;

/// What decides the order of events while faults are injected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum Scheduler {
    /// Messages and timers take random times, and happen when they are due.
    #[default]
    Latency,
    /// A random walk over the enabled steps, with weights that each seed draws.
    Walk,
    /// Random priorities with a few change points (probabilistic concurrency testing).
    Pct,
    /// `latency`, `walk` and `pct` in turn, from one seed to the next.
    Mix,
    /// Like `latency`, but faster: the length of a run without faults is measured once for the
    /// world, and not for each seed.
    Calibrated,
}

impl Scheduler {
    /// The schedulers of [`Scheduler::Mix`], in the order of their turns.
    #[doc(hidden)]
    pub const MIXED: [Scheduler; 3] = [Scheduler::Latency, Scheduler::Walk, Scheduler::Pct];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Scheduler::Latency => "latency",
            Scheduler::Walk => "walk",
            Scheduler::Pct => "pct",
            Scheduler::Mix => "mix",
            Scheduler::Calibrated => "calibrated",
        }
    }

    /// Whether events happen in the order of their due times.
    #[doc(hidden)]
    pub fn follows_due_times(self) -> bool {
        matches!(self, Scheduler::Latency | Scheduler::Calibrated)
    }

    /// The scheduler that runs a seed. It is this one, unless this is [`Scheduler::Mix`].
    #[must_use]
    pub fn of_seed(self, seed: u64) -> Scheduler {
        match self {
            Scheduler::Mix => Scheduler::MIXED[(seed % Scheduler::MIXED.len() as u64) as usize],
            single => single,
        }
    }
}

impl fmt::Display for Scheduler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Scheduler {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let mut all = Scheduler::MIXED.into_iter().chain([Scheduler::Mix, Scheduler::Calibrated]);
        all.find(|scheduler| scheduler.name() == name).ok_or_else(|| {
            format!("`{name}` is not a scheduler: write latency, walk, pct, mix or calibrated")
        })
    }
}

/// An enabled step, as far as a scheduler tells steps apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepKind {
    Deliver {
        from: NodeId,
        to: NodeId,
    },
    Timer(NodeId),
    /// A client makes or cancels a call.
    Client(u16),
    Heal,
    /// A node restarts or resumes.
    Recover(NodeId),
    Tick,
}

/// An enabled step, and the random number that it got when it became enabled.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub kind: StepKind,
    pub lot: u32,
}

/// A scheduler that chooses among the enabled steps.
#[derive(Debug)]
pub(super) enum Policy {
    Walk(Walk),
    Pct(Pct),
}

/// The size of a run, for which a policy is drawn.
#[derive(Clone, Copy, Debug)]
pub(super) struct Extent {
    pub nodes: usize,
    pub clients: usize,
    /// The number of steps that the policy will choose, at most.
    pub steps: u64,
}

impl Policy {
    /// Draws the policy of a run; `None` for a scheduler that follows due times.
    pub fn draw(scheduler: Scheduler, extent: Extent, rng: &mut ChaCha8Rng) -> Option<Policy> {
        match scheduler {
            Scheduler::Walk => Some(Policy::Walk(Walk::draw(extent, rng))),
            Scheduler::Pct => Some(Policy::Pct(Pct::draw(extent, rng))),
            Scheduler::Latency | Scheduler::Calibrated | Scheduler::Mix => None,
        }
    }

    /// Chooses one of the steps, which are in the order in which they became enabled. There is at
    /// least one.
    pub fn choose(&mut self, steps: &[Step], rng: &mut ChaCha8Rng) -> usize {
        match self {
            Policy::Walk(walk) => walk.choose(steps, rng),
            Policy::Pct(pct) => pct.choose(steps, rng),
        }
    }
}
