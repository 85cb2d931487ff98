//! How counterexamples show the messages and states of the lock server and its clients.
//!
//! A request is identified by its call, and a grant by its number. The times in a client's state
//! are shown as the client has recorded them. They are left out while they are 0, as they always
//! are in a world without clocks.

use seedbed::{Shown, show};

use super::{LockServer, Msg, Server};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Ask(call) => show!(Acquire { call }),
        Msg::Grant(call, number, end) => {
            show!(Grant { number, call }).field_if(*end > 0, "expires_at", end)
        }
        Msg::Busy(call) => show!(Busy { call }),
        Msg::Release(call) => show!(Release { call }),
    }
}

pub(super) fn state(state: &LockServer) -> Shown {
    match state {
        LockServer::Server(Server { grants, held, answered }) => {
            show!(Server { grants, holder: held, seen_requests: answered })
        }
        LockServer::Client(client) => {
            let grant = client.granted.map(|grant| {
                show!(Grant { number: grant.number, call: grant.call })
                    .optional("valid_until", grant.end)
            });
            show!(Client { grant, open_call: client.open.map(|(call, _)| call) }).optional(
                "requested_at",
                client.open.map(|(_, time)| time).filter(|time| *time > 0),
            )
        }
    }
}
