//! The checker: its searches, limits and threads.

use std::collections::BTreeSet;

use stateright::{Checker, Model, Property as Expectation};

use seedbed::check::{CheckOptions, Checked, Search, Verdict};
use seedbed::protocol::{Context, Input, NodeId};
use seedbed::scenario::{AnyScenario, Scenario};
use seedbed::stateright::check;
use seedbed::world::{Clocks, HistoryForm, Links, Params};

use crate::toys::{Toy, idle, listen, quiet, toys};

/// Counts from 0 to 20.
struct Counter;

impl Model for Counter {
    type State = u32;
    type Action = ();

    fn init_states(&self) -> Vec<u32> {
        vec![0]
    }

    fn actions(&self, state: &u32, actions: &mut Vec<()>) {
        actions.extend((*state < 20).then_some(()));
    }

    fn next_state(&self, state: &u32, (): ()) -> Option<u32> {
        Some(state + 1)
    }

    fn properties(&self) -> Vec<Expectation<Self>> {
        vec![
            Expectation::always("below 5", |_, state| *state < 5),
            Expectation::sometimes("a hundred", |_, state| *state == 100),
        ]
    }
}

/// A node that counts from 0 to 20 by its timer.
fn counter() -> Scenario<Toy> {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        toy.log.push(0);
        ctx.arm(1, 1);
    };
    let count = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log[0] += 1;
        if toy.log[0] < 20 {
            ctx.arm(1, 1);
        }
    };
    let mut scenario = toys(quiet(1), boot, count);
    scenario = scenario.each_node("below 5", |toy| toy.log[0] < 5);
    scenario
}

fn checked(scenario: Scenario<Toy>, options: CheckOptions) -> Checked {
    check(&scenario.instance(), options)
}

#[test]
fn stateright_overwrites_a_discovery_and_the_latch_keeps_the_shortest() {
    // If this fails, stateright keeps the first discovery itself, and our latch is unnecessary.
    let plain = Counter.checker().spawn_bfs().join();
    let path = plain.discovery("below 5").expect("it is violated").into_actions();
    assert!(path.len() > 5, "stateright's counterexample has {} steps", path.len());
    for search in [Search::Compact, Search::StaterightBfs] {
        let ours = checked(counter(), CheckOptions { search, ..CheckOptions::full() });
        assert!(matches!(&ours.verdict, Verdict::Violated(v) if v.property == "below 5"));
        assert_eq!(ours.trace.len(), 1 + 5, "the start, and five steps: {:?}", ours.trace);
    }
}

#[test]
fn two_threads_and_depth_first_find_the_violation_too() {
    for (search, threads) in [(Search::StaterightBfs, 2), (Search::StaterightDfs, 1)] {
        let found = checked(counter(), CheckOptions { search, threads, ..CheckOptions::full() });
        assert_eq!(found.verdict.word(), "violated");
        assert!(found.trace.len() > 5);
    }
}

/// A world with infinitely many states.
fn endless() -> Scenario<Toy> {
    let count = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log[0] += 1;
        ctx.arm(1, 1);
    };
    let mut scenario = counter();
    scenario.config.1 = count;
    scenario.properties.clear();
    scenario
}

#[test]
fn a_search_that_was_cut_short_is_incomplete() {
    let limits = [
        ("transitions", CheckOptions { states_max: Some(500), ..CheckOptions::full() }),
        ("at depth", CheckOptions { depth_max: Some(50), ..CheckOptions::full() }),
        ("bytes", CheckOptions { bytes_max: Some(1), ..CheckOptions::full() }),
    ];
    for (word, options) in limits {
        for search in [Search::Compact, Search::StaterightBfs, Search::StaterightDfs] {
            let found = checked(endless(), CheckOptions { search, ..options });
            match found.verdict {
                Verdict::Incomplete { reason } => assert!(reason.contains(word), "{reason}"),
                other => panic!("{word}, {search:?}: {other:?} after {} states", found.states),
            }
        }
    }
}

/// stateright tells states apart by 64 bits, so the exact search must confirm its count.
#[test]
fn stateright_says_that_a_property_holds_if_its_count_is_confirmed() {
    let scenario: AnyScenario =
        toys(quiet(1), idle, listen).crashes(1).always("so", |_| true).into();
    let found = [Search::Compact, Search::StaterightBfs, Search::StaterightDfs].map(|search| {
        let options = CheckOptions { search, ..CheckOptions::full() };
        scenario.check(&scenario.small, options).expect("it can be checked")
    });
    let statuses = found.each_ref().map(|found| found.agreement.status());
    assert_eq!(statuses, [0, 0, 0], "{}", found[1]);
    assert!(found[1].verdict == Verdict::Holds && found[1].exhausted, "{}", found[1]);
    assert_eq!(found[0].difference(&found[1]), None);
}

