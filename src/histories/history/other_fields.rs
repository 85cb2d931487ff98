//! Fields of events that no format defines, but that look like a result or an error.
//!
//! Only the fields of an `ok` event matter. A recorder may copy the fields of an invocation to its
//! response, so a field that has the same value in both says nothing about the outcome.

use std::collections::BTreeMap;

use seedbed_support::markup::shortened;

use super::edn::Form;
use super::event::{Event, Kind, Process};
use super::field_names::{self, Meaning, OBSERVING};
use super::log_fields;
use super::text::{Fault, faulty};

/// A field whose name [may matter](field_names::may_matter).
#[derive(Debug, PartialEq)]
pub(super) struct OtherField {
    pub name: String,
    pub value: Form,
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

/// Watches the other fields of a history's events.
#[derive(Debug, Default)]
pub(super) struct OtherFields {
    /// The file that is being read, if the history has several.
    pub file: Option<String>,
    /// For each process the other fields of its last invocation.
    invoked: BTreeMap<u32, Vec<OtherField>>,
    /// For each process whose pending call has no `value`: its line, and its other fields.
    without_value: BTreeMap<u32, (usize, Vec<String>)>,
    /// Each note, with the place that caused it first.
    notes: BTreeMap<String, String>,
}

impl OtherFields {
    /// Refuses a write of a key whose events have no `value`, which would else delete that key. An
    /// event without one comes with the names of its `other` fields.
    pub fn check_argument(
        &mut self,
        event: &Event,
        other: Option<Vec<String>>,
    ) -> Result<(), Fault> {
        let Process::Client(process) = event.process else { return Ok(()) };
        let function = event.function.as_str();
        let invocation = self.without_value.remove(&process);
        if event.kind == Kind::Invoke {
            let other = other.filter(|_| TAKE_A_VALUE.contains(&function));
            self.without_value.extend(other.map(|names| (process, (event.line, names))));
            return Ok(());
        }
        let is_late = event.kind == Kind::Info && event.value != Form::Nil;
        let Some((line, names)) = invocation.filter(|_| event.kind != Kind::Fail && !is_late)
        else {
            return Ok(());
        };
        let names = Vec::from_iter(names.iter().map(|name| format!("`{}`", shortened(name, 60))));
        let only = if names.is_empty() { "" } else { ", only " };
        let lack = format!("a `{function}` has no `value`{only}{}", names.join(", "));
        // A register's write of nil is exported without a value.
        if ["put", "append"].contains(&function) || function == "write" && event.key.is_some() {
            return Err(faulty(line, format!("{lack}: put its argument into `value`")));
        }
        if !names.is_empty() {
            self.note(
                format!("Warning: {lack}. If that is its argument, put it into `value`."),
                line,
            );
        }
        Ok(())
    }

    /// Takes a read's result from another field if necessary, and notes the fields that are
    /// ignored.
    pub fn take(&mut self, event: &mut Event, fields: Vec<OtherField>) {
        let Process::Client(process) = event.process else { return };
        fields.iter().for_each(|field| log_fields::take(event, &field.name, &field.value));
        match event.kind {
            Kind::Invoke if fields.is_empty() => drop(self.invoked.remove(&process)),
            Kind::Invoke => drop(self.invoked.insert(process, fields)),
            Kind::Ok => {
                let invoked = self.invoked.remove(&process).unwrap_or_default();
                for field in fields.into_iter().filter(|field| !invoked.contains(field)) {
                    if let Some(note) = use_or_warn(event, field) {
                        self.note(note, event.line);
                    }
                }
            }
            Kind::Fail | Kind::Info => (),
        }
    }

    fn note(&mut self, note: String, line: usize) {
        let file = self.file.as_deref();
        let of_file = file.map(|file| format!(" of {file}")).unwrap_or_default();
        self.notes.entry(note).or_insert_with(|| format!("line {line}{of_file}"));
    }

    /// Notes and warnings for the user.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        self.notes.iter().map(|(note, place)| format!("{note} The first is on {place}."))
    }
}

/// Uses a field of an `ok` as its value if that is safe. Returns what the user should know.
fn use_or_warn(event: &mut Event, OtherField { name, value }: OtherField) -> Option<String> {
    if field_names::meaning(&name, &value)? == Meaning::Error {
        return Some(format!(
            "Warning: events of type `ok` have an error in `{name}`, which is ignored. If such a \
             call may not have taken effect, give it the type `info`."
        ));
    }
    let observes = OBSERVING.contains(&event.function.as_str());
    let answers = observes || ["add", "remove", "contains"].contains(&event.function.as_str());
    let is_acknowledgement = field_names::is_acknowledgement(&value);
    if value == event.value || is_acknowledgement && !(answers && value == Form::Boolean(true)) {
        return None;
    }
    let is_plain = value.entries().is_none()
        && !matches!(value, Form::Boolean(_))
        && !field_names::says_failure(&value)
        && !field_names::says_missing(&value);
    if observes && is_plain && event.value == Form::Nil && RESULTS.contains(&&*name.to_lowercase())
    {
        event.value = value;
        return Some(format!("Reads without a `value` take their result from `{name}`."));
    }
    Some(format!(
        "Warning: events of type `ok` have a field `{name}`, which is ignored. If that is what the \
         call returned, put it into `value`."
    ))
}
