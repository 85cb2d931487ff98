//! Import of recorded histories: it turns a file into calls on an object.
//!
//! Three rules hold for Jepsen's formats. `:fail` means that the call did not happen, so it is left
//! out. `:info` means that the call may take effect at any later time or never, so it stays
//! pending. Events of processes that are not clients, such as `:nemesis`, are not calls. The
//! meaning of a read of `nil` differs: see [`NilReads`].
//!
//! Any input gives either a history or an error with file, line and reason.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek, stdin};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use thiserror::Error;

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Kind, Process};
use super::text::{Fault, faulty, unreadable};
use super::{
    Call, History, HistoryError, Recorder, SystemEvent, jepsen_edn, jepsen_log, json_lines,
};
use crate::object::{ANYONE, AbstractOp, Object};

/// Why a file can't be read as a history.
#[derive(Debug, Error)]
#[error("{}: {reason}", place(file, *line))]
pub struct ImportError {
    /// The file.
    pub file: PathBuf,
    /// The line, from 1; 0 for the whole file.
    pub line: usize,
    /// What is wrong there.
    pub reason: String,
}

/// A file, with a line if it is known.
fn place(file: &Path, line: usize) -> String {
    match line {
        0 => file.display().to_string(),
        line => format!("{}:{line}", file.display()),
    }
}

/// The formats of recorded histories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Lines of a log: `INFO  jepsen.util - 0 :invoke :read nil`.
    JepsenLog,
    /// EDN maps: `{:process 0, :type :invoke, :f :read, :value nil}`.
    JepsenEdn,
    /// JSON objects, one per line: `{"process":0,"type":"invoke","f":"read"}`.
    JsonLines,
}

impl Format {
    /// All formats with their names.
    pub const ALL: [(&'static str, Format); 3] = [
        ("jepsen-log", Format::JepsenLog),
        ("jepsen-edn", Format::JepsenEdn),
        ("json-lines", Format::JsonLines),
    ];

    /// Detects the format from the first bytes that are not blank: `{"` begins an object in JSON,
    /// also in an array.
    pub fn detect(input: impl Read) -> io::Result<Format> {
        let (mut brace, mut vector) = (false, false);
        for byte in BufReader::new(input).bytes() {
            match byte? {
                b'"' if brace => return Ok(Format::JsonLines),
                byte if brace && !byte.is_ascii_whitespace() => return Ok(Format::JepsenEdn),
                b'{' => brace = true,
                b'[' if !vector => vector = true,
                b'[' | b'(' | b'#' | b';' => return Ok(Format::JepsenEdn),
                byte if byte.is_ascii_whitespace() || byte == b',' => (),
                _ => break,
            }
        }
        Ok(if brace || vector { Format::JepsenEdn } else { Format::JepsenLog })
    }
}

/// The meaning of a completed read of `nil`. For registers it is unknown in EDN, and a value in
/// logs and JSON. For other objects it is always a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NilReads {
    /// The register had no value.
    Value,
    /// The value is unknown, so any response is legal. Knossos reads histories of registers this
    /// way, and its published verdicts depend on it.
    Unknown,
}

impl NilReads {
    /// True if an event is a completed read of `nil`.
    fn concerns(event: &Event) -> bool {
        event.value == Form::Nil && ["read", "get"].contains(&event.function.as_str())
    }
}

/// How a history is read. The default detects what the file does not say.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reading {
    /// The format.
    pub format: Option<Format>,
    /// Whether each value is a pair of a key and the value itself, as `jepsen.independent` writes
    /// them.
    pub keys: Option<bool>,
    /// What a completed read of `nil` returned, for any object. By default see [`NilReads`].
    pub nil_reads: Option<NilReads>,
    /// The initial value, if it is known and not `nil`. With `nil_reads`, such a read returned it.
    pub initial: Option<Form>,
}

/// A history as it was recorded.
#[derive(Clone, Debug)]
pub struct Recorded<Op, Ret> {
    /// The history.
    pub history: History<Op, Ret>,
    /// The keys of its calls, if each value has one.
    pub keys: Option<Keys>,
}

/// For each call its key.
#[derive(Clone, Debug, Default)]
pub struct Keys {
    /// The keys, in order of appearance.
    pub names: Vec<Form>,
    numbers: BTreeMap<String, u32>,
    /// For each call the time of its invocation, which no two calls share, and its key.
    calls: Vec<(u64, u32)>,
    /// For each process the key of its pending call.
    open: BTreeMap<u32, u32>,
    /// Whether events have the key in its own field, and not in the value.
    apart: bool,
}

