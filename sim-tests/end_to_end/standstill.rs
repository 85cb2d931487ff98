//! Time that stands still: what is due at once leads to more that is due at once, for ever.

use seedbed::check::Verdict;
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::world::{Clocks, Faults};

use super::{checked_twice, simulated, violation};
use crate::toys::{N0, Toy, idle, quiet, toys};

const STILL: &str = "well-formed steps: no time passes any more: what is due at once never ends";

fn timed(nodes: u32) -> Params {
    Params { clocks: Clocks::Perfect, delay: Some((1, 1)), ..quiet(nodes) }
}

/// A timer without length that is armed again, after two steps that take time.
#[test]
fn a_timer_without_length_that_is_armed_anew_is_a_finding() {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, 2);
    let again = |_: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| ctx.arm(1, 0);
    let (words, trace) = violation(toys(timed(1), boot, again).named("toy/at-once"));
    assert_eq!(words, STILL);
    assert_eq!(trace, ["start", "tick 1", "tick 1"]);
}

fn sends_to_itself(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    toy.log.push(0);
    ctx.send(N0, 1);
}

#[test]
fn a_node_that_sends_to_itself_for_ever_is_a_finding() {
    let again = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log[0] = (toy.log[0] + 1) % 7;
        ctx.send(N0, 1);
    };
    let (words, trace) = violation(toys(timed(1), sends_to_itself, again).named("toy/to-itself"));
    assert_eq!(words, STILL);
    assert_eq!(trace, ["start"]);
}

/// It counts, so it might end after any number of messages: nobody knows.
#[test]
#[ignore = "slow"]
fn what_repeats_no_state_is_undecided() {
    let counts = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log[0] += 1;
        ctx.send(N0, 1);
    };
    let scenario = AnyScenario::from(toys(timed(1), sends_to_itself, counts).named("toy/counts"));
    let reason = "time has not advanced after 20000 steps";
    let found = checked_twice(scenario.clone());
    assert_eq!(found.verdict, Verdict::Incomplete { reason: reason.to_owned() });
    let seeds = simulated(&scenario, 0..1);
    assert_eq!((seeds.violations.len(), seeds.undecided[0].1.as_str()), (0, reason), "{seeds}");
}

/// What comes from the other node goes to itself first, and then back. Two messages go round like
/// this. If each step comes as early as it may, one of them is always due.
#[test]
fn time_passes_while_all_messages_are_between_nodes() {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.broadcast(ctx.nodes(), 0);
        }
    };
    let relays = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Recv(from, msg) = input {
            let other = NodeId(1 - toy.me.0);
            ctx.send(if from == toy.me { other } else { toy.me }, msg);
        }
    };
    let relay = |longest| {
        let params = Params { delay: Some((0, longest)), ..timed(2) };
        toys(params, boot, relays).named("toy/relay").always("idle", |_| true)
    };
    assert_eq!(checked_twice(relay(1)).verdict, Verdict::Holds);
    let seeds = simulated(&relay(1).into(), 0..20);
    assert!(seeds.violations.is_empty() && seeds.undecided.is_empty(), "{seeds}");
    assert_eq!(violation(relay(0)).0, STILL);
}

/// Chance may end it, and 1,100 messages in turn do end.
#[test]
fn what_ends_is_no_finding() {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, 0);
    let perhaps = |_: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        if ctx.choose(2) == 0 {
            ctx.arm(1, 0);
        }
    };
    let in_turn = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log = vec![toy.log.first().map_or(1, |count| count + 1)];
        if toy.log[0] < 1_100 {
            ctx.send(N0, 1);
        }
    };
    for step in [perhaps as crate::toys::Step, in_turn] {
        toys(timed(1), boot, step).always("idle", |_| true).check().assert_holds();
    }
    // A pause that has lasted as long as it may ends before time passes.
    let faults = Faults { pauses: 1, ..Faults::default() };
    let params = Params { faults, pause: 1, horizon: 5, ..timed(1) };
    toys(params, idle, in_turn).always("idle", |_| true).check().assert_holds();
}

/// By chance a timer is armed anew for ever, or never again, and then a call is stuck. That takes
/// one more step.
#[test]
fn the_first_of_two_findings_is_told() {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, 1);
    let step = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Fired(timer) = input
            && (timer == 2 || ctx.choose(2) == 0)
        {
            ctx.arm(2, 0);
        }
    };
    let found = checked_twice(toys(Params { clients: 1, calls: 1, ..timed(1) }, boot, step));
    assert_eq!(found.verdict.violation().expect("there are two").to_string(), STILL);
}
