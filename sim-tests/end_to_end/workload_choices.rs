//! A workload that makes choices: the checker takes each of them, and seeds draw them.

use std::collections::BTreeSet;

use seedbed::check::reduce::Reduce;
use seedbed::check::{CheckOptions, Verdict};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Campaign, Scheduler, run};
use seedbed::trace::shrink::ShrinkOptions;

use super::{checked, checked_twice};
use crate::toys::{N0, Toy, go, idle, quiet, start, toys, words};

/// Remembers the operation, and answers by chance with one of two values.
fn answer(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Call(call, op) = input {
        toy.log.push(op.into());
        let answer = ctx.choose(2) as u8;
        ctx.reply(call, answer);
    }
}

/// Each call is one of `ops` operations at any node.
fn choosing(params: Params, ops: u32) -> Scenario<Toy> {
    toys(params, idle, answer).workload(move |client| {
        let node = client.choose_from("node", (0..client.params.nodes as u8).map(NodeId));
        (node, client.choose(ops) as u8)
    })
}

#[test]
fn the_choices_of_a_workload_precede_those_of_the_step() {
    let world = start(choosing(quiet(2).clients(1).pauses(1), 2));
    assert_eq!(words(&world).iter().filter(|action| action.contains("calls")).count(), 8);
    let mut calls = words(&go(&world, &["n0 pauses"]));
    calls.retain(|action| action.contains("calls"));
    let expected = [
        "p0#0 calls 0 at n1, choosing 1 0 0",
        "p0#0 calls 0 at n1, choosing 1 0 1",
        "p0#0 calls 1 at n1, choosing 1 1 0",
        "p0#0 calls 1 at n1, choosing 1 1 1",
    ];
    assert_eq!(calls, expected);
}

#[test]
#[ignore = "slow"]
fn every_engine_and_reduction_takes_each_choice() {
    let params = quiet(2).clients(2).calls(2).crashes(1).torn(1);
    let fine = choosing(params.clone(), 2).each_node("few", |toy| toy.log.len() <= 4);
    assert_eq!(checked_twice(fine).verdict, Verdict::Holds);
    let never = |toy: &seedbed::scenario::Node<'_, Toy>| toy.me == N0 || toy.log != [2, 0, 1];
    let scenario: AnyScenario = choosing(params, 3).each_node("not 2, 0, 1", never).into();
    let shortest = checked_twice(scenario.clone());
    assert_eq!(shortest.trace.len(), 4, "{shortest}");
    for reduce in [Reduce::All, Reduce::Persistent, Reduce::Quorum] {
        let reduced =
            scenario.check(&scenario.small, CheckOptions { reduce, ..Default::default() });
        assert_eq!(reduced.expect("it can be checked").verdict, shortest.verdict, "{reduce:?}");
    }
    let campaign = Campaign::of_seeds(0..300).scheduler(Scheduler::Mix).refine().keep_going();
    let seeds = scenario.campaign(&campaign).expect("the world fits");
    assert!(seeds.unrefined.is_empty() && seeds.violations.len() > 5, "{seeds}");
    let failure = seeds.violations[0].file(&scenario.name);
    let shrunk = scenario.shrink(&failure, ShrinkOptions { steps_max: 50_000, states_max: 0 });
    assert_eq!(shrunk.expect("it can be shrunk").best().trace.len(), 4);
}

#[test]
fn seeds_draw_from_a_large_domain_and_replay_without_listing_it() {
    let scenario = toys(quiet(1).clients(1).calls(20), idle, answer)
        .workload(|client| (N0, (0..4).map(|_| client.choose(1_000_000)).sum::<u32>() as u8));
    let (instance, any) = (scenario.instance(), AnyScenario::from(scenario));
    let ops = |seed| BTreeSet::from_iter(instance.trace(&run(&instance, seed).trace_in(&instance)));
    assert!(ops(0).len() > 20 && ops(0) == ops(0) && ops(0) != ops(1));
    let file = any.record(&any.small, 0).expect("it can be checked");
    assert_eq!(any.replay(&file).expect("it is a run").trace, file.trace);
}

#[test]
fn a_workload_that_ends_or_panics_by_chance_is_not_well_formed() {
    let reason = |scenario: Scenario<Toy>| {
        let scenario = AnyScenario::from(scenario);
        let report = checked(&scenario);
        let seeds = scenario.campaign(&Campaign::of_seeds(0..20).refine());
        let seeds = seeds.expect("the world fits");
        assert!(seeds.unrefined.is_empty(), "{seeds}");
        assert_eq!(seeds.violations[0].violation.property, "well-formed steps");
        let replayed = scenario.replay(&report.file().expect("it is violated"));
        replayed.expect("it is a run").violation.expect("it is violated").reason
    };
    let one = || toys(quiet(1).clients(1), idle, answer);
    let ends = one().workload(|client| (client.choose(2) == 0).then_some((N0, 0)));
    assert_eq!(reason(ends), "the workload makes a choice for p0#0, but returns no call");
    let astray = one().workload(|client| (NodeId(client.choose(2) as u8), 0));
    assert_eq!(reason(astray), "p0#0 calls 0 at n1, and there is no such node");
    let panics = one().workload(|client| (N0, [7][client.choose(2) as usize]));
    assert!(reason(panics).starts_with("the workload of client 0 panicked"));
}
