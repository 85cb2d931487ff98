//! Two sets for clusters, whose bugs need long faults or the rarer disk errors.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::net::UdpSocket;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::server_nodes::serve;

type Set = BTreeSet<u64>;

pub fn main(arguments: &[String]) {
    match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        ["snapshots", bug] => snapshots(bug),
        ["replica", peer, bug] => replica(peer, bug),
        _ => panic!("there is no node {arguments:?}"),
    }
}

/// Replaces the file `set` atomically and durably.
fn save(set: &Set, bug: &str) -> io::Result<()> {
    let mut file = match File::create("set.new") {
        Err(_) if bug == "ignores-create" => return Ok(()),
        file => file?,
    };
    file.write_all(json!(set).to_string().as_bytes())?;
    file.sync_all()?;
    if let Err(error) = fs::rename("set.new", "set")
        && bug != "ignores-rename"
    {
        return Err(error);
    }
    File::open(".")?.sync_all()
}

fn load(bug: &str) -> Set {
    match fs::read("set") {
        Ok(bytes) => serde_json::from_slice(&bytes).unwrap(),
        Err(error) if error.kind() == ErrorKind::NotFound || bug == "ignores-read" => Set::new(),
        Err(error) => panic!("{error}"),
    }
}

/// A set that is saved at each `add`. `bug` may be one of these:
///
/// - `ignores-create`, `ignores-rename`: it acknowledges an element although that call has failed.
/// - `ignores-read`: it takes a file that it can't read for an empty one.
/// - `stuck`: after one error, it answers no `add`.
/// - `exits-late`, which is no bug: it exits five seconds after an error.
fn snapshots(bug: &str) {
    let mut set = load(bug);
    let mut is_stuck = false;
    serve("none", |call| {
        let Some(element) = call["value"].as_u64() else { return Some(json!(set)) };
        let mut larger = set.clone();
        larger.insert(element);
        if is_stuck || save(&larger, bug).is_err() {
            is_stuck = matches!(bug, "stuck" | "exits-late");
            if bug == "exits-late" {
                thread::spawn(|| {
                    thread::sleep(Duration::from_secs(5));
                    std::process::exit(1);
                });
            }
            return None;
        }
        set = larger;
        Some(json!(element))
    });
}

/// A replica of a set, which sends its elements to its `peer` each second. It is alone when it has
/// not heard from that peer for 10 seconds. `bug` may be one of these:
///
/// - `backlog`: of the elements that it gets while it is alone, it sends only 8 until it restarts.
/// - `unlogged`: while it is alone, it saves nothing.
fn replica(peer: &str, bug: &str) {
    struct State {
        set: Set,
        heard: Instant,
        /// The number of elements that the replica has got since it is alone.
        backlog: usize,
        hidden: Set,
    }
    let state = State { set: load(bug), heard: Instant::now(), backlog: 0, hidden: Set::new() };
    let state = Mutex::new(state);
    let socket = UdpSocket::bind("0.0.0.0:9000").unwrap();
    let send = || {
        let State { set, hidden, .. } = &*state.lock().unwrap();
        let _ = socket.send_to(json!(set - hidden).to_string().as_bytes(), (peer, 9000));
    };
    let receive = || {
        let mut bytes = [0; 4096];
        let Ok(length) = socket.recv(&mut bytes) else { return };
        let mut state = state.lock().unwrap();
        state.set.extend(serde_json::from_slice::<Set>(&bytes[..length]).unwrap());
        state.heard = Instant::now();
        state.backlog = 0;
        if load(bug) != state.set {
            save(&state.set, bug).unwrap();
        }
    };
    thread::scope(|scope| {
        scope.spawn(|| {
            loop {
                send();
                thread::sleep(Duration::from_secs(1));
            }
        });
        scope.spawn(|| {
            loop {
                receive();
            }
        });
        serve("none", |call| {
            let mut state = state.lock().unwrap();
            let Some(element) = call["value"].as_u64() else { return Some(json!(state.set)) };
            let is_alone = state.heard.elapsed() > Duration::from_secs(10);
            state.set.insert(element);
            state.backlog += usize::from(is_alone);
            if bug == "backlog" && state.backlog > 8 {
                state.hidden.insert(element);
            }
            if bug != "unlogged" || !is_alone {
                save(&state.set, bug).unwrap();
            }
            Some(json!(element))
        });
    });
}
