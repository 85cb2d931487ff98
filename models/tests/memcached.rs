//! The model of memcached against a real one, which runs on a Unix socket in a temporary folder.
//! The tests that need the server run with `cargo test memcached -- --ignored`.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
#[cfg(unix)]
use std::os::unix::net::UnixStream;
use std::process::{self, Child};
use std::thread::sleep;
use std::time::{Duration, SystemTime};

use models::memcached::server::{Command, Config, Expire, Reply, Server, THIRTY_DAYS};
use models::memcached::{client, counter};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use seedbed::judge::history::{Call as Made, History};
use seedbed::judge::object::memcached::{Memcached, Op};
use seedbed::judge::{BUDGET, linearizable};
use seedbed::prelude::*;
use seedbed::protocol::{Chooser, Effect, StepBuffer};
use seedbed::scenario::AnyScenario;
use serde_json::json;
#[cfg(windows)]
use uds_windows::UnixStream;

use crate::common::{seedbed, temporary};

/// A process that ends with this value.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

struct Real {
    socket: BufReader<UnixStream>,
    _server: (Running, tempfile::TempDir),
}

impl Real {
    fn start() -> Real {
        let folder = temporary();
        let path = folder.path().join("socket");
        // The user counts only for root. Without threads in the background, its answers repeat.
        let options = ["-u", "root", "-t", "1", "-o", "no_lru_maintainer,no_lru_crawler", "-s"];
        let server = process::Command::new("memcached").args(options).arg(&path).spawn();
        let server = Running(server.expect("this test needs `memcached` in the PATH"));
        let connect =
            |_| UnixStream::connect(&path).map_err(|_| sleep(Duration::from_millis(20))).ok();
        let socket = (0..1_500).find_map(connect).expect("memcached listens");
        socket.set_read_timeout(Some(Duration::from_secs(30))).expect("it is a socket");
        Real { socket: BufReader::new(socket), _server: (server, folder) }
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.socket.read_line(&mut line).expect("memcached answers");
        line.trim_end_matches("\r\n").to_owned()
    }

    fn ask(&mut self, key: &str, command: &Command) -> Reply {
        use Command::*;
        let name = format!("{command:?}").to_lowercase();
        let name = name.split('(').next().expect("it has a name");
        let expiry = command.expiry().unwrap_or(0);
        let text = match command {
            Get | Gets | Delete => format!("{name} {key}"),
            Set(it, _) | Add(it, _) | Replace(it, _) | Append(it) | Prepend(it) => {
                format!("{name} {key} 0 {expiry} {}\r\n{it}", it.len())
            }
            Cas(it, _, version) => format!("cas {key} 0 {expiry} {} {version}\r\n{it}", it.len()),
            Incr(by) | Decr(by) => format!("{name} {key} {by}"),
            Touch(_) => format!("touch {key} {expiry}"),
            FlushAll => "flush_all".to_owned(),
        };
        self.socket.get_mut().write_all((text + "\r\n").as_bytes()).expect("memcached listens");
        let line = self.line();
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["VALUE", _, _, _, ref version @ ..] => {
                let (value, _end) = (self.line(), self.line());
                match version {
                    [version] => Reply::Version(value, version.parse().expect("a number")),
                    _ => Reply::Value(value),
                }
            }
            ["STORED" | "TOUCHED" | "DELETED" | "OK"] => Reply::Done,
            ["NOT_STORED"] => Reply::NotStored,
            ["EXISTS"] => Reply::Exists,
            ["END" | "NOT_FOUND"] => Reply::NotFound,
            ["CLIENT_ERROR", ..] => Reply::ClientError,
            _ => Reply::Number(line.parse().unwrap_or_else(|_| panic!("{command:?}: {line}"))),
        }
    }
}

/// The model's server, with its timers. Its clock shows 0.
struct Model(Server, Config, BTreeMap<String, u32>);

impl Model {
    fn new(capacity: usize) -> Model {
        let epoch = SystemTime::UNIX_EPOCH.elapsed().expect("it is later").as_secs() as i64;
        Model(Server::default(), Config { capacity, epoch }, BTreeMap::new())
    }

