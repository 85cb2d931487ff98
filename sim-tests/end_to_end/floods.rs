//! A search for quiescence in a world whose messages never end says so after few states.

use seedbed::check::{CheckOptions, CheckOutcome, Stop};
use seedbed::prelude::*;
use seedbed::run::Report;
use seedbed::scenario::{AnyScenario, Clocks};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Traffic {
    /// Node 0 sends at each timeout, and both nodes send each message back.
    ResendAndEcho,
    /// Like `ResendAndEcho`, but node 0 also changes its state at each timeout.
    ToggleAndEcho,
    /// Node 0 sends once, and node 1 sends each message back twice.
    DoubleEcho,
    /// Node 0 sends the given number of equal messages at once, and node 1 answers each twice. Each
    /// answer changes node 0.
    Burst(u8),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Echo(bool);

impl Protocol for Echo {
    types!(Config = Traffic);

    fn boot(ctx: &mut Context<Self>) -> Self {
        match *ctx.config {
            _ if ctx.me != NodeId(0) => {}
            Traffic::ResendAndEcho | Traffic::ToggleAndEcho => ctx.arm((), 1),
            Traffic::DoubleEcho => ctx.send(NodeId(1), ()),
            Traffic::Burst(messages) => (0..messages).for_each(|_| ctx.send(NodeId(1), ())),
        }
        Echo(false)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(()) => {
                self.0 ^= *ctx.config == Traffic::ToggleAndEcho;
                ctx.send(NodeId(1), ());
                ctx.arm((), 1);
            }
            Recv(from, ()) => {
                let replies = match (*ctx.config, ctx.me) {
                    (Traffic::DoubleEcho | Traffic::Burst(_), NodeId(1)) => 2,
                    (Traffic::Burst(_), _) => 0,
                    _ => 1,
                };
                self.0 ^= replies == 0;
                (0..replies).for_each(|_| ctx.send(from, ()));
            }
            Call(call, ()) => ctx.reply(call, ()),
            Cancel(_) => {}
        }
    }
}

fn echoes(traffic: Traffic) -> Scenario<Echo> {
    Scenario::<Echo>::with_config(traffic).nodes(2).clients(0).in_the_end("ends", |_| true)
}

/// The result of a search whose limit is far above what it may need.
fn checked(scenario: Scenario<Echo>, threads: usize) -> Report {
    let scenario = AnyScenario::from(scenario);
    let options = CheckOptions { threads, states_max: Some(200_000), ..Default::default() };
    scenario.model_check(&scenario.small_settings(), options).expect("it can be checked")
}

#[test]
fn messages_that_pile_up_without_a_change_end_the_search() {
    let timed = echoes(Traffic::ResendAndEcho).clocks(Clocks::Perfect).delay(0..=2);
    let with_final_phase = Scenario::<Echo>::with_config(Traffic::DoubleEcho)
        .nodes(2)
        .workload(|_| (NodeId(0), ()))
        .clients(1)
        .calls(1)
        .final_calls(|_| [()]);
    for scenario in [timed, echoes(Traffic::DoubleEcho), with_final_phase] {
        let report = checked(scenario, 1);
        assert!(matches!(report.verdict.stop(), Some(Stop::UnboundedMessages { .. })), "{report}");
        assert!(report.states < 30_000, "{report}");
        assert!(report.to_string().contains("`delay`"), "{report}");
    }
}

#[test]
fn the_search_stops_at_the_same_level_on_any_number_of_threads() {
    let [one, two] = [1, 2].map(|threads| checked(echoes(Traffic::DoubleEcho), threads));
    assert_eq!((&one.verdict, one.states), (&two.verdict, two.states));
}

#[test]
#[ignore = "slow"]
fn a_flood_on_the_way_to_quiescence_is_named() {
    let report = checked(echoes(Traffic::ToggleAndEcho), 1);
    assert!(report.to_string().contains("messages in flight were still growing"), "{report}");
}

#[test]
fn many_equal_messages_that_end_are_searched_to_the_end() {
    let report = checked(echoes(Traffic::Burst(40)), 1);
    assert_eq!(report.verdict, CheckOutcome::Holds, "{report}");
    assert!(report.states * 80 * 80 > 2_000_000, "the search has examined them: {report}");
}

/// Node 0 counts its calls, and repeats the count to the others in each unit of time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Replica(u8);

impl Protocol for Replica {
    types!(Msg = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == NodeId(0) {
            ctx.arm((), 1);
        }
        Replica(0)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                self.0 += 1;
                ctx.reply(call, ());
            }
            Fired(()) => {
                ctx.broadcast(ctx.others(), self.0);
                ctx.arm((), 1);
            }
            Recv(_, count) => self.0 = count,
            Cancel(_) => {}
        }
    }
}

#[test]
#[ignore = "slow"]
fn messages_that_wait_for_the_end_of_a_bounded_pause_are_searched_to_the_end() {
    let world = Scenario::<Replica>::new().clients(1).calls(2).workload(|_| (NodeId(0), ()));
    let world = world.clocks(Clocks::Perfect).delay(1..=2).fifo().pauses(1).pause(20);
    let agree = |system: &System<'_, Replica>| {
        system.nodes().all(|node| Some(node.state()) == system.state(NodeId(0)))
    };
    world.in_the_end("agree", agree).check().assert_holds();
}
