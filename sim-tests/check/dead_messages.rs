//! Dead messages and equal partitions, on random protocols: the reduced search finds what the full
//! one does, and the same nodes as a plain search of the world's own relation. Each rule is needed.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Checked, Verdict, check};
use seedbed::prelude::*;
use seedbed::world::{InFlight, Instance, Params, PartitionKind};

use crate::random::Feature::*;
use crate::random::Instruction::*;
use crate::random::Trigger::{self, Boot, Message, Timer};
use crate::random::{Dice, Machine, Mix, Op, Role, reachable, sum, table_of};
use crate::random_cases::is_needed;
use crate::toys::{N0, N1, Step, Toy, ignore, listen, quiet, toys};

/// Phases only rise, so what is ignored often stays so.
const RATCHETS: Mix = Mix {
    nodes: &[2, 2, 2, 2, 3],
    clients: &[0, 1],
    calls: &[1, 2],
    phases: 4,
    messages: 3,
    timers: 1,
    always: &[Timers, Busy, Climbs, Ignores, Disks, Symmetric, HomeCalls],
    sometimes: &[
        (Resends, 40),
        (Choices, 50),
        (LateAnswers, 40),
        (Clocks, 10),
        (Losses, 25),
        (Duplicates, 25),
        (Partitions, 25),
        (Crashes, 25),
        (Pauses, 25),
    ],
};

/// Worlds with clocks, in which a message must arrive in time.
const TIMED: Mix = Mix {
    always: &[Clocks, Timers, Busy, Climbs, Ignores, Disks, Symmetric, HomeCalls],
    sometimes: &[
        (Resends, 40),
        (Choices, 30),
        (LateAnswers, 40),
        (Stopwatches, 20),
        (Horizon, 10),
        (Losses, 20),
        (Duplicates, 20),
        (Partitions, 25),
        (Crashes, 25),
        (Pauses, 25),
    ],
    ..RATCHETS
};

/// A world without properties.
fn random_world(dice: &mut Dice) -> Scenario<Machine> {
    RATCHETS.world(dice).interchangeable(1..)
}

/// A world with one kind of property.
pub fn random_instance(dice: &mut Dice) -> Arc<Instance> {
    let (world, bad) = (random_world(dice), 2 + dice.below(5));
    with_property(world, bad, dice.below(7))
}

/// A timed world with one kind of property.
fn random_timed(dice: &mut Dice) -> Arc<Instance> {
    let world = TIMED.world(dice).interchangeable(1..);
    with_property(world, 2 + dice.below(5), dice.below(7))
}

/// A small world without faults, whose property is about whole runs.
fn random_ending(dice: &mut Dice) -> Arc<Instance> {
    let sometimes = &[(Resends, 50), (Clocks, 25)];
    let world = Mix { nodes: &[2], clients: &[0], messages: 2, sometimes, ..RATCHETS }.world(dice);
    with_property(world, 2 + dice.below(5), dice.pick(&[2, 3]))
}

fn with_property(world: Scenario<Machine>, bad: u8, kind: u8) -> Arc<Instance> {
    let is_fine = move |system: &System<Machine>| sum(system) != bad;
    let scenario = match kind {
        0 => world,
        1 => world.calls_return(),
        2 => world.may_block().in_the_end("ends well", is_fine),
        3 => world.may_block().eventually("gets there", move |system| !is_fine(system)),
        4 => world.may_block().always("loses nothing", move |it| it.left.losses > 0 || is_fine(it)),
        _ => world.may_block().each_pair("apart", move |one, other| one.phase + other.phase != bad),
    };
    scenario.instance()
}

fn found(instance: &Arc<Instance>, reduce: Reduce, injected_bug: InjectedBug) -> Checked {
    let states_max = Some(2_000);
    check(instance, CheckOptions { reduce, injected_bug, states_max, ..CheckOptions::default() })
}

