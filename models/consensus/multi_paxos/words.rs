//! How counterexamples show the messages and states of Multi-Paxos.
//!
//! The names are those of Lamport's *Paxos Made Simple* (2001),
//! <https://lamport.azurewebsites.net/pubs/paxos-simple.pdf>. The value of a slot is a call, or a
//! no-op. Promises and proposals are maps from slots, which are numbered from 0.

use models_parts::words::map;
use seedbed::{Shown, show};

use crate::synod::Ballot;
use crate::voting::Proposed;
use crate::words;

use super::{Acceptor, Msg, MultiPaxos, Role, Value, Votes};

pub(super) fn value(value: Value) -> Shown {
    value.map_or(show!(NoOp), |call| Shown::debug(&call))
}

impl Proposed for Value {
    fn describe(&self, slot: u32) -> String {
        format!("{} for slot {slot}", value(*self))
    }
}

fn votes(votes: &Votes) -> Shown {
    map(votes.iter().map(|(slot, (ballot, voted))| (slot, words::vote(*ballot, &value(*voted)))))
}

pub(super) fn message(ballot: Ballot, msg: &Msg) -> Shown {
    let ballot = words::show_ballot(ballot);
    match msg {
        Msg::Prepare => show!(Prepare { ballot }),
        Msg::Promise(accepted) => show!(Promise { ballot, accepted: votes(accepted) }),
        Msg::Accept(slot, proposed) => show!(Accept { ballot, slot, value: value(*proposed) }),
        Msg::Accepted(slot) => show!(Accepted { ballot, slot }),
        Msg::Refused => show!(Nack { promised: ballot }),
    }
}

pub(super) fn acceptor(acceptor: &Acceptor) -> Shown {
    show!(Acceptor {
        promised: words::show_ballot(acceptor.promised),
        accepted: votes(&acceptor.votes)
    })
}

pub(super) fn server_state(server: &MultiPaxos) -> Shown {
    let with_role = |role: &str| show!(Server { role: Shown::from(role) });
    let shown = match &server.role {
        Role::Follower => with_role("follower"),
        Role::Preparing(promised_by, latest) => with_role("candidate")
            .field("promised_by", promised_by)
            .field_if(!latest.is_empty(), "highest_accepted", &votes(latest)),
        Role::Leader(proposals) => {
            let slots = proposals.iter().map(|(slot, (proposed, voters))| {
                let shown = show!(Slot { value: value(*proposed) })
                    .optional("accepted_by", voters.as_ref())
                    .field_if(voters.is_none(), "chosen", &true);
                (slot, shown)
            });
            with_role("leader").field("slots", &map(slots))
        }
    };
    shown.field("pending_calls", &server.open)
}
