//! A real etcd server in a temporary folder, asked through its JSON gateway, with the requests and
//! responses of `models/etcd`. Its sockets are files in that folder, so no port can be in use.

use std::io::{BufRead, BufReader, Read, Write};
#[cfg(unix)]
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tempfile::TempDir;
#[cfg(windows)]
use uds_windows::UnixStream;

use models::etcd::api::{
    Compare, CompareResult, CompareTarget, DeleteRangeResponse, Error, Event, EventKind, KeyRange,
    KeyValue, LeaseResponse, PutResponse, RangeResponse, Request, Response, Revision, Txn,
    TxnResponse, Watch, WatchResponse,
};

/// The shell becomes the server. Before, it starts a watchdog that ends the server as soon as the
/// shell's input is closed, so even if the test is killed.
const START: &str = "exec 3<&0; (read -r _ <&3; kill -9 $$; rm -rf data) 2>/dev/null & \
                     exec etcd \"$@\" >log 2>&1 3<&-";

/// The greatest time to wait for the server to start, or to answer.
const PATIENCE: Duration = Duration::from_secs(30);

/// The version of the installed etcd.
///
/// # Panics
/// If no etcd is installed.
pub fn version() -> [u32; 3] {
    let output = Command::new("etcd").arg("--version").output().unwrap_or_else(|error| {
        panic!("this needs `etcd` in the PATH (Debian: etcd-server), but it does not run: {error}")
    });
    let text = String::from_utf8(output.stdout).expect("it is text");
    let version = text.split_whitespace().nth(2).expect("it begins with `etcd Version: `");
    let mut numbers = version.split('.').map(|number| number.parse().expect("it is a number"));
    [(); 3].map(|()| numbers.next().expect("there are three numbers"))
}

/// A running server, with a connection. It is ended when dropped.
pub struct Server {
    process: Child,
    folder: TempDir,
    connection: BufReader<UnixStream>,
}

impl Server {
    /// Starts a server with an empty store.
    ///
    /// # Panics
    /// If it does not start.
    pub fn start() -> Server {
        // This names a missing program, which the shell below would only write into its log.
        version();
        let folder = tempfile::tempdir_in(place()).expect("a temporary folder");
        let mut process = Command::new("sh")
            .args(["-c", START, "sh", "--data-dir=data", "--logger=zap", "--log-level=panic"])
            .args(["--listen-client-urls=unix://client:1", "--listen-peer-urls=unix://peer:1"])
            .args(["--advertise-client-urls=unix://client:1"])
            .args(["--initial-advertise-peer-urls=unix://peer:1"])
            .arg("--initial-cluster=default=unix://peer:1")
            .current_dir(folder.path())
            .stdin(Stdio::piped())
            .spawn()
            .expect("there is a shell");
        let begin = Instant::now();
        let connection = loop {
            if let Some(connection) = connect(folder.path()) {
                break connection;
            }
            let has_ended = process.try_wait().expect("it is a child").is_some();
            if has_ended || begin.elapsed() > PATIENCE {
                let log = std::fs::read_to_string(folder.path().join("log"));
                panic!("etcd does not start: {}", log.unwrap_or_default());
            }
            std::thread::sleep(Duration::from_millis(5));
        };
        let mut server = Server { process, folder, connection };
        // It answers as soon as it has elected itself.
        while server.post("kv/range", &json!({ "key": base64("a") }))["header"].is_null() {
            assert!(begin.elapsed() < PATIENCE, "etcd has no leader");
        }
        server
    }

    /// Sends any request except a watch.
    pub fn ask(&mut self, request: &Request) -> Result<Response, Error> {
        let (path, body) = encoded(request);
        decoded(request, &self.post(path, &body))
    }

    fn post(&mut self, path: &str, body: &Value) -> Value {
        send(self.connection.get_mut(), path, &body.to_string());
        let text = match read_head(&mut self.connection) {
            Some(length) => {
                let mut text = vec![0; length];
                self.connection.read_exact(&mut text).expect("etcd answers");
                text
            }
            None => std::iter::from_fn(|| read_chunk(&mut self.connection)).flatten().collect(),
        };
        serde_json::from_slice(&text).expect("answers are JSON")
    }

