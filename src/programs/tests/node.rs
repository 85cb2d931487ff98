//! A node in Rust for every workload, with a thread for each request, and with bugs by name.

use std::collections::{BTreeMap, HashMap};
use std::net::TcpListener;
use std::sync::{Mutex, OnceLock, mpsc};
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

#[cfg(target_os = "linux")]
use nix::sys::signalfd::{SigSet, SignalFd};
use serde_json::{Value, json};

const FILE: &str = "updates.json";

#[derive(Default)]
struct State {
    /// The elements of a set or the deltas of a counter, each under a unique name. Their order
    /// depends on random bytes.
    updates: HashMap<String, Value>,
    waiting: BTreeMap<u64, mpsc::Sender<Value>>,
    counter: u64,
    database: Value,
}

struct Node<'a> {
    workload: &'a str,
    bug: &'a str,
    init: OnceLock<Value>,
    state: Mutex<State>,
    started: Instant,
    /// The nanoseconds of the wall clock at the start.
    booted: u128,
}

pub fn main(workload: &str, bug: &str) {
    if let Some(rounds) = bug.strip_prefix("sends-to-itself-") {
        return send_to_itself(rounds.parse().unwrap_or(u64::MAX));
    }
    let _listener = (bug == "must-listen").then(|| TcpListener::bind("127.0.0.1:0").unwrap());
    #[cfg(target_os = "linux")]
    let _signals = (bug == "needs-signalfd").then(|| SignalFd::new(&SigSet::empty()).unwrap());
    let saved = std::fs::read(FILE).ok().filter(|_| !["forgetful", "diskless"].contains(&bug));
    let updates = saved.map(|bytes| serde_json::from_slice(&bytes).unwrap()).unwrap_or_default();
    let state = Mutex::new(State { updates, ..State::default() });
    let (started, booted) = (Instant::now(), UNIX_EPOCH.elapsed().unwrap().as_nanos());
    let node = &Node { workload, bug, init: OnceLock::new(), state, started, booted };
    thread::scope(|scope| {
        scope.spawn(|| node.gossip_periodically());
        for line in std::io::stdin().lines() {
            let message: Value = serde_json::from_str(&line.unwrap()).unwrap();
            node.init.get_or_init(|| message["body"].clone());
            scope.spawn(move || node.handle(&message["src"], &message["body"]));
        }
        std::process::exit(0);
    });
}

/// A node of `unique-ids` without threads. Each request starts a loop of `rounds` messages.
fn send_to_itself(rounds: u64) {
    for line in std::io::stdin().lines() {
        let message: Value = serde_json::from_str(&line.unwrap()).unwrap();
        let (own, body) = (&message["dest"], &message["body"]);
        let send = |dest, body| println!("{}", json!({ "src": own, "dest": dest, "body": body }));
        let (kind, id) = (body["type"].as_str().unwrap(), &body["msg_id"]);
        if kind != "again" {
            let response = json!({ "type": format!("{kind}_ok"), "in_reply_to": id, "id": id });
            send(&message["src"], response);
        }
        let round = body["round"].as_u64().unwrap_or(0);
        if kind != "init" && round < rounds {
            send(own, json!({ "type": "again", "round": round + 1 }));
        }
    }
}

