//! Weak causal consistency (Bouajjani et al., POPL 2017, where it is called CC; Perrin, Mostefaoui
//! and Jard, PPoPP 2016): no read returns a write that was overwritten in the read's causal past,
//! and causality has no cycle.
//!
//! Each read may order its past differently. So a session's reads may alternate between concurrent
//! writes, and the model implies neither `pram` nor `monotonic-reads`.
//!
//! Vector clocks decide the model: in a read's past, only the last write of the key by each session
//! matters.

use super::definition::{Fast, Judge, Model};
use crate::memory::{self, Clocks, Memory, View, Views};

/// Weak causal consistency.
pub const MODEL: Model = Model {
    name: "weak-causal",
    about: "no read returns a write that was overwritten in the read's causal past",
    implies: &["read-your-writes", "monotonic-writes", "writes-follow-reads"],
    needs: &[],
    judge: Judge::of_views(views, "vector clocks", decide),
};

/// One view per read, of everything. It explains that read only.
fn views(memory: &Memory) -> Views {
    let view = |read| View::causal(memory, &memory.name(read), vec![read], memory::Mode::Seen);
    Views { views: memory.reads().map(view).collect(), agreed: Vec::new() }
}

fn decide(memory: &Memory, _budget: u64) -> Fast {
    if let Err(why) = Clocks::require_room(memory, 1) {
        return Fast::OutOfBudget(why);
    }
    let fresh = |clocks: Clocks| memory.reads().all(|read| !clocks.is_stale(memory, read));
    match Clocks::causal(memory).is_some_and(fresh) {
        true => Fast::Holds(None),
        false => Fast::Violated,
    }
}