    /// Begins to watch. A second watch on the same connection shows how far the first one is.
    pub fn watch(&self, watch: &Watch, mark: &Watch) -> Stream {
        let mut connection = connect(self.folder.path()).expect("etcd accepts connections");
        // The gateway stops reading when it begins to answer, so the requests must be few.
        let body = [watch, mark].map(|watch| {
            let filters = [("NOPUT", watch.no_put), ("NODELETE", watch.no_delete)];
            let filters = filters.into_iter().filter(|(_, so)| *so).map(|(name, _)| name);
            let mut create = range(&watch.keys);
            create["start_revision"] = json!(watch.start_revision);
            create["prev_kv"] = json!(watch.prev_kv);
            create["filters"] = filters.collect();
            json!({ "create_request": create }).to_string()
        });
        send(connection.get_mut(), "watch", &body.concat());
        assert_eq!(read_head(&mut connection), None, "events come in chunks");
        Stream {
            connection,
            created: Vec::new(),
            events: [Vec::new(), Vec::new()],
            compacted: None,
        }
    }
}

/// The folder for temporary folders. Each server takes 130 MB, and writes them at once, so it is
/// twice as fast in memory. But a container may have little of that.
fn place() -> PathBuf {
    let free = Command::new("df").args(["--output=avail", "--block-size=G", "/dev/shm"]).output();
    let free = String::from_utf8(free.map(|free| free.stdout).unwrap_or_default());
    let free =
        free.ok().and_then(|text| text.lines().nth(1)?.trim().trim_end_matches('G').parse().ok());
    if free.unwrap_or(0) > 2 { PathBuf::from("/dev/shm") } else { std::env::temp_dir() }
}

impl Drop for Server {
    fn drop(&mut self) {
        drop(self.process.stdin.take());
        let _ = self.process.wait();
    }
}

/// What two watches see.
pub struct Stream {
    connection: BufReader<UnixStream>,
    /// The identifier of each watch that was created, or why it was not.
    created: Vec<Result<u64, Error>>,
    events: [Vec<Event>; 2],
    compacted: Option<Revision>,
}

impl Stream {
    /// Waits until both watches have begun, and the watch with index `watch` has seen `events`
    /// events or has ended.
    pub fn wait(&mut self, watch: usize, events: usize) {
        while self.created.len() < 2
            || (self.events[watch].len() < events && !self.has_ended(watch))
        {
            let mut text = Vec::new();
            while !text.ends_with(b"\n") {
                text.extend(read_chunk(&mut self.connection).expect("a watch does not end"));
            }
            let message: Value = serde_json::from_slice(&text).expect("answers are JSON");
            self.add(&message["result"]);
        }
    }

    /// Whether a watch is refused or compacted. The second one never is.
    fn has_ended(&self, watch: usize) -> bool {
        watch == 0 && (self.created[0].is_err() || self.compacted.is_some())
    }

    fn add(&mut self, message: &Value) {
        let id = number(&message["watch_id"]);
        if message["created"] == true {
            let refused = message["cancel_reason"].as_str().map(error);
            return self.created.push(refused.map_or(Ok(id), Err));
        }
        let watch = self.created.iter().position(|created| *created == Ok(id));
        self.events[watch.expect("it was created")].extend(list(&message["events"], event));
        let compacted = number(&message["compact_revision"]);
        self.compacted = self.compacted.or((compacted > 0).then_some(compacted));
    }

    /// What the first watch has seen. The revision is that of its end.
    pub fn end(self, revision: Revision) -> Result<WatchResponse, Error> {
        let [events, _] = self.events;
        self.created[0]?;
        Ok(WatchResponse { revision, events, compact_revision: self.compacted })
    }
}

fn connect(folder: &Path) -> Option<BufReader<UnixStream>> {
    let stream = UnixStream::connect(folder.join("client:1")).ok()?;
    stream.set_read_timeout(Some(PATIENCE)).expect("a time above zero");
    Some(BufReader::new(stream))
}

fn send(stream: &mut UnixStream, path: &str, body: &str) {
    let length = body.len();
    let head =
        format!("POST /v3/{path} HTTP/1.1\r\nHost: etcd\r\nContent-Length: {length}\r\n\r\n");
    stream.write_all((head + body).as_bytes()).expect("etcd listens");
}

/// Reads the head of an answer: the length of its body, or `None` if it comes in chunks.
fn read_head(stream: &mut impl BufRead) -> Option<usize> {
    let mut length = None;
    loop {
        let line = read_line(stream);
        match line.split_once(": ") {
            Some(("Content-Length", digits)) => length = digits.parse().ok(),
            None if line.is_empty() => return length,
            _ => (),
        }
    }
}