impl Keys {
    /// The key of the call that was invoked at this time.
    pub fn of(&self, invoked: u64) -> Option<u32> {
        let place = self.calls.binary_search_by_key(&invoked, |(invoked, _)| *invoked).ok()?;
        Some(self.calls[place].1)
    }

    /// Takes the key of an event, and moves it out of the value.
    fn take(&mut self, event: &mut Event) -> Result<(), String> {
        let (Process::Client(process), Kind::Invoke | Kind::Ok) = (event.process, event.kind)
        else {
            return Ok(());
        };
        let (key, value) = match (self.apart, &event.key) {
            (true, Some(key)) => (key, &event.value),
            (true, None) if event.kind == Kind::Ok => return Ok(()),
            (true, None) => return Err("other calls have a key, and this one has none".to_owned()),
            (false, _) => key_and_value(&event.value)
                .ok_or_else(|| format!("{} is no pair [key value]", emit_str(&event.value)))?,
        };
        let next = self.names.len() as u32;
        let number = *self.numbers.entry(emit_str(key)).or_insert(next);
        if number == next {
            self.names.push(key.clone());
        }
        if event.kind == Kind::Invoke {
            self.open.insert(process, number);
        } else if self.open.get(&process).is_some_and(|open| *open != number) {
            return Err(format!("a call on another key than {} returns", emit_str(key)));
        }
        let (key, value) = (key.clone(), value.clone());
        event.key.get_or_insert(key);
        event.value = value;
        Ok(())
    }
}

fn key_and_value(value: &Form) -> Option<(&Form, &Form)> {
    match value {
        Form::Vector(pair) | Form::List(pair) if pair.len() == 2 => Some((&pair[0], &pair[1])),
        _ => None,
    }
}

/// The history of one key, if calls have keys.
pub type OfKey<Op, Ret> = (Option<Form>, History<Op, Ret>);

impl<Op: Clone, Ret: Clone> Recorded<Op, Ret> {
    /// The history of each key, with the key, in order of appearance. Without keys there is one
    /// history.
    pub fn split(self) -> Result<Vec<OfKey<Op, Ret>>, HistoryError> {
        let Some(keys) = self.keys else { return Ok(vec![(None, self.history)]) };
        let of_key = |calls: &[Call<Op, Ret>]| {
            let mut parts = vec![Vec::new(); keys.names.len()];
            for call in calls {
                let key = keys.of(call.invoked).expect("every call has a key");
                parts[key as usize].push(call.clone());
            }
            parts
        };
        let (calls, failed) = (of_key(self.history.calls()), of_key(self.history.failed()));
        let part = |((calls, failed), key)| {
            let marks = self.history.marks().to_vec();
            let history = History::new(calls)?.with_failed_and_marks(failed, marks);
            let history = match self.history.clock() {
                Some(clock) => history.measured(clock.clone()),
                None => history,
            };
            Ok((Some(key), history))
        };
        calls.into_iter().zip(failed).zip(keys.names).map(part).collect()
    }
}

/// An object whose calls can be imported from a recorded history.
pub trait Import: Object {
    /// Whether the key of an event is a part of the object. Otherwise each key has an object of its
    /// own.
    const HAS_KEYS: bool = false;

    /// Decodes the operation that an event invokes.
    fn op(event: &Event) -> Result<Self::Op, String>;

    /// Decodes what an event returns to an operation; `None` if that is unknown.
    fn ret(op: &Self::Op, event: &Event, nil: NilReads) -> Result<Option<Self::Ret>, String>;

    /// Notes in an operation what only its response shows, if the object makes choices of its own.
    fn complete(_op: &mut Self::Op, _ret: &Self::Ret) {}

    /// The holder whom an operation on a lock names, or [`ANYONE`]. By default there is none.
    fn holder(_op: &mut Self::Op) -> Option<&mut u32> {
        None
    }

    /// Encodes a call, or its return with a response.
    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall;

