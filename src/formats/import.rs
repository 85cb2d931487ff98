//! Import of recorded histories: turns a file into calls on an object.
//!
//! Jepsen's conventions apply. `:fail` means that the call did not take effect, so the call is
//! dropped. `:info` means that the call may take effect at any later time or never, so the call
//! stays pending. Events of processes that are not clients, such as `:nemesis`, are not calls. The
//! meaning of a read of `nil` depends on the format: see [`NilReads`].
//!
//! Every input yields either a history or an error with a file, a line and a reason.

mod reader;

use std::collections::BTreeMap;
use std::io::BufRead;
use std::path::Path;

use seedbed_histories::object::{ANYONE, AbstractOp, Object, advance};
use seedbed_support::sorting::SortByInteger;

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Kind, Labels, Process};
use super::files::{Files, Sink, events};
use super::processes::Processes;
use super::text::{Fault, faulty};
use super::watch::Watch;
use super::{Call, History, HistoryError};
use reader::{Reader, is_call};

pub use super::files::{Format, ImportError, standard_input};
#[doc(hidden)]
pub use reader::Unnumbered;

/// The interpretation of a completed read that returned `nil`.
///
/// By default, the result is unknown for registers in EDN, and is a value for registers in logs and
/// JSON and for all other objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NilReads {
    /// `nil` is a value: the register had not been written.
    Value,
    /// The result is unknown, so any response is legal. Knossos interprets register histories this
    /// way, and its published verdicts depend on that.
    Unknown,
}

impl NilReads {
    /// True if an event is a completed read of `nil`.
    fn concerns(event: &Event) -> bool {
        event.value == Form::Nil && ["read", "get"].contains(&event.function.as_str())
    }
}

/// Options for parsing a history. The default detects everything from the file.
#[doc(alias = "ImportOptions")]
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reading {
    /// The file format.
    pub format: Option<Format>,
    /// Whether each value is a pair of a key and the actual value, as in `jepsen.independent`.
    pub keys: Option<bool>,
    /// The interpretation of a completed read of `nil`, for any object. [`NilReads`] has the
    /// defaults.
    pub nil_reads: Option<NilReads>,
    /// The initial value, if it is known and not `nil`. Under [`NilReads::Value`], a read of `nil`
    /// returned this value.
    pub initial: Option<Form>,
}

/// An imported history, with the keys of its calls.
#[derive(Clone, Debug)]
pub struct Recorded<Op, Ret> {
    /// The history.
    pub history: History<Op, Ret>,
    /// The keys of the calls, if each value is paired with a key.
    pub keys: Option<Keys>,
}

/// The key of each call in a history of independent objects.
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
    /// The keys of calls whose operations name them, each with the time of its invocation. `None`
    /// if some call has no single key.
    #[doc(hidden)]
    pub fn of_calls(calls: &mut dyn Iterator<Item = (u64, Option<String>)>) -> Option<Keys> {
        let mut keys = Keys::default();
        for (invoked, key) in calls {
            let number = keys.number(&Form::String(key?));
            keys.calls.push((invoked, number));
        }
        keys.calls.sort_by_integer(|(invoked, _)| *invoked);
        Some(keys)
    }

    /// The number of a key, which is added if it is new.
    fn number(&mut self, key: &Form) -> u32 {
        let next = self.names.len() as u32;
        let number = *self.numbers.entry(emit_str(key)).or_insert(next);
        if number == next {
            self.names.push(key.clone());
        }
        number
    }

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
            (true, Some(key)) => (key.clone(), event.value.clone()),
            (true, None) if event.kind == Kind::Ok => return Ok(()),
            (true, None) => return Err("other calls have a key, but this call has none".to_owned()),
            (false, _) => key_and_value(event)
                .ok_or_else(|| format!("{} is not a pair [key value]", emit_str(&event.value)))?,
        };
        let number = self.number(&key);
        if event.kind == Kind::Invoke {
            self.open.insert(process, number);
        } else if self.open.get(&process).is_some_and(|open| *open != number) {
            return Err(format!("the response is for a different key than {}", emit_str(&key)));
        }
        event.key.get_or_insert(key);
        event.value = value;
        Ok(())
    }
}