/// Reads a chunk, unless it is the last one, which is empty. More headers may follow that one.
fn read_chunk(stream: &mut impl BufRead) -> Option<Vec<u8>> {
    let length = usize::from_str_radix(&read_line(stream), 16).expect("a chunk has a length");
    let mut chunk = vec![0; length];
    stream.read_exact(&mut chunk).expect("etcd answers");
    while !read_line(stream).is_empty() {}
    (length > 0).then_some(chunk)
}

fn read_line(stream: &mut impl BufRead) -> String {
    let mut line = String::new();
    let read = stream.read_line(&mut line).expect("etcd answers");
    assert!(read > 0, "etcd has crashed");
    line.trim_end().to_owned()
}

/// A request as the gateway expects it: its path and its body.
fn encoded(request: &Request) -> (&'static str, Value) {
    match request {
        Request::Range(request) => {
            let mut body = range(&request.keys);
            body["revision"] = json!(request.revision);
            body["limit"] = json!(request.limit);
            body["sort_order"] = json!(format!("{:?}", request.order).to_uppercase());
            body["sort_target"] = json!(format!("{:?}", request.target).to_uppercase());
            body["min_mod_revision"] = json!(request.min_mod_revision);
            body["max_mod_revision"] = json!(request.max_mod_revision);
            body["min_create_revision"] = json!(request.min_create_revision);
            body["max_create_revision"] = json!(request.max_create_revision);
            body["keys_only"] = json!(request.keys_only);
            body["count_only"] = json!(request.count_only);
            ("kv/range", body)
        }
        Request::Put(request) => {
            let body = json!({
                "key": base64(&request.key), "value": base64(&request.value),
                "lease": request.lease, "prev_kv": request.prev_kv,
                "ignore_value": request.ignore_value, "ignore_lease": request.ignore_lease,
            });
            ("kv/put", body)
        }
        Request::DeleteRange(request) => {
            let mut body = range(&request.keys);
            body["prev_kv"] = json!(request.prev_kv);
            ("kv/deleterange", body)
        }
        Request::Txn(Txn { compare, success, failure }) => {
            let compare: Vec<Value> = compare.iter().map(comparison).collect();
            let [success, failure] =
                [success, failure].map(|ops| -> Value { ops.iter().map(operation).collect() });
            ("kv/txn", json!({ "compare": compare, "success": success, "failure": failure }))
        }
        // Only then does the response wait until the history is removed.
        Request::Compact(revision) => {
            ("kv/compaction", json!({ "revision": revision, "physical": true }))
        }
        Request::LeaseGrant { id, ttl } => ("lease/grant", json!({ "ID": id, "TTL": ttl })),
        Request::LeaseRevoke(id) => ("lease/revoke", json!({ "ID": id })),
        Request::LeaseKeepAlive(id) => ("lease/keepalive", json!({ "ID": id })),
        Request::LeaseTimeToLive(id) => ("lease/timetolive", json!({ "ID": id, "keys": true })),
        Request::Watch(_) => unreachable!("a watch needs a connection of its own"),
    }
}

fn range(keys: &KeyRange) -> Value {
    json!({ "key": base64(&keys.key), "range_end": base64(&keys.end) })
}

fn operation(request: &Request) -> Value {
    let name = match request {
        Request::Range(_) => "request_range",
        Request::Put(_) => "request_put",
        Request::DeleteRange(_) => "request_delete_range",
        Request::Txn(_) => "request_txn",
        _ => return json!({}),
    };
    json!({ name: encoded(request).1 })
}

fn comparison(compare: &Compare) -> Value {
    let result = match compare.result {
        CompareResult::Equal => "EQUAL",
        CompareResult::NotEqual => "NOT_EQUAL",
        CompareResult::Greater => "GREATER",
        CompareResult::Less => "LESS",
    };
    let (target, name, value) = match &compare.target {
        CompareTarget::Version(version) => ("VERSION", "version", json!(version)),
        CompareTarget::Create(revision) => ("CREATE", "create_revision", json!(revision)),
        CompareTarget::Mod(revision) => ("MOD", "mod_revision", json!(revision)),
        CompareTarget::Lease(lease) => ("LEASE", "lease", json!(lease)),
        CompareTarget::Value(value) => ("VALUE", "value", json!(base64(value))),
    };
    let mut body = range(&compare.keys);
    body["result"] = json!(result);
    body["target"] = json!(target);
    body[name] = value;
    body
}

