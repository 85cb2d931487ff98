//! A lock with leases and fencing tokens: the included `lease-lock` as four processes. Node 0
//! grants the lock. Node 1 stands for the protected store, which refuses a write if it has seen a
//! newer token. Neither is replicated. The other nodes hold leases for their programs.
//!
//! `cargo run --example lock` starts it on loopback. A program sends a line to the TCP port 7202 or
//! 7203, and gets one back. It uses a token at the port from which it has that token.
//!
//! | request | response |
//! |---|---|
//! | `acquire` | `granted 1` with a lease of 10 seconds, or `busy` |
//! | `write 1` | `written`, `refused` by the store, or `failed` if the lease is over |
//! | `release 1` | `released` |
//!
//! After `unknown`, a request may still take effect. `docs/designs/run-on-sockets.md` says what
//! this example is not.

use std::io;
use std::process::ExitCode;

use deployed::{NodeArguments, Program, serve_lines};
use models_locks::lease_lock::{self, LeaseLock, Op, Ret};
use seedbed::prelude::*;
use seedbed::runtime::{Deployment, Handle};

/// The first node that is neither the lock server nor the store.
const FIRST_CLIENT: NodeId = NodeId(2);

/// The scenario that `seedbed check lease-lock/fenced` proves, under any timing.
pub fn scenario() -> Scenario<LeaseLock> {
    let mut scenarios = lease_lock::scenarios().into_iter();
    scenarios.find(|it| it.name == "lease-lock/fenced").expect("it is included")
}

/// Runs one node until it fails.
///
/// # Errors
/// If the node can't start, or ends by itself.
pub fn run(scenario: Scenario<LeaseLock>, arguments: NodeArguments) -> io::Result<()> {
    let NodeArguments { me, folder, listen, addresses } = arguments;
    let node = Deployment::new(scenario, addresses).start(me, folder)?;
    if me < FIRST_CLIENT { node.join() } else { serve_lines(&node, &listen, answer) }
}

fn answer(node: &Handle<LeaseLock>, request: &[&str]) -> String {
    let op = match request {
        ["acquire"] => Op::Acquire,
        ["write", token] if let Ok(token) = token.parse() => Op::Write(token),
        ["release", token] if let Ok(token) = token.parse() => Op::Release(token),
        _ => return "error: send `acquire`, `write TOKEN` or `release TOKEN`".to_owned(),
    };
    match node.call(op).wait() {
        Outcome::Ok(Ret::Granted(token)) => format!("granted {token}"),
        Outcome::Ok(Ret::Busy) => "busy".to_owned(),
        Outcome::Ok(Ret::Written) => "written".to_owned(),
        Outcome::Ok(Ret::Refused) => "refused".to_owned(),
        Outcome::Ok(Ret::Released) => "released".to_owned(),
        Outcome::Failed => "failed".to_owned(),
        Outcome::Unknown => "unknown".to_owned(),
    }
}

/// Runs the example. A unit of time is 10 milliseconds, and a holder leaves a margin of a second.
pub fn main() -> ExitCode {
    let run_node = |arguments| {
        let scenario = scenario().with(|config| config.lease = 1000);
        run(scenario.with(|config| config.belief = 900), arguments)
    };
    Program { name: "lock", nodes: 4, first_port: 7200, run_node }.main()
}
