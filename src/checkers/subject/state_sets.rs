//! The states of a nondeterministic object, as those of a deterministic one.
//!
//! This is the subset construction: a state is the set of all states that the object may be in. The
//! next set depends on the response, so each pair of an operation and a response is an operation
//! here. A read is not silent, since its response may rule out some states.
//!
//! The explanation of a violation ignores some responses, which may multiply the states. A set that
//! grows too large then becomes that of all states. It explains any call, so what is still refuted
//! is a contradiction, though perhaps not a minimal one.

use std::cell::Cell;
use std::cmp::Ordering;

use seedbed_histories::object::assert_few_states;
use seedbed_support::interner::Interner;
use seedbed_support::sorting::CompactSort;

use super::{NONE, NumberedCall, States};

/// The most states of a set that an explanation shows.
const SHOWN_MAX: usize = 4;
/// The size up to which a set may grow once responses are ignored, even if no earlier one has.
const LARGEST_MIN: usize = 1_000;
/// The number of the set of all states.
const ALL: u32 = 1;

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
    /// The size of the largest set before any response was ignored, or [`LARGEST_MIN`].
    largest: usize,
    ignores_responses: Cell<bool>,
    has_overflowed: bool,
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
    sets.id(vec![NONE]);
    Box::new(StateSets {
        states,
        ops,
        sets,
        largest: LARGEST_MIN,
        ignores_responses: Cell::new(false),
        has_overflowed: false,
    })
}

impl States for StateSets<'_> {
    fn play(&mut self, set: u32, op: u32) -> (u32, u32) {
        let Answered { op, ret } = self.ops.values[op as usize];
        if set == ALL {
            return (ALL, ret);
        }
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
        if next.len() > self.largest && self.ignores_responses.get() {
            self.has_overflowed = true;
            return (ALL, ret);
        }
        assert_few_states(next.len());
        self.largest = self.largest.max(next.len());
        let response = if next.is_empty() { NONE } else { ret };
        (self.sets.id(next), response)
    }

    fn with_any_response(&self, op: u32) -> u32 {
        let answered = self.ops.values[op as usize];
        if answered.ret != NONE {
            self.ignores_responses.set(true);
        }
        let any = Answered { ret: NONE, ..answered };
        self.ops.find(&any).expect("each operation is also there without a response")
    }

    fn has_overflowed(&self) -> bool {
        self.has_overflowed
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
        if set == ALL {
            return "any state".to_owned();
        }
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
