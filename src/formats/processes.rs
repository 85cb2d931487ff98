//! Numbers for the clients that have a name instead, or no `process` at all.
//!
//! A process with a name is a client if one of its events [suggests that](suggests_client), and
//! otherwise a source of faults. Its number must differ from all numbers in the history. Both facts
//! need a *survey*: an extra pass over the history, made only after such an event has been found.

use std::collections::{BTreeMap, BTreeSet};

use clojure_reader::edn::Edn;
use seedbed_support::markup::shortened;

use super::edn::{Form, emit_str};
use super::event::{Event, Kind, Process};
use super::long_integers::is_long;

/// The greatest number of names in a note.
const NAMES_SHOWN: usize = 10;

/// The words with which the names of faults begin or end, as in `start-partition`.
const FAULTS: [&str; 14] = [
    "quiescence",
    "start",
    "stop",
    "kill",
    "crash",
    "restart",
    "pause",
    "resume",
    "partition",
    "isolate",
    "heal",
    "clock",
    "skew",
    "fault",
];

/// Whether a function is named like a fault.
pub(super) fn is_fault(function: &str) -> bool {
    let is_known = |word: &str| FAULTS.iter().any(|fault| fault.eq_ignore_ascii_case(word));
    function.split(['-', '_']).any(is_known)
}

/// Whether an event makes its process a client, unless that is named as a nemesis. Faults are
/// usually `info` events, so such an event must be a call on the object.
pub(super) fn suggests_client(event: &Event, is_call: &dyn Fn(&Event) -> bool) -> bool {
    !is_fault(&event.function) && (event.kind != Kind::Info || is_call(event))
}

pub(super) fn is_nemesis(name: &str) -> bool {
    name.contains("nemesis")
}

/// Decodes a process. A number above 32 bits, such as the id of a thread, counts as a name.
pub(super) fn decode(value: &Form) -> Result<Process, String> {
    let is_large = matches!(value, Form::Integer(number) if *number > u32::MAX.into());
    if is_large || is_long(value) { Ok(Process::Other) } else { decode_in_range(value) }
}

/// Decodes a process that is a number of 32 bits or a name.
pub(super) fn decode_in_range(value: &Form) -> Result<Process, String> {
    let number = match value {
        Form::Integer(number @ 0..=0xffff_ffff) => Some(*number as u32),
        Form::String(name) if name.is_empty() => {
            return Err("a process name can't be empty".to_owned());
        }
        Form::String(text) => text.parse().ok(),
        Form::Other(Edn::Double(number)) if f64::from(number.0 as u32) == number.0 => {
            Some(number.0 as u32)
        }
        Form::Other(Edn::Symbol(name)) if name.starts_with(char::is_alphabetic) => None,
        Form::Keyword(_) => None,
        _ => {
            let taken = "a process is a non-negative integer, or a name such as :nemesis";
            return Err(format!("{} is out of range: {taken}", emit_str(value)));
        }
    };
    Ok(number.map_or(Process::Other, Process::Client))
}

/// Says that the processes of a history are not its real clients, so they show no sessions.
#[derive(Clone, Debug)]
#[doc(hidden)]
#[non_exhaustive]
pub struct InventedClients {
    /// Why, in a clause.
    pub reason: String,
    /// Whether every call has an argument, which for a lock is its holder.
    pub have_arguments: bool,
    /// Whether calls of different real clients may have the same process.
    pub may_be_joined: bool,
}

/// The numbers of the clients that have names.
#[derive(Clone, Debug, Default)]
pub(super) struct Names(BTreeMap<String, u32>);

impl Names {
    /// Gives each name the number with which it ends if that is not taken, or else the lowest free
    /// number.
    pub fn numbered(names: BTreeSet<&str>, mut taken: BTreeSet<u32>) -> Names {
        let mut numbers = BTreeMap::new();
        let mut others = Vec::new();
        for name in names {
            let stem = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
            match name[stem.len()..].parse::<u16>().map(u32::from) {
                Ok(number) if taken.insert(number) => drop(numbers.insert(name.to_owned(), number)),
                _ => others.push(name.to_owned()),
            }
        }
        numbers.extend(others.into_iter().zip((0..).filter(|number| !taken.contains(number))));
        Names(numbers)
    }

    pub fn number(&self, name: &str) -> Option<u32> {
        self.0.get(name).copied()
    }

    pub fn name(&self, number: u32) -> Option<&str> {
        self.0.iter().find(|(_, own)| **own == number).map(|(name, _)| name.as_str())
    }

    /// A note with the names of these processes, or of all if none is given.
    pub fn note(&self, processes: &BTreeSet<u32>) -> Option<String> {
        let names = self.0.iter().map(|(name, number)| (number, name));
        let names = names.filter(|(number, _)| processes.is_empty() || processes.contains(number));
        let names = BTreeMap::from_iter(names);
        let most = NAMES_SHOWN.max(processes.len());
        let shown = names.iter().take(most);
        let shown = shown.map(|(number, name)| format!("{number} is {:?}", shortened(name, 60)));
        let shown = Vec::from_iter(shown).join(", ");
        let more = if names.len() > most { ", and so on" } else { "" };
        (!names.is_empty())
            .then(|| format!("Clients with names are numbered: process {shown}{more}."))
    }
}

