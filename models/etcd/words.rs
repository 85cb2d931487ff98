//! How counterexamples show requests and responses: with the names of etcd's API.
//!
//! A field is left out while it has its default value, and a range that is one key or one prefix is
//! shown as such. These texts have the syntax of `Debug` output, because states contain them.
//! Trace files store the texts of [`text`](super::text) instead, which must not change.

use std::fmt::Debug;

use models_parts::words::map;
use seedbed::{Shown, show};

use super::api::{
    self, Compare, CompareResult, CompareTarget, KeyRange, KeyValue, LeaseId, Range, Request,
    Response, Revision, SortOrder, SortTarget, Watch, WatchResponse,
};
use super::messages::{Error, Question, Reply, Waiting};

pub(super) fn show_question(question: &Question) -> Shown {
    match question {
        Question::Do(asked) => show_request(asked),
        Question::AwaitDeletion(key, revision) => {
            show!(Watch { key, after_revision: revision, until: show!(deletion) })
        }
        Question::AwaitEvent(asked) => show_watch(asked).field("until", &show!("first event")),
    }
}

pub(super) fn show_reply(reply: &Reply) -> Shown {
    match reply {
        Reply::Done(done) => show_answer(done),
        Reply::Deleted => show!(WatchEvent { kind: show!(Delete) }),
        Reply::Happened(seen) => show_events(show!(WatchEvents), seen),
    }
}

/// A response, or the error with which the store has rejected the request.
pub(super) fn show_answer(answer: &Result<Response, api::Error>) -> Shown {
    match answer {
        Ok(told) => show_response(told, None),
        Err(why) => error(why),
    }
}

pub(super) fn error(why: &dyn Debug) -> Shown {
    show!("Err({why:?})")
}

/// The result of a recipe's call, given how its value is shown.
pub(super) fn show_result<T>(result: &Result<T, Error>, value: fn(&T) -> Shown) -> Shown {
    match result {
        Ok(returned) => value(returned),
        Err(Error::Refused(why)) => error(why),
        Err(why) => error(why),
    }
}

/// The value of a call that returns nothing.
pub(super) fn done() -> Shown {
    show!(done)
}

pub(super) fn expiry_timer(lease: LeaseId) -> Shown {
    show!("expiry timer" { lease })
}

/// The pending watch of each client.
pub(super) fn show_watchers(waiting: &Waiting) -> Shown {
    map(waiting.iter().map(|(client, (_, asked))| (client, show_question(asked))))
}

pub(super) fn show_request(asked: &Request) -> Shown {
    match asked {
        Request::Range(asked) => show_range(asked),
        Request::Put(put) => show!(Put { key: put.key })
            .field_if(!put.value.is_empty(), "value", &put.value)
            .field_if(put.lease > 0, "lease", &put.lease)
            .field_if(put.prev_kv, "prev_kv", &true)
            .field_if(put.ignore_value, "ignore_value", &true)
            .field_if(put.ignore_lease, "ignore_lease", &true),
        Request::DeleteRange(delete) => {
            show_keys(show!(DeleteRange), &delete.keys).field_if(delete.prev_kv, "prev_kv", &true)
        }
        Request::Txn(txn) => show!(Txn)
            .optional("compare", unless_empty(&txn.compare, show_compare))
            .optional("success", unless_empty(&txn.success, show_request))
            .optional("failure", unless_empty(&txn.failure, show_request)),
        Request::Compact(revision) => show!(Compact { revision }),
        Request::LeaseGrant { id, ttl } => show!(LeaseGrant { id, ttl }),
        Request::LeaseRevoke(id) => show!(LeaseRevoke { id }),
        Request::LeaseKeepAlive(id) => show!(LeaseKeepAlive { id }),
        Request::LeaseTimeToLive(id) => show!(LeaseTimeToLive { id }),
        Request::Watch(asked) => show_watch(asked),
    }
}

fn unless_empty<T>(items: &[T], item: fn(&T) -> Shown) -> Option<Vec<Shown>> {
    (!items.is_empty()).then(|| items.iter().map(item).collect())
}

/// Appends a range of keys to the fields of `shown`.
fn show_keys(shown: Shown, keys: &KeyRange) -> Shown {
    if *keys == KeyRange::prefix(&*keys.key) {
        return shown.field("prefix", &keys.key);
    }
    shown.field("key", &keys.key).field_if(!keys.end.is_empty(), "range_end", &keys.end)
}

