//! Heuristics that recognise fields which look like the result of a call, or like an error.
//!
//! Recorders choose their own field names. A verdict that ignores such a field may be wrong, so the
//! importers either use the field or warn about it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use clojure_reader::edn::Edn;

use super::edn::Form;

/// What a field seems to say about its call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Meaning {
    Result,
    Error,
}

/// The functions that take no value, and return what they find.
pub(super) const OBSERVING: [&str; 8] =
    ["get", "gets", "read", "dequeue", "pop", "delete-min", "drain", "receive"];

/// The functions that return nothing, whatever a record has as their output.
pub(super) const SILENT: [&str; 8] =
    ["put", "write", "append", "delete", "enqueue", "push", "insert", "transfer"];

/// The functions whose result says whether they succeeded.
pub(super) const ATTEMPTS: [&str; 7] =
    ["cas", "acquire", "acquire-read", "acquire-write", "lock", "release", "unlock"];

/// The functions of a set, whose result says whether an element was present.
pub(super) const ANSWERING: [&str; 3] = ["add", "remove", "contains"];

/// What the name of a field lets its value say.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Result,
    /// Any value but an empty one is an error.
    Error,
    /// `true` is an error, and a number may be a setting.
    Failure,
    /// `false` is an error.
    Success,
    /// Any value that is not known as a success is an error.
    Status,
    /// Some words and numbers are errors, and others may mean anything.
    Kind,
    /// The positions of a log's consumer have moved.
    Position,
}

pub(super) fn purpose(name: &str) -> Option<Purpose> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_lowercase());
    let name = if is_plain { Cow::from(name) } else { letters(name).into() };
    let purpose = match &*name {
        "result" | "results" | "res" | "ret" | "retval" | "returnvalue" | "returned" | "return"
        | "response" | "resp" | "reply" | "output" | "out" | "val" | "value" | "values"
        | "answer" | "got" | "read" | "readvalue" | "observed" | "data" | "item" | "swapped"
        | "applied" | "sum" | "balances" | "actual" | "actualvalue" | "observedvalue"
        | "returnedvalue" => Purpose::Result,
        "err" | "errno" | "errmsg" | "errcode" | "failure" => Purpose::Error,
        "timeout" | "timedout" | "fail" | "failed" | "aborted" | "cancelled" | "canceled"
        | "unknown" | "indeterminate" => Purpose::Failure,
        "ok" | "success" | "succeeded" | "committed" => Purpose::Success,
        "status" | "statuscode" | "httpstatus" | "code" | "outcome" | "state" => Purpose::Status,
        "type" => Purpose::Kind,
        "seektobeginning" | "rebalancelog" => Purpose::Position,
        other if other.ends_with("status") => Purpose::Status,
        other if other.contains("error") || other.contains("exception") => Purpose::Error,
        _ => return None,
    };
    Some(purpose)
}

/// A name in lower case, without the marks between its words.
pub(super) fn letters(name: &str) -> String {
    let letters = name.chars().filter(char::is_ascii_alphanumeric);
    letters.map(|letter| letter.to_ascii_lowercase()).collect()
}

/// Whether a field with this name can have a meaning.
pub(super) fn may_matter(name: &str) -> bool {
    purpose(name).is_some()
}

/// Whether a field of an event with this name can have a meaning, if only for a failed read.
pub(super) fn may_matter_in_event(name: &str) -> bool {
    let explanations =
        ["reason", "cause", "message", "msg", "text", "detail", "details", "description"];
    may_matter(name) || says_key_exists(name).is_some() || explanations.contains(&&*letters(name))
}

/// What `true` in a field with this name says about whether the key exists, if anything.
pub(super) fn says_key_exists(name: &str) -> Option<bool> {
    let name = letters(name);
    let ends_with = |words: &[&str]| words.iter().any(|word| name.ends_with(word));
    if ends_with(&["notfound", "notexists", "notpresent", "missing", "miss", "absent"]) {
        return Some(false);
    }
    ends_with(&["found", "exists", "hit", "present"]).then_some(true)
}

/// What a field seems to say, if anything.
pub(super) fn meaning(name: &str, value: &Form) -> Option<Meaning> {
    meaning_of(purpose(name)?, value)
}

/// What a field with `value` seems to say, if anything, given the `purpose` of its name.
pub(super) fn meaning_of(purpose: Purpose, value: &Form) -> Option<Meaning> {
    let is_error = match purpose {
        Purpose::Result => return (!is_empty(value)).then_some(Meaning::Result),
        Purpose::Error => is_set(value),
        Purpose::Position => false,
        Purpose::Failure => truth(value) == Some(true),
        Purpose::Success => truth(value) == Some(false),
        Purpose::Status => !is_empty(value) && !says_success(value),
        Purpose::Kind => matches!(value, Form::Integer(400..600)) || says_failure(value),
    };
    is_error.then_some(Meaning::Error)
}

/// Whether a value is nothing, an empty text or an empty collection.
pub(super) fn is_empty(value: &Form) -> bool {
    match value {
        Form::Nil => true,
        Form::String(text) => text.is_empty(),
        Form::Vector(items) | Form::List(items) => items.is_empty(),
        Form::Other(Edn::Set(items)) => items.is_empty(),
        Form::Other(Edn::Map(entries)) => entries.is_empty(),
        _ => false,
    }
}

