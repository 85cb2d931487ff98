//! How counterexamples show the requests and responses of services.
//!
//! A server sees a client's request as a call whose identifier encodes the client's node and a
//! number. That identifier is not the one of the client's own call, so it is shown by the client's
//! name.

use std::fmt::Debug;

use seedbed::Shown;
use seedbed::client::Unanswered;
use seedbed::protocol::{ProcessId, Subject};

use crate::parts::words::client_name;
pub(super) use crate::parts::words::request;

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

/// The response that a recipe returns, or the reason why it has none.
pub(super) fn response(response: &Result<impl Debug, Unanswered>) -> Shown {
    match response {
        Ok(response) => Shown::debug(response),
        Err(reason) => Shown::debug(reason),
    }
}
