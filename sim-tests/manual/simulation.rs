//! The examples of `docs/designs/simulation.md` and `docs/designs/fault-schedules.md`.

use std::time::Duration;

use seedbed::prelude::*;
use seedbed::simulate::{Campaign, Scheduler};

/// Whether this node has the token. Node 0 passes it to node 1, and forgets that in a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Token(bool);

impl Protocol for Token {
    types!();

    fn boot(ctx: &mut Context<Self>) -> Self {
        Token(ctx.me == NodeId(0))
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                if self.0 {
                    self.0 = false;
                    ctx.send(NodeId(1), ());
                }
                ctx.reply(call, ());
            }
            Recv(_, ()) => self.0 = true,
            _ => {}
        }
    }
}

pub(super) fn token() -> Scenario<Token> {
    Scenario::<Token>::new()
        .crashes(1)
        .workload(|_| (NodeId(0), ()))
        .always("one token", |system| system.nodes().filter(|node| node.0).count() <= 1)
}

#[test]
fn a_seed_of_the_large_configuration_finds_the_bug() {
    let scenario = token().large(|world| world.nodes(5).calls(20).crashes(3));
    scenario.simulate(0..1000).assert_violated("one token");

    let large = scenario.large_params();
    assert_eq!((large.nodes, large.calls, large.faults.crashes), (5, 20, 3));
}

#[test]
fn the_default_large_configuration_has_ten_times_the_calls_and_faults() {
    let large = token().calls(2).large_params();
    assert_eq!((large.nodes, large.calls, large.faults.crashes), (3, 20, 10));
}

#[test]
fn a_campaign_finds_the_bug() {
    token().simulate_for(Duration::from_secs(60)).assert_violated("one token");
    let walks = Campaign::of_seeds(0..1000).scheduler(Scheduler::Walk);
    token().campaign(walks).assert_violated("one token");
}

#[test]
fn a_spared_node_keeps_its_state() {
    let scenario = token().schedule(|schedule| schedule.spared_nodes([NodeId(0)]));
    scenario.check().assert_holds();
    token().check().assert_violated("one token");
}
