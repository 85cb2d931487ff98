//! Linearizability of priority queues with unique values, in O(n log n).
//!
//! A value can be removed at a time when no smaller value is present. The algorithm visits the
//! values in ascending order. It removes each at the first time of its take when no smaller value
//! is *definitely* present, and inserts it as late as its put allows. This is sufficient: let u be
//! smaller than x, and let x be removed at m, after u's put is over. As u is not definitely present
//! at m, u's take has begun by m. Since m suits x, it suits u as well, so u was removed by then. If
//! a value's take ends before any such time, the value contradicts the smaller values that cover
//! it. An empty response is the take of a value that is greater than all others.

use super::certificate::{Certificate, Schedule};
use super::pools::{Cover, Pool, covering_calls, decide_with};
use crate::subject::numbered::{NEVER, PartHistory};

/// Ranks at the same time: first takes, in ascending order of value, then empty responses, then
/// puts of values that stay. A value that is inserted and removed at the same time has both calls
/// ranked as takes.
const TAKES: u8 = 0;
const EMPTY: u8 = 1;
const PUTS: u8 = 2;

/// Decides if values are unique.
pub fn decide(history: &PartHistory<'_>) -> Option<Certificate> {
    decide_with(history, decide_pool, |span| span.in_to)
}

fn decide_pool(pool: &Pool, history: &PartHistory<'_>) -> Certificate {
    let (mut cover, mut schedule) = (Cover::default(), Schedule::default());
    let blame = |smaller: usize, from, to, mut calls: Vec<usize>| {
        calls.extend(covering_calls(&pool.spans[..smaller], from, to));
        Certificate::Contradiction(calls)
    };
    for (rank, span) in pool.spans.iter().enumerate() {
        let taken = span.take.map(|take| (take, cover.gap(span.out_from)));
        if taken.is_some_and(|(_, moment)| moment > span.out_to) {
            return blame(rank, span.out_from, span.out_to, span.calls().collect());
        }
        let moment = taken.map_or(NEVER, |(_, moment)| moment);
        let put = span.in_to.min(moment);
        schedule.place(put, if put == moment { TAKES } else { PUTS }, span.put);
        if let Some((take, moment)) = taken {
            schedule.place(moment, TAKES, take);
        }
        cover.add(span.surely());
    }
    for &call in &pool.empties {
        let timed = &history.calls[call];
        let moment = cover.gap(timed.from);
        if moment > timed.to {
            return blame(pool.spans.len(), timed.from, timed.to, vec![call]);
        }
        schedule.place(moment, EMPTY, call);
    }
    schedule.order()
}
