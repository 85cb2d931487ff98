//! Export of histories to JSON Lines, seedbed's own format, and to Jepsen's EDN, so that other
//! checkers can check the same history.
//!
//! An exported history reads back as the same history, except for what the format can't express. An
//! unknown response is written as `nil`. JSON has no keywords, so they become strings. In EDN a
//! refused attempt (a compare-and-set, a lock) is written as `:fail`, as Jepsen does, and reads
//! back as a call that did not happen.

use std::collections::BTreeMap;
use std::io::{self, Write};

use seedbed_support::sorting::SortByInteger;

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, ExportedEvent, Kind};
use super::import::{Import, Keys};
use super::{Call, History, Mark, Sync, SyncKind, SystemEvent, json_lines, log_fields};

/// Writes a history in seedbed's own format, one event per line.
///
/// # Errors
/// Fails if writing to `out` fails.
pub fn to_json_lines<O: Import>(
    history: &History<O::Op, O::Ret>,
    out: &mut impl Write,
) -> io::Result<()> {
    events::<O>(history, None).iter().try_for_each(|event| json_lines::write(event, out))
}

/// Writes a history as EDN maps, one per line.
///
/// # Errors
/// Fails if writing to `out` fails.
pub fn to_jepsen_edn<O: Import>(
    history: &History<O::Op, O::Ret>,
    out: &mut impl Write,
) -> io::Result<()> {
    to_jepsen_edn_with_keys::<O>(history, None, out)
}

/// Writes a history as EDN maps. If the calls have keys, each value is a pair of the key and the
/// actual value, as in `jepsen.independent`.
///
/// # Errors
/// Fails if writing to `out` fails.
pub fn to_jepsen_edn_with_keys<O: Import>(
    history: &History<O::Op, O::Ret>,
    keys: Option<&Keys>,
    out: &mut impl Write,
) -> io::Result<()> {
    let is_timed = history.clock().is_some();
    events::<O>(history, keys).iter().try_for_each(|event| write_edn(event, is_timed, out))
}

/// All events, ordered by time. At the same time, invocations come before returns.
fn events<'a, O: Import>(
    history: &'a History<O::Op, O::Ret>,
    keys: Option<&Keys>,
) -> Vec<ExportedEvent<'a>> {
    let mut events = Vec::new();
    let event = |kind, time, call: &'a Call<O::Op, O::Ret>, mut encoded: EncodedCall| {
        let key = keys.and_then(|keys| Some(&keys.names[keys.of(call.invoked)? as usize]));
        if let (Some(key), None) = (key, &encoded.key) {
            encoded.value = Form::Vector(vec![key.clone(), encoded.value]);
        }
        event::<O>(kind, time, call, encoded)
    };
    // Each process's pending calls, by index: a map of calls would be compiled for each object.
    let mut unknown: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
    for (index, call) in history.calls().iter().enumerate() {
        if call.returned.is_none() && O::partial_results(&call.op).is_none() {
            unknown.entry(call.process).or_default().push(index);
        }
    }
    // A process that goes on has given up its call.
    for later in history.calls().iter().chain(history.failed()) {
        let Some(calls) = unknown.get_mut(&later.process) else { continue };
        for index in calls.extract_if(.., |index| history.calls()[*index].invoked < later.invoked) {
            let call = &history.calls()[index];
            events.push(event(Kind::Info, call.invoked, call, O::encoded(&call.op, None)));
        }
    }
    for call in history.calls() {
        events.push(event(Kind::Invoke, call.invoked, call, O::encoded(&call.op, None)));
        if call.returned.is_none()
            && let Some(results) = O::partial_results(&call.op)
        {
            events.push(event(Kind::Info, call.invoked, call, results));
        }
        let encoded = match &call.ret {
            Some(ret) => O::encoded(&call.op, Some(ret)),
            None => EncodedCall { value: Form::Nil, ..O::encoded(&call.op, None) },
        };
        events.extend(call.returned.map(|time| event(Kind::Ok, time, call, encoded)));
    }
    for call in history.failed() {
        events.push(event(Kind::Invoke, call.invoked, call, O::encoded(&call.op, None)));
        let encoded = O::partial_results(&call.op).unwrap_or_else(|| O::encoded(&call.op, None));
        let failed = |time| event(Kind::Fail, time, call, encoded);
        events.extend(call.returned.map(failed));
    }
    events.extend(history.marks().iter().map(system_event));
    events.sort_by_integer(ExportedEvent::place);
    events
}

fn event<'a, O: Import>(
    kind: Kind,
    time: u64,
    call: &'a Call<O::Op, O::Ret>,
    encoded: EncodedCall,
) -> ExportedEvent<'a> {
    ExportedEvent {
        time,
        process: Some(call.process),
        kind,
        encoded,
        session: Some(call.session).filter(|session| *session != call.process),
        node: call.node,
        sync: call.sync.as_deref(),
    }
}

fn system_event(mark: &Mark) -> ExportedEvent<'_> {
    let (function, value) = match &mark.what {
        SystemEvent::Quiescence => ("quiescence", Form::Nil),
        SystemEvent::Fault(what) => ("fault", Form::String(what.clone())),
    };
    let encoded = EncodedCall { function, key: None, value, refused: false };
    let (time, node) = (mark.time, mark.node);
    ExportedEvent {
        time,
        process: None,
        kind: Kind::Info,
        encoded,
        session: None,
        node,
        sync: None,
    }
}

/// Writes an event, with its time if that was measured.
fn write_edn(event: &ExportedEvent<'_>, is_timed: bool, out: &mut impl Write) -> io::Result<()> {
    let ExportedEvent { time, process, encoded, .. } = event;
    let restored = log_fields::restored(encoded);
    let (encoded, field) = restored.as_ref().map_or((encoded, ""), |(call, field)| (call, field));
    let process = process.map_or(":nemesis".to_owned(), |process| process.to_string());
    let kind = match event.kind {
        Kind::Ok if encoded.refused => "fail",
        Kind::Invoke => "invoke",
        Kind::Ok => "ok",
        Kind::Fail => "fail",
        Kind::Info => "info",
    };
    let function = emit_str(&Form::Keyword(encoded.function.to_owned()));
    write!(out, "{{:process {process}, :type :{kind}, :f {function}")?;
    if let Some(key) = &encoded.key {
        write!(out, ", :key {}", emit_str(key))?;
    }
    write!(out, ", :value {}{field}", emit_str(&encoded.value))?;
    if is_timed {
        write!(out, ", :time {time}")?;
    }
    if let Some(session) = event.session {
        write!(out, ", :session {session}")?;
    }
    if let Some(node) = event.node {
        write!(out, ", :node {node}")?;
    }
    if let Some(Sync { kind, object, grant }) = event.sync {
        let kind = match kind {
            SyncKind::Acquire => "acquire",
            SyncKind::Release => "release",
            SyncKind::Barrier => "barrier",
            SyncKind::Both => "both",
        };
        let object = emit_str(&Form::String(object.clone()));
        write!(out, ", :sync {{:kind :{kind}, :object {object}, :grant {grant}}}")?;
    }
    writeln!(out, "}}")
}
