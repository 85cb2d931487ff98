//! Turns the events of a recorded history into calls on an object.

use std::cell::Cell;
use std::collections::BTreeMap;

use super::{
    Import, Keys, MOST_CALLS, NilReads, Reading, Recorded, initial_of_key, key_and_value,
    name_holders, names_holders,
};
use crate::edn::{Form, emit_str};
use crate::event::{Event, Kind, Process};
use crate::field_names;
use crate::files::Format;
use crate::not_found;
use crate::other_fields::is_late_value;
use crate::processes::suggests_client;
use crate::text::{Fault, faulty};
use crate::times::Times;
use crate::{Call, HistoryError, Recorder, SystemEvent};

/// Turns events into calls.
pub(super) struct Reader<'a, O: Import> {
    calls: Recorder<O::Op, O::Ret>,
    keys: Option<Keys>,
    pub times: Times,
    /// Whether a number that an acquire returns is a fencing token.
    pub has_tokens: bool,
    reading: &'a Reading,
    nil: NilReads,
    absent: Option<&'a Form>,
    unnumbered: &'a Unnumbered,
    /// The line of the last event.
    last: usize,
    /// For each function whose result was ignored, the first line with one.
    ignored: BTreeMap<String, usize>,
    /// For each function that acquires, the first line on which it returns a positive number, which
    /// counts as a grant.
    granted: BTreeMap<String, usize>,
    /// Why no model holds, if a key is missing and the object has no response for that.
    pub unclear_status: Option<String>,
}

impl<'a, O: Import> Reader<'a, O> {
    pub fn new(
        format: Format,
        keys: bool,
        reading: &'a Reading,
        absent: Option<&'a Form>,
        unnumbered: &'a Unnumbered,
    ) -> Self {
        let nil = reading.nil_reads.unwrap_or(match format {
            Format::JepsenLog | Format::JsonLines => NilReads::Value,
            Format::JepsenEdn => NilReads::Unknown,
        });
        let (calls, keys) = (Recorder::default(), keys.then(Keys::default));
        Reader {
            calls,
            keys,
            times: Times::default(),
            has_tokens: false,
            reading,
            nil,
            absent,
            unnumbered,
            last: 0,
            ignored: BTreeMap::new(),
            granted: BTreeMap::new(),
            unclear_status: None,
        }
    }

    /// Takes the key of an event, if each key is an instance of the object.
    fn take_key(&mut self, event: &mut Event) -> Result<(), String> {
        if !O::HAS_KEYS && event.key.is_some() && self.keys.is_none() {
            if !self.calls.is_empty() {
                return Err("other calls have no key, but this call has one".to_owned());
            }
            self.keys = Some(Keys { apart: true, ..Keys::default() });
        }
        self.keys.as_mut().map_or(Ok(()), |keys| keys.take(event))
    }

    /// The response that an event stands for, if it says that the key of its call is missing.
    fn response_of_miss(&mut self, event: &Event) -> Option<Event> {
        let Process::Client(process) = event.process else { return None };
        let mut response = not_found::response(event)?;
        let op = &self.calls.open(process).ok()?.op;
        // A `cas` that expects no value can't be refused for the lack of one.
        if matches!(O::encoded(op, None).value.items().as_deref(), Some([Form::Nil, _])) {
            return None;
        }
        if let Some(keys) = &self.keys {
            response.key = Some(keys.names[*keys.open.get(&process)? as usize].clone());
        }
        // A bank or a counter would take `nil` for an empty state, which the status does not claim.
        if let Ok(Some(ret)) = O::ret(op, &response, NilReads::Value)
            && O::encoded(op, Some(&ret)).value == response.value
        {
            return Some(response);
        }
        self.unclear_status.get_or_insert_with(|| not_found::without_response(event));
        None
    }