    /// Says a call in the words of recorded histories, such as `write 1`, and its response. What is
    /// read or taken is the response; any other call that returns its own value was done.
    fn in_words(&self, op: &Self::Op, ret: Option<&Self::Ret>) -> (String, Option<String>) {
        let call = Self::encoded(op, None);
        let response = |ret| {
            let finds = self.abstract_op(op, Some(ret));
            let finds = matches!(finds, AbstractOp::Read(_) | AbstractOp::Take(_));
            let returned = Self::encoded(op, Some(ret));
            match returned.value {
                _ if returned.refused => "refused".to_owned(),
                found if finds || found != call.value => emit_str(&found),
                _ => "ok".to_owned(),
            }
        };
        (call.to_string(), ret.map(response))
    }
}

/// Names the holder where a call on a lock names nobody.
pub(crate) fn name_holders<O: Import>(
    history: &mut History<O::Op, O::Ret>,
    holder: fn(&Call<O::Op, O::Ret>) -> u32,
) {
    for call in history.calls.iter_mut().chain(&mut history.failed) {
        let named = holder(call);
        if let Some(who) = O::holder(&mut call.op).filter(|who| **who == ANYONE) {
            *who = named;
        }
    }
}

/// Whether some call on a lock names its holder.
fn names_holders<O: Import>(history: &mut History<O::Op, O::Ret>) -> bool {
    let mut calls = history.calls.iter_mut().chain(&mut history.failed);
    calls.any(|call| O::holder(&mut call.op).is_some_and(|who| *who != ANYONE))
}

/// The greatest number of calls in a history. More would need gigabytes of memory.
pub const MOST_CALLS: usize = 10_000_000;

/// The whole standard input. The first call waits for its end.
pub fn standard_input() -> io::Result<&'static [u8]> {
    static TEXT: OnceLock<Vec<u8>> = OnceLock::new();
    if let Some(text) = TEXT.get() {
        return Ok(text);
    }
    let mut text = Vec::new();
    stdin().lock().read_to_end(&mut text)?;
    Ok(TEXT.get_or_init(|| text))
}

/// A file, or a text that can be read only once.
enum Source {
    File(File),
    Text(Cursor<Cow<'static, [u8]>>),
}

impl Source {
    /// Opens a file; `-` is the standard input.
    fn open(file: &Path) -> io::Result<Source> {
        if file == Path::new("-") {
            return Ok(Source::Text(Cursor::new(standard_input()?.into())));
        }
        let mut opened = File::open(file)?;
        // A pipe can't be read again from the beginning.
        if opened.metadata()?.is_file() {
            return Ok(Source::File(opened));
        }
        let mut text = Vec::new();
        opened.read_to_end(&mut text)?;
        Ok(Source::Text(Cursor::new(text.into())))
    }

