//! Abbreviated text forms of requests and responses, for trace files.
//!
//! A complete request has many fields, most of which are empty. So the requests that recipes use
//! have a short form, such as `get "lock/1"`. Different requests must have different texts, because
//! a trace file identifies a step by its text. A request without a short form is written in full.
//! Counterexamples show the texts of [`words`](super::words).

use std::fmt::{Debug, Formatter, Result};

use super::api::{Compare, CompareResult, CompareTarget, KeyValue, Put, Request, Response, Watch};
use super::client::{all, changes, delete, first_created, get, get_at, last_created};
use super::server::{Question, Reply};

impl Debug for Question {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Question::Do(asked) => request(f, asked),
            Question::AwaitDeletion(key, revision) => {
                write!(f, "await deletion of {key:?} after {revision}")
            }
            Question::AwaitEvent(watch) => {
                f.write_str("await ")?;
                request(f, &Request::Watch(watch.clone()))
            }
        }
    }
}

impl Debug for Reply {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Reply::Done(Ok(done)) => response(f, done, 0),
            Reply::Done(Err(error)) => write!(f, "{error:?}"),
            Reply::Deleted => f.write_str("deleted"),
            Reply::Happened(seen) => write!(f, "{seen:?}"),
        }
    }
}

fn request(f: &mut Formatter<'_>, asked: &Request) -> Result {
    match asked {
        Request::Range(range) => {
            let (key, max) = (&range.keys.key, range.max_create_revision);
            if *asked == get(key) {
                write!(f, "get {key:?}")
            } else if *asked == get_at(key, range.revision) {
                write!(f, "get {key:?} at {}", range.revision)
            } else if *asked == all(key) {
                write!(f, "all of {key:?}")
            } else if *asked == first_created(key) {
                write!(f, "first of {key:?}")
            } else if *asked == last_created(key, max) {
                write!(f, "last of {key:?} up to {max}")
            } else {
                write!(f, "{range:?}")
            }
        }
        Request::Watch(Watch { keys, start_revision, .. })
            if *asked == changes(&keys.key, *start_revision) =>
        {
            write!(f, "changes of {:?} from {start_revision}", keys.key)
        }
        Request::DeleteRange(keys) if *asked == delete(&keys.keys.key) => {
            write!(f, "delete {:?}", keys.keys.key)
        }
        Request::Put(put) if *put == plain(put) => {
            write!(f, "put {:?}", put.key)?;
            attributes(f, &put.value, put.lease)
        }
        Request::Txn(txn) => {
            let then = if txn.compare.is_empty() { "do " } else { " then " };
            list(f, "if ", &txn.compare, compare)?;
            list(f, then, &txn.success, request)?;
            list(f, " else ", &txn.failure, request)
        }
        _ => write!(f, "{asked:?}"),
    }
}

/// The put without its options.
fn plain(put: &Put) -> Put {
    Put { lease: put.lease, ..Put::new(&*put.key, &*put.value) }
}

fn attributes(f: &mut Formatter<'_>, value: &str, lease: u64) -> Result {
    if !value.is_empty() {
        write!(f, " = {value:?}")?;
    }
    if lease > 0 { write!(f, " lease {lease}") } else { Ok(()) }
}

fn list<T>(
    f: &mut Formatter<'_>,
    before: &str,
    items: &[T],
    mut item: impl FnMut(&mut Formatter<'_>, &T) -> Result,
) -> Result {
    for (n, it) in items.iter().enumerate() {
        f.write_str(if n == 0 { before } else { ", " })?;
        item(f, it)?;
    }
    Ok(())
}

fn compare(f: &mut Formatter<'_>, compare: &Compare) -> Result {
    let sign = match compare.result {
        CompareResult::Equal => "=",
        CompareResult::NotEqual => "!=",
        CompareResult::Greater => ">",
        CompareResult::Less => "<",
    };
    let key = &compare.keys.key;
    match &compare.target {
        _ if !compare.keys.end.is_empty() => write!(f, "{compare:?}"),
        CompareTarget::Create(revision) => write!(f, "created({key:?}) {sign} {revision}"),
        CompareTarget::Mod(revision) => write!(f, "written({key:?}) {sign} {revision}"),
        CompareTarget::Value(value) => write!(f, "value({key:?}) {sign} {value:?}"),
        _ => write!(f, "{compare:?}"),
    }
}

/// Writes a response. A nested response shows its revision only if that differs from `outer`.
fn response(f: &mut Formatter<'_>, told: &Response, outer: u64) -> Result {
    let revision = match told {
        Response::Range(range) => {
            f.write_str("[")?;
            list(f, "", &range.kvs, key_value)?;
            f.write_str("]")?;
            let left_out = range.count > range.kvs.len();
            if left_out {
                write!(f, " of {}", range.count)?;
            }
            if left_out != range.more {
                write!(f, " more: {}", range.more)?;
            }
            range.revision
        }
        Response::Put(put) if put.prev_kv.is_none() => {
            f.write_str("put")?;
            put.revision
        }
        Response::DeleteRange(delete) if delete.prev_kvs.is_empty() => {
            write!(f, "deleted {}", delete.deleted)?;
            delete.revision
        }
        Response::Txn(txn) => {
            write!(f, "{} at {}", if txn.succeeded { "yes" } else { "no" }, txn.revision)?;
            return list(f, ": ", &txn.responses, |f, inner| response(f, inner, txn.revision));
        }
        Response::Watch(seen) if seen.events.is_empty() && seen.compact_revision.is_none() => {
            f.write_str("no changes")?;
            seen.revision
        }
        Response::Watch(seen) if seen.events.iter().all(|event| event.prev_kv.is_none()) => {
            list(f, "", &seen.events, |f, event| {
                write!(f, "{:?} ", event.kind)?;
                key_value(f, &event.kv)
            })?;
            seen.revision
        }
        _ => return write!(f, "{told:?}"),
    };
    if revision == outer { Ok(()) } else { write!(f, " at {revision}") }
}

fn key_value(f: &mut Formatter<'_>, kv: &KeyValue) -> Result {
    write!(f, "{:?} created {}", kv.key, kv.create_revision)?;
    if kv.mod_revision != kv.create_revision {
        write!(f, " written {}", kv.mod_revision)?;
    }
    if kv.version != 1 {
        write!(f, " version {}", kv.version)?;
    }
    attributes(f, &kv.value, kv.lease)
}
