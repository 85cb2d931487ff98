//! Tests of a user's crate that keep traces. Environment variables stand for the user's edits.

use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::testing::{Suite, TestOptions};

/// Whether the token is here. Node 0 passes it to the last node, and forgets that unless `FIXED`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Token(bool);

impl Protocol for Token {
    types!(Disk = bool, Config = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        Token(ctx.me == NodeId(0) && !ctx.disk())
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                if self.0 {
                    self.0 = false;
                    if *ctx.config {
                        ctx.save(true);
                    }
                    ctx.send(ctx.nodes().last().unwrap(), ());
                }
                ctx.reply(call, ());
            }
            Recv(_, ()) => self.0 = true,
            _ => {}
        }
    }
}

fn variable(name: &str) -> Option<&'static str> {
    std::env::var(name).ok().map(|value| &*value.leak())
}

/// With `CALM`, only a kept trace has the crash that shows the bug.
fn token(name: &'static str) -> Scenario<Token> {
    Scenario::<Token>::with_config(variable("FIXED").is_some())
        .named(name)
        .crashes(if variable("CALM").is_some() { 0 } else { 1 })
        .power_losses(if variable("POWER").is_some() { 1 } else { 0 })
        .workload(|_| (NodeId(if variable("ELSEWHERE").is_some() { 1 } else { 0 }), ()))
        .always(variable("PROPERTY").unwrap_or("one token"), |system| {
            system.nodes().filter(|node| node.0).count() <= 1
        })
}

/// A scenario of two nodes, whose property fails in any larger world.
fn pair() -> Scenario<Token> {
    token("token").crashes(0).nodes(2).always("two nodes", |system| system.nodes().count() <= 2)
}

#[test]
fn alone() {
    if let Some(folder) = variable("FOLDER") {
        std::env::set_current_dir(folder).unwrap();
    }
    if variable("INSERTED").is_some() {
        pair().check().assert_holds();
    }
    let check = || token(variable("NAME").unwrap_or("token")).check().assert_holds();
    match variable("THREAD") {
        None => check(),
        Some("") => std::thread::spawn(check).join().unwrap(),
        Some(name) => {
            std::thread::Builder::new().name(name.into()).spawn(check).unwrap().join().unwrap();
        }
    }
}

#[test]
fn listed() {
    let names = variable("NAMES").unwrap_or("lock/passed").split(' ');
    seedbed::testing::test(names.map(|name| AnyScenario::from(token(name))));
}

#[test]
fn of_two_nodes() {
    pair().check().assert_holds();
}

#[test]
fn both_sizes() {
    pair().check().assert_holds();
    token("token").clients(1).check().assert_holds();
}

#[test]
fn seeded() {
    let seeds_only = Suite { states_max: 0, ..Suite::default() };
    TestOptions::from(seeds_only).test([token("seeded")]);
}

#[test]
fn pinned() {
    token("pinned").simulate_seeds([1_000_003, 7]).assert_holds();
}

#[test]
fn on_madsim() {
    let options = TestOptions::new().runner(seedbed::run::Runner::Madsim);
    options.simulate(token("hosted").deployable()).assert_holds();
}

/// The ignored test of a user. `regressions.rs` runs it with `--ignored`.
#[test]
#[cfg_attr(test, ignore)]
fn slow() {
    token("slow").check().assert_holds();
}

#[test]
#[cfg(feature = "gated")]
fn gated() {
    token("gated").check().assert_holds();
}

macro_rules! case {
    ($name:ident, $scenario:expr) => {
        #[test]
        fn $name() {
            $scenario.check().assert_holds();
        }
    };
}

case!(generated, token("token").clients(1));
case!(same_again, token("token"));

/// The sources don't show that this program has the test `hidden`.
macro_rules! suite {
    () => {
        case!(hidden, token("hidden"));
    };
}

suite!();

#[test]
#[cfg(target_os = "none")]
fn never_compiled() {}

mod nested {
    #[test]
    fn empty() {}
}
