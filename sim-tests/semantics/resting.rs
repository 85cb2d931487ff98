//! Quiescence: what fair rounds must do, and what they must not.

use std::collections::BTreeSet;

use seedbed::protocol::{Context, Input, NodeId};
use seedbed::scenario::System;
use seedbed::world::{Clocks, InFlight, Links, Params, PartitionKind, Restless, Status, World};

use crate::toys::{N0, N1, Step, Toy, can, go, idle, log_of, quiet, start, toys, words};

/// More rounds than any of these worlds needs.
const ROUNDS: usize = 64;

fn timed(delay: (u32, u32)) -> Params {
    Params { clocks: Clocks::Perfect, delay: Some(delay), ..quiet(2) }
}

/// Starts a timer.
fn ticks(_: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    ctx.arm(1, 1);
}

/// Starts a timer. Node 0 also sends a message that takes longer.
fn sends_once(toy: &mut Toy, disk: u8, ctx: &mut Context<Toy>) {
    ticks(toy, disk, ctx);
    if toy.me == N0 {
        ctx.send(N1, 5);
    }
}

/// Rearms its timer, and records its messages.
fn goes_on(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Recv(_, msg) => toy.log.push(msg.into()),
        _ => ctx.arm(1, 1),
    }
}

/// Sends a request to node 1 whenever its timer fires, and records only the first answer.
fn asks(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Recv(from, 1) => ctx.send(from, 2),
        Input::Recv(_, answer) if toy.log.is_empty() => toy.log.push(answer.into()),
        Input::Fired(_) => {
            ctx.arm(1, 1);
            if toy.me == N0 {
                ctx.send(N1, 1);
            }
        }
        _ => {}
    }
}

#[track_caller]
fn quiescent(world: &World) -> World {
    world.settle(ROUNDS).expect("it becomes quiescent")
}

#[test]
fn a_round_delivers_every_message_that_was_in_flight_at_its_start() {
    for links in [Links::Unordered, Links::Fifo] {
        let mut scenario = toys(timed((7, 7)), sends_once, goes_on);
        scenario = scenario.links(links);
        assert_eq!(log_of(&quiescent(&start(scenario)), 1), [5], "{links:?}");
    }
}

/// Every message in flight must be known to change nothing. Otherwise quiescence would depend on
/// the speed of the links. Counting rounds without a change is not sufficient, because timers may
/// be shorter than message delays, and a reply may cause another reply.
#[test]
fn a_world_with_a_new_message_in_flight_is_not_quiescent() {
    let world = start(toys(timed((7, 7)), ticks, asks));
    assert_eq!(log_of(&quiescent(&world), 0), [2]);
    let world = start(toys(quiet(2), ticks, asks));
    assert_eq!(log_of(&quiescent(&world), 0), [2]);
}

/// Node 0 sends heartbeats: one, or endlessly many. Node 1 records when they stop.
fn heartbeats(is_endless: bool, delay: u32) -> World {
    let boot =
        |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(toy.me.0, [2, 9][toy.me.0 as usize]);
    let once: Step = |toy, input, ctx| match input {
        Input::Fired(0) => ctx.send(N1, 0),
        Input::Recv(..) => ctx.arm(1, 9),
        _ => toy.log.push(1),
    };
    let endlessly: Step = |toy, input, ctx| match input {
        Input::Fired(0) => {
            ctx.send(N1, 0);
            ctx.arm(0, 2);
        }
        Input::Recv(..) => ctx.arm(1, 9),
        _ => toy.log.push(1),
    };
    start(toys(timed((delay, delay)), boot, if is_endless { endlessly } else { once }))
}

#[test]
fn a_timer_that_was_rearmed_once_still_fires() {
    for delay in 0..6 {
        assert_eq!(log_of(&quiescent(&heartbeats(false, delay)), 1), [1], "{delay}");
    }
}

#[test]
fn a_timer_that_is_always_rearmed_need_not_fire() {
    for delay in 0..6 {
        assert!(log_of(&quiescent(&heartbeats(true, delay)), 1).is_empty(), "{delay}");
    }
}

#[test]
fn heartbeats_that_a_lasting_partition_holds_do_not_prevent_quiescence() {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| match toy.me {
        N0 => ctx.arm(0, 2),
        _ => ctx.arm(1, 9),
    };
    let step: Step = |toy, input, ctx| match input {
        Input::Fired(0) => {
            ctx.broadcast(ctx.others(), 0);
            ctx.arm(0, 2);
        }
        Input::Recv(..) => ctx.arm(1, 9),
        _ => toy.log.push(1),
    };
    let mut params = Params { nodes: 3, in_flight: InFlight::Held, lasting: true, ..timed((1, 1)) };
    (params.faults.partitions, params.partition_kinds) = (1, vec![PartitionKind::Isolate]);
    let world = start(toys(params, boot, step));
    let partitions = words(&world).into_iter().filter(|words| words.starts_with("partition"));
    let timeouts = partitions.map(|partition| {
        let end = quiescent(&go(&world, &[&partition]));
        [1, 2].map(|node| log_of(&end, node).len())
    });
    assert_eq!(BTreeSet::from_iter(timeouts), BTreeSet::from([[0, 1], [1, 0], [1, 1]]));
}

