//! From a proof to processes: the model checker proves a protocol against an object, and the same
//! object judges the example's processes under the supervisor. A broken variant fails in both.
//!
//! Each node's process runs its test again up to `simulate`, so the proofs are tests of their own.
#![cfg(target_os = "linux")]

use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use deployed::NodeArguments;
use models_locks::lease_lock::{self, LeaseLock, Token};
use models_memory::abd::{self, Abd};
use models_parts::recovery;
use seedbed::judge::object::{Object, Register};
use seedbed::prelude::*;
use seedbed_cluster::objects::Choices;
use seedbed_cluster::{Cluster, Fault, Node, Report};
use serde::{Deserialize, Serialize};

use crate::{lock, named, register};

/// The port at which a server takes requests.
pub const PORT: u16 = 80;

const LINEARIZABLE: &str = "linearizable";

const FAULTS: [Fault; 3] = [Fault::Partition, Fault::Pause, Fault::PowerLoss];

/// Sends a line to a server, and returns its response.
pub fn ask(host: &str, request: &str) -> io::Result<String> {
    let timeout = Duration::from_millis(500);
    let address = (host, PORT).to_socket_addrs()?.next().expect("the host has an address");
    let mut stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(format!("{request}\n").as_bytes())?;
    let mut response = String::new();
    BufReader::new(stream).read_line(&mut response)?;
    response.strip_suffix('\n').map(str::to_owned).ok_or(io::ErrorKind::UnexpectedEof.into())
}

fn arguments(node: &Node) -> NodeArguments {
    NodeArguments {
        me: NodeId(node.index() as u8),
        folder: "data".to_owned(),
        listen: node.listen_address().to_string(),
        addresses: node.names().iter().map(|name| format!("{name}:7000")).collect(),
    }
}

fn cluster() -> Cluster {
    let cluster = Cluster::new().duration(Duration::from_secs(5)).rate(30.0);
    cluster.fault_interval(Duration::from_secs(1)).faults(FAULTS)
}

/// Runs the register's processes. Two of the four clients call the first replica.
fn simulate_register(scenario: Scenario<Abd>) -> Report {
    const HOSTS: [&str; 4] = ["r0", "r0", "r1", "r2"];
    let scenario = scenario.with(|config| config.single_writer = false);
    let draw = |choices: &mut Choices| match choices.below(2) {
        0 => abd::Op::Write(choices.number() as abd::Data),
        _ => abd::Op::Read,
    };
    cluster()
        .history_of(Register::<abd::Data>::default(), draw)
        .blocking_servers(["r0", "r1", "r2"], PORT, |node| {
            register::run(scenario, arguments(&node))
        })
        .blocking_clients(HOSTS.len(), |client| {
            let host = HOSTS[client.index()];
            for (op, reply) in client {
                let request = match op {
                    abd::Op::Read => "read".to_owned(),
                    abd::Op::Write(value) => format!("write {value}"),
                };
                let response = ask(host, &request).unwrap_or_default();
                match Vec::from_iter(response.split(' '))[..] {
                    ["ok"] => reply.returns(abd::Ret::Done),
                    ["ok", value] => reply.returns(abd::Ret::Value(value.parse().unwrap())),
                    ["failed"] => reply.fail("failed"),
                    _ => reply.unknown("no result"),
                }
            }
        })
        .each_takes_writes()
        .simulate(0..8)
}

fn without_majority() -> Scenario<Abd> {
    named(abd::scenarios(), "abd/hasty")
}

fn without_syncs() -> Scenario<Abd> {
    named(abd::scenarios(), "abd/crashes").breaks(recovery::Bug::NoSync, LINEARIZABLE)
}

#[test]
fn the_model_of_the_register_is_linearizable_and_its_variants_are_not() {
    register::scenario().check().assert_holds();
    without_majority().check().assert_violated(LINEARIZABLE);
    without_syncs().check().assert_violated(LINEARIZABLE);
}

#[test]
#[ignore = "slow"]
fn the_processes_of_the_register_are_linearizable() {
    simulate_register(register::scenario()).assert_holds();
}

#[test]
#[ignore = "slow"]
fn processes_that_wait_for_no_majority_are_caught() {
    simulate_register(without_majority()).assert_violated(LINEARIZABLE);
}

#[test]
#[ignore = "slow"]
fn processes_that_do_not_sync_are_caught() {
    simulate_register(without_syncs()).assert_violated(LINEARIZABLE);
}

