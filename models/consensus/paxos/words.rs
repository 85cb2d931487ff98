//! How counterexamples show the messages and states of single-decree Paxos.
//!
//! A server is a proposer, an acceptor and a learner at once, and its state has the fields of all
//! three. The value that it proposes is a client's write. That is shown with its call, which
//! identifies the client.

use seedbed::{Shown, show};

use crate::synod::Acceptor;
use crate::voting::Proposed;
use crate::words::{self, or_none};

use super::{Asked, Msg, Paxos, Proposal};

pub(super) fn proposal(Proposal { call, value, .. }: &Proposal) -> Shown {
    show!("{value} from {call}")
}

impl Proposed for Proposal {
    fn describe(&self, _: u32) -> String {
        format!("the value {}", proposal(self))
    }
}

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Put(call, retry, value) => {
            show!(Put { call, value }).field_if(*retry > 0, "retry", retry)
        }
        Msg::Get(call) => show!(Get { call }),
        Msg::PutOk(call) => show!(PutOk { call }),
        Msg::PutRefused(call) => show!(PutRefused { call }),
        Msg::GetOk(call, value) => show!(GetOk { call, value }),
        Msg::Synod(msg) => words::message(None, msg, proposal),
    }
}

pub(super) fn disk(acceptor: &Acceptor<Proposal>) -> Shown {
    words::acceptor("Acceptor", acceptor, proposal)
}

pub(super) fn node_state(node: &Paxos) -> Shown {
    let request = |Asked { call, op, before }| {
        show!(Request { call, op }).field_if(before > 0, "retries", &before)
    };
    match node {
        Paxos::Server(synod) => words::show_instance("Server", synod, proposal),
        Paxos::Client(pending) => show!(Client { pending: or_none(pending.map(request)) }),
    }
}