/// The key within a value, and the rest. A compare-and-set may also be written `[key from to]`.
fn key_and_value(event: &Event) -> Option<(Form, Form)> {
    let (Form::Vector(parts) | Form::List(parts)) = &event.value else { return None };
    match &parts[..] {
        [key, value] => Some((key.clone(), value.clone())),
        [key, both @ ..] if both.len() == 2 && event.function == "cas" => {
            Some((key.clone(), Form::Vector(both.to_vec())))
        }
        _ => None,
    }
}

/// The initial value of a register. If there is one register for each key, a map has the value of
/// each. In JSON the keys of a map are texts, so `"1"` names the key 1, and `"x"` the key `:x`.
#[doc(hidden)]
pub fn initial_of_key(initial: &Form, key: Option<&Form>) -> Form {
    let Some((key, entries)) = key.zip(initial.entries()) else { return initial.clone() };
    let name = key.name();
    let entry = entries.into_iter().find(|(other, _)| other.name() == name);
    entry.map_or(Form::Nil, |(_, value)| value)
}

/// The history of one key, together with that key if the calls have keys.
pub type OfKey<Op, Ret> = (Option<Form>, History<Op, Ret>);

impl<Op: Clone, Ret: Clone> Recorded<Op, Ret> {
    /// Splits the history by key, in order of the keys' first appearance. A history without keys
    /// stays in one piece.
    ///
    /// Only a local model, such as linearizability, holds whenever it holds for each piece.
    /// Sequential and causal consistency don't: `Request` checks those for the keys together.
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
            let history = History::of_recorded(calls).with_failed_and_marks(failed, marks);
            let history = match self.history.clock() {
                Some(clock) => history.measured_as_part(clock),
                None => history,
            };
            Ok((Some(key), history))
        };
        calls.into_iter().zip(failed).zip(keys.names).map(part).collect()
    }
}

/// An object whose calls can be read from and written to history files.
///
/// `docs/histories/objects.md` shows a complete implementation.
#[doc(alias("parse", "codec"))]
pub trait Import: Object {
    /// Whether the key of an event names a part of one object. Otherwise each key is a separate
    /// instance of the object.
    const HAS_KEYS: bool = false;

    /// Decodes the operation that an event invokes.
    fn op(event: &Event) -> Result<Self::Op, String>;

    /// Decodes the response that an event gives to an operation; `None` if the response is unknown.
    fn ret(op: &Self::Op, event: &Event, nil: NilReads) -> Result<Option<Self::Ret>, String>;

    /// Whether [`Import::ret`] ignores the value of this response, although the value does not just
    /// repeat the invocation. The user then gets a warning. By default, every value is either used
    /// or rejected.
    fn ignores_result(_op: &Self::Op, _event: &Event) -> bool {
        false
    }

    /// Whether an `ok` event carries an error that leaves the outcome unknown, and so counts as an
    /// `info` event. By default, none does.
    fn is_indefinite(_event: &Event) -> bool {
        false
    }

    /// Copies into an operation the information that only its response reveals. A nondeterministic
    /// object needs this, for example a lock that chooses its fencing tokens.
    fn complete(_op: &mut Self::Op, _ret: &Self::Ret) {}

    /// Copies into an operation what the last event of its call says, whatever the outcome.
    #[doc(hidden)]
    fn take_end(_op: &mut Self::Op, _event: &Event) -> Result<(), String> {
        Ok(())
    }

    /// Encodes the results that [`Import::take_end`] has found for a call without a response.
    #[doc(hidden)]
    fn partial_results(_op: &Self::Op) -> Option<EncodedCall> {
        None
    }

    /// Refuses calls that only all calls together show to be encoded in an unsupported way.
    #[doc(hidden)]
    fn check_encoding(_calls: &[Call<Self::Op, Self::Ret>]) -> Result<(), Fault> {
        Ok(())
    }