fn show_range(range: &Range) -> Shown {
    let target = match range.target {
        SortTarget::Key => "key",
        SortTarget::Version => "version",
        SortTarget::Create => "create_revision",
        SortTarget::Mod => "mod_revision",
        SortTarget::Value => "value",
    };
    let sort = match range.order {
        SortOrder::None => (range.target != SortTarget::Key).then(|| Shown::from(target)),
        SortOrder::Ascend => Some(show!("{target} ascending")),
        SortOrder::Descend => Some(show!("{target} descending")),
    };
    let unless_zero = |revision: Revision| (revision > 0).then_some(revision);
    show_keys(show!(Range), &range.keys)
        .optional("revision", unless_zero(range.revision))
        .optional("sort", sort)
        .field_if(range.limit > 0, "limit", &range.limit)
        .optional("min_mod_revision", unless_zero(range.min_mod_revision))
        .optional("max_mod_revision", unless_zero(range.max_mod_revision))
        .optional("min_create_revision", unless_zero(range.min_create_revision))
        .optional("max_create_revision", unless_zero(range.max_create_revision))
        .field_if(range.keys_only, "keys_only", &true)
        .field_if(range.count_only, "count_only", &true)
}

fn show_watch(watch: &Watch) -> Shown {
    let start = match watch.start_revision {
        0 => show!(now),
        revision => show!("{revision}"),
    };
    show_keys(show!(Watch), &watch.keys)
        .field("start_revision", &start)
        .field_if(watch.no_put, "no_put", &true)
        .field_if(watch.no_delete, "no_delete", &true)
        .field_if(watch.prev_kv, "prev_kv", &true)
}

/// A comparison, as in `create_revision of "lock/1" = 0`.
fn show_compare(compare: &Compare) -> Shown {
    let sign = match compare.result {
        CompareResult::Equal => "=",
        CompareResult::NotEqual => "!=",
        CompareResult::Greater => ">",
        CompareResult::Less => "<",
    };
    let (attribute, value): (&str, &dyn Debug) = match &compare.target {
        CompareTarget::Version(version) => ("version", version),
        CompareTarget::Create(revision) => ("create_revision", revision),
        CompareTarget::Mod(revision) => ("mod_revision", revision),
        CompareTarget::Lease(lease) => ("lease", lease),
        CompareTarget::Value(value) => ("value", value),
    };
    let KeyRange { key, end } = &compare.keys;
    show!("{attribute} of {key:?} {sign} {value:?}").field_if(!end.is_empty(), "range_end", end)
}

/// A response. Within a transaction, it has its revision only if that differs from `outer`.
fn show_response(told: &Response, outer: Option<Revision>) -> Shown {
    let header = |name: &str, revision: Revision| {
        Shown::from(name).field_if(Some(revision) != outer, "revision", &revision)
    };
    match told {
        Response::Range(range) => header("Range", range.revision)
            .field("kvs", &Vec::from_iter(range.kvs.iter().map(show_key_value)))
            .field_if(range.count != range.kvs.len(), "count", &range.count)
            .field_if(range.more, "more", &true),
        Response::Put(put) => header("Put", put.revision)
            .optional("prev_kv", put.prev_kv.as_ref().map(show_key_value)),
        Response::DeleteRange(delete) => header("DeleteRange", delete.revision)
            .field("deleted", &delete.deleted)
            .optional("prev_kvs", unless_empty(&delete.prev_kvs, show_key_value)),
        Response::Txn(txn) => {
            let inner = txn.responses.iter().map(|inner| show_response(inner, Some(txn.revision)));
            let shown = header("Txn", txn.revision).field("succeeded", &txn.succeeded);
            shown.field_if(!txn.responses.is_empty(), "responses", &Vec::from_iter(inner))
        }
        Response::Compact(revision) => header("Compact", *revision),
        Response::Lease(lease) => header("Lease", lease.revision)
            .field("id", &lease.id)
            .field("ttl", &lease.ttl)
            .field_if(!lease.keys.is_empty(), "keys", &lease.keys),
        Response::LeaseRevoke(revision) => header("LeaseRevoke", *revision),
        Response::Watch(seen) => show_events(show!(Watch), seen),
    }
}

/// Appends what a watch has seen to the fields of `shown`.
fn show_events(shown: Shown, seen: &WatchResponse) -> Shown {
    let events = seen.events.iter().map(|event| {
        let shown =
            show_attributes(Shown::debug(&event.kind).field("key", &event.kv.key), &event.kv);
        shown.optional("prev_kv", event.prev_kv.as_ref().map(show_key_value))
    });
    shown
        .field("revision", &seen.revision)
        .field("events", &Vec::from_iter(events))
        .field_if(seen.compact_revision.is_some(), "canceled", &true)
        .optional("compact_revision", seen.compact_revision)
}

pub(super) fn show_key_value(kv: &KeyValue) -> Shown {
    show_attributes(show!(KeyValue { key: kv.key }), kv)
}

/// Appends a key's value and metadata to the fields of `shown`. A deleted key has only the revision
/// of its deletion.
pub(super) fn show_attributes(shown: Shown, kv: &KeyValue) -> Shown {
    shown
        .field_if(!kv.value.is_empty(), "value", &kv.value)
        .field_if(kv.create_revision > 0, "create_revision", &kv.create_revision)
        .field("mod_revision", &kv.mod_revision)
        .field_if(kv.version > 1, "version", &kv.version)
        .field_if(kv.lease > 0, "lease", &kv.lease)
}
