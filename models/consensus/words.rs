//! How counterexamples show ballots, votes and instances of the synod protocol.
//!
//! The names are those of Lamport's *Paxos Made Simple* (2001),
//! <https://lamport.azurewebsites.net/pubs/paxos-simple.pdf>. The owner of an instance passes the
//! function that shows its values.

use std::fmt::Debug;

use models_parts::words::map;
use seedbed::protocol::NodeId;
use seedbed::{Shown, show};

use super::synod::{Acceptor, Ballot, Msg, Synod, Vote};

/// A value without `Some`, or the word `none`.
pub(crate) fn or_none(value: Option<impl Debug>) -> Shown {
    value.map_or(show!("none"), |value| Shown::debug(&value))
}

/// A ballot. The lowest one belongs to no proposer.
pub(crate) fn show_ballot(ballot: Ballot) -> Shown {
    match ballot {
        Ballot { round: 0, proposer: NodeId(0) } => show!("0"),
        Ballot { round, proposer } => show!("round {round} of {proposer}"),
    }
}

/// An accepted proposal.
pub(crate) fn vote(accepted_in: Ballot, value: &dyn Debug) -> Shown {
    show!(Proposal { ballot: show_ballot(accepted_in), value })
}

fn last_vote<V>(last: Option<&Vote<V>>, show_value: fn(&V) -> Shown) -> Shown {
    or_none(last.map(|(ballot, value)| vote(*ballot, &show_value(value))))
}

/// A message of the synod protocol, with the slot of its instance if there is a log.
#[doc(hidden)]
pub fn message<V>(slot: Option<u16>, msg: &Msg<V>, show_value: fn(&V) -> Shown) -> Shown {
    let head = |name: &str, of: &Ballot| {
        Shown::from(name).optional("slot", slot).field("ballot", &show_ballot(*of))
    };
    match msg {
        Msg::Prepare(ballot) => head("Prepare", ballot),
        Msg::Prepared(ballot, last) => {
            head("Promise", ballot).field("accepted", &last_vote(last.as_ref(), show_value))
        }
        Msg::Accept(ballot, value) => head("Accept", ballot).field("value", &show_value(value)),
        Msg::Accepted(ballot) => head("Accepted", ballot),
        Msg::Decided(ballot, value) => head("Decided", ballot).field("value", &show_value(value)),
    }
}

/// An acceptor, as a struct with this name.
#[doc(hidden)]
pub fn acceptor<V>(name: &str, acceptor: &Acceptor<V>, show_value: fn(&V) -> Shown) -> Shown {
    Shown::from(name)
        .field("promised", &show_ballot(acceptor.ballot))
        .field("accepted", &last_vote(acceptor.accepted.as_ref(), show_value))
        .field_if(acceptor.decided, "decided", &true)
}

/// The acceptor and the proposer of an instance, as a struct with this name.
#[doc(hidden)]
pub fn show_instance<V>(name: &str, synod: &Synod<V>, show_value: fn(&V) -> Shown) -> Shown {
    let shown = acceptor(name, &synod.acceptor, show_value);
    let Some(proposer) = &synod.proposer else { return shown };
    let promises = map(proposer.prepares.iter().map(|(acceptor, last)| {
        let accepted = last_vote(last.as_ref(), show_value);
        (acceptor, show!(Promise { accepted }))
    }));
    shown.field("proposes", &show_value(&proposer.value)).field("promises", &promises).field_if(
        !proposer.accepts.is_empty(),
        "accepted_by",
        &proposer.accepts,
    )
}
