//! The programs of the clusters in tests: a server for every object, a cache, and their clients.

use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::fs::{File, Permissions};
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::net::{TcpListener, TcpStream, ToSocketAddrs};
use std::os::fd::AsFd;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant, SystemTime};

use nix::sys::socket::{AddressFamily, SockFlag, SockProtocol, SockType, socket};
use nix::time::{ClockId, clock_gettime};
use serde_json::{Value, json};

const PORT: u16 = 7000;

thread_local! {
    /// The entry that a store with the bug `answers-first` has yet to write to its log.
    static UNLOGGED: Cell<String> = const { Cell::new(String::new()) };
}

/// Runs the program that the arguments name.
pub fn main(arguments: &[String]) {
    match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        ["store", object, syncs] => store(object, syncs == "yes", "none"),
        ["store", object, syncs, bug] => store(object, syncs == "yes", bug),
        ["cache", host, falls_back] => cache(host, falls_back == "yes"),
        ["client", host] => client(host, 0),
        ["client", host, padding] => client(host, padding.parse().unwrap()),
        ["reader", host] => io::stdin().lines().for_each(|line| {
            let call: Value = serde_json::from_str(&line.unwrap()).unwrap();
            let read = (call["f"] == "read").then(|| completion(host, &call));
            println!("{}", read.unwrap_or(json!({ "type": "fail" })));
        }),
        ["pessimist", host, limit] => pessimist(host, limit.parse().unwrap()),
        ["send", host, name] => drop(request(host, &json!({ "f": name }), 300).unwrap()),
        ["recorder", host, first] => recorder(host, first.parse().unwrap()),
        ["unix", path] => drop(std::os::unix::net::UnixListener::bind(path).unwrap()),
        ["raw-socket"] => drop(raw_socket().unwrap()),
        ["needs-raw-socket"] => io::stdin().lines().for_each(|_| {
            println!("{}", json!({ "type": "fail", "error": raw_socket().unwrap_err().desc() }));
        }),
        ["change-attributes"] => change_attributes(),
        ["uptime"] => {
            println!("up {}.0", clock_gettime(ClockId::CLOCK_MONOTONIC).unwrap().tv_sec())
        }
        _ => panic!("there is no program {arguments:?}"),
    }
}

/// Changes the mode and the time of its standard input, and fails unless it can do either.
fn change_attributes() {
    let file = File::from(io::stdin().as_fd().try_clone_to_owned().unwrap());
    let mode = file.set_permissions(Permissions::from_mode(0o400));
    mode.or(file.set_modified(SystemTime::UNIX_EPOCH)).unwrap();
}

fn raw_socket() -> nix::Result<std::os::fd::OwnedFd> {
    socket(AddressFamily::Inet, SockType::Raw, SockFlag::empty(), SockProtocol::Icmp)
}

/// The state of every object that has a workload.
#[derive(Default)]
struct State {
    values: BTreeMap<String, Value>,
    elements: VecDeque<Value>,
    holder: Value,
    count: u64,
}

impl State {
    fn apply(&mut self, object: &str, call: &Value) -> Value {
        let (value, key) = (call["value"].clone(), call["key"].to_string());
        match (call["f"].as_str().unwrap(), object) {
            ("clear", _) => *self = State::default(),
            (name, _) if name.starts_with("init") => {}
            ("read", "set") => return json!(self.elements),
            ("read", "counter") => return json!(self.count),
            ("read", _) => return json!(self.values.get(&key)),
            ("add", "counter") => self.count += value.as_u64().unwrap(),
            ("add" | "enqueue", _) => self.elements.push_back(value.clone()),
            ("dequeue", _) => return json!(self.elements.pop_front()),
            ("drain", _) => return json!(std::mem::take(&mut self.elements)),
            ("write", _) => drop(self.values.insert(key, value.clone())),
            ("cas", _) if self.values.get(&key) != Some(&value[0]) => return json!(false),
            ("cas", _) => drop(self.values.insert(key, value[1].clone())),
            ("acquire", _) if !self.holder.is_null() => return json!(false),
            ("release", _) if self.holder != value => return json!(false),
            ("release", _) => self.holder = Value::Null,
            ("acquire", "mutex" | "owned-mutex") => self.holder = value.clone(),
            ("acquire" | "generate", _) => {
                (self.holder, self.count) = (value, self.count + 1);
                return json!(self.count);
            }
            _ => return value.as_array().unwrap().iter().map(|step| self.step(step)).collect(),
        }
        value
    }

