//! The examples of `docs/designs/run-on-sockets.md` and `madsim.md`, with tests of what these pages
//! say about them.

use std::path::Path;
use std::time::Duration;

use seedbed::prelude::*;
use seedbed::run::Runner;
use seedbed::runtime::Deployment;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::SimulateOptions;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Grant;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Saved {
    has_granted: bool,
}

#[derive(Debug, PartialEq)]
enum Bug {
    Forgetful,
}

/// Whether this node has the token. Node 0 has it first, and passes it to node 1.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Token(bool);

impl Protocol for Token {
    types!(Msg = Grant, Disk = Saved);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.sync();
        Token(ctx.me == NodeId(0) && !ctx.disk().has_granted)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                if std::mem::take(&mut self.0) {
                    ctx.save(Saved { has_granted: !ctx.has(Bug::Forgetful) });
                    ctx.sync();
                    ctx.send(NodeId(1), Grant);
                }
                ctx.reply(call, ());
            }
            Recv(_, Grant) => self.0 = true,
            Fired(()) | Cancel(_) => {}
        }
    }
}

fn scenario() -> Scenario<Token> {
    Scenario::<Token>::new()
        .crashes(1)
        .workload(|_| (NodeId(0), ()))
        .always("one token", |system| system.nodes().filter(|node| node.0).count() <= 1)
        .deployable()
}

fn call_once(addresses: &[String], folder: &Path) -> std::io::Result<()> {
    let deployment = Deployment::new(scenario(), addresses).unit(Duration::from_millis(5));
    let node = deployment.start(NodeId(0), folder)?;
    match node.call(()).wait() {
        Outcome::Ok(()) => println!("the call has returned"),
        Outcome::Failed => println!("the call has had no effect"),
        Outcome::Unknown => println!("the call may have had an effect, or may still have one"),
    }
    node.stop()
}

#[test]
fn a_deployed_node_sends_its_grant() {
    let sockets = [(); 2].map(|()| std::net::UdpSocket::bind("127.0.0.1:0").unwrap());
    let addresses = sockets.each_ref().map(|socket| socket.local_addr().unwrap().to_string());
    let [own, peer] = sockets;
    drop(own);
    call_once(&addresses, tempfile::tempdir().unwrap().path()).unwrap();
    peer.set_read_timeout(Some(Duration::from_mins(1))).unwrap();
    assert_eq!(peer.recv_from(&mut [0; 64]).unwrap().1.to_string(), addresses[0]);
}

/// The number of failing seeds on madsim, or `None` if the scenario is refused.
fn failures_on_madsim(scenario: Scenario<Token>) -> Option<usize> {
    let scenario = AnyScenario::from(scenario);
    let options = SimulateOptions {
        seeds: 0..20,
        jobs: 1,
        until_failure: false,
        refine: 0,
        check_determinism: false,
        progress: false,
    };
    let report = scenario.simulate(&scenario.large, Runner::Madsim, &options);
    report.ok().map(|report| report.violations.len())
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn madsim_runs_a_deployable_scenario_and_finds_its_bug() {
    assert_eq!(failures_on_madsim(scenario()), Some(0));
    assert!(failures_on_madsim(scenario().breaks(Bug::Forgetful, "one token")) > Some(0));
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn madsim_refuses_a_scenario_that_is_not_deployable() {
    assert_eq!(failures_on_madsim(Scenario::new().workload(|_| (NodeId(0), ()))), None);
}
