//! Processor consistency (Goodman, 1989; Ahamad, Bazzi, John, Kohli and Neiger, SPAA 1993): each
//! process sees all writes and its own reads in one order that respects program order, and all
//! processes agree on the order of the writes to each key.
//!
//! There are two interpretations. The operational one (Gharachorloo et al., ISCA 1990) says when
//! accesses are *performed* with respect to others. It forbids two litmus tests that this module
//! allows: `LB`, where each of two reads returns a write that comes after the other, and
//! `MP-chain`. This module uses the interpretation by views, which can be checked on a history
//! alone, while the operational one needs the times at which accesses are performed. In the lattice
//! of Steinke and Nutt (JACM 2004), the model lies between `sequential` on one side and `pram` and
//! `cache` on the other. It is stronger than both of those together, since a single order per
//! process has to satisfy both.
//!
//! Saturation decides most histories: whatever one session's reads force on the order of the writes
//! to a key holds for all sessions, and forces more. This finds most violations. Most histories
//! that satisfy the model are explained if the remaining writes come in the order of invocations.
//! Each round is one pass of deadlines over vector clocks (see `memory/deadlines.rs`) and takes
//! O(n k² log n) steps for k sessions. The remaining problem seems to be NP-complete. Up to a few
//! thousand accesses, the solver branches on the writes of a key that stay unordered.

use seedbed_support::limit;

use super::definition::{Fast, Judge, Model};
use super::{cache, sequential};
use crate::memory::{
    self, Because, Clocks, Edge, Memory, OrdersOfSessions, Respect, View, Views, forced,
    orders_of_sessions, synchronised,
};

/// Processor consistency.
pub const MODEL: Model = Model {
    name: "processor",
    about: "PRAM in which all sessions also agree on the order of the writes to each key",
    implies: &["pram", "cache", "release-pc"],
    needs: &[],
    judge: Judge::of_views(views, "rounds of deadlines", decide),
};

/// One view per process, with all writes and releases and its own accesses.
fn views(memory: &Memory) -> Views {
    let view = |session: usize| {
        let sees = |access: usize| memory.reaches(access, session);
        let mut view = View::of_session(memory, session, sees);
        view.edges.extend(synchronised(memory, sees));
        view
    };
    Views { views: memory.observers().map(view).collect(), agreed: memory.writes_by_key() }
}

/// The greatest number of saturation rounds. Few are ever needed.
const ROUNDS: usize = 30;

/// Each round adds to all sessions what one of them forces on the order of writes to a key, until
/// nothing is new. In the first and the last round, the remaining writes are tried in the order of
/// invocations.
pub(super) fn decide(memory: &Memory, budget: u64) -> Fast {
    if cache::decide(memory, budget) == Fast::Violated {
        return Fast::Violated;
    }
    if let Err(why) = Clocks::require_room(memory, 2) {
        return Fast::OutOfBudget(why);
    }
    let mut edges: Vec<Edge> = Vec::new();
    for round in 0..ROUNDS {
        if limit::is_over(None) {
            return Fast::unfinished();
        }
        let Some(clocks) = Clocks::new(memory, &edges) else { return Fast::Violated };
        let Some(mut new) = forced(memory, Respect::Edges(&clocks, &edges)) else {
            return Fast::Violated;
        };
        new.retain(|edge| !clocks.before(memory, edge.from, edge.to));
        let is_last = new.is_empty();
        edges.extend(new);
        if (is_last || round == 0)
            && let Some(OrdersOfSessions::Exist(orders)) = as_invoked(memory, &edges)
        {
            return Fast::Holds(orders);
        }
        if is_last {
            break;
        }
    }
    sequential::suffices(memory, budget)
}

/// An order for each session, if the writes to each key come in the order of invocations, except
/// for the given edges. Histories with fences are not handled.
fn as_invoked(memory: &Memory, edges: &[Edge]) -> Option<OrdersOfSessions> {
    if memory.accesses.iter().any(|one| one.act == memory::Act::Fence) {
        return None;
    }
    let mut last: Vec<Option<usize>> = vec![None; memory.keys.len()];
    let mut chains = Vec::new();
    for access in Clocks::new(memory, edges)?.order {
        let one = &memory.accesses[access];
        if one.writes() {
            let before = last[one.key].replace(access);
            let because = Because::Supposed;
            chains.extend(before.map(|from| Edge { from, to: access, because }));
        }
    }
    let clocks = Clocks::new(memory, &chains)?;
    Some(orders_of_sessions(memory, Respect::Edges(&clocks, &chains)))
}