    pub fn take(&mut self, mut event: Event) -> Result<(), Fault> {
        let line = event.line;
        let fault = |reason| faulty(line, reason);
        self.last = line;
        self.times.take(&mut event);
        self.take_key(&mut event).map_err(fault)?;
        let mut nil = self.nil;
        if let Some(response) = self.response_of_miss(&event) {
            event = response;
            nil = NilReads::Value;
        }
        let Reader { calls, keys, reading, .. } = self;
        if event.kind == Kind::Ok && O::is_indefinite(&event) {
            event.kind = Kind::Info;
            event.value = Form::Nil;
        }
        if let Some(absent) = self.absent {
            as_nil(absent, &mut event).map_err(fault)?;
        }
        let reads_nil = reading.nil_reads.is_some() && NilReads::concerns(&event);
        let unknown = reads_nil && nil == NilReads::Unknown;
        if let Some(initial) = reading.initial.as_ref().filter(|_| reads_nil && !unknown)
            && event.kind == Kind::Ok
        {
            event.value = initial_of_key(initial, event.key.as_ref());
        }
        if let Process::Client(process) = event.process
            && let Some(op) = calls.open_operation(process)
        {
            if event.kind != Kind::Invoke {
                O::take_end(op, &event).map_err(fault)?;
            }
            if event.kind == Kind::Info {
                let has_pairs = keys.as_ref().is_some_and(|keys| !keys.apart);
                take_late_value::<O>(op, &event, has_pairs);
            } else if event.kind == Kind::Ok
                && says_more(&event.value)
                && !(self.has_tokens && matches!(event.value, Form::Integer(_)))
                && O::ignores_result(op, &event)
            {
                let is_grant = field_names::is_acquire(&event.function)
                    && matches!(event.value, Form::Integer(1..));
                let lines = if is_grant { &mut self.granted } else { &mut self.ignored };
                lines.entry(event.function.clone()).or_insert(event.line);
            }
        }
        record::<O>(calls, &event, nil, unknown, self.unnumbered)
            .map_err(|reason| fault(explained(reason, &event, is_draining::<O>(calls, &event))))?;
        if let (Some(keys), Process::Client(process), Kind::Invoke) =
            (keys, event.process, event.kind)
        {
            let invoked = calls.open(process).map_err(|error| fault(error.to_string()))?.invoked;
            keys.calls.push((invoked, keys.open[&process]));
        }
        Ok(())
    }

    /// Notes and warnings for the user.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        let ignored = self.ignored.iter().map(|(function, line)| {
            format!(
                "Warning: the `value` that a `{function}` returns is ignored, first on line \
                 {line}. If it means that the call did not take effect, give the event the type \
                 `fail` or `info`."
            )
        });
        let granted = self.granted.iter().map(|(function, line)| {
            format!(
                "Warning: the `value` that `{function}` returns is taken for a grant if it is a \
                 positive number, first on line {line}. If it means a refusal, record `false`. If \
                 it is the fencing token of a mutex, `--object fenced-mutex` checks it."
            )
        });
        self.times.note().into_iter().chain(ignored).chain(granted)
    }

    pub fn finish(self) -> Result<Recorded<O::Op, O::Ret>, Fault> {
        // A history in which every call failed is a history. A text without calls is not.
        if self.calls.is_empty() {
            return Err(faulty(self.last, "there are no calls, so there is nothing to judge"));
        }
        self.times.check()?;
        let mut history = self.calls.finish().map_err(|it| faulty(self.last, it.to_string()))?;
        O::check_encoding(history.calls())?;
        if names_holders::<O>(&mut history) {
            name_holders::<O>(&mut history, |call| call.process);
        }
        Ok(Recorded { history, keys: self.keys })
    }
}

/// Whether a returned value says more than that the call was done.
fn says_more(value: &Form) -> bool {
    !field_names::is_empty(value) && !field_names::is_acknowledgement(value)
}

/// Gives a write that was invoked without a value the one that its `info` has, unless that says
/// what went wrong.
fn take_late_value<O: Import>(op: &mut O::Op, event: &Event, has_pairs: bool) {
    let value = if has_pairs {
        key_and_value(event).map(|(_, value)| value)
    } else {
        Some(event.value.clone())
    };
    let Some(value) = value.filter(|value| is_late_value(&event.function, value)) else { return };
    let invoked = O::encoded(op, None);
    if (invoked.value == Form::Nil
        || event.function == "append" && field_names::is_empty(&invoked.value))
        && let Ok(written) = O::op(&Event { key: invoked.key, value, ..event.clone() })
    {
        *op = written;
    }
}

/// Puts nil in the place of the value that stands for none.
fn as_nil(absent: &Form, event: &mut Event) -> Result<(), String> {
    let values = match (event.function.as_str(), &mut event.value) {
        ("append", _) if matches!(absent, Form::String(text) if !text.is_empty()) => {
            return Err("with appends, `--initial` must be a map from keys to strings".to_owned());
        }
        ("append", _) => &mut [],
        ("cas", Form::Vector(pair) | Form::List(pair)) => &mut pair[..],
        (_, value) => std::slice::from_mut(value),
    };
    values.iter_mut().filter(|value| *value == absent).for_each(|value| *value = Form::Nil);
    Ok(())
}

