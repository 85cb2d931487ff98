//! The events of recorded histories, independent of the file format.

use std::cmp::Ordering;
use std::fmt::{self, Debug, Display};

use serde::{Deserialize, Serialize};

use super::Sync;
use super::edn::{self, Form, emit_str};
use super::long_integers;

/// The process that caused an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Process {
    /// A client, with its number.
    Client(u32),
    /// A process that makes no calls, such as Jepsen's nemesis.
    Other,
}

/// The type of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A call is invoked.
    Invoke,
    /// The call returns a response.
    Ok,
    /// The call did not take effect.
    Fail,
    /// The call's outcome is unknown.
    Info,
}

/// One event of a recorded history, in any format.
#[derive(Clone, Debug)]
pub struct Event {
    /// The line on which the event begins.
    pub line: usize,
    /// The process that caused the event.
    pub process: Process,
    /// The type of the event.
    pub kind: Kind,
    /// The name of the operation.
    pub function: String,
    /// The key, if the format stores it separately from the value.
    pub key: Option<Form>,
    /// The argument or the result.
    pub value: Form,
    /// The optional fields.
    pub labels: Labels,
}

impl Event {
    /// Whether the event ends a call. At the same time, such events come after all others.
    pub(super) fn is_completion(&self) -> bool {
        self.kind != Kind::Invoke && self.process != Process::Other
    }
}

/// The optional fields of an event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Labels {
    /// The timestamp, on the recorder's clock.
    pub time: Option<u64>,
    /// The session, if it differs from the process.
    pub session: Option<u32>,
    /// The node that served the call, or that the fault affected.
    pub node: Option<u32>,
    /// The synchronisation label of the call.
    pub sync: Option<Sync>,
}

/// The function, key and value of an event: everything except its process, time and labels.
#[derive(Clone, Debug, PartialEq)]
pub struct EncodedCall {
    /// The name of the operation.
    pub function: &'static str,
    /// The key, if the object has keys.
    pub key: Option<Form>,
    /// The argument or the result.
    pub value: Form,
    /// Whether the attempt was refused. Jepsen's format writes such a call as `:fail`.
    pub refused: bool,
}

/// Shows the call as a history file does: the function, the key and the value.
impl Display for EncodedCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.function)?;
        let parts = self.key.iter().chain(Some(&self.value).filter(|value| **value != Form::Nil));
        parts.map(emit_str).try_for_each(|part| write!(f, " {part}"))
    }
}

impl EncodedCall {
    /// Encodes a function with a [`Value`].
    pub fn of(function: &'static str, value: &Value) -> EncodedCall {
        EncodedCall { function, key: None, value: value.into(), refused: false }
    }

    /// Encodes a function with any EDN value.
    pub fn with(function: &'static str, value: Form) -> EncodedCall {
        EncodedCall { function, key: None, value, refused: false }
    }

    /// Encodes a refused attempt.
    pub fn refused(function: &'static str) -> EncodedCall {
        EncodedCall { function, key: None, value: Form::Boolean(false), refused: true }
    }
}

impl From<&Value> for Form {
    fn from(value: &Value) -> Self {
        match value {
            Value::Nil => Form::Nil,
            Value::Number(number) => Form::Integer(*number),
            Value::Text(text) => Form::String(text.clone()),
            Value::Other(text) => edn::parse(0, text).unwrap_or(Form::Nil),
        }
    }
}

/// A value in a recorded history. Values are opaque: they are only compared.
#[derive(Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Value {
    /// No value.
    #[default]
    Nil,
    /// A number.
    Number(i64),
    /// A string.
    Text(String),
    /// Any other value, written as EDN.
    Other(String),
}

impl Value {
    /// The kinds of values in their order: nil, numbers of any size, texts, and all others.
    fn rank(&self) -> u8 {
        match self {
            Value::Nil => 0,
            Value::Number(_) => 1,
            Value::Other(text) if long_integers::is_number(text) => 1,
            Value::Text(_) => 2,
            Value::Other(_) => 3,
        }
    }
}

impl Ord for Value {
    fn cmp(&self, other: &Value) -> Ordering {
        match (self, other) {
            (Value::Number(one), Value::Number(other)) => one.cmp(other),
            (Value::Text(one), Value::Text(other)) => one.cmp(other),
            _ if self.rank() != other.rank() => self.rank().cmp(&other.rank()),
            (Value::Other(one), Value::Other(other)) if self.rank() == 3 => one.cmp(other),
            _ => {
                let is_other = |value: &Value| matches!(value, Value::Other(_));
                long_integers::compare(&format!("{self:?}"), &format!("{other:?}"))
                    .then_with(|| is_other(self).cmp(&is_other(other)))
            }
        }
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl From<&Form> for Value {
    fn from(value: &Form) -> Self {
        match value {
            Form::Nil => Value::Nil,
            Form::Integer(number) => Value::Number(*number),
            Form::String(text) => Value::Text(text.clone()),
            other => Value::Other(emit_str(other)),
        }
    }
}

impl Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Nil => f.write_str("nil"),
            Value::Number(number) => write!(f, "{number}"),
            Value::Text(text) => write!(f, "{text:?}"),
            Value::Other(text) => f.write_str(text),
        }
    }
}

/// An event that can be written in any format.
pub struct ExportedEvent<'a> {
    /// The time of the event.
    pub time: u64,
    /// The calling process; `None` for a system event.
    pub process: Option<u32>,
    /// The type of the event.
    pub kind: Kind,
    /// The function, key and value.
    pub encoded: EncodedCall,
    /// The session, if it differs from the process.
    pub session: Option<u32>,
    /// The node that served the call, or that the fault affected.
    pub node: Option<u32>,
    /// The synchronisation label of the call.
    pub sync: Option<&'a Sync>,
}

impl ExportedEvent<'_> {
    /// The sort key of the event in a history: by time, with invocations first.
    pub fn place(&self) -> (u64, bool) {
        (self.time, self.kind != Kind::Invoke)
    }
}
