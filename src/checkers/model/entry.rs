//! Entry consistency (Bershad and Zekauskas, 1991; with Sawdon, COMPCON 1993): like `lazy-release`,
//! but an acquire only updates the keys that its lock guards.
//!
//! The guards have to be given. For a guarded key, *happens before* is program order together with
//! the edges from each release of its lock to the acquires that waited for it. For a key without a
//! guard it is program order alone. So acquiring the wrong lock has no effect (the litmus test
//! `WrongLock`).
//!
//! Vector clocks decide the model, with one set of clocks per lock.

use std::collections::BTreeMap;

use super::definition::{Fast, Judge, Model, Need};
use super::lazy_release;
use crate::memory::{Clocks, Memory, Views, happens_before_views};

/// Entry consistency.
pub const MODEL: Model = Model {
    name: "entry",
    about: "lazy release consistency in which an acquire updates only the keys its lock guards",
    implies: &[],
    needs: &[Need::Labels, Need::Guards],
    judge: Judge::of_views(views, "vector clocks, one set for each lock", decide),
};

/// One view per read that does not synchronise, with the handovers of its key's lock.
fn views(memory: &Memory) -> Views {
    happens_before_views(memory, |read| {
        let guard = memory.guards.get(&memory.accesses[read].key);
        Some(guard.map_or(Vec::new(), |guard| memory.handovers(|object| object == guard)))
    })
}

fn decide(memory: &Memory, budget: u64) -> Fast {
    if let Err(why) = Clocks::require_room(memory, 1) {
        return Fast::OutOfBudget(why);
    }
    let special = memory.special();
    let mut by_guard: BTreeMap<Option<&String>, Vec<usize>> = BTreeMap::new();
    for read in memory.reads().filter(|read| !special[*read]) {
        by_guard.entry(memory.guards.get(&memory.accesses[read].key)).or_default().push(read);
    }
    for (guard, reads) in by_guard {
        let edges = guard.map_or(Vec::new(), |guard| memory.handovers(|object| object == guard));
        let fresh = |clocks: Clocks| reads.iter().all(|read| !clocks.is_stale(memory, *read));
        if !Clocks::new(memory, &edges).is_some_and(fresh) {
            return Fast::Violated;
        }
    }
    lazy_release::decide_synchronisation(memory, budget)
}
