//! Linearizability (Herlihy and Wing, TOPLAS 1990): every call takes effect at one point between
//! its invocation and its response, and the responses are those of the sequential object in that
//! order.
//!
//! Linearizability is local: a history is linearizable if and only if the history of every
//! independent part of the object is. So each part is checked separately (Horn and Kroening, FORTE
//! 2015). The problem is NP-complete (Gibbons and Korach, 1997), but most tests use well-known
//! objects with unique values, for which it is polynomial. The [`classifier`] picks the cheapest
//! complete algorithm for each part. The general search has a step budget.
//!
//! # Algorithms
//!
//! - A register, key-value store, queue, stack or set in which each value is written once has a
//!   specialised algorithm, in O(n log n).
//! - A long history of a register or a key-value store, with repeated values, failed comparisons,
//!   deletes or unknown outcomes, takes one pass that tracks all possible linearizations, for up to
//!   64 concurrent calls per key.
//! - A grow-only set, an unordered queue and a counter take one pass. For the last two it may be
//!   inconclusive.
//! - A bank with up to 128 accounts has a search that the balances of the reads guide, and where
//!   that gets stuck, a comparison of pairs of reads. Both may be inconclusive.
//! - The rest is left to the general search of Wing and Gong, with Lowe's cache of configurations.
//!   It first tries the orders in which calls with an unknown outcome take effect early or never.
//!
//! If a counterexample can't be shrunk to 40 calls, the output shows an excerpt, and says so.

mod certificate;
pub mod classifier;
mod contradiction;
pub mod frontier;
mod longest;
pub mod origins;
mod pairing;
mod parts;
mod pools;
mod priority_queue;
mod queue;
mod register;
mod set;
mod stack;
pub mod stream;
mod trees;
mod zones;

pub use certificate::Certificate;
#[doc(hidden)]
pub use longest::{LongestOrder, longest_orders};
pub use parts::judge;

use std::time::Instant;

use seedbed_histories::history::History;
use seedbed_histories::object::Object;

use crate::subject::Typed;
use crate::verdict::Verdict;

/// The resource limits of a linearizability check.
///
/// The verdict and its explanation depend on `steps` and `bytes`, but never on `threads`. Only
/// `until` makes them depend on the machine.
#[doc(alias("budget", "limits"))]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Effort {
    /// The step budget of the general search.
    pub steps: u64,
    /// The approximate memory limit of the searches, in bytes.
    pub bytes: usize,
    /// The number of search threads. Each thread works on its own part of the object.
    pub threads: usize,
    /// The deadline at which the check gives up, if there is one.
    pub until: Option<Instant>,
}

impl Effort {
    /// Limits with the given step budget, one thread and half a gigabyte of memory.
    pub fn steps(steps: u64) -> Effort {
        Effort { steps, bytes: 1 << 29, threads: 1, until: None }
    }
}

/// Checks a history for linearizability, with a step budget for the general search.
#[doc(alias("linearizability", "atomicity"))]
pub fn linearizable<O: Object>(
    object: &O,
    history: &History<O::Op, O::Ret>,
    budget: u64,
) -> Verdict {
    judge(&Typed::new(object, history.calls()), Effort::steps(budget))
}

/// Checks a history for linearizability with the general search alone, without splitting the object
/// into parts. This is a baseline for comparisons.
pub fn judge_as_a_whole<O: Object>(
    object: &O,
    history: &History<O::Op, O::Ret>,
    effort: Effort,
) -> Verdict {
    parts::judge_as_a_whole(&Typed::new(object, history.calls()), effort)
}
