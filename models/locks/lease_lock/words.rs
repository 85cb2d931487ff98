//! How counterexamples show the messages and states of the lease lock.
//!
//! Every request and response names the call that it belongs to. The server and the store each show
//! the newest fencing token that they know. A client shows the tokens that it believes it holds, by
//! the calls that acquired them.

use seedbed::{Shown, show};

use super::{LeaseLock, Msg, Server, Store};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Ask(call) => show!(Acquire { call }),
        Msg::Grant(call, token) => show!(Grant { token, call }),
        Msg::Busy(call) => show!(Busy { call }),
        Msg::Release(token) => show!(Release { token }),
        Msg::Write(call, token) => show!(Write { token, call }),
        Msg::Written(call) => show!(Written { call }),
        Msg::Refused(call) => show!(Refused { call }),
    }
}

pub(super) fn state(state: &LeaseLock) -> Shown {
    match state {
        LeaseLock::Server(Server { issued, held }) => {
            show!(Server { newest_token: issued, live_lease: held })
        }
        LeaseLock::Store(Store { newest }) => show!(Store { newest_token: newest }),
        LeaseLock::Client(client) => {
            show!(Client { open_calls: client.open, held_tokens: client.believed })
        }
    }
}