    fn step(&mut self, input: Input<Server>) -> Option<Reply> {
        let (mut buffer, mut chooser) = (StepBuffer::new(), Chooser::default());
        self.0.step(input, &mut buffer.context((NodeId(0), 1), &self.1, &(), &mut chooser));
        buffer.effects.into_iter().find_map(|effect| match effect {
            Effect::Arm(Expire(key), delay) => self.2.insert(key, delay.lo).and(None),
            Effect::Disarm(Expire(key)) => self.2.remove(&key).and(None),
            Effect::Reply(_, Outcome::Ok(reply)) => Some(reply),
            _ => None,
        })
    }

    fn ask(&mut self, key: &str, command: &Command) -> Reply {
        let call = CallId { process: ProcessId(0), number: 0 };
        self.step(Call(call, (key.to_owned(), command.clone()))).expect("it answers")
    }
}

fn random(rng: &mut ChaCha8Rng, version: u64) -> Command {
    let mut below = |n: usize| rng.next_u32() as usize % n;
    let value = ["0", "7", "10", "30", "x", "", "18446744073709551615"][below(7)].to_owned();
    let expiry = [0, 0, 0, 3_600, THIRTY_DAYS, THIRTY_DAYS + 1, -1][below(7)];
    match below(61) / 4 {
        0 => Command::Get,
        1..=3 => Command::Gets,
        4 => Command::Set(value, expiry),
        5 => Command::Add(value, expiry),
        6 => Command::Replace(value, expiry),
        7 | 8 => Command::Cas(value, expiry, version),
        9 => Command::Append(value),
        10 => Command::Prepend(value),
        11 => Command::Incr([1, 5, u64::MAX][below(3)]),
        12 => Command::Decr([1, 25][below(2)]),
        13 => Command::Touch(expiry),
        14 => Command::Delete,
        _ => Command::FlushAll,
    }
}

/// The model and the real memcached number their versions differently, so each gets its own last
/// version in a `cas`.
#[test]
#[ignore = "needs memcached"]
fn five_thousand_commands_have_the_same_answers() {
    let mut real = Real::start();
    let (mut model, mut rng) = (Model::new(8), ChaCha8Rng::seed_from_u64(1));
    let (mut versions, mut kinds, mut calls) = ([(1 << 40, 1 << 40); 3], Vec::new(), Vec::new());
    for n in 0..5_000 {
        let place = rng.next_u32() as usize % 3;
        let (key, (ours, theirs)) = (["a", "b", "data"][place], versions[place]);
        let said = model.ask(key, &random(&mut rng.clone(), ours));
        let command = random(&mut rng, theirs);
        let reply = real.ask(key, &command);
        match (&said, &reply) {
            (Reply::Version(a, ours), Reply::Version(b, theirs)) if a == b => {
                versions[place] = (*ours, *theirs)
            }
            _ => assert_eq!(said, reply, "command {n}: {key} {command:?}"),
        }
        let kind = (std::mem::discriminant(&command), std::mem::discriminant(&reply));
        kinds.extend((!kinds.contains(&kind)).then_some(kind));
        let op = Op { key: key.to_owned(), command, shown: Some(reply.clone()) };
        calls.push(Made {
            ret: Some(reply),
            returned: Some(2 * n + 1),
            ..Made::open(0, op, 2 * n)
        });
    }
    assert_eq!(kinds.len(), 27, "each command had each of its replies");
    let history = History::new(calls).expect("one call at a time");
    assert_eq!(linearizable(&Memcached, &history, BUDGET).word(), "holds");
    for (length, reply) in [(250, Reply::NotFound), (251, Reply::ClientError)] {
        let key = "k".repeat(length);
        assert_eq!(
            [model.ask(&key, &Command::Get), real.ask(&key, &Command::Get)],
            [reply.clone(), reply]
        );
    }
}

/// A server takes items of at most 1 MB by default.
#[test]
#[ignore = "needs memcached"]
fn an_item_that_would_get_too_large_stays() {
    let mut real = Real::start();
    let half = |letter: &str| letter.repeat(600_000);
    let expected = [
        (Command::Set(half("a"), 0), Reply::Done),
        (Command::Append(half("b")), Reply::NotStored),
        (Command::Prepend(half("c")), Reply::NotStored),
        (Command::Get, Reply::Value(half("a"))),
    ];
    let mut calls = Vec::new();
    for (n, (command, reply)) in (0..).zip(expected) {
        assert!(real.ask("k", &command) == reply, "command {n} has another reply");
        let op = Op { key: "k".to_owned(), command, shown: Some(reply.clone()) };
        calls.push(Made::done(0, op, Some(reply), 2 * n, 2 * n + 1));
    }
    let history = History::new(calls).expect("one call at a time");
    assert_eq!(linearizable(&Memcached, &history, BUDGET).word(), "holds");
}

