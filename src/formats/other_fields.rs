//! Fields of events that no format defines, but that look like a result or an error.
//!
//! Only the fields of an `ok` event matter. A recorder may copy the fields of an invocation to its
//! response, so a field that has the same value in both says nothing about the outcome.

use std::borrow::Cow;
use std::collections::BTreeMap;

use seedbed_support::markup::shortened;
use seedbed_support::sorting::CompactSort;

use super::edn::Form;
use super::event::{Event, Kind, Process};
use super::field_names::{self, ANSWERING, ATTEMPTS, Meaning, OBSERVING};
use super::log_fields;
use super::not_found::{self, Lookup};
use super::operations::Values;
use super::text::{Fault, faulty};
use super::unread_fields::UnreadFields;

/// A field whose name [may matter](field_names::may_matter_in_event).
#[derive(Debug, PartialEq)]
pub(super) struct OtherField {
    pub name: String,
    pub value: Form,
}

/// The fields of one event that no format defines.
#[derive(Default)]
pub(super) struct Undefined<'a> {
    /// The names of all undefined fields.
    pub names: Vec<Cow<'a, str>>,
    /// The undefined fields that look like a result or an error.
    pub fields: Vec<OtherField>,
    /// Whether the event has no field `value`.
    pub is_value_absent: bool,
}

/// The names under which a read without a `value` surely has its result.
const RESULTS: [&str; 5] = ["result", "ret", "retval", "output", "val"];

/// The functions for which an absent `value` would mean `nil`, or an amount of 1.
const TAKE_A_VALUE: [&str; 10] = [
    "put",
    "write",
    "append",
    "add",
    "remove",
    "contains",
    "incr",
    "decr",
    "increment",
    "decrement",
];

/// Whether the value of an `info` event is what its call has written, and not what went wrong.
pub(super) fn is_late_value(function: &str, value: &Form) -> bool {
    ["write", "put", "append", "add"].contains(&function)
        && !matches!(value, Form::Nil | Form::Keyword(_))
        && !field_names::says_failure(value)
}

/// An invocation that takes a `value`, and has none.
#[derive(Debug)]
struct WithoutValue {
    file: usize,
    line: usize,
    function: String,
    has_key: bool,
    other_names: Vec<String>,
}

/// A fault, with the index of its file.
type FaultInFile = (usize, Fault);

/// Watches the other fields of a history's events.
#[derive(Debug, Default)]
pub(super) struct OtherFields {
    /// The index of the file that is being read.
    pub file: usize,
    /// The names of the files, if the history has several.
    pub file_names: Vec<String>,
    pub values: Values,
    /// For each process the other fields of its last invocation.
    invoked: BTreeMap<u32, Vec<OtherField>>,
    /// For each process whose pending call has no `value`, that call.
    without_value: BTreeMap<u32, WithoutValue>,
    /// Each note, with the place that caused it first.
    notes: BTreeMap<String, String>,
    unread: UnreadFields,
    /// Why no model holds, if some status is not understood.
    pub unclear_status: Option<String>,
}

impl OtherFields {
    /// Refuses a write of a key whose events have no `value`, which would else delete that key.
    pub fn check_argument(&mut self, event: &Event, other: &Undefined<'_>) -> Result<(), Fault> {
        let Process::Client(process) = event.process else { return Ok(()) };
        let invocation = self.without_value.remove(&process);
        let may_write_nil = match event.kind {
            Kind::Invoke | Kind::Ok => true,
            Kind::Info => !is_late_value(&event.function, &event.value),
            Kind::Fail => false,
        };
        if let Some(call) = invocation.filter(|_| may_write_nil) {
            let has_key = call.has_key || event.kind != Kind::Invoke && event.key.is_some();
            self.refuse_or_warn(WithoutValue { has_key, ..call })?;
        }
        if event.kind == Kind::Invoke
            && other.is_value_absent
            && (TAKE_A_VALUE.contains(&&*event.function)
                || self.values.needs_element(&event.function))
        {
            let call = WithoutValue {
                file: self.file,
                line: event.line,
                function: event.function.clone(),
                has_key: event.key.is_some(),
                other_names: other.names.iter().map(|name| name.to_string()).collect(),
            };
            self.without_value.insert(process, call);
        }
        Ok(())
    }

    /// Checks the arguments of the calls that are still pending at the end of the history.
    pub fn check_pending(&mut self) -> Result<(), FaultInFile> {
        let pending = std::mem::take(&mut self.without_value).into_values();
        let mut pending = Vec::from_iter(pending);
        pending.compact_sort_by_key(|call| (call.file, call.line));
        pending.into_iter().try_for_each(|call| {
            let file = call.file;
            self.refuse_or_warn(call).map_err(|fault| (file, fault))
        })
    }

