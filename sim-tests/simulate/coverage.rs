//! Coverage counts states and transitions as the checker does.

use std::sync::Arc;

use seedbed::check::{CheckOptions, Verdict, check};
use seedbed::protocol::{Context, Input};
use seedbed::report::coverage::visited;
use seedbed::world::{Clocks, Instance, Params};

use crate::toys::{N1, Toy, quiet, toys};

/// Node 0 sends two messages. Node 1 records their order, and answers its client's call once it has
/// both.
fn two_messages(params: Params) -> Arc<Instance> {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me != N1 {
            ctx.send(N1, 1);
            ctx.send(N1, 2);
        }
    };
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        match input {
            Input::Recv(_, msg) => toy.log.push(msg.into()),
            Input::Call(call, _) => toy.calls.push(call),
            Input::Fired(_) | Input::Cancel(_) => {}
        }
        if toy.log.len() == 2 {
            toy.calls.drain(..).for_each(|call| ctx.reply(call, 0));
        }
    };
    let params = Params { clients: 1, calls: 1, ..params };
    let mut scenario = toys(params, boot, step);
    scenario = scenario.workload(|client| (client.number == 0).then_some((N1, 0)));
    scenario.instance()
}

/// The numbers of states and transitions: in all, and those that the seeds visit.
fn whole_and_visited(instance: &Arc<Instance>, seeds: u64) -> [(usize, usize); 2] {
    let checked = check(instance, CheckOptions::full());
    assert_eq!(checked.verdict, Verdict::Holds);
    let curve = visited(instance, 0..seeds).expect("logs refine the model");
    let visited = *curve.last().expect("some seeds were run");
    assert_eq!(visited.seeds, seeds);
    assert!(curve.iter().is_sorted_by_key(|part| (part.seeds, part.states, part.transitions)));
    [(checked.states, checked.transitions), (visited.states, visited.transitions)]
}

#[test]
fn enough_seeds_visit_all_of_a_world_without_time() {
    let instance = two_messages(Params { scale: 100, ..quiet(2) });
    let [whole, visited] = whole_and_visited(&instance, 300);
    // The states: the messages that have come, in their order, and whether the call was made.
    assert_eq!(whole, (2 * 5, 14));
    assert_eq!(visited, whole);
}

#[test]
fn one_seed_visits_one_path() {
    let instance = two_messages(Params { scale: 100, ..quiet(2) });
    let [_, visited] = whole_and_visited(&instance, 1);
    assert_eq!(visited, (4, 4));
}

#[test]
fn time_passes_tick_by_tick_as_in_the_checker() {
    let params = Params { clocks: Clocks::Perfect, delay: Some((1, 2)), horizon: 3, ..quiet(2) };
    let instance = two_messages(params);
    let [whole, visited] = whole_and_visited(&instance, 1_000);
    // A simulated run ends when nothing is pending; the checker lets more time pass.
    assert_eq!((whole, visited), ((26, 46), (24, 36)));
}
