//! The operations that clients are asked to make on each object, in the form of a history's events.

#[cfg(feature = "judge")]
mod load;

use std::collections::BTreeSet;

use seedbed_support::spelling::hint;
use serde_json::{Value, json};

use super::cluster::Cluster;
use super::own_object::OwnObject;
use super::run::is_update;
use crate::harness::front_end::Setting;
use crate::harness::settings::Settings;

/// The most read-only calls of the load that each client repeats at the end, if the test has its
/// own object.
const OWN_FINAL_READS_MAX: usize = 32;

/// A family of objects whose calls are drawn in the same way.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// A store with a string for each key.
    Strings,
    /// A store with an integer for each key.
    Registers,
    Set,
    Counter,
    Queue,
    Lock,
    UniqueIds,
    Transactions(Objects),
    /// The object that a `#[test]` brings itself.
    Own,
    /// No object: a call only tells a client when to take its next step.
    Steps,
}

/// What the keys of transactions stand for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Objects {
    ListAppend,
    RwRegister,
}

/// The objects that have a workload: the name, the family and the operations of each.
const OBJECTS: [(&str, Kind, &[&str]); 13] = [
    ("kv", Kind::Strings, &["read", "write", "cas"]),
    ("register", Kind::Registers, &["read", "write"]),
    ("cas-register", Kind::Registers, &["read", "write", "cas"]),
    ("set", Kind::Set, &["add", "read"]),
    ("counter", Kind::Counter, &["add", "read"]),
    ("queue", Kind::Queue, &["enqueue", "dequeue"]),
    ("unordered-queue", Kind::Queue, &["enqueue", "dequeue", "drain"]),
    ("mutex", Kind::Lock, &["acquire", "release"]),
    ("owned-mutex", Kind::Lock, &["acquire", "release"]),
    ("fenced-mutex", Kind::Lock, &["acquire", "release"]),
    ("unique-ids", Kind::UniqueIds, &["generate"]),
    ("list-append", Kind::Transactions(Objects::ListAppend), &["txn"]),
    ("rw-register", Kind::Transactions(Objects::RwRegister), &["txn"]),
];

/// What a client does after the recovery. Each of these is repeated until it is served.
#[derive(Clone)]
pub enum FinalCall {
    /// The client makes this request.
    Request(Value),
    /// The client makes an update of the test's own object, which is the same operation as this
    /// request of the load. Its arguments are new in each attempt.
    Generated {
        like: Value,
    },
    /// The client enqueues a value that is new in each attempt.
    Enqueue,
    /// The client makes the request of [`Workload::final_write`] with this key, and a value that is
    /// new in each attempt. The round ends when any client is served, as others may be at replicas.
    Write {
        key: Value,
    },
    /// The client whose `Write` was served reads this key until it sees a final write.
    ReadBack {
        key: Value,
    },
    /// The client that has read its write back replaces the value of this key with a `cas`.
    Cas {
        key: Value,
    },
    /// The client reads this key, to learn the value that its next `Cas` must expect.
    Reread {
        key: Value,
    },
    /// The client dequeues one value.
    Dequeue,
    /// The client dequeues until the queue is empty.
    DequeueAll,
    Acquire,
    /// The client releases the lock if it may hold it. This is given up after a few attempts, since
    /// a `release` also fails if the client does not hold the lock.
    Release,
}

/// The clients that make the calls of a round.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Callers {
    /// All clients, at the same time.
    All,
    /// All clients, one after the other.
    InTurn,
    One,
}

/// A round of final calls, which ends before the next round begins.
pub struct Round {
    pub callers: Callers,
    /// The calls that each caller makes, in their order.
    pub calls: Vec<FinalCall>,
}

/// The distinct `keys` in the order of their first occurrence, or else only the key `otherwise`.
fn distinct<'a>(keys: impl Iterator<Item = &'a Value>, otherwise: Value) -> Vec<Value> {
    let mut seen = BTreeSet::new();
    let keys = Vec::from_iter(keys.filter(|key| seen.insert(key.to_string())).cloned());
    if keys.is_empty() { vec![otherwise] } else { keys }
}

/// The calls that the clients of a cluster get.
pub struct Workload {
    kind: Kind,
    /// All operations of the object.
    all: &'static [&'static str],
    /// The operations that the cluster file's `operations` selects; by default all.
    chosen: Vec<&'static str>,
    /// The clients that make the final writes. If they take turns, each must be served.
    writers: Callers,
    /// The object of the `#[test]`, if it has one. A trace alone lacks it.
    pub own_object: Option<OwnObject>,
}