    fn refuse_or_warn(&mut self, call: WithoutValue) -> Result<(), Fault> {
        let WithoutValue { file, line, function, has_key, other_names } = call;
        let names = other_names.iter().map(|name| format!("`{}`", shortened(name, 60)));
        let names = Vec::from_iter(names);
        let only = if names.is_empty() { "" } else { ", only " };
        let lack = format!("a `{function}` has no `value`{only}{}", names.join(", "));
        // A register's write of nil is exported without a value.
        if ["put", "append"].contains(&&*function)
            || function == "write" && has_key
            || self.values.needs_element(&function)
        {
            return Err(faulty(line, format!("{lack}: put its argument into `value`")));
        }
        let advice = if !names.is_empty() {
            ". If that is its argument, put it into `value`."
        } else if function == "write" {
            ", so it is taken to write nil. Otherwise put its argument into `value`."
        } else {
            return Ok(());
        };
        other_names.iter().for_each(|name| self.unread.explain(name));
        self.note(format!("Warning: {lack}{advice}"), file, line);
        Ok(())
    }

    /// Takes a read's result from another field if necessary, and notes the fields that are
    /// ignored.
    pub fn take(&mut self, event: &mut Event, Undefined { names, fields, .. }: Undefined<'_>) {
        let Process::Client(process) = event.process else { return };
        if !names.is_empty() {
            self.unread.take(&names, self.file, event.line, lacks_value(event));
        }
        fields.iter().for_each(|field| log_fields::take(event, &field.name, &field.value));
        if not_found::ends_lookup(event) {
            self.take_lookup(process, event, &fields);
        }
        match event.kind {
            Kind::Invoke if fields.is_empty() => drop(self.invoked.remove(&process)),
            Kind::Invoke => drop(self.invoked.insert(process, fields)),
            Kind::Ok => {
                let invoked = self.invoked.remove(&process).unwrap_or_default();
                for field in fields.into_iter().filter(|field| !invoked.contains(field)) {
                    if let Some(note) = use_or_warn(event, &field) {
                        self.unread.explain(&field.name);
                        self.note(note, self.file, event.line);
                    }
                }
            }
            Kind::Fail | Kind::Info => (),
        }
    }

    /// Marks the end of a call if its statuses say that the key is missing.
    fn take_lookup(&mut self, process: u32, event: &mut Event, fields: &[OtherField]) {
        if fields.is_empty() && event.kind == Kind::Ok {
            return;
        }
        let invoked = self.invoked.get(&process).map_or(&[][..], Vec::as_slice);
        let own = fields.iter().filter(|field| !invoked.contains(field));
        let own = Vec::from_iter(own.map(|field| (field.name.as_str(), &field.value)));
        match not_found::lookup(event, &own) {
            Some(Lookup::Missing(name)) => {
                self.unread.explain(name);
                let note = format!(
                    "Calls whose `{name}` says that the key is missing have found nothing."
                );
                self.note(note, self.file, event.line);
                not_found::mark(event);
            }
            Some(Lookup::Unclear(name, value)) if self.unclear_status.is_none() => {
                let place = self.place(self.file, event.line);
                self.unclear_status = Some(not_found::not_understood((name, value), &place));
            }
            _ => (),
        }
    }

    fn note(&mut self, note: String, file: usize, line: usize) {
        if !self.notes.contains_key(&note) {
            self.notes.insert(note, self.place(file, line));
        }
    }

    /// Describes a line, with its file if the history has several.
    pub fn place(&self, file: usize, line: usize) -> String {
        let of_file = self.file_names.get(file).map(|file| format!(" of {file}"));
        format!("line {line}{}", of_file.unwrap_or_default())
    }

    /// Notes and warnings for the user.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        let own = self.notes.iter().map(|(note, place)| format!("{note} The first is on {place}."));
        own.chain(self.unread.notes(&|file, line| self.place(file, line)))
    }
}

/// Whether an event has `nil` where its function may have an argument or a result.
fn lacks_value(event: &Event) -> bool {
    let function = event.function.as_str();
    event.value == Form::Nil
        && match event.kind {
            Kind::Invoke => TAKE_A_VALUE.contains(&function),
            Kind::Ok => OBSERVING.contains(&function) || ATTEMPTS.contains(&function),
            Kind::Fail | Kind::Info => false,
        }
}

/// Uses a field of an `ok` as its value if that is safe. Returns what the user should know.
fn use_or_warn(event: &mut Event, OtherField { name, value }: &OtherField) -> Option<String> {
    if field_names::meaning(name, value)? == Meaning::Error {
        return Some(format!(
            "Warning: events of type `ok` have an error in `{name}`, which is ignored. If such a \
             call may not have taken effect, give it the type `info`."
        ));
    }
    let observes = OBSERVING.contains(&event.function.as_str());
    let answers = observes || ANSWERING.contains(&event.function.as_str());
    let is_acknowledgement = field_names::is_acknowledgement(value);
    if *value == event.value || is_acknowledgement && !(answers && *value == Form::Boolean(true)) {
        return None;
    }
    let is_plain = value.entries().is_none()
        && !matches!(value, Form::Boolean(_))
        && !field_names::says_failure(value)
        && !field_names::says_missing(value);
    if observes && is_plain && event.value == Form::Nil && RESULTS.contains(&&*name.to_lowercase())
    {
        event.value = value.clone();
        return Some(format!("Reads without a `value` take their result from `{name}`."));
    }
    Some(format!(
        "Warning: events of type `ok` have a field `{name}`, which is ignored. If that is what the \
         call returned, put it into `value`."
    ))
}
