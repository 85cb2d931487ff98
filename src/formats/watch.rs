//! The state that a reader keeps between the events of a file: their times, their processes,
//! and unknown fields.

use clojure_reader::edn::Edn;

use super::edn::{Form, emit_str};
use super::event::{Event, Kind, Labels, Process};
use super::operations::Operations;
use super::other_fields::{OtherFields, Undefined};
use super::processes::Processes;
use super::text::{Fault, faulty};
use super::{fractions, iso_time};

/// Reads the times of events, and compares them with their order. The workers of a test may have
/// clocks of their own, so time may seem to run backwards. Such a time is left out if an index
/// confirms the order; `times` deals with the others.
#[derive(Debug, Default)]
pub(super) struct Watch {
    index: Option<i64>,
    time: u64,
    /// If times may have fractions: in how many parts of their unit they count.
    parts: Option<u64>,
    /// The greatest time that was read, in its unit, and whether one had a fraction.
    pub greatest: u64,
    pub has_fraction: bool,
    /// What the events have in fields that no format defines.
    pub other_fields: OtherFields,
    pub processes: Processes,
    pub operations: Operations,
    /// Whether the events are read again later, which is when their fields are checked.
    pub is_preview: bool,
    /// Whether the times so far were dates.
    has_dates: Option<bool>,
    /// Whether some event was a transaction.
    has_transactions: bool,
    /// Whether the final reads have begun.
    is_quiescent: bool,
}

impl Watch {
    /// Creates a watch that counts times in `parts` parts of their unit. With `None`, times are
    /// whole numbers.
    pub fn new(parts: Option<u64>, operations: &Operations) -> Watch {
        let mut watch = Watch { parts, operations: operations.clone(), ..Watch::default() };
        watch.other_fields.values = operations.values;
        watch
    }

    /// Forgets the times of the previous file.
    pub fn begin_file(&mut self) {
        self.index = None;
        self.time = 0;
        self.is_quiescent = false;
    }

    /// Checks the process and the fields of an event, unless its operation is skipped.
    pub fn check(&mut self, event: &mut Event, other: Undefined<'_>) -> Result<(), Fault> {
        if self.operations.skips(event) {
            return Ok(());
        }
        self.processes.check_named(event).map_err(|why| faulty(event.line, why))?;
        if !self.is_preview {
            self.other_fields.check_argument(event, &other)?;
        }
        self.other_fields.take(event, other);
        Ok(())
    }

    /// The event that precedes one with the field `final?`: Maelstrom begins its final reads once
    /// the system is quiescent.
    pub fn quiescence_before(&mut self, event: &Event, is_final: Option<Form>) -> Option<Event> {
        let is_final_read = is_final == Some(Form::Boolean(true))
            && (event.kind, event.function.as_str()) == (Kind::Invoke, "read")
            && event.value == Form::Nil
            && event.key.is_none();
        (is_final_read && !std::mem::replace(&mut self.is_quiescent, true)).then(|| Event {
            process: Process::Other,
            kind: Kind::Info,
            function: "quiescence".to_owned(),
            labels: Labels { time: event.labels.time, ..Labels::default() },
            ..event.clone()
        })
    }

    /// The function of an event. The events of a transaction need not name it.
    pub fn function(&mut self, named: Option<String>, kind: Kind, value: &Form) -> Option<String> {
        let is_completion = self.has_transactions && kind != Kind::Invoke;
        let implied = || (is_completion || is_transaction(value)).then(|| "txn".to_owned());
        let function = named.or_else(implied)?;
        let function = self.operations.new_name(&function).unwrap_or(function);
        self.has_transactions |= function == "txn";
        Some(function)
    }

    /// Decodes a time. A date counts in nanoseconds since 1970.
    pub fn read(&mut self, time: &Form) -> Result<u64, String> {
        let parts = self.parts.unwrap_or(1);
        let date = match time {
            Form::String(text) => iso_time::nanoseconds(text),
            Form::Other(Edn::Tagged(_, instant)) => {
                iso_time::nanoseconds(&Form::from((**instant).clone()).name())
            }
            _ => None,
        };
        let number = match time {
            _ if date.is_some() => date.and_then(|date| u64::try_from(date).ok()),
            // Many writers of JSON put integers of 64 bits in quotes.
            Form::String(digits) => digits.parse().ok().and_then(|time| parts.checked_mul(time)),
            Form::Integer(time) => u64::try_from(*time).ok().and_then(|it| it.checked_mul(parts)),
            Form::Other(Edn::Double(time)) => self.fraction(&time.0.to_string()),
            Form::Other(Edn::Symbol(time)) if time.contains('.') => self.fraction(time),
            _ => None,
        };
        let (found, most) = (|| emit_str(time), u64::MAX / parts);
        let number = number.ok_or_else(|| {
            let date = "a date such as 2026-01-05T08:00:00.25Z";
            format!("the time must be a plain number from 0 to {most} or {date}, not {}", found())
        })?;
        if *self.has_dates.get_or_insert(date.is_some()) != date.is_some() {
            return Err(iso_time::MIXED.to_owned());
        }
        self.greatest = self.greatest.max(number / parts);
        if self.has_fraction && self.parts.is_none() {
            let taken =
                "fractional times are accepted only if one of the file's first events has one";
            return Err(format!("the time {} is not an integer: {taken}", found()));
        }
        Ok(number)
    }

    fn fraction(&mut self, time: &str) -> Option<u64> {
        self.has_fraction = true;
        fractions::in_parts(time, self.parts.unwrap_or(1))?.try_into().ok()
    }

    /// The time of the next event; `None` if only its index says when it happened.
    pub fn time(&mut self, index: Option<i64>, time: Option<u64>) -> Option<u64> {
        let is_next = index.is_some() && self.index < index;
        self.index = index;
        let time = time.filter(|time| !is_next || *time >= self.time)?;
        self.time = time;
        Some(time)
    }
}

/// Whether a value is a list of steps, each with a name, a key, and possibly a value.
pub(super) fn is_transaction(value: &Form) -> bool {
    let is_step = |step: &Form| {
        matches!(step.items().as_deref(), Some([_, _, _] | [Form::Keyword(_) | Form::String(_), _]))
    };
    value.items().is_some_and(|steps| steps.iter().all(is_step))
}
