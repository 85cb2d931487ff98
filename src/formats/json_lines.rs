//! JSON Lines, seedbed's own history format: one object per event, with the fields of Jepsen's
//! events.
//!
//! An object may span several lines, and the objects may be enclosed in an array. That array may
//! be a field of one outer object, at any depth, if no other array there looks like one of calls,
//! and no call stands beside it. The output names the ignored fields, lists of objects first.
//! `docs/histories/formats.md` describes the fields.
//!
//! # Variations
//!
//! These rules also apply to Jepsen's EDN, where the format can express them.
//!
//! - A `process` such as `"0"` or `0.0` is a number. A number above 32 bits, such as a thread's id,
//!   counts as a name. The output shows numbers, and a note says which name each stands for.
//! - A read without a `value` takes its result from the field `result`, `ret` or `output`. A write
//!   that is invoked without a value takes the value of its `info` event. A returned `value` that
//!   the object does not use causes a warning.
//! - A `put`, an `append` or a `write` with a key is an error if it has no `value`, also if it is
//!   pending, but not if it has failed or is skipped. A `write` without a key then writes `nil`,
//!   with a warning. A call on an element of a set needs a `value` as a `put` does.
//! - A read or a `cas` of the type `fail` or `info` has found no key if a status, an error or its
//!   `value` says so, as `not-found` does. So has a read of the type `ok` with such a field and no
//!   value. No model holds if such a field only suggests a missing key, or if the status of such a
//!   failure is not understood. 404, the error `nil` and `"found":false` are such suggestions, but
//!   a field like `found` does not count beside a known failure, such as a timeout.
//! - The events of some processes are shown as faults: those of `nemesis`, and of a named process
//!   that has only faults, such as `kill` or `start-partition`. With a warning, so are those of a
//!   named process that has only `info` events that are no operations of the object.
//! - Each other field of a client's events is named once, except for errors and for Jepsen's
//!   `debug`, `sub-via`, `poll-ms` and `abort?`.
//! - A repeated field is an error. So is a field that looks like a misspelling of a missing
//!   `value`, `key` or `time`.
//! - Integers and fractions in a `value` keep all their digits.
//! - A `time` may have a fraction if one of the file's first 1,000 timestamps has one. It may be a
//!   date, such as `"2026-01-05T08:00:00.25Z"`, `"2026-01-05 09:00:00+01"` or an `#inst` of EDN.
//!   Durations are then in nanoseconds. A history with both dates and numbers is refused.
//! - In EDN, a `:node` may be a name that ends in a number.
//!
//! # Timestamps that run backwards
//!
//! A step back is *small* if it is at most 1,000 units and at most a tenth of the timestamp.
//!
//! - If the step is small, or at most the duration of a typical call, events are ordered by line,
//!   and no durations are measured.
//! - If it is larger, events are ordered by timestamp, and an event without one is an error. The
//!   same holds if several events are late in a file whose lines show no concurrent calls.
//! - If it is not small, and longer than the longest call, the history is refused.

use std::borrow::Cow;
use std::collections::btree_map::Entry;
use std::fmt;
use std::io::{self, BufRead, Write};

