//! How counterexamples show home-based release consistency with a leased lock.
//!
//! The number of a grant is shown as what it is used for, a fencing token. The page is one counter,
//! which is shown as its `value`. The home keeps its whole state on disk, so its steps change only
//! the disk.

use models_parts::words::map;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::{Home, LeasedRelease, Msg, Op, Ret, Timer};

pub(super) fn message((call, msg): &(CallId, Msg)) -> Shown {
    match msg {
        Msg::Acquire => show!(Acquire { call }),
        Msg::Granted(fencing_token, value) => show!(Grant { call, fencing_token, value }),
        Msg::Release(fencing_token, value) => show!(Release { call, fencing_token, value }),
        Msg::Released(value) => show!(ReleaseAck { call, value }),
        Msg::Refused => show!(Refusal { call }),
    }
}

pub(super) fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Lease => show!("lease timer"),
        Timer::Resend => show!("retransmission timer"),
    }
}

pub(super) fn op(op: &Op) -> Shown {
    match op {
        Op::Acquire => show!(Acquire),
        Op::Release(value) => show!(Release { value }),
    }
}

pub(super) fn ret(ret: &Ret) -> Shown {
    match ret {
        Ret::Page(value) => show!(Acquired { value }),
        Ret::Released(value) => show!(Released { value }),
    }
}

pub(super) fn disk(home: &Home) -> Shown {
    let nodes = || (0..).map(NodeId);
    let released = nodes().zip(&home.released).filter(|(_, token)| **token > 0);
    let granted = nodes().zip(&home.served).filter_map(|(node, call)| Some((node, (*call)?)));
    show!(Disk {
        value: home.page,
        fencing_token: home.grants,
        holder: home.holder,
        last_released_token: map(released),
        last_granted_call: map(granted),
    })
}

pub(super) fn state(node: &LeasedRelease) -> Shown {
    show!(Node { fencing_token: node.grant }).optional("pending", node.open.as_ref().map(message))
}
