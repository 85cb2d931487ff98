//! Consistent prefix with monotonic reads, also called *timeline* consistency (Cooper et al., VLDB
//! 2008; Terry, CACM 2013): all writes have one global order that respects program order. Each read
//! sees a prefix of it, and a session's prefixes only grow.
//!
//! Reading from the followers of one leader provides this model. Consistent prefix alone allows
//! every history in which reads return one value each: the prefix may end with the write that was
//! returned. So this module requires growing prefixes. A session need not see its own writes.
//!
//! The model is equivalent to sequential consistency of the history in which each session's writes
//! and reads are separate sessions, and it is decided that way. So the cheap necessary conditions
//! of sequential consistency apply here, too.

use super::definition::{Fast, Judge, Model};
use super::{cache, causal, causal_convergence};
use crate::memory::{
    self, Interleaving, Memory, View, Views, interleaving, program_order, returns,
};

/// Consistent prefix with monotonic reads.
pub const MODEL: Model = Model {
    name: "prefix",
    about: "each session sees a growing prefix of one total order of all writes",
    implies: &["monotonic-reads", "monotonic-writes"],
    needs: &[],
    judge: Judge::of_views(views, "sequential, with separate readers and writers", decide),
};

/// One view of everything. A session's reads are in order among themselves, and so are its writes.
fn views(memory: &Memory) -> Views {
    let mut edges = program_order(memory, |access| memory.accesses[access].writes());
    edges.extend(program_order(memory, |access| memory.accesses[access].reads()));
    edges.extend(returns(memory, memory.reads()));
    let view = View {
        title: "all sessions".to_owned(),
        members: memory.reads().chain(memory.writes()).collect(),
        edges,
        reads: memory.reads().collect(),
        mode: memory::Mode::Placed,
    };
    Views { views: vec![view], agreed: memory.writes_by_key() }
}

/// Runs a search without backtracking first, then the cheap necessary conditions of sequential
/// consistency, then the full search.
fn decide(memory: &Memory, budget: u64) -> Fast {
    let (apart, names) = apart(memory);
    let programs: Vec<Vec<usize>> =
        apart.programs().into_iter().map(|program| program.collect()).collect();
    let mut found = interleaving(&apart, &programs, budget.min(2 * names.len() as u64));
    if found == Interleaving::OutOfBudget {
        for necessary in [cache::decide, causal_convergence::decide, causal::decide] {
            if necessary(&apart, budget) == Fast::Violated {
                return Fast::Violated;
            }
        }
        found = interleaving(&apart, &programs, budget);
    }
    match found {
        Interleaving::Order(order) => {
            Fast::Holds(Some(vec![order.into_iter().map(|access| names[access]).collect()]))
        }
        Interleaving::None => Fast::Violated,
        Interleaving::OutOfBudget => Fast::OutOfBudget(format!(
            "with separate readers and writers, no violation of the necessary conditions (cache, \
             causal-convergence, causal) was found, but neither was an order within the step \
             budget of {budget}"
        )),
    }
}

/// The reads and the writes of each session as separate sessions, with the old index of each
/// access.
fn apart(memory: &Memory) -> (Memory, Vec<usize>) {
    let mut names = Vec::new();
    for program in memory.programs() {
        names.extend(program.clone().filter(|one| memory.accesses[*one].writes()));
        names.extend(program.filter(|one| memory.accesses[*one].reads()));
    }
    let session = |access: usize| {
        let one = &memory.accesses[access];
        2 * one.session + usize::from(one.reads())
    };
    (memory.moved(&names, session), names)
}
