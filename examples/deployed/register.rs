//! A replicated register: the included ABD protocol as three processes. It stays linearizable under
//! partitions and power losses, and answers while a majority of the nodes is up.
//!
//! `cargo run --example register` starts it on loopback. A program sends a line to any of the TCP
//! ports 7100 to 7102, and gets one back:
//!
//! | request | response |
//! |---|---|
//! | `write 7` | `ok` |
//! | `read` | `ok 7` |
//!
//! After `unknown`, a write may still take effect. After `failed`, it never will.
//! `docs/designs/run-on-sockets.md` says what this example is not.

use std::io;
use std::process::ExitCode;

use deployed::{NodeArguments, Program, serve_lines};
use models_memory::abd::{self, Abd, Op, Ret};
use seedbed::prelude::*;
use seedbed::runtime::{Deployment, Handle};

/// The scenario that `seedbed check abd/multi-writer` proves.
pub fn scenario() -> Scenario<Abd> {
    abd::scenarios().into_iter().find(|it| it.name == "abd/multi-writer").expect("it is included")
}

/// Runs one replica until it fails.
///
/// # Errors
/// If the node can't start, or ends by itself.
pub fn run(scenario: Scenario<Abd>, arguments: NodeArguments) -> io::Result<()> {
    let NodeArguments { me, folder, listen, addresses } = arguments;
    let node = Deployment::new(scenario, addresses).start(me, folder)?;
    serve_lines(&node, &listen, answer)
}

fn answer(node: &Handle<Abd>, request: &[&str]) -> String {
    let op = match request {
        ["read"] => Op::Read,
        ["write", value] if let Ok(value) = value.parse() => Op::Write(value),
        _ => return "error: send `read`, or `write` and a number below 2^32".to_owned(),
    };
    match node.call(op).wait() {
        Outcome::Ok(Ret::Value(value)) => format!("ok {value}"),
        Outcome::Ok(Ret::Done) => "ok".to_owned(),
        Outcome::Failed => "failed".to_owned(),
        Outcome::Unknown => "unknown".to_owned(),
    }
}

/// Runs the example.
pub fn main() -> ExitCode {
    let run_node = |arguments| run(scenario(), arguments);
    Program { name: "register", nodes: 3, first_port: 7100, run_node }.main()
}
