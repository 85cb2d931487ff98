//! PRAM, also called FIFO consistency (Lipton and Sandberg, 1988): for each session there is an
//! order of all writes and its own reads that explains these reads and respects program order.
//!
//! FIFO broadcast provides this model. Viotti and Vukolic (2016, eq. 20) define it as *session
//! order is visible*. With their rule for return values that only requires reading one's own
//! writes, and accepts a session that sees another's writes out of order. This module follows
//! Lipton and Sandberg: reads have a place in the order.
//!
//! If no value is written twice, the deadline algorithm decides the model.

use super::definition::{Fast, Judge, Model};
use crate::memory::{Memory, Respect, View, Views, orders_of_sessions};

/// PRAM (FIFO) consistency.
pub const MODEL: Model = Model {
    name: "pram",
    about: "each session sees all writes in an order that respects program order (FIFO)",
    implies: &["slow", "monotonic-writes"],
    needs: &[],
    judge: Judge::of_views(views, "deadlines", decide),
};

/// One view per session, with all writes and its own accesses.
fn views(memory: &Memory) -> Views {
    let view = |session: usize| {
        let sees = |access: usize| {
            memory.accesses[access].writes() || memory.accesses[access].session == session
        };
        View::of_session(memory, session, sees)
    };
    Views { views: memory.observers().map(view).collect(), agreed: Vec::new() }
}

pub(super) fn decide(memory: &Memory, _budget: u64) -> Fast {
    Fast::of_sessions(orders_of_sessions(memory, Respect::Programs))
}
