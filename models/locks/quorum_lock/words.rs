//! How counterexamples show the messages and states of Redlock.
//!
//! A client's unique value is the id of its call, so messages and leases show that id as `value`.
//! `Acquire` stands for Redis's `SET` with `NX` and `PX`, and `Release` for the script that deletes
//! the key if it has the client's value.

use seedbed::{Shown, show};

use super::{Client, Msg, QuorumLock, Server};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Ask(value) => show!(Acquire { value }),
        Msg::Grant(value) => show!(Grant { value }),
        Msg::Busy(value) => show!(Busy { value }),
        Msg::Release(value) => show!(Release { value }),
    }
}

pub(super) fn state(state: &QuorumLock) -> Shown {
    match state {
        QuorumLock::Server(server) => {
            let lock = match server {
                Server::Free => show!(Free),
                Server::Leased(value, end) => show!(Leased { value }).optional("expires_at", *end),
                Server::Restarted => show!(UnavailableAfterRestart),
            };
            show!(Server { lock })
        }
        QuorumLock::Client(client) => {
            let lock = match client {
                Client::Idle => show!(NotHeld),
                Client::Asking { call, granted, busy } => {
                    show!(Requested { value: call, granted_by: granted, refused_by: busy })
                }
                Client::Holding(value) => show!(Held { value }),
            };
            show!(Client { lock })
        }
    }
}
