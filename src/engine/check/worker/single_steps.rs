//! Takes one step of a state, without listing the others. The interpreter then runs only for the
//! topics that a walk asks about.

use crate::check::bfs::Sink;
use crate::check::expand::cache::{Span, TransitionInfo};
use crate::check::expand::successors::Source;
use crate::world::{Part, Topic};

use super::Worker;

impl Worker<'_> {
    /// Makes a packed state the one whose steps are asked for.
    pub fn enter(&mut self, packed: &[u8]) {
        let tables = &mut self.next.canonicalizer.tables;
        tables.refresh();
        tables.unpack(packed, &mut self.state);
        for (node, key) in self.steps.enabled_sets.pair_keys.iter_mut().enumerate() {
            *key = tables.pair_key(node, self.state.parts[Part::FIXED + node]);
        }
    }

    /// The steps of that state about a topic other than the time.
    pub fn steps_about(&mut self, topic: Topic) -> Span {
        self.steps.about(&mut self.next.canonicalizer.tables, &self.state.parts, topic)
    }

    /// Hands over the state after one of these steps.
    pub fn take_step(
        &mut self,
        topic: Topic,
        (span, index): (Span, usize),
        sink: &mut impl Sink<TransitionInfo>,
    ) {
        let Worker { steps, next, state, .. } = self;
        let step = steps.cache.steps(span).nth(index).expect("the topic has this step");
        let source = Source { state, patch: &None, pair_keys: &steps.enabled_sets.pair_keys };
        next.take(source, topic, step, &mut steps.deltas, sink);
    }

    /// Hands over the state after a tick, if one is enabled. Returns whether it is.
    pub fn take_tick(&mut self, sink: &mut impl Sink<TransitionInfo>) -> bool {
        self.pass_time(sink);
        !self.later.is_empty()
    }

    /// Whether the state may violate a property of the end of a run, if it has only faults left.
    pub fn may_end_badly(&mut self) -> bool {
        let (next, state) = (&mut self.next, &self.state);
        let tables = &mut next.canonicalizer.tables;
        !self.shared.instance.may_block && tables.is_called(&state.parts)
            || next.prefilter.flags_system(tables, state)
    }
}
