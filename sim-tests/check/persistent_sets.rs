//! Persistent sets and quorum steps, on random protocols: they prove what the full search proves
//! and nothing else, and so does a plain search of the world's own relation. Each rule is needed.

use std::collections::HashSet;
use std::sync::Arc;

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Checked, Verdict, check};
use seedbed::prelude::*;
use seedbed::world::{InFlight, Instance};

use crate::random::Feature::*;
use crate::random::Instruction::{self, Arm, Enter, Send};
use crate::random::Trigger::{self, Boot, Message, Timer};
use crate::random::{Dice, Machine, Mix, Table, reachable, table_of};
use crate::random_cases::is_needed;

const PHASES: u8 = 4;
const SHORTCUTS: [Reduce; 2] = [Reduce::Persistent, Reduce::Quorum];

/// Nodes that mostly send to their neighbour, and only with a step to a higher phase. So few
/// worlds are endless.
const RELAYS: Mix = Mix {
    nodes: &[2, 2, 3, 3, 4],
    clients: &[0, 1, 2],
    phases: PHASES,
    always: &[Timers, Climbs, Forks, HomeCalls, LateAnswers],
    sometimes: &[
        (Busy, 60),
        (Ignores, 50),
        (Fifo, 50),
        (Deferred, 25),
        (Clocks, 3),
        (Losses, 10),
        (Duplicates, 10),
        (Partitions, 10),
        (Crashes, 10),
        (Pauses, 5),
    ],
    ..Mix::SMALL
};

/// Small worlds without faults, in which the shortcuts are taken from the start.
const CALM: Mix = Mix {
    nodes: &[2, 2, 3],
    clients: &[0],
    always: &[Timers, Busy, Climbs, Ignores, HomeCalls, LateAnswers],
    sometimes: &[],
    ..RELAYS
};

/// The kinds of property.
#[derive(Clone, Copy)]
enum Kind {
    BuiltIn,
    CallsReturn,
    Always,
    InTheEnd,
    EachNode,
    Monitor,
    EachPair,
}

fn random_instance(dice: &mut Dice) -> Arc<Instance> {
    use Kind::*;
    let kinds = [BuiltIn, CallsReturn, Always, InTheEnd, EachNode, Monitor, EachPair];
    instance_of(dice, RELAYS, &[&kinds[..], &[BuiltIn, InTheEnd, EachPair]].concat())
}

/// A world with a property that few states violate.
fn instance_of(dice: &mut Dice, mix: Mix, kinds: &[Kind]) -> Arc<Instance> {
    let world = mix.world(dice);
    let spots =
        [(); 2].map(|()| (NodeId(dice.below(world.params.nodes as u8)), dice.below(PHASES)));
    let is_fine = move |system: &System<Machine>| {
        !spots.iter().all(|spot| system.nodes().any(|it| (it.id, it.phase) == *spot))
    };
    let quiet = world.clone().may_block();
    let scenario = match dice.pick(kinds) {
        Kind::BuiltIn => world,
        Kind::CallsReturn => world.calls_return(),
        Kind::Always => quiet.always("apart", is_fine),
        Kind::InTheEnd => quiet.in_the_end("ends apart", is_fine),
        Kind::EachNode => quiet.each_node("stays away", move |it| (it.id, it.phase) != spots[0]),
        Kind::Monitor => quiet.monitor("n1 does not begin", None, |first, event| match event {
            Event::Sent(from, ..) if first.get_or_insert(*from).0 == 1 => Err("it does".into()),
            _ => Ok(()),
        }),
        Kind::EachPair => quiet.each_pair("apart", move |one, two| {
            [(one.id, one.phase), (two.id, two.phase)] != spots
        }),
    };
    scenario.instance()
}

fn found(instance: &Arc<Instance>, reduce: Reduce, injected_bug: InjectedBug) -> Checked {
    let states_max = Some(if reduce == Reduce::None { 2_000 } else { 50_000 });
    check(instance, CheckOptions { reduce, injected_bug, states_max, ..CheckOptions::default() })
}

/// The full search, if it ends.
fn full(instance: &Arc<Instance>) -> Option<Checked> {
    let found = found(instance, Reduce::None, InjectedBug::None);
    match &found.verdict {
        Verdict::Incomplete { reason } if reason.contains("not pure") => panic!("{reason}"),
        Verdict::Incomplete { .. } => None,
        _ => Some(found),
    }
}

fn gist(found: &Checked) -> impl PartialEq + std::fmt::Debug {
    (&found.verdict, &found.trace, found.cycle)
}

#[test]
fn verdicts_and_traces_are_those_of_the_full_search() {
    compare_with_the_full_search(60);
}