    /// Whether some response of these calls could be wrong. The acknowledgement of a write can't.
    #[doc(hidden)]
    fn has_evidence(&self, calls: &[Call<Self::Op, Self::Ret>]) -> bool {
        self.could_be_wrong(calls)
    }

    /// The calls that take the object from its default initial state to the state that `--initial`
    /// names. Each call is given by its encoded invocation and the value of its response. By
    /// default, no other initial state is supported.
    fn leading_to(_state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        None
    }

    /// A note about these calls for the user, independent of the verdict.
    fn summary(_calls: &[Call<Self::Op, Self::Ret>]) -> Option<String> {
        None
    }

    /// The holder that an operation on a lock names, or [`ANYONE`]. By default, operations have no
    /// holder.
    fn holder(_op: &mut Self::Op) -> Option<&mut u32> {
        None
    }

    /// Encodes the invocation of an operation, or its response if `ret` is given.
    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall;

    /// Formats a call and its response in the notation of history files, such as `write 1`. A read
    /// or a removal shows the value that it returned; any other call that echoes its argument is
    /// shown as successful.
    fn in_words(&self, op: &Self::Op, ret: Option<&Self::Ret>) -> (String, Option<String>) {
        let partial = if ret.is_none() { Self::partial_results(op) } else { None };
        let call = partial.unwrap_or_else(|| Self::encoded(op, None));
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

/// An operation, and its response if that is known.
#[doc(hidden)]
pub type Answered<O> = (<O as Object>::Op, Option<<O as Object>::Ret>);

/// The calls that lead to an initial state, if it is one of this object.
#[doc(hidden)]
pub fn first_calls<O: Import>(object: &O, state: &Form) -> Option<Vec<Answered<O>>> {
    let mut states = vec![object.init()];
    let call = |(EncodedCall { function, key, value, .. }, returned)| {
        let (process, kind, labels) =
            (Process::Client(ANYONE - 1), Kind::Invoke, Labels::default());
        let event = Event { line: 0, process, kind, function: function.into(), key, value, labels };
        let mut op = O::op(&event).ok()?;
        let event = Event { kind: Kind::Ok, value: returned, ..event };
        let ret = O::ret(&op, &event, NilReads::Value).ok()?;
        ret.iter().for_each(|ret| O::complete(&mut op, ret));
        advance(object, &mut states, &op, ret.as_ref());
        (!states.is_empty()).then_some((op, ret))
    };
    O::leading_to(state)?.into_iter().map(call).collect()
}

/// Names the holder where a call on a lock names nobody.
#[doc(hidden)]
pub fn name_holders<O: Import>(
    history: &mut History<O::Op, O::Ret>,
    holder: fn(&Call<O::Op, O::Ret>) -> u32,
) {
    for call in history.calls_mut().into_iter().flatten() {
        let named = holder(call);
        if let Some(who) = O::holder(&mut call.op).filter(|who| **who == ANYONE) {
            *who = named;
        }
    }
}

/// Whether some call on a lock names its holder.
fn names_holders<O: Import>(history: &mut History<O::Op, O::Ret>) -> bool {
    let mut calls = history.calls_mut().into_iter().flatten();
    calls.any(|call| O::holder(&mut call.op).is_some_and(|who| *who != ANYONE))
}

/// The maximum number of calls in a history. More calls would need gigabytes of memory.
pub const MOST_CALLS: usize = 10_000_000;

/// Reads a history from a file. If no format is given, the format is detected.
pub fn read_file<O: Import>(
    file: &Path,
    format: Option<Format>,
) -> Result<History<O::Op, O::Ret>, ImportError> {
    let reading = Reading { format, keys: Some(false), ..Reading::default() };
    read_recorded::<O>(file, &reading).map(|recorded| recorded.history)
}

/// Reads a history and its keys from a file, or from the standard input if the file is `-`.
pub fn read_recorded<O: Import>(
    file: &Path,
    reading: &Reading,
) -> Result<Recorded<O::Op, O::Ret>, ImportError> {
    let files = Files::open(&[file.to_owned()], reading.format, None)?;
    read_files::<O>(&files, reading, None, &mut Vec::new())
}

/// Reads a history, and notes what its user should know. Where a value is `absent`, it is nil.
#[doc(hidden)]
pub fn read_files<O: Import>(
    files: &Files,
    reading: &Reading,
    absent: Option<&Form>,
    notes: &mut Vec<String>,
) -> Result<Recorded<O::Op, O::Ret>, ImportError> {
    let unnumbered = Unnumbered::default();
    let mut read = || read_numbered::<O>(files, reading, absent, &unnumbered, notes);
    match read() {
        Err(_) if unnumbered.has_called() => {
            files.number_clients(&is_call::<O>);
            read()
        }
        recorded => recorded,
    }
}

/// Reads a history whose clients all have numbers.
fn read_numbered<O: Import>(
    files: &Files,
    reading: &Reading,
    absent: Option<&Form>,
    unnumbered: &Unnumbered,
    notes: &mut Vec<String>,
) -> Result<Recorded<O::Op, O::Ret>, ImportError> {
    let keys =
        reading.keys.unwrap_or_else(|| files.may_have_pairs() && has_keys(files, O::HAS_KEYS));
    let new_reader = || {
        let mut reader = Reader::<O>::new(files.format(), keys, reading, absent, unnumbered);
        reader.has_tokens = files.has_tokens();
        reader
    };
    let mut reader = new_reader();
    let mut of_files = files.events(&mut |event| {
        let process = event.process;
        reader.take(event).map_err(|fault| files.with_name_of(process, fault))
    })?;
    if let Some(reason) = reader.times.reason_to_sort() {
        reader = new_reader();
        of_files = files.events_by_time(&mut |event| reader.take(event))?;
        of_files.push(reason);
    }
    notes.extend(of_files);
    notes.extend(files.notes_on_unread());
    notes.extend(reader.notes());
    files.note_unclear_status(reader.unclear_status.take());
    reader.finish().map_err(|fault| files.error(fault))
}

/// Whether the values of a history are those of `jepsen.independent`: every call has a pair, and
/// some pair has a key without a value, or with the two values of a compare-and-set. A history
/// without such a call means the same either way, unless its object needs keys.
fn has_keys(files: &Files, needs_keys: bool) -> bool {
    let mut sure = false;
    let mut look = |event: Event| {
        if event.process == Process::Other || !matches!(event.kind, Kind::Invoke | Kind::Ok) {
            return Some(());
        }
        let is_cas = event.function == "cas";
        let (_, value) = key_and_value(&event).filter(|_| event.key.is_none())?;
        if event.kind == Kind::Invoke {
            (!is_cas || value.items()?.len() == 2).then_some(())?;
            sure |= value == Form::Nil || is_cas || needs_keys;
        }
        Some(())
    };
    // Any error ends the reading.
    let all = files.events(&mut |event| look(event).ok_or_else(|| faulty(0, "no pair")));
    sure && all.is_ok()
}

/// Reads a history from text in a given format.
///
/// The text is read only once, so its clients must have numbers. A process with a name is refused
/// if it makes a call, unless it is a `nemesis`. [`read_file`] accepts names.
pub fn read<O: Import>(
    mut input: impl BufRead,
    format: Format,
) -> Result<History<O::Op, O::Ret>, Fault> {
    let reading = Reading::default();
    let unnumbered = Unnumbered::of_stream();
    let mut reader = Reader::<O>::new(format, false, &reading, None, &unnumbered);
    let sink: Sink<'_> = &mut |event| reader.take(event);
    let mut watch = Watch::default();
    watch.processes = Processes::of_stream(is_call::<O>);
    events(&mut input, (format, &mut watch), sink)?;
    watch.other_fields.check_pending().map_err(|(_, fault)| fault)?;
    reader.finish().map(|recorded| recorded.history)
}
