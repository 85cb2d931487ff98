//! The operations of each workload. Their values have the ranges of Maelstrom's.

pub mod consumer;
pub mod response;

use seedbed_judge::workload::Kind;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::harness::random::Random;
use crate::harness::settings::{Settings, Workload};
use crate::harness::transactions::Transactions;
use response::kind;

/// The number of values that a register may have. With few, a `cas` compares smaller, equal and
/// greater ones.
const REGISTER_VALUES: u64 = 5;
/// The number of different texts that the requests of `echo` have.
const ECHO_TEXTS: u64 = 128;

/// The first value that probes write. It is above all values of a workload.
const FIRST_PROBED_VALUE: usize = 1_000_000;

/// One operation of a workload, which a client sends as a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Operation {
    /// Sends a request with the given body.
    Request(Value),
    /// Makes a consumer of `kafka` read the logs `keys`. A new consumer begins at the offset 0.
    Assign { keys: Vec<String>, is_new_consumer: bool },
    /// Polls the logs of a consumer of `kafka`. A consumer without logs is assigned `keys` instead.
    Poll { keys: Vec<String> },
}

/// Draws the operations of a seed.
pub struct Generator {
    workload: Workload,
    random: Random,
    transactions: Transactions,
    /// The number of elements that were added to the set.
    elements: u64,
}

impl Generator {
    pub fn new(settings: &Settings, seed: u64) -> Generator {
        let workload = settings.workload;
        let kind = match workload {
            Workload::TxnListAppend => Some(Kind::ListAppend),
            Workload::TxnRwRegister => Some(Kind::RwRegister),
            _ => None,
        };
        Generator {
            workload,
            random: Random::new(seed, "operations"),
            transactions: Transactions::new(kind, settings, seed),
            elements: 0,
        }
    }

    pub fn operation(&mut self) -> Operation {
        use Workload::*;
        Operation::Request(match self.workload {
            Echo => echo(self.random.below(ECHO_TEXTS)),
            UniqueIds => json!({ "type": "generate" }),
            Broadcast | GSet | GCounter | PnCounter if self.random.one_in(2) => read(),
            Broadcast => json!({ "type": "broadcast", "message": self.element() }),
            GSet => json!({ "type": "add", "element": self.element() }),
            GCounter => json!({ "type": "add", "delta": self.random.below(5) }),
            PnCounter => json!({ "type": "add", "delta": self.random.below(10) as i64 - 5 }),
            LinKv => self.on_register(),
            Kafka => return self.on_log(),
            TxnRwRegister | TxnListAppend => {
                json!({ "type": "txn", "txn": self.transactions.draw() })
            }
        })
    }

    fn element(&mut self) -> u64 {
        self.elements += 1;
        self.elements - 1
    }

    fn on_register(&mut self) -> Value {
        let (key, value) = self.transactions.draw_access();
        let from = self.random.below(REGISTER_VALUES);
        let to = self.random.below(REGISTER_VALUES);
        match value {
            None => json!({ "type": "read", "key": key }),
            Some(_) if self.random.one_in(3) => json!({ "type": "write", "key": key, "value": to }),
            Some(_) => json!({ "type": "cas", "key": key, "from": from, "to": to }),
        }
    }

    fn on_log(&mut self) -> Operation {
        let (key, value) = self.transactions.draw_access();
        if let Some(value) = value {
            let send = json!({ "type": "send", "key": key.to_string(), "msg": value });
            return Operation::Request(send);
        }
        let newest = self.transactions.written_keys().rev().filter(|other| **other != key).take(2);
        let keys = newest.chain([&key]).map(u64::to_string).collect();
        if self.random.one_in(4) {
            Operation::Assign { keys, is_new_consumer: self.random.one_in(4) }
        } else {
            Operation::Poll { keys }
        }
    }
}

fn echo(number: u64) -> Value {
    json!({ "type": "echo", "echo": format!("Please echo {number}") })
}

/// The requests of a probe, which shows whether a node still answers requests of the type of
/// `request`. A write comes first if the probe may have to wait for data. No judge sees probes.
/// `number` must differ from probe to probe.
pub fn probes(workload: Workload, request: &Value, number: usize) -> Vec<Value> {
    // A node need not expect the same element or message twice.
    let fresh = FIRST_PROBED_VALUE + number;
    let write = json!({ "type": "write", "key": 0, "value": 0 });
    let send = json!({ "type": "send", "key": "0", "msg": fresh });
    let transaction = |step| json!({ "type": "txn", "txn": [step] });
    match (kind(request), workload) {
        ("broadcast", _) => vec![json!({ "type": "broadcast", "message": fresh })],
        ("add", Workload::GSet) => vec![json!({ "type": "add", "element": fresh })],
        ("read", Workload::LinKv) => vec![write, json!({ "type": "read", "key": 0 })],
        ("cas", _) => vec![write, json!({ "type": "cas", "key": 0, "from": 0, "to": 0 })],
        ("send", _) => vec![send],
        ("poll", _) => vec![send, json!({ "type": "poll", "offsets": { "0": 0 } })],
        ("txn", _) if !writes(request) => vec![transaction(json!(["r", 0, null]))],
        ("txn", Workload::TxnListAppend) => vec![transaction(json!(["append", 0, fresh]))],
        ("txn", _) => vec![transaction(json!(["w", 0, fresh]))],
        _ => vec![request.clone()],
    }
}

/// The micro-operations of a transaction.
fn steps(request: &Value) -> impl Iterator<Item = &Value> {
    request["txn"].as_array().into_iter().flatten()
}

pub fn writes(request: &Value) -> bool {
    matches!(kind(request), "broadcast" | "add" | "write" | "cas" | "send")
        || steps(request).any(|step| step[0] != "r")
}

pub fn reads(request: &Value) -> bool {
    matches!(kind(request), "read" | "poll") || steps(request).any(|step| step[0] == "r")
}

/// The request that reads a whole set or a counter.
pub fn read() -> Value {
    json!({ "type": "read" })
}
