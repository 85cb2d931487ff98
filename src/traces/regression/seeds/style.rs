//! What a seed assumes about the edit, and how far it strays from the trace.

use std::collections::HashMap;

use crate::saved::Name;
use crate::world::Random;

use super::likeness::Likeness;

/// The assumptions of one seed.
pub(super) struct Style {
    pub random: Random,
    /// The likeness at which a seed takes an event for a saved step, without waiting for a better
    /// one.
    pub good_enough: Likeness,
    /// Of four new names, how many belong to intermediate steps.
    intermediate_of_four: usize,
    /// Whether an intermediate step may change its node. One that only forwards a message does not.
    pub intermediates_change_nodes: bool,
    /// For each new name, whether it belongs to intermediate steps.
    intermediates: HashMap<Name, bool>,
    /// Whether a seed that waits for a saved step lets time pass before it tries other events.
    pub prefers_time: bool,
    /// Whether the time that a saved step had to wait is deducted from the next pauses.
    pub catches_up: bool,
    /// At how many of a hundred saved steps the seed deviates from the trace.
    deviations: usize,
}

impl Style {
    pub fn of(seed: u64) -> Style {
        let mut random = Random::new(seed);
        let enough = [Likeness::Similar(0), Likeness::Covering(0), Likeness::Equal];
        Style {
            good_enough: enough[random.below(enough.len())],
            intermediate_of_four: random.below(5),
            intermediates_change_nodes: random.one_in(3),
            intermediates: HashMap::new(),
            prefers_time: random.one_in(2),
            catches_up: random.one_in(2),
            deviations: [0, 0, 0, 3, 10, 30][random.below(6)],
            random,
        }
    }

    /// Whether the events with a name that the trace lacks are *intermediate steps*: the edit has
    /// put them between two saved steps, as a relay or a further round trip does. They happen as
    /// soon as they can. Other events with new names may stand for saved steps.
    pub fn is_intermediate(&mut self, name: Name) -> bool {
        let draw = || self.random.below(4) < self.intermediate_of_four;
        *self.intermediates.entry(name).or_insert_with(draw)
    }

    pub fn deviates(&mut self) -> bool {
        self.random.below(100) < self.deviations
    }

    /// One of the items with the greatest rank.
    pub fn best<T, R: Ord + Copy>(&mut self, mut ranked: Vec<(R, T)>) -> Option<(R, T)> {
        let greatest = ranked.iter().map(|(rank, _)| *rank).max()?;
        ranked.retain(|(rank, _)| *rank == greatest);
        self.random.remove(&mut ranked)
    }
}