    /// A step of a transaction.
    fn step(&mut self, step: &Value) -> Value {
        let stored = self.values.entry(step[1].to_string()).or_default();
        match step[0].as_str().unwrap() {
            "r" => return json!(["r", step[1], stored]),
            "w" => *stored = step[2].clone(),
            _ => {
                let old = stored.as_array().cloned().unwrap_or_default();
                *stored = old.into_iter().chain([step[2].clone()]).collect();
            }
        }
        step.clone()
    }
}

/// Answers one call on each connection, unless `answer` has nothing to say.
pub fn serve(bug: &str, mut answer: impl FnMut(&Value) -> Option<Value>) {
    let host = if bug == "loopback" { "127.0.0.1" } else { "0.0.0.0" };
    let listener = TcpListener::bind((host, PORT)).unwrap();
    println!("listening <b>");
    for stream in listener.incoming() {
        let (mut stream, mut line) = (stream.unwrap(), String::new());
        stream.set_read_timeout(Some(Duration::from_millis(50))).unwrap();
        let mut reader = BufReader::with_capacity(1 << 16, &stream);
        if bug == "reads-once" {
            assert!(reader.fill_buf().unwrap().ends_with(b"\n"), "half a call");
        }
        if reader.read_line(&mut line).is_ok()
            && let Some(result) = serde_json::from_str(&line).ok().and_then(|call| answer(&call))
        {
            let _ = stream.write_all(format!("{result}\n").as_bytes());
            if let entry @ [_, ..] = UNLOGGED.take().as_bytes() {
                File::options().append(true).open("log").unwrap().write_all(entry).unwrap();
            }
        }
    }
}

/// It logs each call, and replays its log after a restart. The call `hang` silences it until the
/// call `init`. `bug` may be one of these:
///
/// - `hangs`: it answers 12 calls, and no more.
/// - `read-only`: after 12 calls, it answers only reads.
/// - `refuses`: after 30 calls, it answers no `cas` and no `dequeue`.
/// - `drops-last`: it acknowledges a final write, and ignores it.
/// - `full`: it does not answer a final write of a new key.
/// - `starts-late`: after a restart, it answers nothing for a minute.
/// - `forgets`: it drops its lowest key when it has more than 8.
/// - `needs-init`: it answers nothing before the call `init`.
/// - `loopback`: it listens only on 127.0.0.1.
/// - `reads-once`: it takes one `read` for a whole call.
/// - `answers-first`: it logs a call after its answer.
/// - `repeats-sync`: it repeats a sync that has failed, and then answers.
/// - `fragile-boot`: it does not start if its file `id` is empty, which it writes in its first
///   boot.
/// - `fragile-recovery`: after a restart, it empties its log and writes it again.
/// - `fragile`: it has the last two bugs.
fn store(object: &str, syncs: bool, bug: &str) {
    let is_late = bug == "starts-late" && std::fs::exists("log").unwrap();
    if matches!(bug, "fragile-boot" | "fragile") {
        match std::fs::read("id") {
            Ok(id) => assert!(!id.is_empty(), "the id is missing"),
            Err(_) => std::fs::write("id", "1").unwrap(),
        }
    }
    if let ("fragile-recovery" | "fragile", Ok(calls)) = (bug, std::fs::read("log")) {
        std::fs::write("log", calls).unwrap();
    }
    let mut log = File::options().create(true).append(true).open("log").unwrap();
    let mut state = State::default();
    for line in std::fs::read_to_string("log").unwrap().lines() {
        let _ = serde_json::from_str(line).map(|call| state.apply(object, &call));
    }
    log.sync_all().unwrap();
    File::open(".").unwrap().sync_all().unwrap();
    let (start, mut calls, mut has_init) = (Instant::now(), 0, bug != "needs-init");
    serve(bug, |call| {
        (calls, has_init) = (calls + 1, has_init || call["f"] == "init");
        has_init &= call["f"] != "hang";
        let mut steps = call["value"].as_array().into_iter().flatten();
        let reads = call["f"] == "read" || call["f"] == "txn" && steps.all(|step| step[0] == "r");
        let is_stuck = calls > 12 && (bug == "hangs" || bug == "read-only" && !reads);
        let key = if call["f"] == "txn" { &call["value"][0][1] } else { &call["key"] };
        let is_new =
            call["final"] == true && !reads && !state.values.contains_key(&key.to_string());
        let is_refused = calls > 30 && (call["f"] == "cas" || call["f"] == "dequeue");
        let is_stuck = is_stuck || bug == "full" && is_new || bug == "refuses" && is_refused;
        if call["f"] == "hang" {
            return Some(Value::Null);
        } else if !has_init || is_stuck || is_late && start.elapsed().as_secs() < 60 {
            return None;
        } else if bug == "drops-last" && call["final"] == true && !reads {
            return Some(call["value"].clone());
        }
        // The first line end sets the call apart from one that was torn.
        let entry = format!("\n{call}\n");
        if bug == "answers-first" {
            UNLOGGED.set(entry);
        } else {
            log.write_all(entry.as_bytes()).unwrap();
        }
        while syncs && let Err(error) = log.sync_data() {
            assert_eq!(bug, "repeats-sync", "{error}");
            std::thread::sleep(Duration::from_millis(20));
        }
        if bug == "forgets" && state.values.len() > 8 {
            let oldest = state.values.keys().min_by_key(|key| (key.len(), *key)).unwrap().clone();
            state.values.remove(&oldest);
        }
        Some(state.apply(object, call))
    });
}