impl Workload {
    /// The workload of a cluster's object; `None` if no client gets calls. Fails if the object
    /// has no workload, or `operations` does not fit it.
    pub fn of(cluster: &Cluster) -> Result<Option<Workload>, String> {
        let Cluster { object, operations, .. } = cluster;
        let writers = if cluster.each_takes_writes { Callers::InTurn } else { Callers::All };
        let Some(object) = object else {
            let steps = Workload {
                kind: Kind::Steps,
                all: &["step"],
                chosen: vec!["step"],
                writers,
                own_object: None,
            };
            return Ok(cluster.driven_clients().next().map(|_| steps));
        };
        let own_history = cluster.front_end.name(Setting::OwnHistory);
        if cluster.driven_clients().next().is_none() {
            let unused =
                format!("`operations` has no effect, since all clients have `{own_history}`");
            return operations.as_ref().map_or(Ok(None), |_| Err(unused));
        }
        if cluster.has_own_object() {
            if operations.is_some() || cluster.has_own_histories() {
                let others = format!("`operations` or `{own_history}`");
                return Err(format!("the generator draws all calls, so there can be no {others}"));
            }
            let chosen = Vec::new();
            return Ok(Some(Workload {
                kind: Kind::Own,
                all: &[],
                chosen,
                writers,
                own_object: None,
            }));
        }
        let Some(&(_, kind, all)) = OBJECTS.iter().find(|(name, ..)| name == object) else {
            let known = OBJECTS.map(|(name, ..)| name).join(", ");
            return Err(format!(
                "there is no workload for `{object}`, only for {known}. Other objects need \
                 clients with `{own_history}`"
            ));
        };
        let asked = Vec::from_iter(operations.iter().flatten().map(String::as_str));
        if let Some(name) = asked.iter().find(|name| !all.contains(name)) {
            let hint = hint(name, "operations", all.iter().copied());
            return Err(format!("`{object}` has no operation `{name}`; {hint}"));
        }
        let is_optional = |name| name == "cas" || name == "read" && all.contains(&"add");
        let is_chosen = |name: &&str| operations.is_none() || asked.contains(name);
        match all.iter().find(|name| !is_chosen(name) && !is_optional(**name)) {
            Some(name) => Err(format!("`operations` lacks `{name}`, which the check needs")),
            None => Ok(Some(Workload {
                kind,
                all,
                writers,
                own_object: None,
                chosen: all.iter().copied().filter(is_chosen).collect(),
            })),
        }
    }

    /// The operations that must each succeed in a run, or else the run is vacuous.
    pub fn operations(&self) -> &[&'static str] {
        &self.chosen
    }

    /// Whether each client alternates between `acquire` and `release`.
    pub fn is_lock(&self) -> bool {
        self.kind == Kind::Lock
    }

    /// Whether the final calls end with writes.
    pub fn has_final_writes(&self) -> bool {
        !matches!(self.kind, Kind::Queue | Kind::Lock | Kind::UniqueIds | Kind::Steps)
    }

    /// Whether a read shows each earlier write, and not only the last one.
    pub fn keeps_all_writes(&self) -> bool {
        matches!(self.kind, Kind::Set | Kind::Transactions(Objects::ListAppend))
    }

    /// How many clients make the final read. A drain is a loop, so two would not be atomic.
    pub fn final_readers(&self) -> usize {
        if self.kind == Kind::Queue { 1 } else { usize::MAX }
    }

    /// The one call that reads the whole object after the recovery, if the object has such a call.
    pub fn final_read(&self) -> Option<Value> {
        match self.kind {
            Kind::Set | Kind::Counter => Some(self.final_read_of(&Value::Null)),
            Kind::Queue if self.all.contains(&"drain") => {
                Some(json!({ "f": "drain", "final": true }))
            }
            _ => None,
        }
    }

    /// The calls that follow the recovery, in rounds. `made` has the requests of the load.
    pub fn final_rounds(&self, made: &[&Value], settings: &Settings) -> Vec<Round> {
        let each = |calls| Round { callers: Callers::All, calls };
        let whole = self.final_read().map(FinalCall::Request);
        let write = |key: &Value| Round {
            callers: self.writers,
            calls: vec![FinalCall::Write { key: key.clone() }],
        };
        match self.kind {
            Kind::Strings | Kind::Registers => {
                let keys = made.iter().filter(|it| it["f"] != "read").map(|it| &it["key"]);
                let read = |key| FinalCall::Request(self.final_read_of(key));
                let keys = distinct(keys, json!("k0"));
                let is_unused = |key: &Value| made.iter().all(|it| it["key"] != *key);
                let new = (1_u64..).map(|it| json!(format!("k{it}"))).find(is_unused);
                let new = new.expect("the load is finite");
                vec![each(keys.iter().map(read).collect()), write(&keys[0]), write(&new)]
            }
            Kind::Transactions(_) => {
                let steps = made.iter().flat_map(|it| it["value"].as_array()).flatten();
                let new = steps.clone().filter_map(|step| step[1].as_u64()).max();
                let new = json!(new.map_or(1, |last| last.saturating_add(1)));
                let keys = distinct(steps.filter(|step| step[0] != "r").map(|it| &it[1]), json!(0));
                let read = |keys: &[Value]| {
                    let steps = Vec::from_iter(keys.iter().map(|key| json!(["r", key, null])));
                    FinalCall::Request(json!({ "f": "txn", "value": steps, "final": true }))
                };
                let reads = keys.chunks(settings.max_txn_length.get().into()).map(read);
                vec![each(reads.collect()), write(&keys[0]), write(&new)]
            }
            Kind::Set | Kind::Counter => vec![each(Vec::from_iter(whole)), write(&Value::Null)],
            Kind::UniqueIds => {
                vec![each(vec![FinalCall::Request(json!({ "f": "generate", "final": true }))])]
            }
            Kind::Own => self.final_rounds_of_own_object(made),
            Kind::Steps => {
                vec![each(vec![FinalCall::Request(json!({ "f": "step", "final": true }))])]
            }
            Kind::Queue => {
                let calls =
                    whole.map_or(vec![FinalCall::DequeueAll], |it| vec![FinalCall::Dequeue, it]);
                vec![each(vec![FinalCall::Enqueue]), Round { callers: Callers::One, calls }]
            }
            Kind::Lock => {
                let calls = vec![FinalCall::Acquire, FinalCall::Release];
                vec![each(vec![FinalCall::Release]), Round { callers: Callers::InTurn, calls }]
            }
        }
    }