impl Node<'_> {
    fn id(&self) -> &Value {
        &self.init.wait()["node_id"]
    }

    fn send(&self, dest: &Value, body: &Value) {
        println!("{}", json!({ "src": self.id(), "dest": dest, "body": body }));
    }

    fn count(&self) -> u64 {
        let mut state = self.state.lock().unwrap();
        state.counter += 1;
        state.counter
    }

    fn ask(&self, service: &str, mut body: Value) -> Value {
        let (sender, response) = mpsc::channel();
        let msg_id = self.count();
        body["msg_id"] = msg_id.into();
        self.state.lock().unwrap().waiting.insert(msg_id, sender);
        self.send(&service.into(), &body);
        response.recv().unwrap()
    }

    fn handle(&self, src: &Value, body: &Value) {
        let kind = body["type"].as_str().unwrap();
        if let Some(msg_id) = body["in_reply_to"].as_u64() {
            self.state.lock().unwrap().waiting.remove(&msg_id).unwrap().send(body.clone()).unwrap();
        } else if kind == "gossip" {
            self.merge(&body["updates"]);
        } else if kind == "recover" {
            let updates = self.state.lock().unwrap().updates.clone();
            self.send(src, &json!({ "type": "gossip", "updates": updates }));
        } else {
            eprintln!("<b>{kind}</b> at {:?}", self.started.elapsed());
            if self.ignores(kind, body) {
                return;
            }
            let mut response = self.respond(src, kind, body);
            if self.bug.strip_prefix("adds-field-to-") == Some(kind) {
                response["extra"] = 1.into();
            }
            response.as_object_mut().unwrap().entry("type").or_insert(format!("{kind}_ok").into());
            response["in_reply_to"] = body["msg_id"].clone();
            self.send(src, &response);
        }
    }

    /// Whether a request gets no response.
    fn ignores(&self, kind: &str, body: &Value) -> bool {
        let seconds = self.started.elapsed().as_secs();
        match self.bug {
            "gets-stuck" => self.id() == "n0" && seconds >= 1,
            "dozes" => (1..15).contains(&seconds),
            "starts-once" => kind == "init" && std::fs::create_dir("started").is_err(),
            "ignores-late-adds" => kind == "add" && (1..15).contains(&seconds),
            bug => seconds >= 1 && bug.strip_prefix("hangs-on-") == Some(type_of(kind, body)),
        }
    }

    fn respond(&self, src: &Value, kind: &str, body: &Value) -> Value {
        match (kind, self.bug) {
            // It survives crashes as long as one node stays up.
            ("init", "diskless") => {
                self.send_to_peers(&json!({ "type": "recover" }));
                json!({})
            }
            ("init" | "topology" | "commit_offsets", _) => json!({}),
            ("list_committed_offsets", _) => json!({ "offsets": {} }),
            _ if let Some(wrong) = self.respond_wrongly(kind, body) => wrong,
            ("echo", _) => json!({ "echo": body["echo"] }),
            ("generate", _) => json!({ "id": self.ask("lin-tso", json!({ "type": "ts" }))["ts"] }),
            ("send" | "poll", bug) if bug.starts_with("log-") => self.misuse_log(kind, body),
            (_, "seq-kv" | "lww-kv") => self.ask(self.bug, body.clone()),
            _ if self.workload == "lin-kv" => self.ask("lin-kv", body.clone()),
            ("broadcast" | "add", _) => {
                let value = ["message", "element", "delta"].iter().find_map(|name| body.get(name));
                let update =
                    json!({ format!("{} {}", src.as_str().unwrap(), body["msg_id"]): value });
                self.merge(&update);
                self.gossip(&update);
                json!({})
            }
            ("read", _) => self.read(),
            (_, "local") => execute(&mut self.state.lock().unwrap().database, body),
            (_, "reads-zero") => {
                self.execute_in_store(body).to_string().replace("null", "0").parse().unwrap()
            }
            _ => self.execute_in_store(body),
        }
    }

    /// The response of a bug, if it concerns this request.
    fn respond_wrongly(&self, kind: &str, body: &Value) -> Option<Value> {
        Some(match (kind, self.bug) {
            (_, "refuses") => json!({ "type": "error", "code": 11 }),
            (_, bug) if bug.starts_with("refuses-") && self.refuses(kind, body) => {
                json!({ "type": "error", "code": 11, "detail": "an error may have any field" })
            }
            ("broadcast" | "add", "drops-zero") if body["message"] == 0 || body["element"] == 0 => {
                json!({})
            }
            ("read", "invents") => {
                json!({ "value": if self.workload == "g-set" { json!([-1]) } else { json!(999) } })
            }
            ("poll", "invents") => json!({ "msgs": { "0": [[999, 999]] } }),
            ("add", "ignores-adds") => json!({}),
            ("poll", "polls-nothing") => json!({ "msgs": {} }),
            ("cas", "compares-loosely") => {
                let held = self.ask("lin-kv", json!({ "type": "read", "key": body["key"] }));
                let mut swap = body.clone();
                if held["value"].as_u64() < body["from"].as_u64() {
                    swap["from"] = held["value"].clone();
                }
                self.ask("lin-kv", swap)
            }
            ("generate", "seeds-with-clock") => {
                json!({ "id": [self.booted.to_string(), self.count()] })
            }
            ("generate", "listens") => {
                json!({ "id": TcpListener::bind("127.0.0.1:0").unwrap().ttl().unwrap() })
            }
            ("generate", "null-msg-id") => json!({ "id": self.count(), "msg_id": null }),
            ("read" | "poll", "hides")
                if self.id() == "n0" && self.started.elapsed().as_secs() > 9 =>
            {
                json!({ "type": "error", "code": 13 })
            }
            ("poll", "hides") if self.id() == "n0" => json!({ "msgs": {} }),
            ("add", "doubts") => {
                if self.id() == "n0" {
                    self.merge(&json!({ self.count().to_string(): body["delta"] }));
                }
                if body["delta"] == 0 { json!({}) } else { json!({ "type": "error", "code": 13 }) }
            }
            ("cas", "never-compares") => {
                self.ask(
                    "lin-kv",
                    json!({ "type": "write", "key": body["key"], "value": body["to"] }),
                );
                json!({})
            }
            ("echo", "exits") if self.count() == 3 => std::process::exit(7),
            ("read", "exits-at-read") => std::process::exit(7),
            ("echo", "mumbles") => json!({ "echo": "what?" }),
            ("generate", "local") => json!({ "id": self.count() }),
            ("generate", "trusts-clock") => {
                thread::sleep(Duration::from_millis(100));
                json!({ "id": UNIX_EPOCH.elapsed().unwrap().as_millis() / 100 })
            }
            _ => return None,
        })
    }

    /// For the bugs of a log at one node.
    fn misuse_log(&self, kind: &str, body: &Value) -> Value {
        let mut request = body.clone();
        for (_, offset) in request["offsets"].as_object_mut().into_iter().flatten() {
            *offset = match (self.bug, offset.as_u64().unwrap()) {
                // The final polls work, so that they end.
                (_, asked) if self.started.elapsed().as_secs() > 9 => asked,
                ("log-rewinds", _) => 0,
                ("log-skips", asked @ 1..) => asked + 1,
                (_, asked) => asked,
            }
            .into();
        }
        let database = &mut self.state.lock().unwrap().database;
        if (kind, self.bug) == ("send", "log-appends-twice") {
            execute(database, &request);
        }
        let mut response = execute(database, &request);
        if (kind, self.bug) == ("send", "log-counts-down") {
            response["offset"] = (100 - response["offset"].as_i64().unwrap()).into();
        }
        response
    }

    /// For the bugs that name what they refuse.
    fn refuses(&self, kind: &str, body: &Value) -> bool {
        let reads = body["txn"].as_array().into_iter().flatten().map(|step| step[0] == "r");
        let reads = Vec::from_iter(reads);
        match self.bug {
            "refuses-reads" => matches!(kind, "read" | "poll") || reads.contains(&true),
            "refuses-writes" => !matches!(kind, "read" | "poll" | "txn") || reads.contains(&false),
            "refuses-cas" => kind == "cas",
            "refuses-all-but-one" => self.count() > 1,
            "refuses-in-some-runs" => self.booted % 2 == 1,
            bug => panic!("there is no bug {bug}"),
        }
    }

    fn merge(&self, updates: &Value) {
        for (name, value) in updates.as_object().unwrap() {
            let name =
                if self.bug == "counts-copies" { self.count().to_string() } else { name.clone() };
            let known = &mut self.state.lock().unwrap().updates;
            if known.insert(name, value.clone()).is_none() {
                std::fs::write("new", json!(known).to_string()).unwrap();
                std::fs::rename("new", FILE).unwrap();
            }
        }
    }

    fn gossip(&self, updates: &Value) {
        self.send_to_peers(&json!({ "type": "gossip", "updates": updates }));
    }

    fn send_to_peers(&self, body: &Value) {
        let nodes = self.init.wait()["node_ids"].as_array().unwrap();
        for peer in nodes.iter().filter(|node| *node != self.id()) {
            self.send(peer, body);
        }
    }

    fn gossip_periodically(&self) {
        while !["sends-once", "counts-copies", "doubts"].contains(&self.bug) {
            thread::sleep(Duration::from_secs(3));
            let updates = self.state.lock().unwrap().updates.clone();
            if !updates.is_empty() {
                self.gossip(&json!(updates));
            }
        }
    }

    fn read(&self) -> Value {
        let values = Vec::from_iter(self.state.lock().unwrap().updates.values().cloned());
        match self.workload {
            "broadcast" => json!({ "messages": values }),
            "g-set" => json!({ "value": values }),
            _ => json!({ "value": values.iter().filter_map(Value::as_i64).sum::<i64>() }),
        }
    }

    /// Keeps the whole database under one key of `lin-kv`.
    fn execute_in_store(&self, request: &Value) -> Value {
        loop {
            let from = self.ask("lin-kv", json!({ "type": "read", "key": "root" }))["value"].take();
            let mut to = from.clone();
            let response = execute(&mut to, request);
            let swap = json!({
                "type": "cas", "key": "root", "from": from, "to": to, "create_if_not_exists": true,
            });
            if to == from || self.ask("lin-kv", swap)["type"] == "cas_ok" {
                return response;
            }
        }
    }
}

