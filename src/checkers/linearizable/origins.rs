//! Detection, in one pass, of values that no call could have produced.
//!
//! A response that contains a value needs a call that stored the value, and that call must have
//! been invoked before the response. If every such call was invoked later, or if there is none, no
//! order of the calls explains the response. A queue or stack returns each value at most as often
//! as it was inserted. A search would try every order of the concurrent calls to find that out.
//!
//! This pass finds only some violations. It does not rely on unique values, so it applies where the
//! fast complete algorithms don't.

use seedbed_histories::object::{AbstractOp, Kind};
use seedbed_support::sorting::SortByInteger;

use crate::subject::numbered::{INITIAL, NEVER, PartHistory};

/// The name of this algorithm in verdicts.
pub const NAME: &str = "origins";

/// Calls that contradict each other because they returned a value that no call could have produced.
pub fn suspects(kind: Kind, history: &PartHistory<'_>) -> Option<Vec<usize>> {
    // For each value the calls that may have produced it, and those that took it out.
    let mut puts = vec![Vec::new(); history.values];
    let mut takes = vec![Vec::new(); history.values];
    let mut produced = vec![NEVER; history.values];
    let mut seen = Vec::new();
    for (call, timed) in history.calls.iter().enumerate() {
        let mut produces = |value: u32| {
            let first = &mut produced[value as usize];
            *first = timed.from.min(*first);
        };
        match timed.op {
            AbstractOp::Write(value) => produces(value),
            AbstractOp::Swap { from, to, done } => {
                if done != Some(false) && from != to {
                    produces(to);
                }
                seen.extend((done == Some(true)).then_some((from, call)));
            }
            AbstractOp::Add(value, new) => {
                if new != Some(false) {
                    produces(value);
                }
                seen.extend((new == Some(false)).then_some((value, call)));
            }
            AbstractOp::Read(Some(value))
            | AbstractOp::Remove(value, Some(true))
            | AbstractOp::Has(value, Some(true)) => seen.push((value, call)),
            AbstractOp::Put(value) => puts[value as usize].push(call),
            AbstractOp::Take(Some(Some(value))) => takes[value as usize].push(call),
            // The value of a memory may have come from there.
            AbstractOp::Other if kind == Kind::Memory => return None,
            _ => (),
        }
    }
    let returned = |call: usize| history.calls[call].to;
    let missing = |(value, call): &&(u32, usize)| {
        *value != INITIAL && returned(*call) < produced[*value as usize]
    };
    // The first response that can't be is the easiest to understand.
    if let Some((_, call)) = seen.iter().filter(missing).min_by_key(|(_, call)| returned(*call)) {
        return Some(vec![*call]);
    }
    takes.iter_mut().zip(&puts).find_map(|(takes, puts)| {
        takes.sort_by_integer(|call| returned(*call));
        // The calls that put a value in are ordered by invocation.
        let excess = |(place, take): (usize, &usize)| {
            puts.get(place).is_none_or(|put| history.calls[*put].from > returned(*take))
        };
        let place = takes.iter().enumerate().position(excess)?;
        Some([&takes[..=place], &puts[..place]].concat())
    })
}
