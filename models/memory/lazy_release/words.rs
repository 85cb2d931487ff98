//! How counterexamples show lazy release consistency.
//!
//! The names are those of TreadMarks. A vector clock lists the processors in order. Write notices
//! are grouped by their interval, which is named by its number and its processor. A diff maps each
//! variable that it contains to its value.

use models_parts::twin::show_words;
use models_parts::words::map;
use seedbed::{Shown, show};

use crate::release;
use crate::words::{pending, table};

use super::{IntervalId, Intervals, LazyRelease, Msg, Op, Page, Token};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Acquire(lock, clock) => show!(LockRequest { lock, clock }),
        Msg::Forward(lock, requester, clock) => show!(LockForward { lock, requester, clock }),
        Msg::Grant(lock, grant, clock, intervals) => {
            show!(LockGrant { lock, grant, clock, write_notices: write_notices(intervals) })
        }
        Msg::Fetch(page, intervals) => show!(DiffRequest { page, intervals }),
        Msg::Diffs(page, diffs) => {
            let diffs =
                diffs.iter().map(|(number, it)| (show!("interval {number}"), show_words(it)));
            show!(DiffReply { page, diffs: map(diffs) })
        }
    }
}

pub(super) fn op(op: &Op) -> Shown {
    release::show_op(&match *op {
        Op::Acquire(lock) => release::Op::Acquire(lock),
        Op::Release(lock) => release::Op::Release(lock),
        Op::Read(var) => release::Op::Read(var),
        Op::Write(var, data) => release::Op::Write(var, data),
    })
}

pub(super) fn state(node: &LazyRelease) -> Shown {
    let diffs = map(node.diffs.iter().map(|((page, number), diff)| {
        (show!("page {page} in interval {number}"), show_words(diff))
    }));
    let processor = show!(Processor {
        clock: node.clock,
        write_notices: write_notices(&node.intervals),
        diffs,
        pages: table(&node.pages, page),
        locks: table(&node.tokens, lock),
    });
    processor.optional("pending", node.waiting.map(|(call, it)| pending(call, &op(&it))))
}

pub(super) fn write_notices(intervals: &Intervals) -> Shown {
    map(intervals.iter().map(|(id, notices)| (interval(id), notices)))
}

fn interval((writer, number): &IntervalId) -> Shown {
    show!("interval {number} of {writer}")
}

fn page(page: &Page) -> Shown {
    let fetched = page.fetched.iter().map(|(id, diff)| (interval(id), show_words(diff)));
    let copy = page.words.show().optional("interval_without_diff", page.undiffed);
    copy.field("missing_diffs", &Vec::from_iter(page.missing.iter().map(interval)))
        .field("awaits_diffs_from", &page.awaits)
        .field("fetched_diffs", &map(fetched))
}

fn lock(token: &Token) -> Shown {
    let next = token.next.as_ref().map(|(requester, clock)| show!(Request { requester, clock }));
    show!(Lock { held: token.held, requested: token.requested, last_requester: token.last })
        .optional("token", token.here.map(|grants| show!(Token { grants })))
        .optional("successor", next)
}