/// The full search, if it ends.
fn full(instance: &Arc<Instance>) -> Option<Checked> {
    Some(found(instance, Reduce::None, InjectedBug::None)).filter(|found| match &found.verdict {
        Verdict::Incomplete { reason } if reason.contains("not pure") => panic!("{reason}"),
        verdict => !matches!(verdict, Verdict::Incomplete { .. }),
    })
}

fn gist(found: &Checked) -> impl PartialEq + std::fmt::Debug {
    (&found.verdict, &found.trace, found.cycle)
}

#[test]
fn verdicts_and_traces_are_those_of_the_full_search() {
    compare_with_the_full_search(60, random_instance);
}

#[test]
#[ignore = "full size"]
fn full_size_more_verdicts_and_traces_are_those_of_the_full_search() {
    compare_with_the_full_search(200, random_instance);
}

#[test]
fn timed_worlds_have_the_verdicts_and_traces_of_the_full_search() {
    compare_with_the_full_search(40, random_timed);
}

#[test]
#[ignore = "nightly"]
fn nightly_many_timed_worlds_have_the_verdicts_and_traces_of_the_full_search() {
    compare_with_the_full_search(3_000, random_timed);
}

fn compare_with_the_full_search(cases: u32, draw: fn(&mut Dice) -> Arc<Instance>) {
    let (mut dice, mut violated, mut smaller) = (Dice::new(45), 0, 0);
    let half = cases / 2;
    for case in 0.. {
        if !is_needed(case, cases, violated > half && smaller > half) {
            break;
        }
        let instance = draw(&mut dice);
        let Some(full) = full(&instance) else { continue };
        let [dead, all] =
            [Reduce::Dead, Reduce::All].map(|by| found(&instance, by, InjectedBug::None));
        assert_eq!(gist(&dead), gist(&full), "case {case}");
        assert_eq!(gist(&all), gist(&full), "case {case} with every reduction");
        assert!(dead.states <= full.states || !full.exhausted, "case {case}");
        violated += u32::from(full.verdict.violation().is_some());
        smaller += u32::from(dead.states < full.states);
    }
    assert!(violated > half && smaller > half, "{violated} are violated, {smaller} are smaller");
}

/// In this world a call makes a message dead. So the call must not sleep after that is lost.
#[test]
fn sleep_sets_leave_out_no_state_in_which_a_dead_message_was_lost() {
    let tell = |message| Tell(Role::Others, message);
    let table = table_of(
        0..2,
        &[
            (0, Boot, &[Arm(0, 1)]),
            (0, Message(2), &[Enter(1)]),
            (0, Timer(0), &[Enter(1), tell(2)]),
            (0, Trigger::Call, &[Enter(1), Save, Answer]),
            (1, Message(0), &[Enter(2), tell(0), Save]),
            (1, Trigger::Call, &[Enter(3), tell(0), Answer]),
            (2, Message(0), &[Enter(3), tell(1), Save]),
            (2, Message(2), &[Enter(3), tell(1), Save]),
            (2, Trigger::Call, &[Enter(3), tell(2), Answer]),
            (3, Message(1), &[IfChosen]),
            (3, Trigger::Call, &[Answer]),
        ],
    );
    let mut world = Scenario::<Machine>::with_config(table).nodes(2).clients(1).calls(1);
    world.params.partition_kinds = vec![PartitionKind::Split, PartitionKind::Isolate];
    let world = world.losses(1).partitions(1).in_flight(InFlight::Dropped).interchangeable(1..);
    let instance = world.workload(|_| (NodeId(0), Op::Work)).calls_return().instance();
    let found = [Reduce::None, Reduce::Dead, Reduce::All].map(|by| {
        let found = found(&instance, by, InjectedBug::None);
        assert_eq!(found.verdict, Verdict::Holds);
        found.states
    });
    assert_eq!(found, [227, 120, 120]);
}

/// The states of all nodes that can be reached, by `enabled` and `apply` alone.
fn plain_search(instance: &Arc<Instance>) -> Option<BTreeSet<String>> {
    let worlds = reachable(instance, 600)?;
    Some(worlds.iter().map(|world| states(&System::of(&world.system))).collect())
}

