//! Linearizability (Herlihy and Wing, TOPLAS 1990): every call takes effect at one point between
//! its invocation and its return, and the responses are those of the object in that order.
//!
//! Linearizability is local: a history is linearizable exactly if every independent part of the
//! object is. So each part is judged by itself (Horn and Kroening, FORTE 2015). The problem is
//! NP-complete (Gibbons and Korach, 1997), but not for most tests: well-known objects with unique
//! values. For each part the classifier picks the cheapest complete procedure. The general search
//! has a budget.

mod certificate;
pub mod classifier;
mod contradiction;
pub mod frontier;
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
pub use parts::judge;

use std::time::Instant;

use crate::history::History;
use crate::object::Object;
use crate::subject::Typed;
use crate::verdict::Verdict;

/// The limits of judging. The verdict and its explanation depend on `steps` and `bytes`, but never
/// on `threads`. Only `until` makes them depend on the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Effort {
    /// Steps of the general search.
    pub steps: u64,
    /// The approximate memory of the searches, in bytes.
    pub bytes: usize,
    /// How many threads search at once, each in its own part.
    pub threads: usize,
    /// The time at which the judge gives up, if there is one.
    pub until: Option<Instant>,
}

impl Effort {
    /// So many steps, in one thread and half a gigabyte.
    pub fn steps(steps: u64) -> Effort {
        Effort { steps, bytes: 1 << 29, threads: 1, until: None }
    }
}

/// Judges a history within a number of steps of the general search.
pub fn linearizable<O: Object>(
    object: &O,
    history: &History<O::Op, O::Ret>,
    budget: u64,
) -> Verdict {
    judge(&Typed::new(object, history.calls()), Effort::steps(budget))
}

/// Judges a history by the general search, with all parts of the object at once. For comparison.
pub fn judge_as_a_whole<O: Object>(
    object: &O,
    history: &History<O::Op, O::Ret>,
    effort: Effort,
) -> Verdict {
    parts::judge_as_a_whole(&Typed::new(object, history.calls()), effort)
}