    /// Returns to the beginning.
    fn again(&mut self) -> io::Result<&mut Self> {
        match self {
            Source::File(file) => file.rewind()?,
            Source::Text(text) => text.set_position(0),
        }
        Ok(self)
    }
}

impl Read for Source {
    fn read(&mut self, room: &mut [u8]) -> io::Result<usize> {
        match self {
            Source::File(file) => file.read(room),
            Source::Text(text) => text.read(room),
        }
    }
}

/// Reads a file. Without a format, the format is detected.
pub fn read_file<O: Import>(
    file: &Path,
    format: Option<Format>,
) -> Result<History<O::Op, O::Ret>, ImportError> {
    let reading = Reading { format, keys: Some(false), ..Reading::default() };
    read_recorded::<O>(file, &reading).map(|recorded| recorded.history)
}

/// Reads a file, or the standard input if the file is `-`.
pub fn read_recorded<O: Import>(
    file: &Path,
    reading: &Reading,
) -> Result<Recorded<O::Op, O::Ret>, ImportError> {
    let error = |fault: Fault| ImportError {
        file: file.to_owned(),
        line: fault.line,
        reason: fault.reason,
    };
    let unreadable = |failed: io::Error| error(unreadable(0, &failed));
    let mut source = Source::open(file).map_err(unreadable)?;
    let format = match reading.format {
        Some(format) => format,
        None => Format::detect(&mut source).map_err(unreadable)?,
    };
    let keys = match reading.keys {
        Some(keys) => keys,
        None => has_keys(BufReader::new(source.again().map_err(unreadable)?), format),
    };
    let text = BufReader::with_capacity(1 << 16, source.again().map_err(unreadable)?);
    read_all::<O>(text, format, keys, reading).map_err(error)
}

/// Whether the values of a history are those of `jepsen.independent`: every call has a pair, and
/// some pair has a key without a value, or with the two values of a compare-and-set. A history
/// without such a call means the same either way.
fn has_keys(input: impl BufRead, format: Format) -> bool {
    let mut sure = false;
    let all = events(input, format, |event| {
        if event.process == Process::Other || !matches!(event.kind, Kind::Invoke | Kind::Ok) {
            return Ok(());
        }
        // Any error ends the reading.
        let pair = key_and_value(&event.value).ok_or_else(|| faulty(event.line, "no pair"))?;
        let two = key_and_value(pair.1).is_some();
        if event.function == "cas" && !two && event.kind == Kind::Invoke {
            return Err(faulty(event.line, "no pair"));
        }
        sure |= event.kind == Kind::Invoke && (*pair.1 == Form::Nil || event.function == "cas");
        Ok(())
    });
    sure && all.is_ok()
}

fn events(
    input: impl BufRead,
    format: Format,
    sink: impl FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    match format {
        Format::JepsenLog => jepsen_log::events(input, sink),
        Format::JepsenEdn => jepsen_edn::events(input, sink),
        Format::JsonLines => json_lines::events(input, sink),
    }
}

/// Reads a text.
pub fn read<O: Import>(
    input: impl BufRead,
    format: Format,
) -> Result<History<O::Op, O::Ret>, Fault> {
    read_all::<O>(input, format, false, &Reading::default()).map(|recorded| recorded.history)
}

fn read_all<O: Import>(
    input: impl BufRead,
    format: Format,
    keys: bool,
    reading: &Reading,
) -> Result<Recorded<O::Op, O::Ret>, Fault> {
    let mut calls = Recorder::default();
    let (mut last, mut clients, mut keys) = (0, false, keys.then(Keys::default));
    events(input, format, |mut event| {
        last = event.line;
        clients |= event.process != Process::Other;
        let fault = |reason| faulty(last, reason);
        if !O::HAS_KEYS && event.key.is_some() && keys.is_none() {
            if !calls.is_empty() {
                return Err(fault("other calls have no key, and this one has one".to_owned()));
            }
            keys = Some(Keys { apart: true, ..Keys::default() });
        }
        if let Some(keys) = &mut keys {
            keys.take(&mut event).map_err(fault)?;
        }
        let nil = reading.nil_reads.unwrap_or(match format {
            Format::JepsenLog | Format::JsonLines => NilReads::Value,
            Format::JepsenEdn => NilReads::Unknown,
        });
        let reads_nil = reading.nil_reads.is_some() && NilReads::concerns(&event);
        let unknown = reads_nil && nil == NilReads::Unknown;
        if let Some(initial) = reading.initial.as_ref().filter(|_| reads_nil && !unknown)
            && event.kind == Kind::Ok
        {
            event.value = initial.clone();
        }
        record::<O>(&mut calls, &event, nil, unknown).map_err(fault)?;
        if let (Some(keys), Process::Client(process), Kind::Invoke) =
            (&mut keys, event.process, event.kind)
        {
            let invoked = calls.open(process).map_err(|error| fault(error.to_string()))?.invoked;
            keys.calls.push((invoked, keys.open[&process]));
        }
        Ok(())
    })?;
    // A history in which every call failed is a history. A text without calls is not.
    match clients {
        true => {
            let mut history = calls.finish().map_err(|error| faulty(last, error.to_string()))?;
            if names_holders::<O>(&mut history) {
                name_holders::<O>(&mut history, |call| call.process);
            }
            Ok(Recorded { history, keys })
        }
        false => Err(faulty(last, "there are no calls, so there is nothing to judge")),
    }
}

/// Records an event. If `unknown`, the response does not count.
fn record<O: Import>(
    calls: &mut Recorder<O::Op, O::Ret>,
    event: &Event,
    nil: NilReads,
    unknown: bool,
) -> Result<(), String> {
    let text = |error: HistoryError| error.to_string();
    if let Some(time) = event.labels.time {
        calls.clock(time).map_err(text)?;
    }
    let line = Some(event.line);
    let Process::Client(process) = event.process else {
        if event.kind != Kind::Info && O::op(event).is_ok() {
            let call = &event.function;
            return Err(format!("a process that makes calls, such as {call}, has a number"));
        }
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

/// Describes an event of a process that makes no calls.
fn said(event: &Event) -> String {
    match &event.value {
        Form::Nil => event.function.clone(),
        value => format!("{} {}", event.function, emit_str(value)),
    }
}
