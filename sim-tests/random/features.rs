//! The switches of the generator, and the dice that set them.

use std::collections::BTreeSet;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// Something that a random protocol does, or that its world has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    Timers,
    /// A timer sends and is armed again although its node does not change.
    Resends,
    /// A chain of replies to replies may never end.
    Echoes,
    /// A node may return to an earlier phase.
    Cycles,
    Choices,
    Clocks,
    /// Steps read the clock.
    Horizon,
    /// Steps read what a timer has left.
    Stopwatches,
    Disks,
    /// The disk is a directory of files.
    Files,
    Fifo,
    Connections,
    Eager,
    /// The workload chooses the node that it calls.
    DrawnCalls,
    Blocking,
    LateJoins,
    Exits,
    Faults,
    AimedFaults,
    FinalPhase,
    InTheEnd,
    Eventually,
    Library,
    Prompt,
    /// A second check begins with some given steps.
    Guide,

    // Only tests of their own turn the following three switches on.
    EventuallyAlways,
    /// All properties assume that there are no faults of the network or of nodes.
    Assumes,
    /// A declared bound cuts off some combinations of phases.
    Bound,

    // Only a `Mix` turns the following switches on.
    /// Every boot arms a timer.
    Busy,
    /// Nodes ignore about half of the messages.
    Ignores,
    /// Most reactions enter the next phase and send, so that long chains of messages end.
    Climbs,
    /// Most calls wait for a later step.
    LateAnswers,
    /// A choice decides the next phase.
    Forks,
    /// A node may send or arm a timer in only a few of its steps.
    Fuel,
    Marks,
    /// Node 0 sends requests, and the others answer. What is repeated changes nothing.
    Requests,
    /// A node remembers the phase in which it booted.
    BootPhases,
    /// All nodes have the same reactions, and name each other only by their roles.
    Symmetric,
    /// Nodes remember other nodes, and name them in messages and results.
    Names,
    /// Each client calls its home node.
    HomeCalls,
    /// The history is a part of the state, and results tell the state of their node.
    History,
    /// Ignored messages are delivered again.
    Deferred,
    // Unlike with `Faults`, a world may have several of these.
    Losses,
    Duplicates,
    Partitions,
    Crashes,
    Pauses,
    Cancels,
}

pub type Features = BTreeSet<Feature>;

use Feature::*;

/// Each feature of the test of all engines, its chance in percent, and what it brings along.
pub const SWITCHES: [(Feature, u8, &[Feature]); 25] = [
    (Timers, 40, &[]),
    (Resends, 20, &[Timers]),
    (Echoes, 12, &[]),
    (Cycles, 30, &[]),
    (Choices, 40, &[]),
    (Clocks, 15, &[]),
    (Horizon, 5, &[Clocks]),
    (Stopwatches, 10, &[Clocks, Timers]),
    (Disks, 20, &[]),
    (Files, 12, &[Disks]),
    (Fifo, 20, &[]),
    (Connections, 12, &[Fifo]),
    (Eager, 25, &[Choices]),
    (DrawnCalls, 15, &[]),
    (Blocking, 50, &[]),
    (LateJoins, 12, &[]),
    (Exits, 12, &[]),
    (Faults, 35, &[]),
    (AimedFaults, 12, &[Faults]),
    (FinalPhase, 45, &[]),
    (InTheEnd, 40, &[]),
    (Eventually, 15, &[]),
    (Library, 12, &[]),
    (Prompt, 20, &[]),
    (Guide, 20, &[]),
];

pub struct Dice(ChaCha8Rng);

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice(ChaCha8Rng::seed_from_u64(seed))
    }

    pub fn below(&mut self, bound: u8) -> u8 {
        (self.0.next_u32() % u32::from(bound)) as u8
    }

    pub fn one_in(&mut self, cases: u8) -> bool {
        self.below(cases) == 0
    }

    pub fn pick<T: Clone>(&mut self, options: &[T]) -> T {
        options[self.place(options.len())].clone()
    }

    /// An index into a list of this length.
    pub fn place(&mut self, length: usize) -> usize {
        self.0.next_u32() as usize % length
    }

    /// Turns the given switches on, and each other one by its own chance.
    pub fn features(&mut self, given: &[Feature]) -> Features {
        let mut features = Features::new();
        for (feature, percent, brings) in SWITCHES {
            if self.below(100) < percent || given.contains(&feature) {
                features.insert(feature);
                features.extend(brings);
            }
        }
        // The workload of eager clients must not choose.
        if features.contains(&Eager) {
            features.remove(&DrawnCalls);
        }
        // The checker refuses to judge liveness on merged states.
        if features.contains(&Library) {
            features.remove(&Eventually);
        }
        // Prompt servers need asynchronous, unordered links, and nodes that are there.
        if [Clocks, Fifo, LateJoins].iter().any(|it| features.contains(it)) {
            features.remove(&Prompt);
        }
        features
    }
}