const EXHAUSTING_DRAIN: &str = "a drain that logs its own dequeues and returns :exhausted is not \
    supported: leave out those dequeues, and let the drain return the list of their values";

/// Whether the process of an event has a pending drain.
fn is_draining<O: Import>(calls: &Recorder<O::Op, O::Ret>, event: &Event) -> bool {
    let Process::Client(process) = event.process else { return false };
    calls.open(process).is_ok_and(|call| O::encoded(&call.op, None).function == "drain")
}

/// The reason why an event is refused, unless it belongs to another kind of history.
fn explained(reason: String, event: &Event, is_draining: bool) -> String {
    match event.function.as_str() {
        "dequeue" if is_draining => EXHAUSTING_DRAIN.to_owned(),
        "drain" if event.value.name() == "exhausted" => EXHAUSTING_DRAIN.to_owned(),
        "txn" => {
            "this is a transaction: use `--object list-append` or `--object rw-register`".to_owned()
        }
        _ => reason,
    }
}

/// Records an event. If `unknown`, the response does not count.
fn record<O: Import>(
    calls: &mut Recorder<O::Op, O::Ret>,
    event: &Event,
    nil: NilReads,
    unknown: bool,
    unnumbered: &Unnumbered,
) -> Result<(), String> {
    let text = |error: HistoryError| error.to_string();
    if let Some(time) = event.labels.time {
        calls.clock(time).map_err(text)?;
    }
    let line = Some(event.line);
    let Process::Client(process) = event.process else {
        unnumbered.refuse_call(event, is_call::<O>)?;
        let what = match event.function.as_str() {
            "quiescence" => SystemEvent::Quiescence,
            _ => SystemEvent::Fault(said(event)),
        };
        calls.happens(what, event.labels.node, line);
        return Ok(());
    };
    let call = match event.kind {
        Kind::Invoke if calls.len() == MOST_CALLS => {
            return Err(format!("the history has more than {MOST_CALLS} calls"));
        }
        Kind::Invoke => calls.invoke(process, O::op(event)?, line).map_err(text)?,
        Kind::Ok => {
            let open: &Call<O::Op, O::Ret> = calls.open(process).map_err(text)?;
            let ret = O::ret(&open.op, event, nil)?.filter(|_| !unknown);
            let call = calls.returns(process, ret, line).map_err(text)?;
            call.ret.iter().for_each(|ret| O::complete(&mut call.op, ret));
            call
        }
        Kind::Fail => return calls.fails(process, line).map_err(text),
        Kind::Info => return calls.gives_up(process).map_err(text),
    };
    call.session = event.labels.session.unwrap_or(call.session);
    call.node = event.labels.node.or(call.node);
    if let Some(sync) = &event.labels.sync {
        call.sync = Some(Box::new(sync.clone()));
    }
    Ok(())
}

/// Whether an event looks like a call on the object, and not like a fault.
pub(super) fn is_call<O: Import>(event: &Event) -> bool {
    let is_op_of_key =
        |(key, value)| O::op(&Event { key: Some(key), value, ..event.clone() }).is_ok();
    matches!(event.function.as_str(), "read" | "txn")
        || O::op(event).is_ok()
        || key_and_value(event).is_some_and(is_op_of_key)
}

/// Remembers whether a reading failed at a call of a process without a number. It may succeed once
/// the clients are numbered.
#[doc(hidden)]
#[derive(Default)]
pub struct Unnumbered {
    has_called: Cell<bool>,
    /// Whether the history is read only once, so that its clients can't be numbered.
    is_stream: bool,
}

impl Unnumbered {
    pub(super) fn of_stream() -> Unnumbered {
        Unnumbered { is_stream: true, ..Unnumbered::default() }
    }

    /// Refuses a call of a process without a number, which would else be taken for a fault.
    pub fn refuse_call(&self, event: &Event, is_call: fn(&Event) -> bool) -> Result<(), String> {
        // Once the clients are numbered, only a nemesis is left to invoke other functions.
        let may_be_client =
            !self.is_stream && !self.has_called() && suggests_client(event, &is_call);
        if may_be_client || event.kind != Kind::Info && is_call(event) {
            self.has_called.set(true);
            let call = &event.function;
            return Err(format!("a process that makes calls, such as {call}, must be a number"));
        }
        Ok(())
    }

    /// Whether a call was refused.
    pub fn has_called(&self) -> bool {
        self.has_called.get()
    }
}

/// Describes an event of a process that makes no calls.
fn said(event: &Event) -> String {
    match &event.value {
        Form::Nil => event.function.clone(),
        value => format!("{} {}", event.function, emit_str(value)),
    }
}
