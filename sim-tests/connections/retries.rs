//! Retries and heartbeats over connections: the world stays finite, and no verdict rests on the
//! copies of a repeatable message.

use seedbed::connections::BREAKS;
use seedbed::prelude::*;
use seedbed::scenario::Link;

use super::{holds, over_connections, violated};
use crate::toys::{N0, N1, Step, Toy, quiet, toys};

const BEAT: u8 = 0;
const STOP: u8 = 1;

/// The indices in the log of `n1`: its count of heartbeats, and whether it has got the stop.
const BEATS: usize = 0;
const STOPPED: usize = 1;
/// Whether a heartbeat has come after the stop.
const LATE: usize = 2;

fn arms_both(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    toy.log = vec![0; 3];
    if toy.me == N0 {
        ctx.arm(BEAT, 2);
        ctx.arm(STOP, 9);
    }
}

/// `n0` sends heartbeats until it stops. `n1` counts up to five of them.
fn beats(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Fired(BEAT) => {
            ctx.send(N1, BEAT);
            ctx.arm(BEAT, 2);
        }
        Fired(_) => {
            ctx.disarm(BEAT);
            ctx.send(N1, STOP);
        }
        Recv(_, BEAT) => {
            toy.log[BEATS] = 5.min(toy.log[BEATS] + 1);
            toy.log[LATE] = toy.log[STOPPED];
        }
        _ => toy.log[STOPPED] = 1,
    }
}

fn heartbeats(step: Step) -> Scenario<Toy> {
    over_connections(toys(quiet(2), arms_both, step))
}

#[test]
fn heartbeats_keep_their_place_until_a_connection_breaks() {
    let world = heartbeats(beats).each_node("none is late", |node| node.log[LATE] == 0);
    assert!(holds(world.clone()).has_standing);
    violated(world.fault_budget(BREAKS, 1), "none is late");
}

#[test]
fn no_bound_hides_what_needs_many_heartbeats() {
    let world = heartbeats(beats).each_node("at most four", |node| node.log[BEATS] < 5);
    assert_eq!(violated(world, "at most four").trace.len(), 1 + 2 * 5);
}

#[test]
fn heartbeats_beside_breaks_and_crashes_are_finite() {
    let world = heartbeats(beats).each_node("at most five", |node| node.log[BEATS] <= 5);
    holds(world.fault_budget(BREAKS, 1).crashes(1));
}

/// Another timer may put the heartbeat off for ever, so it need never be sent: a rearmed timer is
/// a new timer (`docs/internals/semantics.md`, *Liveness*).
#[test]
fn liveness_does_not_rest_on_a_heartbeat_that_could_be_sent() {
    let opens = |toy: &mut Toy, disk, ctx: &mut Context<Toy>| {
        arms_both(toy, disk, ctx);
        ctx.broadcast((toy.me == N0).then_some(N1), STOP);
    };
    let puts_off = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Fired(STOP) => [BEAT, STOP].into_iter().for_each(|timer| ctx.arm(timer, 2)),
        _ => beats(toy, input, ctx),
    };
    let world = over_connections(toys(quiet(2), opens, puts_off))
        .eventually("heard", |system| system.nodes().any(|node| node.log[BEATS] > 0));
    assert!(violated(world, "heard").cycle.is_some());
}

const ENTRY: u8 = 0;
const CONFIRM: u8 = 1;

#[derive(Debug, PartialEq)]
enum Bug {
    UntilMajority,
}

fn arms_at_primary(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    if toy.me == N0 {
        ctx.arm(ENTRY, 5);
    }
}

/// The primary `n0` sends an entry until both backups have confirmed it. Its log has those that
/// have, and the log of a backup has the entry.
fn replicates(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    let enough = if ctx.has(Bug::UntilMajority) { 1 } else { 2 };
    match input {
        Fired(_) if toy.log.len() < enough => {
            ctx.broadcast(ctx.others(), ENTRY);
            ctx.arm(ENTRY, 5);
        }
        Recv(from, ENTRY) => {
            toy.log = vec![ENTRY.into()];
            ctx.send(from, CONFIRM);
        }
        Recv(from, _) if !toy.log.contains(&from.0.into()) => {
            toy.log.push(from.0.into());
            toy.log.sort_unstable();
        }
        _ => {}
    }
}

#[test]
#[ignore = "slow"]
fn a_retry_repairs_a_break_only_if_it_goes_on_long_enough() {
    let name = "all have the entry";
    let all_have_it = |system: &System<'_, Toy>| system.nodes().all(|node| !node.log.is_empty());
    let world = over_connections(toys(quiet(3), arms_at_primary, replicates));
    let world = world.eventually(name, all_have_it);
    holds(world.clone().with_bug(Bug::UntilMajority));
    let world =
        world.fault_budget(BREAKS, 1).schedule(|it| it.faulty_links([Link::between(N0, N1)]));
    holds(world.clone());
    violated(world.with_bug(Bug::UntilMajority), name);
}
