//! Regularity (Lamport, "On Interprocess Communication", 1986; for several writers Shao, Pierce and
//! Welch, DISC 2003, and Viotti and Vukolic, 2016): a read returns the last write that was complete
//! when the read was invoked, or a concurrent one.
//!
//! Lamport's definition has a single writer. With several writers, *the last* needs an order, and
//! some interpretations allow each read its own order. Here the writes to a key have one order for
//! all reads, which respects real time. So this is linearizability in which two reads do not order
//! each other: while two writes overlap, a new value may be followed by an old one. The formula of
//! Viotti and Vukolic (eq. 10, 12) accepts reads from the future; here a read never returns a write
//! that was invoked after it.
//!
//! A write must precede the writes that were invoked after one of its readers returned. It must
//! follow the writes that were complete when one of its readers was invoked. Sorting by these rules
//! decides the model.

use std::collections::BTreeSet;

use seedbed_support::small::by_insertion;

use super::definition::{Fast, Judge, Model, Need};
use crate::memory::{Memory, Source, View, Views, real_time};

/// Regularity.
pub const MODEL: Model = Model {
    name: "regular",
    about: "a read returns the last completed write to its key, or a concurrent write",
    implies: &["safe", "read-your-writes"],
    needs: &[Need::Timing],
    judge: Judge::of_views(views, "sorting writes by their readers", decide),
};

/// One view per key, with all accesses to it. Reads do not order each other.
pub(super) fn views(memory: &Memory) -> Views {
    let view = |key: usize| {
        let mut edges = real_time(memory, |access| memory.touches(access, key));
        edges.retain(|edge| {
            memory.accesses[edge.from].writes() || memory.accesses[edge.to].writes()
        });
        View::of_key(memory, key, edges)
    };
    Views { views: (0..memory.keys.len()).map(view).collect(), agreed: memory.writes_by_key() }
}

pub(super) fn decide(memory: &Memory, _budget: u64) -> Fast {
    let mut spans: Vec<Vec<Span>> = vec![Vec::new(); memory.keys.len()];
    let mut number = vec![0; memory.accesses.len()];
    let mut first_value_read: Vec<u64> = vec![0; memory.keys.len()];
    for write in memory.writes() {
        let one = &memory.accesses[write];
        let returned = one.returned.unwrap_or(u64::MAX);
        number[write] = spans[one.key].len();
        let (invoked, known, needed) = (one.invoked, returned, one.invoked);
        spans[one.key].push(Span { invoked, returned, known, needed });
    }
    for read in memory.reads() {
        let one = &memory.accesses[read];
        let Source::Write(write) = memory.sources[read] else {
            first_value_read[one.key] = first_value_read[one.key].max(one.invoked);
            continue;
        };
        let span = &mut spans[one.key][number[write]];
        span.known = span.known.min(one.returned.unwrap_or(u64::MAX));
        span.needed = span.needed.max(one.invoked);
    }
    let fine = spans.iter().zip(&first_value_read).all(|(spans, first)| {
        spans.iter().all(|span| span.returned >= *first && span.known >= span.invoked)
            && can_be_sorted(spans)
    });
    if fine { Fast::Holds(None) } else { Fast::Violated }
}

/// A write and its readers.
#[derive(Clone)]
struct Span {
    invoked: u64,
    returned: u64,
    /// The first return of the write or one of its readers. Writes invoked after that come later.
    known: u64,
    /// The last invocation of the write or one of its readers. Writes that returned before that
    /// come earlier.
    needed: u64,
}

/// Whether the writes of a key have an order. Repeatedly removes a write that no other has to
/// precede.
fn can_be_sorted(spans: &[Span]) -> bool {
    let ordered = |of: fn(&Span) -> u64| -> BTreeSet<(u64, usize)> {
        by_insertion(spans.iter().enumerate().map(|(at, span)| (of(span), at)))
    };
    let mut returned = ordered(|span| span.returned);
    let mut known = ordered(|span| span.known);
    let mut needing = ordered(|span| span.needed);
    // The writes whose only open condition is that no remaining write may have to precede them.
    let mut following = BTreeSet::new();
    while !returned.is_empty() {
        let least = |set: &BTreeSet<(u64, usize)>, but: usize| {
            set.iter().find(|(_, at)| *at != but).map_or(u64::MAX, |(time, _)| *time)
        };
        let is_free = |at: usize| {
            spans[at].needed <= least(&returned, at) && spans[at].invoked <= least(&known, at)
        };
        let first = least(&returned, usize::MAX);
        while let Some(&(needed, at)) = needing.first().filter(|(needed, _)| *needed <= first) {
            needing.remove(&(needed, at));
            following.insert((spans[at].invoked, at));
        }
        let candidates = [following.first(), returned.first(), known.first()];
        let free = candidates.into_iter().flatten().map(|(_, at)| *at).find(|at| is_free(*at));
        let Some(at) = free else { return false };
        returned.remove(&(spans[at].returned, at));
        known.remove(&(spans[at].known, at));
        needing.remove(&(spans[at].needed, at));
        following.remove(&(spans[at].invoked, at));
    }
    true
}
