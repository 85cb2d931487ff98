//! What a node that runs a closure of `seedbed-cluster` writes to its standard output, besides the
//! answers of a client, and what a script reads from its standard input.
//!
//! Such a node is a test program, and libtest prints before the closure begins. So the lines before
//! [`Report::Start`] are dropped. From then on, the closure's own output goes to standard error.

use std::fmt::{self, Display};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The end of a sentence about a node that exits without [`Report::Start`], and the advice on it.
pub const BEFORE_CLOSURE: &str = "before its closure begins. Each node runs the test's body again, \
                                  in a folder of its own and without the test's variables, and \
                                  must get to the same cluster";

/// A line of JSON from the node of a closure.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Report {
    /// The closure begins.
    Start,
    /// A thread has panicked. It waits for ever, so a core file has its stack.
    Panic(Panic),
    /// The command of a crash test makes this promise.
    Promise(String),
    /// The node publishes this value for the cluster's invariants.
    Publish(Value),
    /// The script asks for this action.
    Script(Action),
}

/// A line of JSON to the script.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Notice {
    /// The script's latest action has taken effect.
    Done,
    /// The wait with this `id` has seen an event of `node`: a line, a value, or bytes.
    Seen { id: u64, node: String, value: Value },
    /// The time of the wait with this `id` is over.
    Timeout { id: u64 },
}

/// The events that a script waits for.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Awaited {
    /// The first line with this text in a log.
    Line(String),
    /// Each published value, from the present ones on.
    Values,
    /// The first packet to the node `to` whose data has these `bytes`.
    Data { to: String, bytes: Vec<u8> },
}

/// What a script does to the nodes with the given names.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    Partition([Vec<String>; 2]),
    /// The script's partitions end.
    Heal,
    /// The script's partition with these sides ends.
    HealPartition([Vec<String>; 2]),
    /// The data from the first node to the second is held.
    Hold([String; 2]),
    Release([String; 2]),
    /// The wait with this `id` begins, for the `awaited` events of these `nodes`.
    Wait {
        id: u64,
        nodes: Vec<String>,
        awaited: Awaited,
        timeout: Duration,
    },
    /// The script has taken a value of the wait with this id.
    EndWait(u64),
    /// The run has the outcome with this name.
    Outcome(String),
    Crash(String),
    Stop(String),
    /// The script's crash or stop of this node ends.
    Start(String),
    Pause(String),
    Resume(String),
}

/// A line of a source file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Location {
    pub file: String,
    #[serde(alias = "begin_line")]
    pub line: u64,
}

impl Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// The message of a panic, and where the panic is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Panic {
    pub message: String,
    pub location: Location,
}

/// The rest of a sentence that begins with the name of the node.
impl Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = Vec::from_iter(self.message.lines().map(str::trim));
        write!(f, "panics at {}: {}", self.location, lines.join("; "))
    }
}
