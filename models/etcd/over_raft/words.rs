//! How counterexamples show a member: by Raft's texts, with etcd's values abbreviated.
//!
//! Raft is generic, so it shows requests, responses and the store by their `Debug` output. That has
//! every field, and trace files store it, so it can't be shortened at its source. The fields that
//! have their default values are removed from Raft's text instead.

use models_parts::words::request;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use crate::words::show_watchers;

use super::{Log, Member};

/// The optional fields of requests and responses, with their default values. None of them is the
/// first field of its struct.
const DEFAULTS: [&str; 22] = [
    "end: \"\"",
    "revision: 0",
    "limit: 0",
    "order: None",
    "target: Key",
    "min_mod_revision: 0",
    "max_mod_revision: 0",
    "min_create_revision: 0",
    "max_create_revision: 0",
    "keys_only: false",
    "count_only: false",
    "more: false",
    "value: \"\"",
    "lease: 0",
    "prev_kv: false",
    "prev_kv: None",
    "prev_kvs: []",
    "ignore_value: false",
    "ignore_lease: false",
    "success: []",
    "failure: []",
    "responses: []",
];

pub(super) fn abbreviated(shown: &Shown) -> Shown {
    let without = |text: String, field: &&str| text.replace(&format!(", {field}"), "");
    Shown::from(with_clients(&DEFAULTS.iter().fold(shown.to_string(), without)))
}

/// Raft takes the identifier of a request for that of a call, and shows it as `p1#0`. A reader
/// would take that for the call of another client.
fn with_clients(text: &str) -> String {
    let request_id = |word: &str| {
        let (process, number) = word.strip_prefix('p')?.split_once('#')?;
        Some(CallId { process: ProcessId(process.parse().ok()?), number: number.parse().ok()? })
    };
    let is_separator = |letter: char| " ,:(){}".contains(letter);
    let mut named = String::new();
    for piece in text.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        match request_id(word) {
            Some(id) => named += &format!("{}{}", request(id), &piece[word.len()..]),
            None => named += piece,
        }
    }
    named
}

pub(super) fn show_state(member: &Member) -> Shown {
    let store = member.store();
    let raft = Log::show_state(&member.log).to_string();
    let raft = raft.replace(&format!("{store:?}"), &store.show_fields(show!(Store)).to_string());
    show!(Member {
        raft: abbreviated(&Shown::from(raft)),
        watchers: show_watchers(&member.waiting),
        timed_leases: member.timed,
    })
}
