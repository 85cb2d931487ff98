//! Renames the repeated values of a queue, stack or priority queue so that they are unique.
//!
//! The specialised algorithms for these objects need unique values. If a value was inserted several
//! times, the history does not show which removal took which copy. One pairing is tried: the
//! removal that returned first gets the copy that was inserted first. A linearization for this
//! pairing is a linearization of the original calls. A failure proves nothing, because another
//! pairing may have a linearization.

use seedbed_histories::object::AbstractOp;
use seedbed_support::sorting::SortByInteger;

use crate::subject::numbered::{PartHistory, TimedOp};

/// The calls with unique values, and the number of values. `None` if the values are already unique.
pub fn unique(history: &PartHistory<'_>) -> Option<(Vec<TimedOp>, usize)> {
    let mut puts = vec![Vec::new(); history.values];
    let mut takes = vec![Vec::new(); history.values];
    for (call, timed) in history.calls.iter().enumerate() {
        match timed.op {
            AbstractOp::Put(value) => puts[value as usize].push(call),
            AbstractOp::Take(Some(Some(value))) => takes[value as usize].push(call),
            AbstractOp::Take(_) => (),
            _ => return None,
        }
    }
    puts.iter().any(|puts| puts.len() > 1).then_some(())?;
    let (mut calls, mut next) = (history.calls.to_vec(), 1);
    // Values keep their order, which matters to a priority queue.
    for (puts, takes) in puts.iter().zip(&mut takes) {
        takes.sort_by_integer(|call| history.calls[*call].to);
        for (number, put) in (next..).zip(puts) {
            calls[*put].op = AbstractOp::Put(number);
        }
        for (number, take) in (next..).zip(&*takes) {
            calls[*take].op = AbstractOp::Take(Some(Some(number)));
        }
        next += puts.len().max(takes.len()) as u32;
    }
    Some((calls, next as usize))
}
