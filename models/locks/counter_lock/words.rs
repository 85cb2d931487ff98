//! How counterexamples show the messages and states of the counter lock.
//!
//! The store and the clients have the same type of state. A client's fields are shown only while it
//! has an open call. The timestamp of a request is left out while it is 0, as it always is for a
//! client that reads no clock.

use seedbed::{Shown, show};

use super::{CounterLock, Msg};

/// A message without its call.
pub(super) fn message(msg: &Msg) -> Shown {
    let (name, timestamp) = match *msg {
        Msg::Take(timestamp) => (show!(IncrementIfFree), timestamp),
        Msg::Look(timestamp) => (show!(ReadCounter), timestamp),
        Msg::Free(timestamp) => (show!(IsFree), timestamp),
        Msg::Set(timestamp) => (show!(Increment), timestamp),
        Msg::Granted(token) => return show!(Granted { token }),
        Msg::Write(token) => return show!(WriteAndRelease { token }),
        Msg::Done(true) => return show!(Written),
        Msg::Done(false) => return show!(Refused),
    };
    name.field_if(timestamp > 0, "timestamp", &timestamp)
}

pub(super) fn state(node: &CounterLock) -> Shown {
    let CounterLock { counter, version, token, holder, written, open } = node;
    let shown = show!(Node { counter, version, token, holder, written_tokens: written });
    match open {
        None => shown,
        Some((call, None)) => shown.field("call", call).field("in_critical_section", &true),
        Some((call, Some(request))) => shown.field("call", call).field("awaits", &message(request)),
    }
}
