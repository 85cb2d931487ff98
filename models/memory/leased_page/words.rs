//! How counterexamples show the leased page.
//!
//! A reply that grants a lease carries the page's value, which the processor may then read from its
//! cache until the lease expires. After a restart, the home itself holds the lease, so that an
//! earlier lease can expire.

use models_parts::sessions::SessionsOf;
use seedbed::judge::object::Register;
use seedbed::{Shown, show};

use crate::words::pending;

use super::{Data, LeasedPage, Msg, Timer};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Ask(call, op) => show!(Request { call, op }),
        Msg::Answer(call, result, page) => show!(Reply { call, result })
            .optional("lease", page.map(|value| show!(Lease { value }))),
    }
}

pub(super) fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Lease => show!("lease timer"),
        Timer::Resend => show!("retransmission timer"),
    }
}

pub(super) fn disk(page: &Option<SessionsOf<Register<Data>>>) -> Shown {
    match page {
        Some(sessions) => sessions.add_fields(show!(Page), |call| Shown::debug(&call)),
        None => show!("empty"),
    }
}

pub(super) fn state(node: &LeasedPage) -> Shown {
    match node {
        LeasedPage::Home(home) => {
            let queue = home.queue.iter().map(|(from, call, op)| show!(Request { from, call, op }));
            show!(Home { lease_holder: home.owner, queue: Vec::from_iter(queue) })
        }
        LeasedPage::Processor(processor) => {
            show!(Processor { cached: processor.copy, lease_timer_runs: processor.is_in_time })
                .optional("pending", processor.open.map(|(call, op)| pending(call, &op)))
        }
    }
}
