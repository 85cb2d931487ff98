//! Code that the four session guarantees share (Terry, Demers, Petersen, Spreitzer, Theimer and
//! Welch, PDIS 1994).
//!
//! Terry et al. define the guarantees in terms of servers, which a history does not show: each read
//! might have come from a server of its own, and then almost any history would be allowed. So the
//! guarantees are checked by what a session sees from one read to the next, as in Jepsen's
//! definitions: *all processes observe w1 before w2*. No guarantee is blamed for what only another
//! one forbids. Together the first three are weaker than `pram`, which also requires a single order
//! that explains all reads of a session.
//!
//! `read-your-writes` and `monotonic-reads` are about one session and one key. Each session has an
//! order of the key's writes, which respects the program order of the other sessions, and each read
//! returns the last write that it has to see.
//!
//! `monotonic-writes` and `writes-follow-reads` say that some writes come before others. Once a
//! session has read a write, it sees all writes that come before that write: no later read returns
//! a value that one of those writes overwrote.

use seedbed_support::small::by_insertion;

use super::definition::{Fast, Judge, Model};
use crate::memory::{
    self, Because, Edge, Memory, Source, View, Views, neighbours, program_order, returns,
};

/// Defines a guarantee by its name, its meaning, its views and its fast procedure.
pub(super) const fn guarantee(
    name: &'static str,
    about: &'static str,
    views: fn(&Memory) -> Views,
    (way, decide): (&'static str, fn(&Memory, u64) -> Fast),
) -> Model {
    Model { name, about, implies: &[], needs: &[], judge: Judge::of_views(views, way, decide) }
}

/// One view per session, with all writes, the session's own reads and the given edges. The writes
/// of a session to one key are in program order.
pub(super) fn each_session(memory: &Memory, given: impl Fn(usize) -> Vec<Edge>) -> Views {
    let keys = memory.writes_by_key();
    let of_keys: Vec<Edge> = keys.iter().flat_map(|writes| neighbours(memory, writes)).collect();
    let view = |session: usize| {
        let mut edges = returns(memory, memory.reads_of(session));
        edges.extend(&of_keys);
        edges.extend(given(session));
        View {
            title: memory.title(session),
            members: memory.writes().chain(memory.reads_of(session)).collect(),
            edges,
            reads: memory.reads_of(session).collect(),
            mode: memory::Mode::Seen,
        }
    };
    Views { views: memory.observers().map(view).collect(), agreed: Vec::new() }
}

/// One view per read, in which writes have the given order. The read sees what its session's
/// earlier reads returned, and everything that comes before that.
///
/// A read of the initial value may come after a read of the same key that returned a write without
/// predecessors: to forbid that is up to `monotonic-reads`.
pub(super) fn in_order(memory: &Memory, order: &[Edge]) -> Views {
    let view = |read: usize| {
        let of_key = |access: usize| memory.touches(access, memory.accesses[read].key);
        let shows = |before: &usize| {
            let Source::Write(write) = memory.sources[*before] else { return false };
            let returns_first = memory.sources[read] == Source::Initial && of_key(*before);
            !returns_first
                || follows(order, write, |one| memory.accesses[one].writes() && of_key(one))
        };
        let session = memory.accesses[read].session;
        let earlier = memory.reads_of(session).take_while(|before| *before < read).filter(shows);
        let because = Because::Program;
        let mut edges = order.to_vec();
        edges.extend(returns(memory, memory.reads()));
        edges.extend(earlier.map(|from| Edge { from, to: read, because }));
        View {
            title: memory.name(read),
            members: memory.reads().chain(memory.writes()).collect(),
            edges,
            reads: vec![read],
            mode: memory::Mode::Seen,
        }
    };
    Views { views: memory.reads().map(view).collect(), agreed: Vec::new() }
}

/// Whether an access comes after one of some others by a path of edges.
fn follows(edges: &[Edge], access: usize, others: impl Fn(usize) -> bool) -> bool {
    let mut open = vec![access];
    let mut seen: std::collections::BTreeSet<_> = by_insertion([access]);
    while let Some(at) = open.pop() {
        for edge in edges.iter().filter(|edge| edge.to == at) {
            if others(edge.from) {
                return true;
            }
            if seen.insert(edge.from) {
                open.push(edge.from);
            }
        }
    }
    false
}

/// The program order of all writes.
pub(super) fn writes_in_order(memory: &Memory) -> Vec<Edge> {
    program_order(memory, |access| memory.accesses[access].writes())
}
