//! Causal memory (Ahamad, Neiger, Burns, Kohli and Hutto, Distributed Computing 1995): for each
//! session there is an order of all writes and its own reads that explains these reads and respects
//! causality, that is, program order and reads-from.
//!
//! Sessions may disagree on concurrent writes for ever. `causal-convergence` forbids that; it is
//! neither stronger nor weaker (Bouajjani, Enea, Guerraoui and Hamza, POPL 2017). Of the three
//! causal models, only causal memory implies `pram`.
//!
//! If no value is written twice, the deadline algorithm over vector clocks decides the model.

use super::definition::{Fast, Judge, Model};
use crate::memory::{self, Clocks, Memory, Respect, View, Views, orders_of_sessions};

/// Causal memory.
pub const MODEL: Model = Model {
    name: "causal",
    about: "each session sees all writes in an order that respects causality (causal memory)",
    implies: &["weak-causal", "pram"],
    needs: &[],
    judge: Judge::of_views(views, "deadlines over vector clocks", decide),
};

/// One view per session, of everything. It explains only the session's reads.
fn views(memory: &Memory) -> Views {
    let view = |session| {
        let reads = memory.reads_of(session).collect();
        View::causal(memory, &memory.title(session), reads, memory::Mode::Placed)
    };
    Views { views: memory.observers().map(view).collect(), agreed: Vec::new() }
}

pub(super) fn decide(memory: &Memory, _budget: u64) -> Fast {
    if let Err(why) = Clocks::require_room(memory, 1) {
        return Fast::OutOfBudget(why);
    }
    let Some(clocks) = Clocks::causal(memory) else { return Fast::Violated };
    Fast::of_sessions(orders_of_sessions(memory, Respect::Causality(&clocks)))
}
