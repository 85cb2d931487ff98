//! How counterexamples show the messages and states of the session lock.
//!
//! A session is identified by the call that opened it. A renewal is called `KeepAlive`, as in etcd.
//! A client's state shows the session that it relies on apart from the session that it renews,
//! because several bugs make the two differ.

use seedbed::{Shown, show};

use super::{Client, Msg, Server, SessionLock};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Ask(session) => show!(Acquire { session }),
        Msg::Grant(session) => show!(Grant { session }),
        Msg::Renew(session) => show!(KeepAlive { session }),
        Msg::Wait(session) => show!(StillQueued { session }),
        Msg::Over(session) => show!(SessionEnded { session }),
        Msg::Release(session) => show!(Release { session }),
    }
}

pub(super) fn state(state: &SessionLock) -> Shown {
    match state {
        SessionLock::Server(Server { queue, live }) => {
            let queue = Vec::from_iter(queue.iter().map(|(session, _)| session));
            show!(Server { queue, live_sessions: live })
        }
        SessionLock::Client(Client { session, entered, renews }) => {
            let renewed_session = renews.map(|(session, _)| session);
            let renewal_tasks = renews.map_or(0, |(_, tasks)| tasks);
            show!(Client { session, hold_count: entered, renewed_session, renewal_tasks })
        }
    }
}
