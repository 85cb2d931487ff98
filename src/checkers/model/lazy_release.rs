//! Lazy release consistency (Keleher, Cox and Zwaenepoel, ISCA 1992): an acquire makes visible what
//! precedes the release that it waited for, including what the releasing session had acquired
//! before. Nothing else makes anything visible. The synchronising accesses are sequentially
//! consistent.
//!
//! *Happens before* is program order together with the edges from each release to the acquires that
//! waited for it. A read may return any write except one that was overwritten before the read, or
//! that comes after it, by that order. So racing accesses are not even coherent (the litmus test
//! `CoRR-racy`), and an order through different locks has no effect (the litmus test
//! `NoCommonLock`).
//!
//! Vector clocks decide the model, as in race detectors.

use super::definition::{Fast, Judge, Model, Need};
use crate::memory::{Clocks, Memory, Synchronised, Views, happens_before_views, synchronisation};

/// Lazy release consistency.
pub const MODEL: Model = Model {
    name: "lazy-release",
    about: "no read returns a write that was overwritten before it in happens-before order",
    implies: &["entry"],
    needs: &[Need::Labels],
    judge: Judge::of_views(views, "vector clocks", decide),
};

/// One view per read that does not synchronise, and one of everything that does.
fn views(memory: &Memory) -> Views {
    happens_before_views(memory, |_| Some(memory.handovers(|_| true)))
}

/// Whether no necessary condition is violated.
pub(super) fn necessary(memory: &Memory, budget: u64) -> bool {
    decide(memory, budget) != Fast::Violated
}

fn decide(memory: &Memory, budget: u64) -> Fast {
    if let Err(why) = Clocks::require_room(memory, 1) {
        return Fast::OutOfBudget(why);
    }
    let Some(clocks) = Clocks::new(memory, &memory.handovers(|_| true)) else {
        return Fast::Violated;
    };
    let special = memory.special();
    let mut ordinary = memory.reads().filter(|read| !special[*read]);
    if ordinary.any(|read| clocks.is_stale(memory, read)) {
        return Fast::Violated;
    }
    decide_synchronisation(memory, budget)
}

/// Decides what is left when every ordinary read is correct.
pub(super) fn decide_synchronisation(memory: &Memory, budget: u64) -> Fast {
    match synchronisation(memory, budget) {
        Synchronised::Holds => Fast::Holds(None),
        Synchronised::Violated => Fast::Violated,
        Synchronised::OutOfBudget => Fast::OutOfBudget(format!(
            "every ordinary read is correct, but no order of the synchronising accesses was \
             found within the step budget of {budget}"
        )),
    }
}