/// The type of a request, where a transaction is a `query` or an `update`.
fn type_of<'a>(kind: &'a str, body: &Value) -> &'a str {
    match body["txn"].as_array() {
        Some(steps) if steps.iter().all(|step| step[0] == "r") => "query",
        Some(_) => "update",
        None => kind,
    }
}

/// Appends to a list, and returns the index.
fn append(list: &mut Value, value: &Value) -> usize {
    let old = list.as_array().cloned().unwrap_or_default();
    *list = old.iter().chain([value]).cloned().collect();
    old.len()
}

/// Executes a transaction, a send or a poll.
fn execute(database: &mut Value, request: &Value) -> Value {
    if let Some(key) = request["key"].as_str() {
        return json!({ "offset": append(&mut database[key], &request["msg"]) });
    }
    if let Some(offsets) = request["offsets"].as_object() {
        let logs = offsets.iter().map(|(key, offset)| {
            let records = database[key].as_array().into_iter().flatten().enumerate();
            (key, Vec::from_iter(records.skip(offset.as_u64().unwrap() as usize).take(3)))
        });
        return json!({ "msgs": BTreeMap::from_iter(logs) });
    }
    let mut steps = request["txn"].as_array().unwrap().clone();
    for step in &mut steps {
        let key = step[1].to_string();
        match step[0].as_str().unwrap() {
            "r" => step[2] = database[key].clone(),
            "w" => database[key] = step[2].clone(),
            _ => _ = append(&mut database[key], &step[2]),
        }
    }
    json!({ "txn": steps })
}