/// What a lock with fencing tokens promises under any timing: each grant has a newer token than the
/// last one, and the store accepts no write with an older token than that of an earlier write.
#[derive(Clone, Debug)]
struct FencedLock;

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct NewestTokens {
    granted: Token,
    written: Token,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Request {
    Acquire,
    /// Writes with the client's last token.
    Write,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Response {
    Granted(Token),
    Written(Token),
    /// The lock is busy, or the token is too old.
    Denied,
}

impl Object for FencedLock {
    type State = NewestTokens;
    type Op = Request;
    type Ret = Response;
    type Held = ();

    fn init(&self) -> NewestTokens {
        NewestTokens::default()
    }

    fn apply(&self, _: &mut NewestTokens, _: &Request) -> Response {
        Response::Denied
    }

    fn reads(&self, _: &Request) -> bool {
        false
    }

    fn next_states(
        &self,
        newest: &NewestTokens,
        _: &Request,
        response: Option<&Response>,
    ) -> Option<Vec<NewestTokens>> {
        let next = match response {
            Some(&Response::Granted(granted)) => {
                (granted > newest.granted).then_some(NewestTokens { granted, ..*newest })
            }
            Some(&Response::Written(written)) => {
                (written >= newest.written).then_some(NewestTokens { written, ..*newest })
            }
            // A call without a response could only make later responses illegal.
            Some(Response::Denied) | None => Some(newest.clone()),
        };
        Some(Vec::from_iter(next))
    }
}

fn judged_lock() -> Scenario<LeaseLock> {
    use lease_lock::{Op, Ret};
    lock::scenario().linearizable_as(FencedLock, |op, ret| {
        let response = ret.map(|ret| match (op, ret) {
            (_, Ret::Granted(token)) => Response::Granted(*token),
            (Op::Write(token), Ret::Written) => Response::Written(*token),
            _ => Response::Denied,
        });
        match op {
            Op::Acquire => Some((Request::Acquire, response)),
            Op::Write(_) => Some((Request::Write, response)),
            Op::Release(_) => None,
        }
    })
}

/// Runs the lock's processes. Holders believe in their leases ten times too long, so that only the
/// tokens protect the store.
fn simulate_lock(scenario: Scenario<LeaseLock>) -> Report {
    const HOSTS: [&str; 2] = ["holder1", "holder2"];
    let scenario = scenario.with(|config| config.lease = 10).with(|config| config.belief = 100);
    let draw = |choices: &mut Choices| match choices.below(3) {
        0 => Request::Acquire,
        _ => Request::Write,
    };
    let server = |node: Node| {
        // The cluster waits until each server listens, also one that takes no requests.
        let _listener =
            (node.index() < 2).then(|| std::net::TcpListener::bind(node.listen_address()));
        lock::run(scenario, arguments(&node))
    };
    cluster()
        .history_of(FencedLock, draw)
        .blocking_servers(["server", "store"].into_iter().chain(HOSTS), PORT, server)
        .blocking_clients(HOSTS.len(), |client| {
            let host = HOSTS[client.index()];
            let mut token = 0;
            for (request, reply) in client {
                let line = match request {
                    Request::Acquire => "acquire".to_owned(),
                    Request::Write => format!("write {token}"),
                };
                let response = ask(host, &line).unwrap_or_default();
                match Vec::from_iter(response.split(' '))[..] {
                    ["granted", granted] => {
                        token = granted.parse().unwrap();
                        reply.returns(Response::Granted(token));
                    }
                    ["written"] => reply.returns(Response::Written(token)),
                    ["busy" | "refused" | "failed"] => reply.returns(Response::Denied),
                    _ => reply.unknown("no result"),
                }
            }
        })
        .simulate(0..8)
}

fn unfenced() -> Scenario<LeaseLock> {
    judged_lock().breaks(lease_lock::Bug::Unfenced, LINEARIZABLE)
}

fn forgetting_tokens() -> Scenario<LeaseLock> {
    judged_lock().breaks(recovery::Bug::NoSave, LINEARIZABLE)
}

#[test]
#[ignore = "slow"]
fn the_model_of_the_lock_fences_and_its_variants_do_not() {
    judged_lock().check().assert_holds();
    unfenced().check().assert_violated(LINEARIZABLE);
    forgetting_tokens().check().assert_violated(LINEARIZABLE);
}

#[test]
#[ignore = "slow"]
fn the_processes_of_the_lock_fence() {
    simulate_lock(judged_lock()).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_store_that_ignores_tokens_is_caught() {
    simulate_lock(unfenced()).assert_violated(LINEARIZABLE);
}

#[test]
#[ignore = "slow"]
fn a_server_that_forgets_its_tokens_is_caught() {
    simulate_lock(forgetting_tokens()).assert_violated(LINEARIZABLE);
}
