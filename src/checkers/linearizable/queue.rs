//! Linearizability of FIFO queues with unique values, in O(n log n).
//!
//! Henzinger, Sezgin and Vafeiadis ("Aspect-Oriented Linearizability Proofs", CONCUR 2013) list the
//! possible violations: a value was never enqueued or is dequeued twice, two values overtake each
//! other, or a dequeue finds the queue empty while some value is definitely present. This algorithm
//! finds an order or one of these violations.
//!
//! Values are enqueued and dequeued in the same order. So x must come before y if x's put precedes
//! y's, or x's take precedes y's. The algorithm repeatedly chooses a value that no other has to
//! precede. If there is none, let x be the value whose put ends first, and y the one whose take
//! ends first. Since x can't be chosen, y's take precedes x's; since y can't be chosen, x's put
//! precedes y's. That is the contradiction. An empty response takes effect at the first time of its
//! call when nothing is definitely present. In the linearization, that response counts as a value
//! that is inserted and removed at that time.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seedbed_support::sorting::SortByInteger;

use super::certificate::{Certificate, Schedule};
use super::pools::{Cover, Pool, Span, covering_calls};
use crate::subject::numbered::PartHistory;

/// An element of the order: a value or an empty response.
struct Item {
    span: Span,
    empty: bool,
}

/// Decides if values are unique.
pub fn decide(history: &PartHistory<'_>) -> Option<Certificate> {
    let mut pool = match Pool::of(history)? {
        Ok(pool) => pool,
        Err(suspects) => return Some(Certificate::Contradiction(suspects)),
    };
    // The earlier a value's put ends, the more values it has to precede.
    pool.assign_pending(history, |span| span.in_to);
    let mut cover = Cover::default();
    pool.spans.iter().for_each(|span| cover.add(span.surely()));
    let mut items: Vec<Item> =
        pool.spans.iter().map(|span| Item { span: *span, empty: false }).collect();
    for &call in &pool.empties {
        let timed = &history.calls[call];
        let moment = cover.gap(timed.from);
        if moment > timed.to {
            let mut suspects = covering_calls(&pool.spans, timed.from, timed.to);
            suspects.push(call);
            return Some(pool.contradiction(suspects));
        }
        let [in_from, in_to, out_from, out_to] = [moment; 4];
        let span = Span { put: call, take: None, in_from, in_to, out_from, out_to };
        items.push(Item { span, empty: true });
    }
    Some(match line_up(&items) {
        Ok(line) => schedule(&items, &line),
        Err((x, y)) => {
            let pair = [x, y].into_iter().flat_map(|item| items[item].span.calls());
            pool.contradiction(pair.collect())
        }
    })
}

/// An order of the items, or two that overtake each other.
fn line_up(items: &[Item]) -> Result<Vec<usize>, (usize, usize)> {
    let sorted = |key: fn(&Span) -> u64| {
        let mut names: Vec<usize> = (0..items.len()).collect();
        names.sort_by_integer(|name| key(&items[*name].span));
        names.into_iter()
    };
    let mut puts = sorted(|span| span.in_from).peekable();
    let mut takes = sorted(|span| span.out_from).peekable();
    let mut puts_over = sorted(|span| span.in_to).peekable();
    let mut takes_over = sorted(|span| span.out_to).peekable();
    let (mut ready, mut gone) = (vec![0_u8; items.len()], vec![false; items.len()]);
    // Any choice is right. The value that was put in first gives the most natural order.
    let mut next = BinaryHeap::new();
    let mut line = Vec::with_capacity(items.len());
    while line.len() < items.len() {
        while puts_over.next_if(|name| gone[*name]).is_some() {}
        while takes_over.next_if(|name| gone[*name]).is_some() {}
        let (Some(&x), Some(&y)) = (puts_over.peek(), takes_over.peek()) else { break };
        let (put, take) = (items[x].span.in_to, items[y].span.out_to);
        let mut count = |name: usize| {
            ready[name] += 1;
            if ready[name] == 2 {
                next.push(Reverse((items[name].span.in_from, name)));
            }
        };
        while let Some(name) = puts.next_if(|name| items[*name].span.in_from <= put) {
            count(name);
        }
        while let Some(name) = takes.next_if(|name| items[*name].span.out_from <= take) {
            count(name);
        }
        let Some(Reverse((_, chosen))) = next.pop() else { return Err((x, y)) };
        gone[chosen] = true;
        line.push(chosen);
    }
    Ok(line)
}

/// Places puts and takes as early as possible, each in the order of the line.
fn schedule(items: &[Item], line: &[usize]) -> Certificate {
    let mut schedule = Schedule::default();
    let (mut put, mut take) = (0, 0);
    // At the time of an empty response, what precedes it in the line takes effect before what
    // follows.
    for &name in line {
        let Item { span, empty } = &items[name];
        put = put.max(span.in_from);
        take = take.max(put).max(span.out_from);
        if *empty {
            put = take;
        }
        schedule.place(put, 1, span.put);
        if let Some(call) = span.take {
            schedule.place(take, 1, call);
        }
    }
    schedule.order()
}
