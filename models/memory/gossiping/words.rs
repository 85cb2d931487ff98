//! How counterexamples show gossiping replicas.
//!
//! A vector clock is a map from each replica to the number of its writes, without the entries that
//! are 0. The writes of an origin are numbered from 1, so a clock includes a write if its entry for
//! the origin is at least the write's `seq`. A write's `timestamp` is its Lamport time.

use models_parts::words::{by_node, map};
use seedbed::{Shown, show};

use crate::words::pending;

use super::{Msg, Op, Replica, Ret, Timer, Token, Write};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Writes(writes) => {
            show!(Update { writes: Vec::from_iter(writes.iter().map(show_write)) })
        }
        Msg::Has(known) => show!(Gossip { clock: by_node(known) }),
    }
}

pub(super) fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Gossip => show!("gossip timer"),
        Timer::Expire(place) => show!("expiry timer" { log_index: place + 1 }),
    }
}

pub(super) fn show_op(op: &Op) -> Shown {
    match op {
        Op::Read(var, token) => with_token(show!(Read { var }), token),
        Op::Write(var, value, token) => with_token(show!(Write { var, value }), token),
    }
}

/// The response to a write has no value, and neither has that to a read that misses.
pub(super) fn show_ret((value, token): &Ret) -> Shown {
    with_token(show!(Reply).optional("value", *value), token)
}

pub(super) fn disk(saved: &[Write]) -> Shown {
    show!(Disk { log: show_log(saved) })
}

pub(super) fn state(replica: &Replica) -> Shown {
    let blocked = replica.waiting.iter().map(|(call, it)| pending(*call, &show_op(it)));
    show!(Replica {
        clock: by_node(&replica.clock),
        log: show_log(&replica.log),
        buffered_writes: Vec::from_iter(replica.early.iter().map(show_write)),
        blocked_calls: Vec::from_iter(blocked),
    })
}

/// The value of a write or a variable, unless it was evicted or has expired.
pub(crate) fn value(data: Option<u32>) -> Shown {
    data.map_or_else(|| show!("dropped"), |data| show!("{data}"))
}

fn show_log(writes: &[Write]) -> Shown {
    map((1..).zip(writes.iter().map(show_write)))
}

fn show_write(Write { origin, number, after, var, data }: &Write) -> Shown {
    let (past, timestamp) = after;
    let shown = show!(Write { var, value: value(*data), origin, seq: number + 1, timestamp });
    shown.field_if(!past.is_empty(), "depends_on", &by_node(past))
}

/// Appends a session token, unless it is that of a new session.
fn with_token(shown: Shown, token: &Token) -> Shown {
    let (seen, time) = token;
    shown.field_if(
        *token != Token::default(),
        "token",
        &show!(Token { clock: by_node(seen), time }),
    )
}
