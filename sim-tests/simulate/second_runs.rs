//! The second run of a seed in a world with clocks, which aims at timeouts.

pub mod lease;

use std::ops::Range;

use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::scenario::{AnyScenario, Clocks, Node};
use seedbed::simulate::Campaign;

use crate::toys::{Toy, quiet, toys};
use lease::{Bug, Replica, lease};

/// The seeds that fail, and the number of seeds that skip the property.
fn results(scenario: Scenario<Replica>, seeds: Range<u64>) -> (Vec<u64>, u64) {
    let campaign = Campaign::of_seeds(seeds).keep_going();
    let report = AnyScenario::from(scenario).run_campaign(&campaign).unwrap();
    let failing = report.violations.iter().map(|failure| failure.seed).collect();
    (failing, report.skipped.iter().map(|skipped| skipped.runs).sum())
}

fn broken(unit: u32, bug: Bug) -> Scenario<Replica> {
    lease(unit).breaks(bug, "linearizable")
}

/// The scenario with the usual times of calls as stated ones, so that no seed has a second run.
fn first_runs<P: Checkable>(scenario: Scenario<P>) -> Scenario<P> {
    scenario.schedule(|schedule| schedule.call_interval(0..=4))
}

#[test]
#[ignore = "full size"]
fn full_size_seeds_find_the_stale_reads_of_a_lease_in_any_unit_of_time() {
    for unit in [1, 10] {
        for bug in [Bug::VotesDuringLease, Bug::RestartForgetsLease] {
            let name = format!("{bug:?} with the unit {unit}");
            let (failing, skipping) = results(broken(unit, bug), 0..10_000);
            assert!(failing.len() >= 5 && skipping < 1_500, "{name}: {failing:?}, {skipping}");
        }
        assert_eq!(results(lease(unit), 0..2_000).0, [0; 0]);
    }
}

#[test]
fn fewer_seeds_skip_a_history_without_a_read() {
    let (_, skipping_before) = results(first_runs(lease(1)), 0..200);
    let (failing, skipping) = results(lease(1), 0..200);
    assert_eq!(failing, [0; 0]);
    assert!(0 < skipping && 2 * skipping < skipping_before, "{skipping} of {skipping_before}");
}

const BEAT: u8 = 0;
const WATCHDOG: u8 = 1;

/// Nodes that send heartbeats, and watch for those of others. The first entry of a log counts the
/// beats since the node's last call. A further entry says that there were too many.
fn heartbeats() -> Scenario<Toy> {
    let boot = |toy: &mut Toy, _, ctx: &mut Context<Toy>| {
        toy.log.push(0);
        ctx.arm(BEAT, 1);
        ctx.arm(WATCHDOG, 5);
    };
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Fired(BEAT) => {
            toy.log[0] += 1;
            ctx.broadcast(ctx.others(), 0);
            ctx.arm(BEAT, 1);
        }
        Fired(_) => ctx.broadcast(ctx.others(), 1),
        Recv(..) => ctx.arm(WATCHDOG, 5),
        Call(call, number) => {
            if std::mem::take(&mut toy.log[0]) > 7 {
                toy.log.push(0);
            }
            if number == 9 {
                toy.calls.push(call);
            }
            ctx.reply(call, 0);
        }
        _ => {}
    };
    let world = quiet(3).clients(1).clocks(Clocks::Perfect).delay(0..=1);
    let world = world.crashes(1).torn(1).losses(1).partitions(1).shortest_partition(7);
    toys(world.pauses(1).pause(6), boot, step)
}

/// Only a second run has an idle client, and it fails at that client's last call.
#[test]
fn second_runs_refine_the_model_under_the_bounds_of_faults() {
    let is_prompt = |toy: &Node<'_, Toy>| toy.calls.is_empty() || toy.log.len() == 1;
    let scenario = heartbeats().each_node("prompt clients", is_prompt);
    let failures = |scenario: Scenario<Toy>| {
        let campaign = Campaign::of_seeds(0..30).keep_going().refine();
        let report = AnyScenario::from(scenario).run_campaign(&campaign).unwrap();
        assert_eq!((&report.unrefined[..], report.refined), (&[][..], 30), "{report}");
        report.violations.len()
    };
    assert_eq!(failures(first_runs(scenario.clone())), 0);
    assert!((8..=22).contains(&failures(scenario)));
}
