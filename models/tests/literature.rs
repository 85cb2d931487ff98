//! Published state counts. They are constants, so no update changes them.

mod specifications;

use std::collections::HashSet;

use models::scenarios;
use seedbed::check::{CheckOptions, Search, Verdict, check};
use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::scenario::{Node, named};
use seedbed::world::{World, digest_of};

use specifications::{Echo, LamportMutex, PaxosCommit, Phase, TwoPhase};

/// stateright's Paxos example, reproduced by two independent searches: clients, states, transitions
/// including the initial state, and depth with the initial state as 1. Three or more clients take
/// long without optimisation: `cargo bench` and `seedbed check` cover those.
const YARDSTICK: [(u32, usize, usize, usize); 2] = [(1, 265, 482, 14), (2, 16_668, 32_971, 21)];

#[test]
fn the_paxos_yardstick_has_its_published_counts() {
    let catalogue = scenarios();
    let yardstick =
        named(&catalogue, "paxos/yardstick").expect("the yardstick is in the catalogue");
    for (clients, states, transitions, depth) in YARDSTICK {
        let mut params = yardstick.small.clone();
        params.set(&format!("clients={clients}")).expect("a yardstick has clients");
        let report = yardstick.check(&params, CheckOptions::default()).expect("it is checkable");
        assert_eq!(report.verdict, Verdict::Holds);
        assert_eq!((report.states, report.transitions, report.depth), (states, transitions, depth));
    }
}

/// stateright's `examples/linearizable-register.rs` with 2 clients and 2 servers, commit ab8c8be.
#[test]
fn the_register_yardstick_has_its_published_count() {
    let catalogue = scenarios();
    let yardstick = named(&catalogue, "abd/yardstick").expect("it is in the catalogue");
    let report = yardstick.check(&yardstick.small, CheckOptions::default()).expect("it fits");
    assert_eq!((report.verdict, report.states), (Verdict::Holds, 544));
}

/// The states of a full search in which nobody commits while another aborts.
fn states<P: Checkable>(scenario: Scenario<P>, phase: fn(&P) -> Phase) -> usize {
    let agrees = move |one: &Node<P>, other: &Node<P>| {
        (phase(one), phase(other)) != (Phase::Committed, Phase::Aborted)
    };
    let scenario = scenario.clients(0).may_block().each_pair("all decide the same", agrees);
    let found = check(&scenario.instance(), CheckOptions::full());
    assert_eq!(found.verdict, Verdict::Holds);
    found.states
}

/// TLC's count for 3 participants, and that of stateright's `examples/2pc.rs` for 3 and 5.
#[test]
fn two_phase_commit_has_its_published_counts() {
    let with = |others: u32| states(Scenario::<TwoPhase>::new().nodes(others + 1), |it| it.0);
    assert_eq!([with(3), with(5)], [288, 8_832]);
}

/// No count is published for one resource manager. This one is stateright's, and it changes with
/// the same rules as the published one below, which takes a minute.
#[test]
fn paxos_commit_has_the_count_of_stateright() {
    let scenario = Scenario::<PaxosCommit>::new().nodes(5).servers(3).prompt();
    let instance = scenario.clone().clients(0).may_block().instance();
    let options = CheckOptions { search: Search::StaterightBfs, ..CheckOptions::full() };
    let theirs = seedbed::stateright::check(&instance, options).states;
    assert_eq!([states(scenario, |it| it.phase), theirs], [1_461; 2]);
}

#[test]
#[ignore = "nightly"]
fn nightly_paxos_commit_has_its_published_count() {
    let scenario = Scenario::<PaxosCommit>::new().nodes(6).servers(3).prompt();
    assert_eq!(states(scenario, |it| it.phase), 1_321_761);
}

#[test]
fn the_echo_algorithm_has_its_published_count() {
    assert_eq!(states(Scenario::<Echo>::new(), |_| Phase::Working), 75);
}

/// No count is published for this bound. It is that of the search that finds the published one.
#[test]
#[ignore = "slow"]
fn lamports_mutex_keeps_its_count_with_smaller_clocks() {
    assert_eq!(states_of_lamports_mutex(4), 70_472);
}

/// TLC counts the states in which no clock is above 6.
#[test]
#[ignore = "nightly"]
fn nightly_lamports_mutex_has_its_published_count() {
    assert_eq!(states_of_lamports_mutex(6), 724_274);
}

/// A check leaves no state out, so this search has only the world's own step relation.
fn states_of_lamports_mutex(clock_max: u8) -> usize {
    let instance = Scenario::<LamportMutex>::new().clients(0).fifo().instance();
    let mut open: Vec<World> = World::starts(&instance).map(|(world, _)| world).collect();
    let mut seen: HashSet<u64> = open.iter().map(digest_of).collect();
    while let Some(world) = open.pop() {
        for next in world.enabled().iter().map(|it| world.after(it).expect("it is enabled")) {
            let system = System::<LamportMutex>::of(&next.system);
            assert!(system.nodes().filter(|node| node.is_inside).count() <= 1);
            if system.nodes().all(|node| node.clock <= clock_max) && seen.insert(digest_of(&next)) {
                open.push(next);
            }
        }
    }
    seen.len()
}
