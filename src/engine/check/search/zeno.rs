//! Zeno states: those from which time can never pass, because what is due at once never ends.

use std::collections::HashSet;

use crate::check::expand::cycles::{self, UrgentSteps};
use crate::world::Time;

use super::Search;

/// The most states that are tested for being Zeno states, unless all states are known.
const ZENO_TESTS_MAX: usize = 20_000;

/// How many of the `ZENO_TESTS_MAX` tests a state uses up if its test is undecided.
const UNDECIDED: usize = 2_500;

impl Search<'_> {
    /// The Zeno states, in which no time can pass any more, of the first level that has one. The
    /// search may never end because of them.
    pub(super) fn first_zeno_states(&mut self) -> (usize, HashSet<Vec<u8>>) {
        let mut urgent = UrgentSteps::default();
        for (step, next) in self.workers.iter().flat_map(|worker| &worker.steps.observed.urgent) {
            urgent.entry(*step).or_default().extend(next);
        }
        // What follows such a state is another one, so the last level has one if the search has not
        // been through all of them.
        let last = self.bfs.depth() - 1;
        let asked = if self.exhausted { usize::MAX } else { ZENO_TESTS_MAX };
        let may_be_beyond_bound = !urgent.is_empty() && self.cut_off.states > 0;
        let may_be = !urgent.is_empty()
            && (cycles::may_be_zeno(urgent) && (!self.exhausted || self.may_cycle(false))
                || !self.exhausted && !self.zeno_states_at(last, &mut asked.clone()).is_empty());
        let may_be = may_be || may_be_beyond_bound && self.may_cut_off_zeno_state();
        let levels = if may_be { 0..last + 1 } else { 0..0 };
        let mut left = asked;
        let mut zeno = levels.map(|level| (level, self.zeno_states_at(level, &mut left)));
        zeno.find(|(_, zeno)| !zeno.is_empty()).unwrap_or_default()
    }

    /// The Zeno states of a level. `left` says how many are asked.
    fn zeno_states_at(&mut self, level: usize, left: &mut usize) -> HashSet<Vec<u8>> {
        let (shared, mut zeno) = (self.shared, HashSet::new());
        let shards = Vec::from_iter(self.bfs.level(level));
        for packed in shards.iter().flat_map(|packed_states| shared.layout.each(packed_states)) {
            if *left == 0 {
                break;
            }
            let time = shared.evaluator.time(&shared.world_of(packed));
            if time == Time::StandsStill {
                zeno.insert(packed.to_vec());
            }
            // Within a bound, many states may precede steps without time that never repeat.
            if time == Time::Undecided && self.cut_off.states > 0 {
                *left = ZENO_TESTS_MAX.min(*left);
            }
            *left = left.saturating_sub(if time == Time::Undecided { UNDECIDED } else { 1 });
        }
        self.peers.union(zeno)
    }
}
