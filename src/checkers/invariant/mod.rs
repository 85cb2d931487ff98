//! The checks that Jepsen's and Maelstrom's tests make of sets, counters, banks, id generators,
//! logs and queues. They ask for less than linearizability, and need no search.
//!
//! Each of these objects has a model of its own, and its own meaning of `eventual`.
//! `docs/histories/objects.md` defines them for users.

pub mod bank;
pub mod counter;
pub mod definition;
mod final_reads;
pub mod findings;
pub mod ids;
pub mod log;
pub mod queue;
pub mod set;

use definition::Invariant;

/// All invariants, in the order of reports.
pub static INVARIANTS: [&Invariant; 6] = [
    &set::INVARIANT,
    &counter::INVARIANT,
    &bank::INVARIANT,
    &ids::INVARIANT,
    &log::INVARIANT,
    &queue::INVARIANT,
];