#[test]
#[ignore = "full size"]
fn full_size_more_verdicts_and_traces_are_those_of_the_full_search() {
    compare_with_the_full_search(200);
}

fn compare_with_the_full_search(cases: u32) {
    let (mut dice, mut violated, mut smaller) = (Dice::new(45), 0, [0, 0]);
    let (half, some) = (cases / 2, cases * 3 / 20);
    for case in 0.. {
        if !is_needed(case, cases, violated > half && smaller.iter().all(|it| *it > some)) {
            break;
        }
        let instance = random_instance(&mut dice);
        let Some(full) = full(&instance) else { continue };
        let dead = found(&instance, Reduce::Dead, InjectedBug::None);
        for (by, smaller) in SHORTCUTS.into_iter().zip(&mut smaller) {
            let found = found(&instance, by, InjectedBug::None);
            assert_eq!(gist(&found), gist(&full), "case {case} by {by:?}");
            assert!(found.states <= full.states || !full.exhausted, "case {case} by {by:?}");
            *smaller += u32::from(found.states < dead.states);
        }
        violated += u32::from(full.verdict.violation().is_some());
    }
    assert!(violated > half && smaller.iter().all(|it| *it > some), "{violated}, {smaller:?}");
}

/// The states that two nodes can have at once, by `enabled` and `after` alone.
fn plain_search(instance: &Arc<Instance>) -> Option<HashSet<[(NodeId, u8); 2]>> {
    let mut pairs = HashSet::new();
    for world in reachable(instance, 400)? {
        let system = System::<Machine>::of(&world.system);
        let spots = Vec::from_iter(system.nodes().map(|it| (it.id, it.phase)));
        pairs.extend(spots.iter().flat_map(|one| spots.iter().map(|two| [*one, *two])));
    }
    Some(pairs)
}

#[test]
#[ignore = "slow"]
fn two_nodes_meet_where_they_meet_in_a_plain_search() {
    let (mut dice, mut verdicts) = (Dice::new(46), [0, 0]);
    for case in 0.. {
        if !is_needed(case, 50, verdicts.iter().all(|it| *it > 100)) {
            break;
        }
        let world = RELAYS.world(&mut dice).may_block();
        let Some(plain) = plain_search(&world.instance()) else { continue };
        for spots in [(); 4].map(|()| [NodeId(0), NodeId(1)].map(|it| (it, dice.below(PHASES)))) {
            let apart = world.clone().each_pair("apart", move |one, two| {
                [(one.id, one.phase), (two.id, two.phase)] != spots
            });
            for by in SHORTCUTS {
                let holds =
                    found(&apart.instance(), by, InjectedBug::None).verdict == Verdict::Holds;
                assert_eq!(holds, !plain.contains(&spots), "case {case} by {by:?}: {spots:?}");
                verdicts[usize::from(holds)] += 1;
            }
        }
    }
    assert!(verdicts.iter().all(|it| *it > 100), "{verdicts:?}");
}

/// Each bug comes with the seed of a world that shows it. After a change of the generator, the test
/// goes on from there to the next such seed, and prints it.
#[test]
fn each_rule_is_needed() {
    use InjectedBug::*;
    use Reduce::{Persistent, Quorum};
    let bugs = [
        (ReadsNothingShared, Persistent, CALM, Kind::Monitor, 0),
        (NoPairSees, Persistent, CALM, Kind::EachPair, 7),
        (NobodySeesSilence, Quorum, CALM, Kind::EachPair, 18),
        (NoSilenceBlocks, Quorum, Mix { clients: &[1], ..CALM }, Kind::BuiltIn, 70),
        (NoFaultComes, Persistent, Mix { sometimes: &[(Losses, 100)], ..CALM }, Kind::InTheEnd, 81),
        (SeesOneStepAhead, Persistent, CALM, Kind::EachNode, 106),
        (NoneUsedUp, Persistent, Mix { nodes: &[2], ..CALM }, Kind::InTheEnd, 146),
    ];
    for (bug, by, mix, kind, first) in bugs {
        let instance = |seed| instance_of(&mut Dice::new(seed), mix, &[kind]);
        let seed = (first..first + 3_000).find(|seed| hides(&instance(*seed), by, bug));
        let seed = seed.unwrap_or_else(|| panic!("{bug:?} is not noticed"));
        println!("{bug:?} is noticed with the seed {seed}");
        assert_hides(&instance(seed), by, bug);
    }
}

fn hides(instance: &Arc<Instance>, by: Reduce, bug: InjectedBug) -> bool {
    full(instance).is_some_and(|it| it.verdict.violation().is_some())
        && found(instance, by, bug).verdict == Verdict::Holds
}

