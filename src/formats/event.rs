//! The events of recorded histories, independent of the file format.

use std::fmt::{self, Display};

use super::Sync;
use super::edn::{Form, emit_str};

pub use seedbed_histories::value::Value;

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
