//! A shrunk run shows the same bug, in a world that fits the scenario.

use models::memory::lazy_release::{self, CancelBug};
use seedbed::protocol::{Context, Input, NodeId};
use seedbed::scenario::{AnyScenario, named};
use seedbed::trace::TraceFile;
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::world::{CALLS_RETURN, Params};

use crate::toys::{N0, N1, Toy, idle, toys};

const FEW: ShrinkOptions = ShrinkOptions { steps_max: 20_000, states_max: 20_000 };

/// The first runs of a world whose violation contains this text.
fn failures(scenario: &AnyScenario, params: &Params, text: &str, most: usize) -> Vec<TraceFile> {
    let runs = (0..2_000).map(|seed| scenario.record(params, seed).expect("it can be checked"));
    let fails = |run: &TraceFile| run.violation.iter().any(|it| it.to_string().contains(text));
    let failures = Vec::from_iter(runs.filter(fails).take(most));
    assert_eq!(failures.len(), most);
    failures
}

/// The clients of `lazy-release/correct` acquire, access and release. If they have one call, they
/// keep their locks, and the correct protocol blocks as well. Those of `lazy-release/asks-twice`
/// acquire a lock only if they have enough calls left.
#[test]
#[ignore = "slow"]
fn a_lost_waiter_does_not_become_a_lock_that_is_never_released() {
    shrink_lost_waiters(1);
}

#[test]
#[ignore = "nightly"]
fn nightly_more_lost_waiters_stay_lost_waiters() {
    shrink_lost_waiters(2);
}

fn shrink_lost_waiters(runs: usize) {
    let correct = lazy_release::scenarios().remove(0);
    let broken = AnyScenario::from(correct.clone().with_bug(CancelBug::AsksTwice));
    let correct = AnyScenario::from(correct);
    let params =
        broken.large.clone().nodes(3).clients(3).calls(12).partitions(0).pauses(0).cancels(2);
    let catalogue = models::scenarios();
    let [careful, careful_broken] = ["all-faults", "asks-twice"]
        .map(|name| named(&catalogue, &format!("lazy-release/{name}")).expect("it is there"));
    for (broken, correct, params) in
        [(&broken, &correct, &params), (careful_broken, careful, &careful_broken.large)]
    {
        for file in failures(broken, params, CALLS_RETURN, runs) {
            let found = broken.shrink(&file, FEW).expect("it violates a property");
            assert!(found.after.steps < found.before.steps, "{:?}", found.after);
            for run in [&found.smallest, found.best()] {
                assert!(run.trace.iter().any(|step| step.ends_with("is cancelled")), "{run:#?}");
                let again = correct.violated_again(run).expect("it is the same protocol");
                assert_eq!(again, None);
            }
        }
    }
}

/// A barrier for three clients at n0, which resends nothing.
fn barrier(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.send(N0, 0);
        }
        Input::Recv(from, 0) => {
            toy.log.push(from.0.into());
            if toy.log.len() == 3 {
                toy.log.drain(..).for_each(|node| ctx.send(NodeId(node as u8), 1));
            }
        }
        Input::Recv(..) => ctx.reply(toy.calls.remove(0), 0),
        Input::Fired(_) | Input::Cancel(_) => {}
    }
}

#[test]
fn a_lost_message_does_not_become_a_barrier_with_too_few_clients() {
    let params = Params::default().nodes(3).clients(3).calls(4).losses(1);
    let scenario = AnyScenario::from(toys(params.clone(), idle, barrier));
    for file in failures(&scenario, &params, CALLS_RETURN, 3) {
        let found = scenario.shrink(&file, FEW).expect("it violates a property");
        let best = found.best();
        assert_eq!((best.params.clients, best.params.calls), (3, 1), "{best:#?}");
        assert!(best.trace.iter().any(|step| step.starts_with("lost")), "{best:#?}");
    }
}

/// Each call sends its number to n1, which wants them in order, and has room for three.
fn in_order(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, op) = input {
        ctx.send(N1, op);
        ctx.reply(call, op);
    } else if let Input::Recv(_, number) = input {
        assert!(usize::from(number) == toy.log.len(), "out of order");
        assert!(toy.log.len() < 3, "no room for {number}");
        toy.log.push(number.into());
    }
}

/// Fewer steps, fresh seeds and the checker all find the other panic first.
#[test]
fn a_panic_does_not_become_another_one() {
    let params = Params::default().nodes(2).clients(1).calls(6);
    let scenario = AnyScenario::from(toys(params.clone(), idle, in_order));
    for file in failures(&scenario, &params, "no room", 1) {
        let found = scenario.shrink(&file, FEW).expect("it violates a property");
        let reason = &found.best().violation.as_ref().expect("it has one").reason;
        assert!(reason.ends_with("no room for 3"), "{reason}");
        assert_eq!(found.after.steps, 8);
    }
}

#[test]
fn a_run_does_not_move_to_a_world_that_the_scenario_refuses() {
    let params = Params::default().nodes(2).clients(1).calls(6).losses(3).duplicates(3);
    let scenario =
        toys(params.clone(), idle, in_order).each_node("is empty", |it| it.log.is_empty());
    let scenario = scenario.needs("three calls", |_, world| world.calls >= 3);
    let scenario = AnyScenario::from(scenario.needs("losses", |_, world| world.faults.losses > 0));
    for file in failures(&scenario, &params, "is empty", 1) {
        let found = scenario.shrink(&file, FEW).expect("it violates a property");
        assert_eq!(found.best().params.calls, 3);
        assert_eq!(found.best().params.faults, params.clone().losses(1).duplicates(0).faults);
    }
}