/// Whether a timeout fires that two periodic timers rearm. The second opinion is arithmetic: it
/// fires if and only if some gap between the firings of the periodic timers is longer.
fn times_out<const ONE: u32, const OTHER: u32, const TIMEOUT: u32>() -> bool {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.arm(0, ONE);
        ctx.arm(1, OTHER / 2);
    };
    let step: Step = |toy, input, ctx| match input {
        Input::Fired(periodic @ (0 | 1)) => {
            ctx.arm(periodic, if periodic == 0 { ONE } else { OTHER });
            ctx.arm(2, TIMEOUT);
        }
        _ => toy.log = vec![1],
    };
    let rearms = |time: &u32| time.is_multiple_of(ONE) || time % OTHER == OTHER / 2;
    let times = Vec::from_iter((1..2 * ONE * OTHER).filter(rearms));
    let has_gap = times.windows(2).any(|pair| pair[1] - pair[0] > TIMEOUT);
    let end = quiescent(&start(toys(Params { nodes: 1, ..timed((1, 1)) }, boot, step)));
    assert_eq!(log_of(&end, 0) == [1], has_gap, "{ONE}, {OTHER}, {TIMEOUT}");
    has_gap
}

#[test]
fn a_timer_fires_in_the_first_gap_between_its_rearmings() {
    assert!(times_out::<20, 22, 17>() && times_out::<20, 22, 19>() && times_out::<8, 30, 7>());
    assert!(!times_out::<20, 22, 21>() && !times_out::<8, 30, 9>());
}

#[test]
fn a_world_whose_disks_change_is_not_quiescent() {
    let counts_on_disk: Step = |_, _, ctx| {
        ctx.save((ctx.disk() + 1).min(5));
        ctx.arm(1, 1);
    };
    for params in [quiet(2), timed((1, 1))] {
        let end = quiescent(&start(toys(params, ticks, counts_on_disk)));
        assert!(System::<Toy>::of(&end.system).nodes().all(|node| *node.disk() == 5));
    }
}

#[test]
fn a_round_empties_a_fifo_link_of_any_length() {
    let floods = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            (0..200).for_each(|msg| ctx.send(N1, msg));
        }
    };
    let mut scenario = toys(quiet(2), floods, goes_on);
    scenario = scenario.links(Links::Fifo);
    assert_eq!(log_of(&quiescent(&start(scenario)), 1).len(), 200);
}

#[test]
fn a_world_that_only_repeats_its_messages_is_quiescent() {
    for params in [timed((3, 3)), quiet(2)] {
        let rest = quiescent(&start(toys(params, ticks, asks)));
        assert!(!rest.waiting.timers.is_empty(), "requests continue");
        assert_eq!(quiescent(&rest).system, rest.system, "and change nothing");
    }
}

#[test]
fn a_world_that_keeps_changing_is_never_quiescent() {
    let counts = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log.push(0);
        ctx.arm(1, 1);
    };
    for params in [timed((1, 1)), quiet(2)] {
        assert!(start(toys(params, ticks, counts)).settle(ROUNDS).is_none());
    }
}

/// A bound on rounds proves nothing, and a state that comes again does.
#[test]
fn a_world_that_repeats_its_states_never_comes_to_rest() {
    let turns = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log = vec![toy.log.first().map_or(0, |count| (count + 1) % 5)];
        ctx.arm(1, 1);
    };
    let counts = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log = vec![toy.log.first().map_or(0, |count| count + 1)];
        ctx.arm(1, 1);
    };
    for params in [timed((1, 1)), quiet(2)] {
        let rest =
            |step: Step| start(toys(params.clone(), ticks, step)).come_to_rest(500, |_, _| false);
        assert_eq!(rest(turns).err(), Some(Restless::ForEver));
        assert_eq!(rest(counts).err(), Some(Restless::Undecided));
    }
}

#[test]
fn a_world_in_which_time_stands_still_is_never_quiescent() {
    let at_once = |_: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| ctx.arm(1, 0);
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.arm(1, 0);
        ctx.send(NodeId(1 - toy.me.0), 1);
    };
    assert!(start(toys(timed((1, 1)), boots, at_once)).settle(ROUNDS).is_none());
}

/// The clocks then stop, because a node that records the time would otherwise change for ever.
#[test]
fn clocks_reach_their_horizon_before_a_world_is_quiescent() {
    let late = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        ctx.arm(1, 1);
        if ctx.now() == 9 && toy.log.is_empty() {
            toy.log.push(9);
        }
    };
    let params = Params { horizon: 9, ..timed((1, 1)) };
    assert_eq!(log_of(&quiescent(&start(toys(params, ticks, late))), 0)[0], 9);
}

/// Joins have a fault budget, so the checker need not perform them. A simulated run performs them
/// earlier, when its faults end, because a client may be waiting for a late node.
#[test]
fn faults_end_before_a_world_is_quiescent_and_late_nodes_stay_absent() {
    let mut params = Params { in_flight: InFlight::Held, ..quiet(4) };
    let faults = &mut params.faults;
    (faults.crashes, faults.pauses, faults.partitions, faults.joins) = (2, 1, 1, 1);
    let says = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 7);
        }
    };
    let world = start(toys(params, says, goes_on));
    let partition = words(&world).into_iter().find(|words| words.starts_with("partition")).unwrap();
    let world = go(&world, &["n1 pauses", "n2 crashes", &partition]);
    assert!(!can(&world, "n1 gets 7 from n0"));
    let rest = quiescent(&world);
    let status = |node| rest.system.node(NodeId(node)).status;
    assert_eq!([0, 1, 2].map(status), [Status::Up; 3]);
    assert_eq!((status(3), rest.system.partition), (Status::Absent, None));
    assert_eq!(log_of(&rest, 1), [7]);
    assert!(rest.enabled().iter().all(|action| !action.is_fault()), "no fault is left");
}

#[test]
fn no_call_is_made_on_the_way_to_quiescence() {
    let world = start(toys(Params { clients: 1, ..quiet(1) }, idle, goes_on));
    assert!(can(&quiescent(&world), "p0#0 calls 0 at n0"));
}
