//! How counterexamples show replication with sentinels.
//!
//! A node is shown as a server, because it runs both a replica and a sentinel. A message from the
//! master that has no values is shown as a heartbeat. The fields that only a master or a candidate
//! uses are left out of the states of the other nodes.

use seedbed::{Shown, show};

use crate::words::{log, position, positions};

use super::{Copy, LOCK, Msg, Op, Replica, Timer};

pub fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Append(epoch, log_length, values, commit_index) if values.is_empty() => {
            show!(Heartbeat { epoch, log_length, commit_index })
        }
        Msg::Append(epoch, before, values, commit_index) => {
            show!(Append { epoch, first_index: before + 1, values, commit_index })
        }
        Msg::Fetch(epoch, has) => show!(ResyncRequest { epoch, has: position(has) }),
        Msg::Sync(epoch, common_prefix, values, commit_index) => {
            show!(Resync { epoch, common_prefix, values, commit_index })
        }
        Msg::Saved(epoch, log_length) => show!(Ack { epoch, log_length }),
        Msg::RequestVote(epoch) => show!(RequestVote { epoch }),
        Msg::Vote(epoch, has) => show!(Vote { epoch, has: position(has) }),
        Msg::Lead(epoch) => show!(Promote { epoch }),
        Msg::Deposed(new_epoch) => show!(Deposed { new_epoch }),
    }
}

pub fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Heartbeat => show!("heartbeat timer"),
        Timer::Silence => show!("election timeout"),
        Timer::Timeout(call) => show!("replication timeout" { call }),
    }
}

pub fn operation(op: &Op) -> Shown {
    match op {
        Op::WriteFirst(value) => show!(SetIfAbsent { lock: value / LOCK, value }),
        Op::Write(_) | Op::Read => Shown::debug(op),
    }
}

pub fn disk(copy: &Copy) -> Shown {
    persistent("Disk", copy)
}

pub fn state(state: &Replica) -> Shown {
    let Replica { copy, committed, master, votes, lead } = state;
    persistent("Server", copy)
        .field("commit_index", committed)
        .field("master", master)
        .field_if(!votes.is_empty(), "votes", &positions(votes))
        .field_if(lead.began != (0, 0), "promoted_with", &position(&lead.began))
        .field_if(!lead.saved.is_empty(), "acked_length", &lead.saved)
        .field_if(!lead.open.is_empty(), "open_writes", &lead.open)
}

fn persistent(name: &str, copy: &Copy) -> Shown {
    show!("{name}" {
        epoch: copy.epoch,
        is_master: copy.leads,
        log_epoch: copy.log_epoch,
        log: log(&copy.log),
    })
}
