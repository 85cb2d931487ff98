//! How counterexamples show Raft's messages, timers and states.
//!
//! The names are those of figure 2 in Ongaro and Ousterhout, *In Search of an Understandable
//! Consensus Algorithm*, <https://raft.github.io/raft.pdf>. A log is a map from indices, which
//! begin at 1, to entries. Fields that only an extension uses are left out while they are empty.

use std::fmt::Debug;

use models_parts::sessions::Sessions;
use models_parts::words::map;
use seedbed::protocol::NodeId;
use seedbed::{Shown, show};

use crate::words::or_none;

use super::log::{Entry, Log, Snapshot, Term};
use super::orders::set;
use super::{
    AppendEntries, AppendEntriesOk, AppendEntriesRejected, ChangeMembers, ClientRequest,
    Configuration, ConfigurationEntry, ElectionTimeout, Forward, HeartbeatTimer, InstallSnapshot,
    LeaderState, LogPosition, Machine, Msg, NoOp, OperatorTimer, Order, PreVote, PreVoteGranted,
    Raft, ReadIndex, ReadIndexOk, RequestVote, Role, StartElection, TimeoutNow, Timer,
    TransferLeadership, VoteGranted,
};

pub(super) fn message(
    term: Term,
    msg: &Msg<impl Debug, Sessions<impl Debug, impl Debug>>,
) -> Shown {
    match msg {
        PreVote(last_log) => show!(PreVote { term, last_log: position(*last_log) }),
        PreVoteGranted => show!(PreVoteGranted { term }),
        RequestVote(last_log, is_transfer) => {
            let request = show!(RequestVote { term, last_log: position(*last_log) });
            request.field_if(*is_transfer, "leadership_transfer", &true)
        }
        VoteGranted => show!(VoteGranted { term }),
        TimeoutNow => show!(TimeoutNow { term }),
        AppendEntries(prev_log, entries, leader_commit, heartbeat) => {
            let (prev_log, entries) =
                (position(*prev_log), Vec::from_iter(entries.iter().map(entry)));
            let request = show!(AppendEntries { term, prev_log, entries, leader_commit });
            request.field_if(*heartbeat > 0, "heartbeat", heartbeat)
        }
        InstallSnapshot(snapshot) => with_snapshot(show!(InstallSnapshot { term }), snapshot),
        AppendEntriesOk(match_index, heartbeat) => {
            show!(AppendEntriesOk { term, match_index }).optional("heartbeat", *heartbeat)
        }
        AppendEntriesRejected(retry_after_index) => {
            show!(AppendEntriesRejected { term, retry_after_index })
        }
        Forward(call, op) => show!(Forward { term, call, op }),
        ReadIndex(read) => show!(ReadIndex { term, read }),
        ReadIndexOk(read) => show!(ReadIndexOk { term, read }),
    }
}

pub(super) fn timer(timer: Timer) -> Shown {
    match timer {
        ElectionTimeout => show!("election timeout"),
        HeartbeatTimer => show!("heartbeat timer"),
        OperatorTimer(index) => show!("timer for operator command {}", index + 1),
    }
}

pub(super) fn server_state<O: Machine>(server: &Raft<O>) -> Shown {
    let with_role = |role: &str| show!(Server { role: Shown::from(role) });
    let shown = match &server.role {
        Role::Follower(leader) => with_role("follower").optional("leader", *leader),
        Role::PreCandidate(votes) => with_role("pre-candidate").field("pre_votes", votes),
        Role::Candidate(votes) => with_role("candidate").field("votes", votes),
        Role::Leader(leader) => with_leader_state(with_role("leader"), leader),
    };
    let shown = with_persistent_state(shown, &server.log)
        .field("commit_index", &server.commit_index)
        .field_if(server.heard_from_leader && !server.leads(), "heard_from_leader", &true);
    let pending = &server.pending_requests;
    with_state_machine(shown, &server.state_machine).field_if(
        !pending.is_empty(),
        "pending_requests",
        pending,
    )
}

fn with_leader_state(shown: Shown, leader: &LeaderState) -> Shown {
    let LeaderState { match_index, heartbeat, heartbeat_acks, pending_reads } = leader;
    shown
        .field("match_index", match_index)
        .field_if(*heartbeat > 0, "heartbeat", heartbeat)
        .field_if(!heartbeat_acks.is_empty(), "heartbeat_acks", heartbeat_acks)
        .field_if(!pending_reads.is_empty(), "read_index_acks", pending_reads)
}

/// Appends the fields of the persistent state.
pub(super) fn with_persistent_state(
    shown: Shown,
    log: &Log<impl Debug, Sessions<impl Debug, impl Debug>>,
) -> Shown {
    let snapshot = log.snapshot.as_ref().map(|snapshot| with_snapshot(show!(Snapshot), snapshot));
    shown
        .field("current_term", &log.term)
        .field("voted_for", &or_none(log.vote))
        .optional("snapshot", snapshot)
        .field("log", &indexed_entries(log))
}

fn with_snapshot(shown: Shown, snapshot: &Snapshot<Sessions<impl Debug, impl Debug>>) -> Shown {
    let shown = shown
        .field("last_included", &position(snapshot.end))
        .optional("configuration", snapshot.members.as_ref().map(configuration));
    with_state_machine(shown, &snapshot.state)
}

fn with_state_machine(shown: Shown, sessions: &Sessions<impl Debug, impl Debug>) -> Shown {
    sessions.add_fields(shown, |call| Shown::debug(&call))
}

/// The entries after the snapshot, by their indices.
pub(super) fn indexed_entries<State>(log: &Log<impl Debug, State>) -> Shown {
    map((log.start().length + 1..).zip(log.entries.iter().map(entry)))
}

/// What a log has at an index, as the object of a sentence.
pub(super) fn entry_at<State>(log: &Log<impl Debug, State>, index: usize) -> Shown {
    let offset = index.checked_sub(log.start().length + 1);
    match (offset.and_then(|offset| log.entries.get(offset)), log.end(index)) {
        (Some(found), _) => entry(found),
        (None, Some(last)) => show!("the last entry of its snapshot (term {})", last.term),
        (None, None) if index > log.length() => show!("no entry"),
        (None, None) => show!("an entry in its snapshot"),
    }
}

fn entry((term, command): &Entry<impl Debug>) -> Shown {
    match command {
        NoOp => show!(NoOp { term }),
        ClientRequest(call, op) => show!(Request { term, call, op }),
        ConfigurationEntry(members) => {
            show!(Configuration { term, members: configuration(members) })
        }
    }
}

pub(super) fn configuration(configuration: &Configuration) -> Shown {
    match &configuration.0[..] {
        [members] => Shown::debug(members),
        [old, new] => show!(Joint { old, new }),
        sets => Shown::debug(&sets),
    }
}

pub(super) fn position(LogPosition { term, length: index }: LogPosition) -> Shown {
    show!("{{ term: {term}, index: {index} }}")
}

pub(super) fn command(order: &Order) -> Shown {
    match *order {
        ChangeMembers(old, new) => show!(ChangeMembers { from: set(old), to: set(new) }),
        TransferLeadership(to) => show!(TransferLeadership { to: NodeId(to) }),
        StartElection => show!(StartElection),
    }
}
