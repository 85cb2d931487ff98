//! Gossip with a random peer converges if the scenario declares that choice fair.

use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Clocks};

use super::assert_says;

const ALL: &str = "all nodes have the value";

/// Node 2 ignores the value.
#[derive(Debug, PartialEq)]
struct Deaf;

/// A node that has the value sends it to a random peer in every period.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Gossip(bool);

impl Protocol for Gossip {
    types!();

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 3);
        Gossip(ctx.me == NodeId(0))
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Fired(()) = input else { return self.0 = ctx.me != NodeId(2) || !ctx.has(Deaf) };
        if self.0 {
            let peer = ctx.choose_from("peer", ctx.others());
            ctx.send(peer, ());
        }
        ctx.arm((), 3);
    }
}

fn worlds() -> [Scenario<Gossip>; 3] {
    let untimed = Scenario::<Gossip>::new().eventually_always(ALL, |it| it.nodes().all(|it| it.0));
    let timed = untimed.clone().clocks(Clocks::Perfect).delay(1..=1);
    [untimed, timed.clone().losses(1), timed.schedule(|it| it.connections(true)).fifo()]
}

fn fair(gossip: Scenario<Gossip>) -> Scenario<Gossip> {
    gossip.fair_choices(|input| matches!(input, Fired(_)))
}

#[test]
fn a_cycle_that_always_takes_one_value_says_so() {
    for gossip in worlds() {
        let report = gossip.clone().fair_choices(|input| matches!(input, Recv(..))).check();
        assert_says(&report, &["never takes another value", "choosing peer = n", ".fair_choices("]);
        let replayed = AnyScenario::from(fair(gossip)).replay(&report.trace.expect("it fails"));
        assert_eq!(replayed.expect("it is a run").violation, None);
    }
}

#[test]
fn gossip_converges_with_a_fair_choice_and_in_seeds() {
    for gossip in worlds() {
        gossip.simulate(0..20).assert_holds();
        fair(gossip).check().assert_holds();
    }
}

#[test]
fn the_cycle_of_a_real_bug_takes_all_values() {
    for gossip in worlds() {
        let report = fair(gossip).with_bug(Deaf).check();
        assert_says(&report, &["violates", "n2 gets", "ignored", "Gossip(false)"]);
        assert!(!report.to_string().contains(".fair_choices("));
    }
}
