//! Nodes that answer or ignore a message by chance: both happen.

use seedbed::check::Verdict;
use seedbed::prelude::*;
use seedbed::world::Clocks;

use super::{checked_twice, simulated};
use crate::toys::{N1, Toy, idle, quiet, toys};

fn one_call() -> Params {
    Params { clients: 1, calls: 1, ..quiet(2) }
}

/// Node 0 sends 1 and 2 to node 1 for a call, and replies as soon as it gets 3.
fn ask(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.send(N1, 1);
            ctx.send(N1, 2);
        }
        Input::Recv(_, 3) => toy.calls.drain(..).for_each(|call| ctx.reply(call, 0)),
        _ => {}
    }
}

/// Node 1 answers 2 by chance.
fn perhaps(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Recv(from, 2) if ctx.choose(2) == 0 => ctx.send(from, 3),
        input => ask(toy, input, ctx),
    }
}

/// Node 1 always answers 2 once it has got 1, and by chance before.
fn perhaps_before(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Recv(_, 1) => toy.log = vec![1],
        Input::Recv(from, 2) if !toy.log.is_empty() || ctx.choose(2) == 0 => ctx.send(from, 3),
        input => ask(toy, input, ctx),
    }
}

/// The answer comes to a node that is done, and by chance it is not ignored.
#[test]
fn a_world_settles_whatever_chance_does() {
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            ctx.send(N1, 1);
            ctx.reply(call, 0);
        }
        _ if ctx.choose(2) == 0 => toy.log = vec![1],
        _ => {}
    };
    let scenario = || toys(one_call(), idle, step);
    let settled = |system: &System<'_, Toy>| system.nodes().count() == 2;
    assert_eq!(checked_twice(scenario().in_the_end("fine", settled)).verdict, Verdict::Holds);
    let has_noticed = |system: &System<'_, Toy>| system.nodes().any(|toy| !toy.log.is_empty());
    let found = checked_twice(scenario().in_the_end("noticed", has_noticed));
    assert!(found.verdict.violation().is_some(), "{found}");
}

/// No heartbeat is in flight at the end of a round, and the first choice ignores it.
#[test]
fn a_periodic_message_is_handled_with_each_choice_before_quiescence() {
    let boot = |_: &mut Toy, _, ctx: &mut Context<Toy>| {
        if ctx.me != N1 {
            ctx.arm(0, 2);
        }
    };
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Fired(timer) => {
            ctx.send(N1, 1);
            ctx.arm(timer, 2);
        }
        _ if ctx.choose(2) == 1 => toy.log = vec![1],
        _ => {}
    };
    let params = Params { clocks: Clocks::Perfect, delay: Some((0, 0)), ..quiet(2) };
    let has_noticed = |system: &System<'_, Toy>| system.nodes().any(|toy| !toy.log.is_empty());
    let scenario = toys(params, boot, step).in_the_end("noticed", has_noticed);
    assert_eq!(checked_twice(scenario).verdict, Verdict::Holds);
}

#[test]
fn a_request_that_is_ignored_by_chance_is_lost() {
    let steps = [
        (
            perhaps as crate::toys::Step,
            vec!["start", "p0#0 calls 0 at n0", "n1 gets 2 from n0, choosing 1"],
        ),
        (
            perhaps_before,
            vec![
                "start",
                "p0#0 calls 0 at n0",
                "n1 gets 2 from n0, choosing 1",
                "n1 gets 1 from n0",
            ],
        ),
    ];
    for (step, trace) in steps {
        let scenario = || toys(one_call(), idle, step);
        let found = checked_twice(scenario());
        let violation = found.verdict.violation().expect("nobody answers");
        assert_eq!(violation.property, "every call returns");
        assert_eq!(found.trace, trace);
        assert!(!simulated(&scenario().into(), 0..50).violations.is_empty());
        assert!(checked_twice(scenario().calls_return()).verdict.violation().is_some());
    }
}

/// Node 1 ignores a request as long as its stopwatch shows 3, so only before the first tick.
#[test]
fn a_request_that_arrives_at_once_may_come_too_early() {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if ctx.me == N1 {
            ctx.arm(0, 3);
        }
    };
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Recv(from, 2) if ctx.left(&0) != Some(3) => ctx.send(from, 3),
        input => ask(toy, input, ctx),
    };
    let params = Params { clocks: Clocks::Perfect, ..one_call() };
    let found = checked_twice(toys(params, boot, step).stopwatches());
    assert_eq!(found.verdict.violation().expect("nobody answers").property, "every call returns");
    let early = found.trace.iter().position(|step| step.starts_with("n1 gets 2 from n0"));
    assert!(early < found.trace.iter().position(|step| step == "tick 1"), "{:?}", found.trace);
}

#[test]
fn final_calls_wait_for_a_choice_that_changes_a_node_only_later() {
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            toy.log.push(0);
            if call.number == 0 {
                ctx.arm(0, 1);
            }
            ctx.reply(call, 0);
        }
        Input::Fired(0) if ctx.choose(2) == 1 => ctx.arm(1, 1),
        Input::Fired(1) if ctx.choose(2) == 1 => ctx.send(N1, 1),
        Input::Recv(..) => toy.log.push(1),
        _ => {}
    };
    let is_early = |system: &System<'_, Toy>| system.nodes().all(|toy| toy.log != [0, 1]);
    let scenario = toys(one_call(), idle, step).final_calls(|_| [0]).always("early", is_early);
    let report = checked_twice(scenario);
    assert_eq!(report.verdict, Verdict::Holds, "{report}");
}
