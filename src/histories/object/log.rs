//! Logs with offsets, as in Kafka: producers send messages to keys, and consumers poll them.

use serde::{Deserialize, Serialize};

use super::Object;
use crate::value::Value;

/// One log for each key. Offsets may have gaps and a poll may return any number of messages, so no
/// history is compared with [`Object::apply`], which reveals no offsets and no messages.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct Log;

/// A message in the log of a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Record {
    pub key: Value,
    /// Unknown until a send returns.
    pub offset: Option<i64>,
    pub message: Value,
}

/// A part of a call.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[doc(hidden)]
pub enum Step {
    Send(Record),
    /// The records are grouped by key, and otherwise in the order in which they were returned.
    Poll(Vec<Record>),
}

/// An operation of a client.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[doc(hidden)]
pub enum Op {
    /// A send, a poll, or a transaction of several.
    Steps(Vec<Step>),
    /// The client consumes these keys from now on.
    Assign(Vec<Value>),
    /// The client joins a consumer group, which may move these keys among its members at any time.
    Subscribe(Vec<Value>),
    /// The client restarts.
    Crash,
    /// Jepsen logs the state of the servers.
    Debug,
}

impl Op {
    /// The sends and polls of the invocation.
    pub fn steps(&self) -> &[Step] {
        if let Op::Steps(steps) = self { steps } else { &[] }
    }

    pub fn sends(&self) -> bool {
        self.steps().iter().any(|step| matches!(step, Step::Send(_)))
    }
}

impl Object for Log {
    type State = ();
    type Op = Op;
    /// The steps with their results.
    type Ret = Vec<Step>;
    type Held = ();

    fn init(&self) {}

    fn apply(&self, (): &mut (), op: &Op) -> Vec<Step> {
        op.steps().to_vec()
    }

    fn reads(&self, op: &Op) -> bool {
        !op.sends()
    }
}
