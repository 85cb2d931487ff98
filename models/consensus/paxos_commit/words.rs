//! How counterexamples show the messages and states of Paxos Commit.
//!
//! The names are those of Gray and Lamport, *Consensus on Transaction Commit* (2006),
//! <https://arxiv.org/abs/cs/0408036>. Each participant has its own instance of Paxos, which
//! chooses `Prepared` or `Aborted`. So values are shown as maps from participants.

use models_parts::words::map;
use seedbed::protocol::NodeId;
use seedbed::{Shown, show};

use crate::commit::{Phase, show_decision};
use crate::synod::Ballot;
use crate::voting::Proposed;
use crate::words::{self, or_none};

use super::{Disk, Msg, PaxosCommit, Votes};

fn phase_of(is_prepared: bool) -> Phase {
    if is_prepared { Phase::Prepared } else { Phase::Aborted }
}

impl Proposed for bool {
    fn describe(&self, participant: u32) -> String {
        format!("{:?} for {}", phase_of(*self), NodeId(participant as u8))
    }
}

/// The values of phase 2. Their ballot is that of their message.
fn values(votes: &Votes) -> Shown {
    map(votes.iter().map(|(participant, (_, is_prepared))| (participant, phase_of(*is_prepared))))
}

fn accepted(votes: &Votes) -> Shown {
    let shown = |&(ballot, is_prepared)| words::vote(ballot, &phase_of(is_prepared));
    map(votes.iter().map(|(participant, vote)| (participant, shown(vote))))
}

pub(super) fn message(ballot: Ballot, msg: &Msg) -> Shown {
    let ballot = words::show_ballot(ballot);
    match msg {
        // These two are always sent with ballot 0.
        Msg::Begin => show!(Prepare),
        Msg::Decide(decision) => show_decision(*decision),
        Msg::Prepare => show!(Phase1a { ballot }),
        Msg::Promise(votes) => show!(Phase1b { ballot, accepted: accepted(votes) }),
        Msg::Accept(votes) => show!(Phase2a { ballot, values: values(votes) }),
        Msg::Accepted(votes) => show!(Phase2b { ballot, values: values(votes) }),
        Msg::Refused => show!(Nack { promised: ballot }),
    }
}

pub(super) fn disk(Disk { phase, promised, votes }: &Disk) -> Shown {
    show!(Disk { state: phase, promised: words::show_ballot(*promised), accepted: accepted(votes) })
}

pub(super) fn node_state(node: &PaxosCommit) -> Shown {
    let promises = node
        .promises
        .as_ref()
        .map(|promises| map(promises.iter().map(|(acceptor, votes)| (acceptor, accepted(votes)))));
    let accepted_by = node.accepted.iter().map(|((participant, is_prepared), acceptors)| {
        (show!("{:?} for {participant}", phase_of(*is_prepared)), acceptors)
    });
    show!(Node { pending_call: or_none(node.call) })
        .optional("phase_1b_from", promises)
        .field("phase_2b_from", &map(accepted_by))
}
