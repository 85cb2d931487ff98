//! Linearizability of LIFO stacks with unique values, in O(n log n).
//!
//! The idea of removing one value after another is from Lee and Mathur ("Efficient
//! Decrease-and-Conquer Linearizability Monitoring", OOPSLA 2025); this algorithm is a new
//! derivation.
//!
//! A value whose take may begin before its put ends is pushed and popped at a single point, which
//! affects no other value. Each other value is *definitely present* for some interval. Where such
//! intervals overlap, they form a stretch in which the stack is never empty. So one value lies at
//! the bottom for the whole stretch: its put begins by the start, and its take ends no earlier than
//! the end. If there is no such value, the values that cover the stretch contradict each other. If
//! there are several, any of them will do: the calls of the others have a point within the stretch,
//! so these values can lie on top. Without the bottom value, the stretch splits into shorter ones,
//! which are treated the same way. An empty response takes effect at the first time of its call
//! that lies in no stretch.

use seedbed_support::sorting::SortByInteger;

use super::certificate::{Certificate, Schedule};
use super::pools::{Cover, Pool, Span, covering_calls, decide_with};
use super::trees::{Bottoms, Depths};
use crate::subject::numbered::{NEVER, PartHistory};

/// Decides if values are unique.
pub fn decide(history: &PartHistory<'_>) -> Option<Certificate> {
    decide_with(history, decide_pool, |span| NEVER - span.in_from)
}

fn decide_pool(pool: &Pool, history: &PartHistory<'_>) -> Certificate {
    let mut schedule = Schedule::default();
    let (lasting, brief): (Vec<Span>, Vec<Span>) =
        pool.spans.iter().partition(|span| span.in_to < span.out_from);
    let mut cover = Cover::default();
    lasting.iter().for_each(|span| cover.add(span.surely()));
    for &call in &pool.empties {
        let timed = &history.calls[call];
        let moment = cover.gap(timed.from);
        if moment > timed.to {
            let mut suspects = covering_calls(&lasting, timed.from, timed.to);
            suspects.push(call);
            return Certificate::Contradiction(suspects);
        }
        // After the takes at that time, and before the puts.
        schedule.place(moment, 1, call);
    }
    let nested = match Stretches::of(&lasting).nest() {
        Ok(nested) => nested,
        Err(Bottomless { from, to, spans }) => {
            return Certificate::Contradiction(chain(&spans, from, to));
        }
    };
    for (moment, call, puts) in nested {
        schedule.place(moment, if puts { 3 } else { 0 }, call);
    }
    for span in brief {
        // Nothing comes between two calls of rank 2 that are placed in succession.
        span.calls().for_each(|call| schedule.place(span.out_from, 2, call));
    }
    schedule.order()
}

/// The calls of few values that cover a whole stretch, without its two ends.
fn chain(spans: &[Span], from: u64, to: u64) -> Vec<usize> {
    let leftmost = spans.iter().filter(|span| span.in_to == from);
    let Some(first) = leftmost.max_by_key(|span| span.out_from) else { return Vec::new() };
    let mut calls: Vec<usize> = first.calls().collect();
    if first.out_from < to {
        calls.extend(covering_calls(spans, first.out_from, to - 1));
    }
    calls
}

/// A placed put or take: its time, the call, and whether it is a put.
type Placed = (u64, usize, bool);

/// A stretch without a possible bottom value, and the values that cover it.
struct Bottomless {
    from: u64,
    to: u64,
    spans: Vec<Span>,
}

/// The stretches, on a line of places. Each relevant time has two places: one at it and one after
/// it.
struct Stretches<'a> {
    /// The values, ordered by the beginning of their sure presence.
    spans: Vec<&'a Span>,
    moments: Vec<u64>,
    /// How many values are surely present at each place.
    depth: Depths,
    bottoms: Bottoms,
}

impl<'a> Stretches<'a> {
    fn of(lasting: &'a [Span]) -> Stretches<'a> {
        let mut spans: Vec<&Span> = lasting.iter().collect();
        spans.sort_by_integer(|span| span.in_to);
        let ends = lasting.iter().flat_map(|span| [span.in_to, span.out_from]);
        let mut moments: Vec<u64> = ends.collect();
        moments.sort_unstable();
        moments.dedup();
        let bottoms = Bottoms::of(&spans);
        let depth = Depths::new(2 * moments.len());
        Stretches { spans, moments, depth, bottoms }
    }

    fn place(&self, moment: u64) -> usize {
        2 * self.moments.partition_point(|other| *other < moment)
    }

    /// The places strictly inside a value's sure presence.
    fn places(&self, span: &Span) -> (usize, usize) {
        (self.place(span.in_to) + 1, self.place(span.out_from))
    }

    /// All puts and takes as nested pairs, or a stretch without a bottom.
    fn nest(mut self) -> Result<Vec<Placed>, Bottomless> {
        for span in &self.spans {
            let (from, to) = self.places(span);
            self.depth.add(from, to, 1);
        }
        let mut placed = Vec::with_capacity(2 * self.spans.len());
        // The stack of work: a stretch of places, or a take to be placed.
        let mut todo: Vec<Result<(usize, usize), Placed>> = Vec::new();
        self.split(0, 2 * self.moments.len(), &mut todo);
        while let Some(next) = todo.pop() {
            let (from, to) = match next {
                Ok(stretch) => stretch,
                Err(take) => {
                    placed.push(take);
                    continue;
                }
            };
            let (begin, end) = (self.moments[from / 2], self.moments[to / 2]);
            let values = |moment| self.spans.partition_point(|span| span.in_to < moment);
            let (low, high) = (values(begin), values(end));
            let Some(bottom) = self.bottoms.choose(low, high, begin, end) else {
                return Err(self.bottomless(begin, end));
            };
            let span = self.spans[bottom];
            placed.push((begin, span.put, true));
            if let Some(take) = span.take {
                todo.push(Err((end, take, false)));
            }
            let (first, last) = self.places(span);
            self.depth.add(first, last, -1);
            self.split(from, to, &mut todo);
        }
        Ok(placed)
    }

    fn bottomless(&self, from: u64, to: u64) -> Bottomless {
        let within = |span: &Span| from <= span.in_to && span.out_from <= to;
        let left = (0..)
            .zip(&self.spans)
            .filter(|(value, span)| !self.bottoms.gone[*value] && within(span));
        Bottomless { from, to, spans: left.map(|(_, span)| **span).collect() }
    }

    /// Pushes the stretches between two places, the first on top.
    fn split(&mut self, from: usize, to: usize, todo: &mut Vec<Result<(usize, usize), Placed>>) {
        let before = todo.len();
        let mut at = from;
        while at < to {
            let empty = self.depth.first_empty(at, to).unwrap_or(to);
            if at < empty {
                todo.push(Ok((at, empty)));
            }
            at = self.depth.first_taken(empty, to).unwrap_or(to);
        }
        todo[before..].reverse();
    }
}
