//! How counterexamples show a member's messages, timers, disk and state.
//!
//! The names are those of Raft and of etcd's ReadIndex. A log is a map from the index, which starts
//! at 1, to the entry. An entry has no term of its own: the whole log has the term of the leader
//! that sent it.

use models_parts::words::map;
use models_parts::words::request as show_request_id;
use seedbed::{Shown, show};

use crate::words::{expiry_timer, show_request};

use super::{Ask, Disk, Entry, Log, Member, Msg, ReadName, Timer};

pub(super) fn show_ask(ask: &Ask) -> Shown {
    let shown = show_request(&ask.request).field("served_by", &ask.member);
    shown.field_if(ask.serializable, "serializable", &true)
}

pub(super) fn show_message(msg: &Msg) -> Shown {
    match msg {
        Msg::Pass(id, asked) => {
            show!(Forward { id: show_request_id(*id), request: show_ask(asked) })
        }
        Msg::Propose(proposed) => show!(Propose { entry: show_entry(proposed) }),
        Msg::ReadIndex(name, lease) => {
            show!(ReadIndex { read_id: show_read_id(*name) }).optional("renews_lease", *lease)
        }
        Msg::Index(id, index) => show!(ReadIndexResponse { id: show_request_id(*id), index }),
        Msg::Campaign(term) => show!(RequestVote { term }),
        Msg::Vote(term, voters) => show!(Vote { term, log: show_log(voters) }),
        Msg::Append(log, leader_commit, read) => {
            show!(AppendEntries { term: log.term, log: show_entries(log), leader_commit })
                .optional("read_id", read.map(show_read_id))
        }
        Msg::Appended(term, match_index, read) => {
            show!(AppendEntriesResponse { term, match_index })
                .optional("read_id", read.map(show_read_id))
        }
    }
}

pub(super) fn show_timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Campaign => show!("election timeout"),
        Timer::Retry(id) => show!("retry timer for ReadIndex" { id: show_request_id(*id) }),
        Timer::Expire(lease) => expiry_timer(*lease),
    }
}

pub(super) fn show_disk(disk: &Disk) -> Shown {
    disk.store.show_fields(show!(Disk {
        current_term: disk.term,
        log_term: disk.log.term,
        log: show_entries(&disk.log),
        consistent_index: disk.applied,
    }))
}

pub(super) fn show_state(member: &Member) -> Shown {
    let pending = member.open.iter().map(|(id, open)| {
        let shown = show_request(&open.request).optional("read_index", open.index);
        (show_request_id(*id), shown.field_if(open.asked > 0, "attempts", &open.asked))
    });
    let votes = member.votes.iter().map(|(voter, voters)| (voter, show_log(voters)));
    let reads = member.reads.iter().map(|read| {
        show!(Read { read_id: show_read_id(read.name), from: read.from, acks: read.heard })
            .optional("renews_lease", read.renews)
    });
    show!(Member {
        applied_index: member.applied,
        pending: map(pending),
        votes: map(votes),
        match_index: member.saved,
        read_index_queue: Vec::from_iter(reads),
    })
}

fn show_log(log: &Log) -> Shown {
    show!(Log { term: log.term, entries: show_entries(log) })
}

fn show_entries(log: &Log) -> Shown {
    map((1..).zip(log.entries.iter().map(show_entry)))
}

fn show_entry(entry: &Entry) -> Shown {
    show_request(&entry.request).optional("for", entry.id.map(show_request_id))
}

fn show_read_id((id, attempt): ReadName) -> Shown {
    show!("attempt {attempt} of {}", show_request_id(id))
}