/// Whether a value is what languages such as Go write for a field that was never set.
pub(super) fn is_zero(value: &Form) -> bool {
    is_empty(value) || matches!(value, Form::Integer(0) | Form::Boolean(false))
}

/// Whether the value of a field for errors says that there was one.
pub(super) fn is_set(value: &Form) -> bool {
    let denies = |word: String| ["nil", "null", "none", "noerror", "false"].contains(&&*word);
    // psql writes `f` for false, and access logs write `-` for nothing.
    let is_false =
        word(value).is_some_and(|word| denies(word) || ["f", "-"].contains(&&*value.name()));
    *value == Form::Boolean(true) || !(is_zero(value) || is_acknowledgement(value) || is_false)
}

fn word(value: &Form) -> Option<String> {
    matches!(value, Form::String(_) | Form::Keyword(_)).then(|| letters(&value.name()))
}

fn has_any(value: &Form, parts: &[&str]) -> bool {
    word(value).is_some_and(|word| parts.iter().any(|part| word.contains(part)))
}

/// Whether a value only says that the call was done.
pub(super) fn is_acknowledgement(value: &Form) -> bool {
    let words = ["ok", "done", "success", "stored", "ack"];
    *value == Form::Boolean(true) || word(value).is_some_and(|word| words.contains(&&*word))
}

/// Whether a function acquires a lock.
pub(super) fn is_acquire(function: &str) -> bool {
    function.starts_with("acquire") || function == "lock"
}

/// The value of a flag, in any of the usual ways to write one.
pub(super) fn truth(value: &Form) -> Option<bool> {
    match value {
        Form::Boolean(truth) => Some(*truth),
        Form::Integer(number @ (0 | 1)) => Some(*number == 1),
        Form::String(text) => match text.to_ascii_lowercase().as_str() {
            "true" | "t" | "yes" | "1" => Some(true),
            "false" | "f" | "no" | "0" => Some(false),
            _ => None,
        },
        _ => None,
    }
}

/// Whether a status says that its call is done. HTTP's 202 only says that it has begun, and 0 is a
/// success for some programs and a failure for others.
pub(super) fn says_success(status: &Form) -> bool {
    let words =
        ["succeeded", "successful", "completed", "committed", "true", "200", "201", "204", "200ok"];
    matches!(status, Form::Integer(200 | 201 | 204))
        || is_acknowledgement(status)
        || word(status).is_some_and(|word| words.contains(&&*word))
}

/// Whether a value is a word for a failure or a time-out.
pub(super) fn says_failure(value: &Form) -> bool {
    let parts = ["fail", "error", "timeout", "timedout", "unknown", "abort", "unavail", "deadline"];
    has_any(value, &parts)
        || word(value).is_some_and(|word| word == "info" || word.starts_with("err"))
}

/// Whether a status reports a failure, or a call that ended without a response.
pub(super) fn says_unknown_outcome(status: &Form) -> bool {
    let parts = ["cancel", "indeterminate", "exception", "connection", "unreachable", "brokenpipe"];
    says_failure(status)
        || matches!(status, Form::Integer(408 | 500..=504))
        || has_any(status, &parts)
        || word(status).is_some_and(|word| word == "eof" || word == "pending")
}

/// The words for a missing key, and those that may precede or follow them in a status.
const MISSING: [&str; 9] = [
    "notfound",
    "miss",
    "missing",
    "absent",
    "doesnotexist",
    "notexist",
    "enoent",
    "nonode",
    "redisnil",
];
const AROUND_MISSING: [&str; 10] =
    ["error", "err", "exception", "status", "404", "key", "cache", "item", "entry", "value"];

/// Whether a status or an error says that the key is missing, which is a result of a read. In
/// Jepsen, an error may be a list that begins with its kind.
pub(super) fn says_missing(error: &Form) -> bool {
    if let Form::Vector(parts) = error {
        return parts.first().is_some_and(says_missing);
    }
    let Some(word) = word(error) else { return false };
    let mut rest = word.as_str();
    while let Some(shorter) =
        AROUND_MISSING.iter().find_map(|part| rest.strip_prefix(part).or(rest.strip_suffix(part)))
    {
        rest = shorter;
    }
    MISSING.contains(&rest)
        || word == "keyerror"
        || has_any(error, &["nokey", "nosuchkey", "keynotfound", "keydoesnotexist"])
}

/// The most fields without a role that a message names. More are rather the keys of a map.
pub(super) const MOST_NAMED: usize = 30;

/// The note on the fields without a role that are not named.
pub(super) fn on_further_fields(count: usize) -> Option<String> {
    (count > 0).then(|| format!("Further fields without a role are ignored: {count}."))
}

/// The number of names up to which comparing all pairs is faster than a set.
const FEW_NAMES: usize = 16;

/// A name that occurs twice.
pub(super) fn repeated<'a>(names: &'a [Cow<'_, str>]) -> Option<&'a str> {
    let mut seen = BTreeSet::new();
    let is_repeated = |(index, name): &(usize, &'a Cow<'_, str>)| match names.len() {
        ..=FEW_NAMES => names[..*index].contains(name),
        _ => !seen.insert(&***name),
    };
    names.iter().enumerate().find(is_repeated).map(|(_, name)| &**name)
}
