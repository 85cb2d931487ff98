//! How counterexamples show eager release consistency.
//!
//! The names are Munin's: a page has a twin while it is in the delayed update queue, and an update
//! carries a diff. The first processor is also the manager of the locks and the barrier, so only
//! its state has the fields of a manager.

use models_parts::twin::{Twinned, show_words};
use seedbed::{Shown, show};

use crate::release;
use crate::words::{pending, table};

use super::{EagerRelease, Msg, Token};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Update(diff) => show!(Update { diff: show_words(diff) }),
        Msg::Updated => show!(UpdateAck),
        Msg::Acquire(lock) => show!(LockRequest { lock }),
        Msg::Grant(lock, grant) => show!(LockGrant { lock, grant }),
        Msg::Release(lock) => show!(LockRelease { lock }),
        Msg::Arrive => show!(BarrierArrival),
        Msg::Depart => show!(BarrierDeparture),
    }
}

pub(super) fn state(node: &EagerRelease) -> Shown {
    let delayed = node.delayed.iter().map(|page| show!("page {page}"));
    let processor = show!(Processor {
        pages: table(&node.pages, Twinned::show),
        delayed_update_queue: Vec::from_iter(delayed),
        awaited_acks: node.unacked,
        locks: table(&node.tokens, lock_entry),
    });
    processor
        .field_if(node.arrived > 0, "barrier_arrivals", &node.arrived)
        .optional("pending", node.open.map(|(call, op)| pending(call, &release::show_op(&op))))
}

fn lock_entry(token: &Token) -> Shown {
    let is_managed = token.grants > 0;
    show!(Lock { held_grant: token.held })
        .field_if(is_managed, "last_grant", &token.grants)
        .field_if(is_managed, "holder_and_waiters", &token.queue)
}