/// What the gateway answers to a request.
fn decoded(request: &Request, answer: &Value) -> Result<Response, Error> {
    if let Some(text) = answer["message"].as_str() {
        return Err(error(text));
    }
    // The answer to a keep-alive is a stream of one message.
    let answer = answer.get("result").unwrap_or(answer);
    let revision = number(&answer["header"]["revision"]);
    Ok(match request {
        Request::Range(_) => Response::Range(RangeResponse {
            revision,
            kvs: list(&answer["kvs"], key_value),
            more: answer["more"] == true,
            count: number(&answer["count"]),
        }),
        Request::Put(_) => {
            Response::Put(PutResponse { revision, prev_kv: answer.get("prev_kv").map(key_value) })
        }
        Request::DeleteRange(_) => Response::DeleteRange(DeleteRangeResponse {
            revision,
            deleted: number(&answer["deleted"]),
            prev_kvs: list(&answer["prev_kvs"], key_value),
        }),
        Request::Txn(txn) => {
            let succeeded = answer["succeeded"] == true;
            let ops = if succeeded { &txn.success } else { &txn.failure };
            let answers = answer["responses"].as_array().into_iter().flatten();
            let responses = ops.iter().zip(answers).map(|(op, answer)| {
                let answer = answer.as_object().and_then(|answer| answer.values().next());
                decoded(op, answer.expect("it has a name")).expect("it did not fail")
            });
            Response::Txn(TxnResponse { revision, succeeded, responses: responses.collect() })
        }
        Request::Compact(_) => Response::Compact(revision),
        Request::LeaseRevoke(_) => Response::LeaseRevoke(revision),
        Request::LeaseGrant { .. } | Request::LeaseKeepAlive(_) | Request::LeaseTimeToLive(_) => {
            let ttl = answer.get("grantedTTL").unwrap_or(&answer["TTL"]);
            let mut keys = list(&answer["keys"], text);
            keys.sort();
            let ttl = number::<i64>(ttl).try_into().unwrap_or_default();
            Response::Lease(LeaseResponse { revision, id: number(&answer["ID"]), ttl, keys })
        }
        Request::Watch(_) => unreachable!("a watch needs a connection of its own"),
    })
}

fn event(event: &Value) -> Event {
    let kind = if event["type"] == "DELETE" { EventKind::Delete } else { EventKind::Put };
    Event { kind, kv: key_value(&event["kv"]), prev_kv: event.get("prev_kv").map(key_value) }
}

fn key_value(kv: &Value) -> KeyValue {
    KeyValue {
        key: text(&kv["key"]),
        create_revision: number(&kv["create_revision"]),
        mod_revision: number(&kv["mod_revision"]),
        version: number(&kv["version"]),
        value: text(&kv["value"]),
        lease: number(&kv["lease"]),
    }
}

fn error(text: &str) -> Error {
    let known = Error::ALL.into_iter().find(|error| error.to_string() == text);
    known.unwrap_or_else(|| panic!("an unknown error: {text}"))
}

/// The gateway leaves out what is zero or empty, and writes large numbers as strings.
fn number<N: std::str::FromStr + Default>(value: &Value) -> N {
    value.as_str().and_then(|digits| digits.parse().ok()).unwrap_or_default()
}

fn list<T>(values: &Value, read: impl Fn(&Value) -> T) -> Vec<T> {
    values.as_array().into_iter().flatten().map(read).collect()
}

const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

fn base64(text: &str) -> String {
    let four = |three: &[u8]| {
        let byte = |n: usize| u32::from(three.get(n).copied().unwrap_or_default());
        let bits = byte(0) << 16 | byte(1) << 8 | byte(2);
        let digit = |n: usize| char::from(DIGITS[(bits >> (18 - 6 * n)) as usize % 64]);
        [0, 1, 2, 3].map(|n| if n <= three.len() { digit(n) } else { '=' })
    };
    text.as_bytes().chunks(3).flat_map(four).collect()
}

fn text(base64: &Value) -> String {
    let digits = base64.as_str().unwrap_or_default().trim_end_matches('=').bytes();
    let mut bits = (0_u32, 0);
    let bytes = digits.filter_map(|digit| {
        let value = DIGITS.iter().position(|it| *it == digit).expect("it is base64");
        bits = (bits.0 << 6 | value as u32, bits.1 + 6);
        let is_full = bits.1 >= 8;
        bits.1 -= if is_full { 8 } else { 0 };
        is_full.then(|| (bits.0 >> bits.1) as u8)
    });
    String::from_utf8(bytes.collect()).expect("keys and values are text")
}