    /// The last reads of the load again, and then for each kind of update a new one. The client
    /// whose update succeeds repeats those reads once more, so that a lost update shows.
    fn final_rounds_of_own_object(&self, made: &[&Value]) -> Vec<Round> {
        let (updates, reads): (Vec<&Value>, Vec<&Value>) =
            made.iter().rev().partition(|request| is_update(request));
        let as_final = |request: &Value| {
            let mut request = request.clone();
            request["final"] = true.into();
            FinalCall::Request(request)
        };
        let mut operations = BTreeSet::new();
        let reads = reads.into_iter().filter(|read| operations.insert(read["op"].to_string()));
        let reads = Vec::from_iter(reads.take(OWN_FINAL_READS_MAX).map(as_final));
        let mut rounds = vec![Round { callers: Callers::All, calls: reads.clone() }];
        let mut kinds = BTreeSet::new();
        for update in updates.into_iter().filter(|update| kinds.insert(update["f"].to_string())) {
            let mut calls = vec![FinalCall::Generated { like: update.clone() }];
            calls.extend(reads.iter().cloned());
            rounds.push(Round { callers: self.writers, calls });
        }
        rounds
    }

    /// The request that follows all final reads, and shows that the cluster still accepts a write.
    pub fn final_write(&self, key: &Value, value: u64) -> Value {
        let mut request = match self.kind {
            Kind::Strings => json!({ "f": "write", "key": key, "value": value.to_string() }),
            Kind::Registers => json!({ "f": "write", "key": key, "value": value }),
            Kind::Transactions(objects) => {
                let step = if matches!(objects, Objects::ListAppend) { "append" } else { "w" };
                json!({ "f": "txn", "value": [[step, key, value]] })
            }
            Kind::Counter => json!({ "f": "add", "value": 1 }),
            _ => json!({ "f": "add", "value": value }),
        };
        request["final"] = true.into();
        request
    }

    /// The final request that replaces the `expected` value of `key`.
    pub fn final_cas(&self, key: &Value, expected: Option<&Value>, value: u64) -> Value {
        let new = self.final_write(key, value)["value"].take();
        json!({ "f": "cas", "key": key, "value": [expected.unwrap_or(&new), new], "final": true })
    }

    /// The final request that reads `key`, or the whole of a set or a counter.
    pub fn final_read_of(&self, key: &Value) -> Value {
        match self.kind {
            Kind::Strings | Kind::Registers => json!({ "f": "read", "key": key, "final": true }),
            Kind::Transactions(_) => {
                json!({ "f": "txn", "value": [["r", key, null]], "final": true })
            }
            _ => json!({ "f": "read", "final": true }),
        }
    }

    /// Whether the `result` of a read shows a final write whose request has the value `written`.
    /// `earlier` is the result of the client's last read before that write.
    pub fn shows_write(&self, result: &Value, written: &Value, earlier: &Value) -> bool {
        // A client may print a number as text, or the reverse.
        let number = |value: &Value| value.as_f64().or_else(|| value.as_str()?.trim().parse().ok());
        let has = |read: &Value, value: &Value| {
            let items = read.as_array().map_or(std::slice::from_ref(read), Vec::as_slice);
            items.iter().any(|item| number(item) == number(value))
        };
        match self.kind {
            Kind::Counter => number(result) > number(earlier),
            Kind::Transactions(_) => has(&result[0][2], &written[0][2]),
            _ => has(result, written),
        }
    }

    /// The endless sequence of a seed's calls.
    #[cfg_attr(not(feature = "judge"), expect(unused_variables))]
    pub fn calls<'a>(
        &'a self,
        settings: &'a Settings,
        seed: u64,
    ) -> Box<dyn Iterator<Item = Value> + 'a> {
        match self.kind {
            _ if let Some(object) = &self.own_object => {
                Box::new((1..).map(move |number| object.request(seed, number)))
            }
            #[cfg(feature = "judge")]
            kind if kind != Kind::Steps => Box::new(self.calls_of_object(settings, seed)),
            _ => Box::new(std::iter::repeat(json!({ "f": "step" }))),
        }
    }
}