fn states(system: &System<Machine>) -> String {
    format!("{:?}", system.nodes().map(|node| (node.id, node.state())).collect::<Vec<_>>())
}

#[test]
#[ignore = "slow"]
fn the_nodes_reach_what_they_reach_in_a_plain_search() {
    let (mut dice, mut reduced) = (Dice::new(46), 0);
    for case in 0.. {
        if !is_needed(case, 80, reduced > 40) {
            break;
        }
        let seen = Arc::new(Mutex::new(BTreeSet::new()));
        let noted = Arc::clone(&seen);
        let world = random_world(&mut dice).may_block().always("is noted", move |system| {
            noted.lock().expect("nothing panics").insert(states(system));
            true
        });
        let Some(plain) = plain_search(&world.instance()) else { continue };
        let found = check(&world.instance(), CheckOptions::default());
        assert_eq!(*seen.lock().expect("nothing panics"), plain, "case {case}");
        reduced += u32::from(found.reduction.is_some());
    }
    assert!(reduced > 40, "only {reduced} are reduced");
}

/// Each bug comes with the seed of a world that shows it. After a change of the generator, the test
/// goes on from there to the next such seed, and prints it.
#[test]
fn each_rule_for_dead_messages_is_needed() {
    use InjectedBug::*;
    for (bug, first) in [(IgnoredIsDead, 16), (NobodyReadsBudgets, 18), (TrustsTheEnd, 59)] {
        let draw = if bug == TrustsTheEnd { random_ending } else { random_instance };
        let seed = (first..first + 3_000).find(|seed| {
            let instance = draw(&mut Dice::new(*seed));
            // On a graph that lacks states, no cycle can be followed.
            let has_graph = instance.liveness().next().is_some() && bug != TrustsTheEnd;
            let Some(full) = full(&instance).filter(|_| !has_graph) else { return false };
            gist(&found(&instance, Reduce::Dead, bug)) != gist(&full)
        });
        let seed = seed.unwrap_or_else(|| panic!("{bug:?} is not noticed"));
        println!("{bug:?} is noticed with the seed {seed}");
    }
}

/// A node ignores the answer to its own message, until a crash makes it forget that it has asked.
#[test]
fn a_crash_revives_a_message() {
    let table = table_of(
        0..2,
        &[
            (0, Boot, &[Arm(0, 1)]),
            (0, Message(0), &[Enter(2), Tell(Role::Others, 1)]),
            (0, Message(1), &[Enter(3)]),
            (0, Timer(0), &[Enter(1), Tell(Role::Others, 0)]),
        ],
    );
    let world = Scenario::<Machine>::with_config(table).nodes(2).clients(0).crashes(1);
    let instance = world.always("low", |it| it.nodes().all(|node| node.phase < 3)).instance();
    let full = full(&instance).expect("it is small");
    assert_eq!(gist(&found(&instance, Reduce::Dead, InjectedBug::None)), gist(&full));
    assert_ne!(gist(&found(&instance, Reduce::Dead, InjectedBug::NoFaultRevives)), gist(&full));
}

/// Node 1 ignores the message until its timer has fired. Only a tick leads from the value at which
/// the message is sent to the one at which the timer is due.
#[test]
fn a_tick_revives_a_message() {
    let boot = |toy: &mut Toy, _, ctx: &mut Context<Toy>| match toy.me {
        N0 => ctx.send(N1, 7),
        _ => ctx.arm(0, 1),
    };
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if matches!(input, Input::Fired(_)) || !toy.log.is_empty() {
            listen(toy, input, ctx);
        }
    };
    let world = toys(timed(2, (0, 2)), boot, step);
    let instance = world.each_node("is not told", |node| !node.log.contains(&7)).instance();
    let full = full(&instance).expect("it is small");
    assert!(full.verdict.violation().is_some());
    assert_eq!(gist(&found(&instance, Reduce::Dead, InjectedBug::None)), gist(&full));
}