fn request(host: &str, call: &Value, milliseconds: u64) -> io::Result<Value> {
    let (timeout, mut line) = (Duration::from_millis(milliseconds), String::new());
    let address = (host, PORT).to_socket_addrs()?.next().unwrap();
    let mut stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(format!("{call}\n").as_bytes())?;
    BufReader::new(stream).read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

/// It forwards each call. If it falls back, it answers a read by itself when that fails.
fn cache(host: &str, falls_back: bool) {
    let mut seen = State::default();
    serve("none", |call| match request(host, call, 100) {
        Ok(result) => {
            seen.apply("kv", call);
            Some(result)
        }
        Err(_) => (falls_back && call["f"] == "read").then(|| seen.apply("kv", call)),
    });
}

fn completion(host: &str, call: &Value) -> Value {
    match request(host, call, 300) {
        Ok(value) => json!({ "type": "ok", "value": value }),
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => json!({ "type": "fail" }),
        Err(error) => json!({ "type": "info", "error": error.to_string() }),
    }
}

/// It makes each call longer by `padding` bytes.
fn client(host: &str, padding: usize) {
    for line in io::stdin().lines() {
        let mut call: Value = serde_json::from_str(&line.unwrap()).unwrap();
        if padding > 0 {
            call["padding"] = " ".repeat(padding).into();
        }
        println!("{}", completion(host, &call));
    }
}

/// A client for which an empty queue is a failure. Of the final dequeues beyond `limit`, the first
/// has an unknown outcome, and the others fail.
fn pessimist(host: &str, limit: u32) {
    let mut left = i64::from(limit);
    for line in io::stdin().lines() {
        let call: Value = serde_json::from_str(&line.unwrap()).unwrap();
        let is_counted = call["f"] == "dequeue" && call["final"] == true;
        let result = (!is_counted || left > 0).then(|| completion(host, &call));
        left -= i64::from(is_counted);
        let result = result.filter(|result| !result["value"].is_null());
        let kind = if is_counted && left == -1 { "info" } else { "fail" };
        println!("{}", result.unwrap_or(json!({ "type": kind })));
    }
}

/// A client with its own history, in which two threads write and read a key for two seconds.
fn recorder(host: &str, first: u64) {
    let work = |process: u64| {
        for round in 0..20 {
            let value = format!("{first}.{process}.{round}");
            let mut call = json!({ "process": process, "type": "invoke", "f": "read", "key": "k" });
            if round % 4 == process {
                (call["f"], call["value"]) = ("write".into(), value.into());
            }
            println!("{call}");
            let mut event = completion(host, &call);
            event["process"] = process.into();
            println!("{event}");
            std::thread::sleep(Duration::from_millis(100));
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(|| work(0));
        work(1);
    });
}