#[test]
#[ignore = "needs memcached"]
fn items_expire_at_the_same_times() {
    let mut real = Real::start();
    let mut model = Model::new(20);
    let now = model.1.epoch;
    let expiries = [0, -1, 2, 3_600, THIRTY_DAYS, THIRTY_DAYS + 1, now - 9, now + 2, now + 3_600];
    for expiry in expiries {
        let (key, set) = (expiry.to_string(), Command::Set("30".to_owned(), expiry));
        assert_eq!(model.ask(&key, &set), real.ask(&key, &set));
    }
    // Its clock counts whole seconds.
    sleep(Duration::from_secs(5));
    for (key, _) in model.2.clone().into_iter().filter(|(_, due)| *due < 5) {
        model.step(Fired(Expire(key)));
    }
    let found = expiries.map(|key| real.ask(&key.to_string(), &Command::Get));
    assert_eq!(expiries.map(|key| model.ask(&key.to_string(), &Command::Get)), found);
    assert_eq!(found.iter().filter(|it| **it == Reply::NotFound).count(), 5);
}

#[test]
fn the_least_recently_used_item_goes_first() {
    let (mut model, set) = (Model::new(2), Command::Set("1".to_owned(), 0));
    for (key, command) in [("a", &set), ("b", &set), ("a", &Command::Get), ("c", &set)] {
        model.ask(key, command);
    }
    assert_eq!(["a", "b", "c"].map(|key| model.0.value(key)), [Some("1"), None, Some("1")]);
    assert_eq!(model.ask("with space", &set), Reply::ClientError);
}

#[test]
fn no_servers_and_no_capacity_are_refused() {
    let refusal = |it: AnyScenario| it.fitted(&it.small).expect_err("it is refused").to_string();
    assert!(refusal(client::scenario(counter::Raise, 0).into()).contains("at least one server"));
    let full = client::scenario(counter::Raise, 1).with(|config| config.service.1.capacity = 0);
    assert!(refusal(full.into()).contains("a capacity of at least one"));
    assert_eq!(client::pick::<u8>("data", &[]), Err("no servers configured or available"));
    assert_eq!(client::pick("data", &["a", "a"]), Ok(&"a"));
}

#[test]
fn a_recorded_history_may_lose_items_and_not_bring_them_back() {
    let folder = temporary();
    let file = folder.path().join("history.jsonl");
    for (status, calls) in [
        (3, json!([["set", 30, "STORED"], ["get", null, null], ["add", [7, 60], "STORED"]])),
        (0, json!([["set", 30, "STORED"], ["add", [7, 60], "STORED"], ["get", null, 7]])),
        (1, json!([["set", 30, "STORED"], ["get", null, null], ["get", null, 30]])),
        (0, json!([["set", 10, "STORED"], ["decr", 1, 9], ["get", null, "9"]])),
        (1, json!([["set", 10, "STORED"], ["incr", 1, 11], ["incr", 1, 11]])),
        (0, json!([["set", 1, "OK"], ["gets", null, [5, 1]], ["cas", [5, 2], "STORED"]])),
        (1, json!([["set", 1, "OK"], ["gets", null, [5, 1]], ["cas", [4, 2], "STORED"]])),
        (1, json!([["set", 1, "OK"], ["flush_all", null, "OK"], ["get", null, 1]])),
        (2, json!([["set", 1, "FINE"]])),
    ] {
        let lines = calls.as_array().expect("a list").iter().flat_map(|call| {
            [("invoke", &call[1]), ("ok", &call[2])].map(|(kind, value)| {
                let event =
                    json!({"process": 0, "type": kind, "f": call[0], "key": "k", "value": value});
                format!("{event}\n")
            })
        });
        std::fs::write(&file, String::from_iter(lines)).expect("it can be written");
        let output = seedbed(&["judge", &file.to_string_lossy(), "--object", "memcached"]);
        assert_eq!(output.status.code(), Some(status), "{calls}: {output:?}");
    }
}