/// Node 1 ignores the message until its clock shows a later time. No step changes that node.
#[test]
fn a_clock_revives_a_message() {
    let boot = |toy: &mut Toy, _, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 7);
        }
    };
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if ctx.now() > 0 {
            listen(toy, input, ctx);
        }
    };
    let world = toys(Params { horizon: 3, ..timed(2, (0, 2)) }, boot, step);
    let instance = world.each_node("is not told", |node| node.log.is_empty()).instance();
    assert!(found(&instance, Reduce::Dead, InjectedBug::None).verdict.violation().is_some());
}

/// Two nodes may pass a message back and forth while no time passes, and send a dead one each time.
/// If that is due at once, it disables the tick again and again, and so that run is fair.
#[test]
fn a_dead_message_that_stops_time_is_kept_for_liveness() {
    let boot = |toy: &mut Toy, _, ctx: &mut Context<Toy>| match toy.me {
        N0 => ctx.send(N1, 0),
        _ => ctx.arm(0, 1),
    };
    let to_both = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Recv(from, 0) => {
            ctx.send(from, 0);
            ctx.send(toy.me, 1);
        }
        Input::Fired(_) => listen(toy, input, ctx),
        _ => {}
    };
    let to_other = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Recv(from, 0) => (0..2).for_each(|message| ctx.send(from, message)),
        Input::Fired(_) => listen(toy, input, ctx),
        _ => {}
    };
    let verdict = |step: Step| {
        let has_fired = |system: &System<Toy>| system.nodes().any(|node| !node.log.is_empty());
        let world = toys(timed(2, (0, 1)), boot, step).eventually("the timer fires", has_fired);
        found(&world.instance(), Reduce::Dead, InjectedBug::None).verdict
    };
    assert_eq!(verdict(to_other), Verdict::Holds);
    assert_ne!(verdict(to_both), Verdict::Holds);
}

#[test]
fn a_property_at_the_end_sees_the_loss_of_a_dead_message() {
    let boot = |toy: &mut Toy, _, ctx: &mut Context<Toy>| match toy.me {
        N0 => ctx.send(N1, 0),
        _ => ctx.arm(0, 1),
    };
    let world = toys(timed(2, (0, 1)), boot, ignore).losses(1);
    let instance = world.in_the_end("nothing is lost", |system| system.left.losses == 1).instance();
    let full = full(&instance).expect("it is small");
    assert!(full.verdict.violation().is_some());
    assert_eq!(gist(&found(&instance, Reduce::Dead, InjectedBug::None)), gist(&full));
}

/// A world of toys with perfect clocks, and these bounds on the delay.
fn timed(nodes: u32, delay: (u32, u32)) -> Params {
    Params { clocks: seedbed::world::Clocks::Perfect, delay: Some(delay), ..quiet(nodes) }
}

#[test]
fn what_is_dropped_does_not_depend_on_threads() {
    let catalogue = models::scenarios();
    for name in
        ["abd/single-writer", "abd/delayed", "paxos/single-decree", "term-election/majority"]
    {
        let scenario = seedbed::scenario::named(&catalogue, name).expect("it is listed");
        let [one, four] = [1, 4].map(|threads| {
            let options = CheckOptions { threads, ..CheckOptions::default() };
            let found = check(&scenario.instance(&scenario.small), options);
            (found.reduction.expect("something is dropped"), found.depth)
        });
        assert_eq!(one, four, "{name}");
    }
}

#[test]
fn among_three_nodes_splits_and_isolated_nodes_are_explored_once() {
    use PartitionKind::{Isolate, Split};
    let states = |kinds: &[PartitionKind], reduce| {
        let silent = table_of(0..3, &[(0, Boot, &[Arm(0, 1)])]);
        let mut world = Scenario::<Machine>::with_config(silent).nodes(3).clients(0).partitions(1);
        world.params.partition_kinds = kinds.to_vec();
        found(&world.instance(), reduce, InjectedBug::None).states
    };
    // Each of three timers has fired or not: before, during and after the partition.
    assert_eq!(states(&[Split, Isolate], Reduce::None), 8 * (1 + 6 + 1));
    assert_eq!(states(&[Split, Isolate], Reduce::Dead), 8 * (1 + 3 + 1));
}
