//! The states of a nondeterministic object, as those of a deterministic one.
//!
//! This is the subset construction: a state is the set of all states that the object may be in. The
//! next set depends on the response, so each pair of an operation and a response is an operation
//! here. A read is not silent, since its response may rule out some states.

use std::cmp::Ordering;

use seedbed_histories::object::assert_few_states;
use seedbed_support::interner::Interner;
use seedbed_support::sorting::CompactSort;

use super::{NONE, NumberedCall, States};

/// The most states of a set that an explanation shows.
const SHOWN_MAX: usize = 4;

/// An operation of the object, with the response that it must give, or [`NONE`].
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Answered {
    op: u32,
    ret: u32,
}

struct StateSets<'a> {
    states: Box<dyn States + 'a>,
    ops: Interner<Answered>,
    /// Each set is sorted.
    sets: Interner<Vec<u32>>,
}

/// The sets of these `states`. The `calls` are renumbered for them.
pub(super) fn determinised<'a>(
    calls: &mut [NumberedCall],
    states: Box<dyn States + 'a>,
) -> Box<dyn States + 'a> {
    let mut ops = Interner::new(0);
    for call in calls {
        // A search sizes its tables by the highest operation of a call, so this one comes first.
        ops.id(Answered { op: call.op, ret: NONE });
        call.op = ops.id(Answered { op: call.op, ret: call.ret });
        call.silent = call.reads && call.ret == NONE;
    }
    let mut sets = Interner::new(0);
    sets.id(vec![0]);
    Box::new(StateSets { states, ops, sets })
}

impl States for StateSets<'_> {
    fn play(&mut self, set: u32, op: u32) -> (u32, u32) {
        let Answered { op, ret } = self.ops.values[op as usize];
        let mut next = Vec::new();
        for &state in &self.sets.values[set as usize] {
            if let Some(states) = self.states.next_states(state, op, ret) {
                next.extend(states);
                continue;
            }
            let (after, response) = self.states.play(state, op);
            if ret == NONE || ret == response {
                next.push(after);
            }
        }
        next.compact_sort();
        next.dedup();
        assert_few_states(next.len());
        let response = if next.is_empty() { NONE } else { ret };
        (self.sets.id(next), response)
    }

    fn with_any_response(&self, op: u32) -> u32 {
        let any = Answered { ret: NONE, ..self.ops.values[op as usize] };
        self.ops.find(&any).expect("each operation is also there without a response")
    }

    fn aim(&mut self, _calls: &mut dyn Iterator<Item = (u32, u32)>) -> bool {
        false
    }

    fn fits(&self, _set: u32, _op: u32) -> bool {
        true
    }

    fn compare(&self, one: u32, other: u32) -> Ordering {
        self.sets.values[one as usize].cmp(&self.sets.values[other as usize])
    }

    fn show(&self, set: u32) -> String {
        let mut states = self.sets.values[set as usize].clone();
        states.compact_sort_by(|one, other| self.states.compare(*one, *other));
        let mut shown =
            Vec::from_iter(states.iter().take(SHOWN_MAX).map(|state| self.states.show(*state)));
        if states.len() > SHOWN_MAX {
            shown.push(format!("one of {} more", states.len() - SHOWN_MAX));
        }
        shown.join(" or ")
    }

    fn bytes(&self) -> usize {
        self.states.bytes() + self.sets.bytes
    }
}