#[test]
fn a_limit_that_is_not_reached_has_no_effect() {
    let mut scenario = counter();
    scenario.properties.clear();
    let found = checked(scenario, CheckOptions::full());
    let (states, depth) = (found.states, found.depth);
    assert_eq!((found.verdict, states, depth), (Verdict::Holds, 21, 21));
    for (states_max, depth_max, word) in [
        (Some(22), Some(22), "holds"),
        (None, Some(21), "incomplete"),
        (None, Some(20), "incomplete"),
        (Some(10), None, "incomplete"),
    ] {
        let mut scenario = counter();
        scenario.properties.clear();
        let instance = scenario.instance();
        for search in [Search::Compact, Search::StaterightBfs] {
            let options = CheckOptions { search, states_max, depth_max, ..CheckOptions::full() };
            let verdict = check(&instance, options).verdict;
            assert_eq!(verdict.word(), word, "{search:?} {states_max:?} {depth_max:?}");
        }
    }
}

/// Each of two nodes sends requests to the other, answers them, and replies to its calls. A timer
/// repeats the request.
fn asks(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    let other = NodeId(1 - toy.me.0);
    match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.send(other, 0);
            ctx.arm(1, 2);
        }
        Input::Recv(from, 0) => {
            let choice = u8::try_from(ctx.choose(2)).unwrap();
            ctx.send(from, 1 + choice);
        }
        Input::Recv(_, answer) => {
            if let Some(call) = toy.calls.pop() {
                ctx.mark("answered", answer.into());
                ctx.disarm(1);
                ctx.reply(call, answer);
            }
        }
        Input::Fired(_) => ctx.send(other, 0),
        Input::Cancel(_) => {}
    }
}

fn asking(clocks: Clocks, links: Links) -> Scenario<Toy> {
    let mut params = Params { clients: 1, clocks, ..quiet(2) };
    params.delay = (clocks != Clocks::Asynchronous).then_some((1, 3));
    params.drift = u32::from(clocks == Clocks::Bounded);
    (params.faults.losses, params.faults.crashes, params.faults.torn) = (1, 1, 1);
    let scenario = toys(params, idle, asks);
    scenario.links(links).may_block().history(HistoryForm::RealTime)
}

#[test]
fn both_searches_and_any_number_of_threads_agree_on_worlds_that_hold() {
    for clocks in [Clocks::Asynchronous, Clocks::Perfect, Clocks::Bounded] {
        for links in [Links::Unordered, Links::Fifo] {
            let found = |search, threads| {
                let options = CheckOptions { search, threads, ..CheckOptions::full() };
                let found = checked(asking(clocks, links), options);
                (found.verdict, found.states, found.transitions, found.marks, found.histories)
            };
            let first = found(Search::StaterightBfs, 1);
            assert_eq!(first.0, Verdict::Holds);
            assert!(first.1 > 100, "{clocks:?}, {links:?}: {} states", first.1);
            assert!(first.3.contains("answered"));
            assert_eq!(found(Search::StaterightBfs, 2), first, "{clocks:?}, {links:?}");
            assert_eq!(found(Search::StaterightDfs, 1), first, "{clocks:?}, {links:?}");
            assert_eq!(found(Search::StaterightDfs, 2), first, "{clocks:?}, {links:?}");
        }
    }
}

#[test]
fn a_deadlock_is_a_violation_unless_it_is_expected() {
    let silent = || toys(Params { clients: 1, ..quiet(1) }, idle, listen);
    let found = checked(silent(), CheckOptions::full());
    assert!(matches!(found.verdict, Verdict::Violated(v) if v.property == "every call returns"));
    let expected = silent().may_block();
    assert_eq!(checked(expected, CheckOptions::full()).verdict, Verdict::Holds);
}

#[test]
fn marks_of_the_start_are_recorded() {
    let boots = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.mark("boots", 0);
    let found = checked(toys(quiet(1), boots, listen), CheckOptions::full());
    assert!(found.marks.contains("boots"));
}

/// Each of a node's four timers chooses a number. After certain choices, one may disarm the others.
fn quits(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    let Input::Fired(timer) = input else { return };
    let chosen = ctx.choose(if toy.log == [0, 0, 2, 2] { 3 } else { 2 });
    toy.log[usize::from(timer)] = 1 + chosen;
    if chosen == 2 {
        (0..4).for_each(|timer| ctx.disarm(timer));
    }
}

/// The call is never answered, so there is a deadlock once both nodes have no timers any more. Few
/// states of a level are such ones, so it depends on the threads which are found before a limit.
#[test]
#[ignore = "slow"]
fn where_a_limit_ends_a_search_does_not_depend_on_the_threads() {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        toy.log = vec![0; 4];
        (0..4).for_each(|timer| ctx.arm(timer, 1));
    };
    let instance = toys(Params { clients: 1, calls: 1, ..quiet(2) }, boot, quits).instance();
    let found = |threads, most| {
        let options = CheckOptions { threads, states_max: Some(most), ..CheckOptions::full() };
        let found = check(&instance, options);
        (found.verdict, found.states, found.transitions, found.trace)
    };
    let limits = (28..=40).map(|n| 2_000 * n);
    let found: Vec<_> = limits.map(|most| [1, 2, 4].map(|threads| found(threads, most))).collect();
    assert!(found.iter().all(|[one, two, again]| one == two && two == again));
    let words: BTreeSet<_> = found.iter().map(|[(verdict, ..), ..]| verdict.word()).collect();
    assert_eq!(words, BTreeSet::from(["incomplete", "violated"]), "both cases were met");
}