/// Finds the process of each event of a history.
#[derive(Debug, Default)]
pub(super) struct Processes {
    names: Names,
    /// Whether names can get numbers. A stream can't be surveyed, because it is read only once.
    can_survey: bool,
    /// In a survey, every process gets a provisional number, and `taken` collects the real numbers.
    is_survey: bool,
    taken: BTreeSet<u32>,
    /// If the history is read only once, so that its clients can't be numbered: what tells a call.
    of_stream: Option<fn(&Event) -> bool>,
    /// The name of the last event's process, unless that has a number or is a nemesis.
    unnumbered: Option<String>,
    /// The warning for the first event that counts as a fault, although no name says so.
    doubtful_fault: Option<String>,
    has_clients: bool,
    /// The number of transactions without a process, and whether the last of them is pending.
    anonymous: u32,
    is_pending: bool,
}

const SOME_ANONYMOUS: &str = "some transactions have a `process` and others have none";

impl Processes {
    pub fn named(names: Names) -> Processes {
        Processes { names, can_survey: true, ..Processes::default() }
    }

    pub fn of_stream(is_call: fn(&Event) -> bool) -> Processes {
        Processes { of_stream: Some(is_call), ..Processes::default() }
    }

    pub fn survey() -> Processes {
        Processes { can_survey: true, is_survey: true, ..Processes::default() }
    }

    /// Ends a survey, in which the processes with these provisional numbers have made calls on
    /// the object, or have invoked other functions.
    pub fn into_names(self, callers: &BTreeSet<u32>, invokers: &BTreeSet<u32>) -> Names {
        let clients = self.names.0.iter().filter(|(name, number)| {
            callers.contains(number) || invokers.contains(number) && !is_nemesis(name)
        });
        Names::numbered(clients.map(|(name, _)| name.as_str()).collect(), self.taken)
    }

    /// The process that the field `process` of an event stands for.
    pub fn of_field(&mut self, field: &Form) -> Result<Process, String> {
        let process = if self.can_survey { decode(field) } else { decode_in_range(field) };
        let number = match process? {
            Process::Client(number) if self.is_survey => {
                self.taken.insert(number);
                Some(u32::MAX)
            }
            Process::Client(number) => Some(number),
            Process::Other if self.is_survey && field.name() != "nemesis" => {
                let next = self.names.0.len() as u32;
                Some(*self.names.0.entry(field.name()).or_insert(next))
            }
            Process::Other => self.names.number(&field.name()),
        };
        self.unnumbered = number.is_none().then(|| field.name()).filter(|name| !is_nemesis(name));
        self.has_clients |= number.is_some();
        if self.has_clients && self.anonymous > 0 {
            return Err(SOME_ANONYMOUS.to_owned());
        }
        Ok(number.map_or(Process::Other, Process::Client))
    }

    /// Refuses the last event of a stream if a survey would find that its named process is a
    /// client. Notes an event that is taken for a fault, but may be a call.
    pub fn check_named(&mut self, event: &Event) -> Result<(), String> {
        let Some(name) = self.unnumbered.take() else { return Ok(()) };
        let (name, function) = (shortened(&name, 60), &event.function);
        if self.of_stream.is_some_and(|is_call| suggests_client(event, &is_call)) {
            return Err(format!(
                "a process that makes calls, such as {function}, must be a number. If {name:?} \
                 only injects faults, name it `nemesis`"
            ));
        }
        if self.doubtful_fault.is_none() && !is_fault(function) {
            self.doubtful_fault = Some(format!(
                "Warning: the `{function}` of {name:?} is taken for a fault, first on line {}. If \
                 it is a call, record its invocation. Otherwise name the process `nemesis`.",
                event.line
            ));
        }
        Ok(())
    }

    /// The process of an event of a transaction that names none. Each transaction gets its own.
    pub fn of_anonymous(&mut self, kind: Kind) -> Result<Process, String> {
        if self.has_clients {
            return Err(SOME_ANONYMOUS.to_owned());
        }
        if self.is_pending && kind == Kind::Invoke {
            return Err("concurrent transactions need a `process`, which pairs their events".into());
        }
        self.anonymous += u32::from(!self.is_pending);
        self.is_pending = kind == Kind::Invoke;
        Ok(Process::Client(self.anonymous - 1))
    }

    /// Says so if transactions without a process have been given one.
    pub fn invented(&self) -> Option<InventedClients> {
        let reason = "the transactions have no `process`, so the history has no sessions".into();
        let invented = InventedClients { reason, have_arguments: true, may_be_joined: false };
        (self.anonymous > 0).then_some(invented)
    }

    /// What the user should know about transactions without a process, and about faults.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        let note = "The transactions have no `process`, so each is a session of its own.";
        let anonymous = (self.anonymous > 0).then(|| note.to_owned());
        anonymous.into_iter().chain(self.doubtful_fault.clone())
    }
}