use clojure_reader::edn::Edn;
use seedbed_histories::value::is_integer;
use seedbed_support::markup::shortened;
use seedbed_support::spelling::closest;
use serde::de::{self, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value as Json;

use super::Sync;
use super::edn::{Form, emit_str};
use super::event::{Event, ExportedEvent, Kind, Labels};
use super::json_objects::{not_parsed, objects, restore_rounded};
use super::other_fields::{OtherField, Undefined};
use super::text::{Fault, faulty};
use super::watch::Watch;
use super::{field_names, fractions, jepsen_edn, long_integers};

/// One line of the file.
#[derive(Debug, Default, Serialize)]
pub(super) struct Line<V> {
    pub process: Option<V>,
    pub r#type: Option<Type>,
    pub f: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<V>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<V>,
    pub time: Option<V>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<V>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sync: Option<Sync>,
    #[serde(skip)]
    pub index: Option<V>,
    #[serde(skip)]
    pub is_final: Option<Form>,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Type {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// Parses JSON text and passes every event to `sink`, in order.
pub fn events(
    input: impl BufRead,
    mut sink: impl FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    watched(input, &mut Watch::default(), &mut sink)
}

/// Parses JSON text and passes every event to `sink`, in order. `watch` reads the times and checks
/// the events.
pub(super) fn watched(
    input: impl BufRead,
    watch: &mut Watch,
    sink: &mut dyn FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    objects(input, &mut |line, text| emit(line, text, watch, sink))
}

/// Passes the event with this text to `sink`.
fn emit(
    line: usize,
    text: &str,
    watch: &mut Watch,
    sink: &mut dyn FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let fields = serde_json::Deserializer::from_str(text).deserialize_map(Line::default());
    let (mut fields, other) = fields.map_err(|error| not_parsed(line, "event", &error))?;
    if let Some(AsEdn(time)) = &mut fields.time {
        restore_rounded(time, text);
    }
    emit_parsed(line, fields, other, watch, sink)
}

/// Passes the event with these fields to `sink`.
pub(super) fn emit_parsed(
    line: usize,
    fields: Line<AsEdn>,
    other: Undefined<'_>,
    watch: &mut Watch,
    sink: &mut dyn FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let Line { process, r#type, f, key, value, time, session, node, sync, index, .. } = fields;
    let missing = |name| faulty(line, lacks_field(name, &other.names));
    let fault = |reason| faulty(line, reason);
    let process = process.map(|AsEdn(process)| watch.processes.of_field(&process));
    let process = process.transpose().map_err(fault)?;
    let lacking = |name| missing(if process.is_some() { name } else { "process" });
    let kind = match r#type.ok_or_else(|| lacking("type"))? {
        Type::Invoke => Kind::Invoke,
        Type::Ok => Kind::Ok,
        Type::Fail => Kind::Fail,
        Type::Info => Kind::Info,
    };
    let value = value.map_or(Form::Nil, |value| value.0);
    let function = watch.function(f, kind, &value).ok_or_else(|| lacking("f"))?;
    let process = match process {
        None if function == "txn" => watch.processes.of_anonymous(kind).map_err(fault)?,
        process => process.ok_or_else(|| missing("process"))?,
    };
    let time = time.map(|time| watch.read(&time.0)).transpose().map_err(|why| faulty(line, why))?;
    let index = index.and_then(|index| jepsen_edn::number(line, "index", &index.0).ok());
    let node = node.and_then(|node| jepsen_edn::node(&node.0));
    let labels = Labels { time: watch.time(index, time), session, node, sync };
    let mut event =
        Event { line, process, kind, function, key: key.map(|key| key.0), value, labels };
    watch.check(&mut event, other)?;
    if let Some(quiescence) = watch.quiescence_before(&event, fields.is_final) {
        sink(quiescence)?;
    }
    sink(event)
}

/// Why an event is refused that lacks a field, and has some with other names.
fn lacks_field(name: &str, others: &[Cow<'_, str>]) -> String {
    let advice = if others.is_empty() {
        ""
    } else {
        ". An event needs `process`, `type` and `f`. If each line is a whole call, name its times \
         with `--fields call=NAME,return=NAME`"
    };
    format!("this is not a valid event: missing field `{name}`{advice}")
}

/// A text that is copied only if it has escapes.
#[derive(Deserialize)]
pub(super) struct Name<'a>(#[serde(borrow)] pub Cow<'a, str>);

/// Reads the object of one event. Of unknown fields only the names are kept, unless one looks like
/// a result or an error. A misspelling of a field that is absent is refused.
impl<'a> Visitor<'a> for Line<AsEdn> {
    type Value = (Self, Undefined<'a>);

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'a>>(mut self, mut map: M) -> Result<Self::Value, M::Error> {
        let mut other = Undefined::default();
        let mut names = Vec::with_capacity(8);
        while let Some(Name(name)) = map.next_key()? {
            names.push(name.clone());
            match &*name {
                "process" => self.process = map.next_value()?,
                "type" => self.r#type = map.next_value()?,
                "f" => self.f = map.next_value()?,
                "key" => self.key = map.next_value()?,
                "value" => self.value = Some(map.next_value()?),
                "time" => self.time = map.next_value()?,
                "session" => self.session = map.next_value()?,
                "node" => self.node = map.next_value()?,
                "sync" => self.sync = map.next_value()?,
                "index" => self.index = map.next_value()?,
                "final?" | "final" => self.is_final = Some(map.next_value::<AsEdn>()?.0),
                _ if field_names::may_matter_in_event(&name) => {
                    let AsEdn(value) = map.next_value()?;
                    other.fields.push(OtherField { name: name.to_string(), value });
                    other.names.push(name);
                }
                _ => {
                    map.next_value::<IgnoredAny>()?;
                    other.names.push(name);
                }
            }
        }
        if let Some(name) = field_names::repeated(&names) {
            return Err(repeated(name));
        }
        other.is_value_absent = self.value.is_none();
        let absent = [("value", &self.value), ("time", &self.time), ("key", &self.key)];
        for name in &other.names {
            let absent =
                absent.iter().filter(|(known, it)| it.is_none() && known.len() == name.len());
            if let Some(meant) = closest(name, absent.map(|(known, _)| *known)) {
                return Err(de::Error::custom(format!(
                    "unknown field `{name}`; did you mean `{meant}`?"
                )));
            }
        }
        Ok((self, other))
    }
}

pub(super) fn repeated<E: de::Error>(name: &str) -> E {
    E::custom(format!("the field `{}` is repeated", shortened(name, 60)))
}

/// A value of JSON as one of EDN. The names in an object are numbers or keywords.
#[derive(Debug)]
#[doc(hidden)]
pub struct AsEdn(pub Form);

impl Default for AsEdn {
    fn default() -> Self {
        AsEdn(Form::Nil)
    }
}

impl<'a> Deserialize<'a> for AsEdn {
    fn deserialize<D: Deserializer<'a>>(json: D) -> Result<Self, D::Error> {
        json.deserialize_any(AsEdn::default()).map(AsEdn)
    }
}

impl<'a> Visitor<'a> for AsEdn {
    type Value = Form;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Form, E> {
        Ok(Form::Nil)
    }

    fn visit_bool<E>(self, truth: bool) -> Result<Form, E> {
        Ok(Form::Boolean(truth))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Form, E> {
        Ok(Form::Integer(number))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Form, E> {
        let big = |_| Form::Other(Edn::symbol(number.to_string()));
        Ok(i64::try_from(number).map_or_else(big, Form::Integer))
    }

    /// Many writers of JSON can't tell 1 from 1.0.
    fn visit_f64<E>(self, number: f64) -> Result<Form, E> {
        let is_whole = number.fract() == 0.0 && number.abs() < i64::MAX as f64;
        Ok(if is_whole {
            Form::Integer(number as i64)
        } else {
            Form::Other(Edn::Double(number.into()))
        })
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Form, E> {
        let Some(digits) = long_integers::digits_in(text) else {
            return Ok(Form::String(text.to_owned()));
        };
        let symbol = |digits| Ok(Form::Other(Edn::symbol(digits)));
        match (fractions::beyond_doubles(digits), digits.parse::<f64>()) {
            (Some(exact), _) => {
                exact.parse().map_or_else(|_| symbol(exact), |it| self.visit_i64(it))
            }
            (None, Ok(number)) if number.is_finite() && !is_integer(digits) => {
                self.visit_f64(number)
            }
            (None, _) => symbol(digits.to_owned()),
        }
    }

    fn visit_seq<S: SeqAccess<'a>>(self, mut list: S) -> Result<Form, S::Error> {
        let mut values = Vec::new();
        while let Some(AsEdn(value)) = list.next_element()? {
            values.push(value);
        }
        Ok(Form::Vector(values))
    }

    fn visit_map<M: MapAccess<'a>>(self, mut map: M) -> Result<Form, M::Error> {
        let mut entries = std::collections::BTreeMap::new();
        while let Some((name, AsEdn(value))) = map.next_entry::<String, _>()? {
            match entries.entry(name.parse().map_or_else(|_| Edn::key(name), Edn::Int)) {
                Entry::Vacant(entry) => drop(entry.insert(value.into())),
                Entry::Occupied(entry) => {
                    return Err(repeated(&Form::from(entry.key().clone()).name()));
                }
            }
        }
        Ok(Form::Other(Edn::Map(entries)))
    }
}

/// Writes an event.
pub(super) fn write(event: &ExportedEvent<'_>, out: &mut impl Write) -> io::Result<()> {
    let line = Line {
        process: Some(event.process.map_or("nemesis".into(), Json::from)),
        r#type: Some(match event.kind {
            Kind::Invoke => Type::Invoke,
            Kind::Ok => Type::Ok,
            Kind::Fail => Type::Fail,
            Kind::Info => Type::Info,
        }),
        f: Some(event.encoded.function.to_owned()),
        key: event.encoded.key.as_ref().map(as_json).filter(|key| !key.is_null()),
        value: Some(as_json(&event.encoded.value)).filter(|value| !value.is_null()),
        time: Some(event.time.into()),
        session: event.session,
        node: event.node.map(Json::from),
        sync: event.sync.cloned(),
        index: None,
        is_final: None,
    };
    serde_json::to_writer(&mut *out, &line)?;
    writeln!(out)
}

/// Converts a value to JSON. What JSON can't express is written as EDN in a string.
pub(super) fn as_json(value: &Form) -> Json {
    match value {
        Form::Nil => Json::Null,
        Form::Boolean(truth) => Json::Bool(*truth),
        Form::String(text) => Json::String(text.clone()),
        Form::Integer(number) => Json::from(*number),
        Form::Vector(values) | Form::List(values) => values.iter().map(as_json).collect(),
        Form::Other(Edn::Double(number)) if number.is_finite() => Json::from(number.0),
        Form::Other(Edn::Map(_)) => {
            let entries = value.entries().into_iter().flatten();
            entries.map(|(name, value)| (name.name(), as_json(&value))).collect()
        }
        other => Json::String(emit_str(other)),
    }
}
