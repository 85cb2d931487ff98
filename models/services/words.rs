//! How counterexamples show the requests and responses of services.
//!
//! A server sees a client's request as a call whose identifier encodes the client's node and a
//! number. That identifier is not the one of the client's own call, so it is shown by the client's
//! name.

use std::fmt::Debug;

use seedbed::client::{Unanswered, node_of};
use seedbed::protocol::{CallId, ProcessId, Subject};
use seedbed::{Shown, show};

/// The process in the identifier of a request. It is shown as its client.
#[derive(Clone, Copy)]
pub(super) struct Requester(pub ProcessId);

impl Subject for Requester {
    fn number(self) -> u64 {
        self.0.number()
    }

    fn numbered(number: u64) -> Self {
        Requester(ProcessId::numbered(number))
    }

    fn show_number(number: u64) -> String {
        client_name(ProcessId::numbered(number))
    }
}

/// A client has further processes for its background task, and when its numbers run out.
fn client_name(process: ProcessId) -> String {
    let node = node_of(CallId { process, number: 0 });
    match process.0 == u16::from(node.0) {
        true => node.to_string(),
        false => format!("{node} in session {}", process.0),
    }
}

pub(crate) fn request(id: CallId) -> Shown {
    show!("request {} of {}", id.number, client_name(id.process))
}

/// The response that a recipe returns, or the reason why it has none.
pub(super) fn response(response: &Result<impl Debug, Unanswered>) -> Shown {
    match response {
        Ok(response) => Shown::debug(response),
        Err(reason) => Shown::debug(reason),
    }
}