fn assert_hides(instance: &Arc<Instance>, by: Reduce, bug: InjectedBug) {
    let full = full(instance).expect("it is small");
    assert!(full.verdict.violation().is_some(), "{bug:?}");
    assert_eq!(gist(&found(instance, by, InjectedBug::None)), gist(&full), "{bug:?}");
    assert_eq!(found(instance, by, bug).verdict, Verdict::Holds, "{bug:?} is not noticed");
}

/// The first node goes round in circles by itself, and the second breaks something.
#[test]
fn no_node_is_put_off_for_ever() {
    let mut table = timers_at_boot(2);
    let again = |next| [Enter(next), Arm(0, 1)];
    table.extend(table_of(0..1, &[(0, Timer(0), &again(1)), (1, Timer(0), &again(0))]));
    table.extend([rule((1, 0, Timer(0)), 3, [])]);
    let world = Scenario::<Machine>::with_config(table).nodes(2).clients(0);
    let world = world.each_node("low", |it| it.phase < 3);
    assert_hides(&world.instance(), Reduce::Persistent, InjectedBug::NoProviso);
}

/// A node sends two messages. Its neighbour must have both or none, and a partition can drop one.
#[test]
fn a_partition_can_tell_what_has_arrived() {
    let mut table = timers_at_boot(2);
    table.extend([rule((0, 0, Timer(0)), 1, [(1, 0), (1, 1)]), rule((1, 0, Timer(0)), 1, [])]);
    table.extend([rule((1, 1, Message(0)), 2, []), rule((1, 2, Message(1)), 3, [])]);
    let world = Scenario::<Machine>::with_config(table).nodes(2).clients(0).fifo().partitions(1);
    let world = world.in_flight(InFlight::Dropped).may_block();
    let has_half = |it: &System<Machine>| it.nodes().any(|it| (it.id.0, it.phase) == (1, 2));
    let world = world.in_the_end("both or none", move |system| !has_half(system));
    assert_hides(&world.instance(), Reduce::Quorum, InjectedBug::NoFaultComes);
}

fn timers_at_boot(nodes: u8) -> Table {
    table_of(0..nodes, &[(0, Boot, &[Arm(0, 1)])])
}

/// The row of a table in which a node enters the next phase, and sends.
fn rule(
    (node, phase, trigger): (u8, u8, Trigger),
    next: u8,
    sends: impl IntoIterator<Item = (u8, u8)>,
) -> ((NodeId, u8, Trigger), Vec<Instruction>) {
    let sends = sends.into_iter().map(|(to, msg)| Send(NodeId(to), msg));
    ((NodeId(node), phase, trigger), std::iter::once(Enter(next)).chain(sends).collect())
}

fn states(table: Table, reduce: Reduce, threads: usize) -> usize {
    let nodes = table.keys().filter(|(.., trigger)| *trigger == Boot).count() as u32;
    let world = Scenario::<Machine>::with_config(table).nodes(nodes).clients(0).may_block();
    let world = world.each_node("low", |it| it.phase < PHASES);
    let found = check(&world.instance(), CheckOptions { reduce, threads, ..Default::default() });
    assert_eq!(found.verdict, Verdict::Holds);
    found.states
}

/// Each node of a ring sends the next one a message, and waits for its own before it does so again.
#[test]
fn a_ring_needs_one_run() {
    const NODES: u8 = 6;
    let mut table = timers_at_boot(NODES);
    for me in 0..NODES {
        let next = [((me + 1) % NODES, 0)];
        table.extend([rule((me, 0, Timer(0)), 1, next), rule((me, 1, Message(0)), 2, next)]);
        table.extend([rule((me, 2, Message(0)), 3, [])]);
    }
    let states = |reduce, threads| states(table.clone(), reduce, threads);
    assert_eq!(states(Reduce::Dead, 1), 730);
    assert_eq!([1, 2].map(|threads| states(Reduce::Persistent, threads)), [1 + 3 * 6; 2]);
}

/// A node asks four others, and tells them once three have answered.
#[test]
fn a_majority_answers_at_once() {
    let mut table = timers_at_boot(5);
    let all = |msg| (1..5).map(move |to| (to, msg));
    table.extend([rule((0, 0, Timer(0)), 1, all(0)), rule((0, 1, Message(0)), 2, [])]);
    table.extend([rule((0, 2, Message(0)), 3, all(1))]);
    table.extend((1..5).map(|node| rule((node, 0, Message(0)), 1, [(0, 0)])));
    let states = |reduce| states(table.clone(), reduce, 1);
    assert_eq!([Reduce::None, Reduce::Dead, Reduce::Quorum].map(states), [1_168, 960, 448]);
}
