//! A timer that makes a choice, and that only a later step arms again.

use seedbed::prelude::*;
use seedbed::scenario::Clocks;

const GOAL: &str = "the goal";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Message {
    Ping,
    Ack,
}

/// Node 0 pings a random peer, and waits for the answer before it arms its timer again. With `true`
/// as the configuration, it remembers who has answered last.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Prober {
    is_reached: bool,
    last_peer: Option<NodeId>,
}

impl Protocol for Prober {
    types!(Config = bool, Msg = Message);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == NodeId(0) {
            ctx.arm((), 2);
        }
        Prober { is_reached: ctx.me == NodeId(0), last_peer: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(()) => {
                let peer = ctx.choose_from("peer", ctx.others());
                ctx.send(peer, Message::Ping);
            }
            Recv(from, Message::Ping) => {
                self.is_reached = true;
                ctx.send(from, Message::Ack);
            }
            Recv(from, Message::Ack) => {
                self.last_peer = ctx.config.then_some(from);
                ctx.arm((), 2);
            }
            _ => {}
        }
    }
}

fn worlds(remembers: bool) -> [Scenario<Prober>; 2] {
    let plain = Scenario::<Prober>::with_config(remembers).nodes(4).fair_choices(|_| true);
    [plain.clone(), plain.clocks(Clocks::Perfect).delay(1..=2)]
}

#[test]
fn a_timer_that_a_later_step_rearms_takes_each_choice_before_quiescence() {
    for world in worlds(false) {
        let scenario = world.in_the_end(GOAL, |it| it.nodes().all(|it| it.is_reached));
        scenario.check().assert_holds();
        scenario.simulate(0..2).assert_holds();
    }
}

#[test]
fn a_seed_is_continued_with_each_choice_of_such_a_timer() {
    let avoids_last =
        |it: &System<'_, Prober>| it.nodes().all(|it| it.last_peer != Some(NodeId(3)));
    for world in worlds(true) {
        for scenario in [
            world.clone().eventually_always(GOAL, avoids_last),
            world.clone().in_the_end(GOAL, avoids_last),
            world.eventually(GOAL, |_| false),
        ] {
            scenario.check().assert_violated(GOAL);
            scenario.violates(GOAL).simulate(0..1).assert_violated(GOAL);
        }
    }
}
