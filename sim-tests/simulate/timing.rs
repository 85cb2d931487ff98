//! The timing that a schedule states: the length of a run, and of what happens in it.

use std::ops::RangeInclusive;

use seedbed::prelude::*;
use seedbed::scenario::{Clocks, Schedule};
use seedbed::simulate::{Scheduler, run_with};
use seedbed::world::ActionKind::{self, *};
use seedbed::world::refine::refine;

use crate::toys::{Toy, idle, quiet, toys};

const SEEDS: u64 = 60;

/// For each seed, the actions of its run with their times. The nodes answer at once, and are idle
/// otherwise, so only the schedule makes time pass.
fn runs(params: Params, schedule: Schedule) -> Vec<Vec<(u32, ActionKind)>> {
    runs_of(Scheduler::Latency, params, schedule)
}

fn runs_of(
    scheduler: Scheduler,
    params: Params,
    schedule: Schedule,
) -> Vec<Vec<(u32, ActionKind)>> {
    let answer = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Call(call, _) = input {
            ctx.reply(call, 0);
        }
    };
    let scenario = toys(params.clocks(Clocks::Perfect), idle, answer).schedule(|_| schedule);
    let instance = scenario.instance();
    let timeline = |seed| {
        let trace = run_with(&instance, seed, scheduler).trace_in(&instance);
        refine(&instance, &trace).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        let (mut now, mut timeline) = (0, Vec::new());
        for action in trace {
            match action.did {
                Tick(ticks) => now += ticks,
                did => timeline.push((now, did)),
            }
        }
        timeline
    };
    (0..SEEDS).map(timeline).collect()
}

/// The times of some actions of a run.
fn times(run: &[(u32, ActionKind)], is_wanted: fn(&ActionKind) -> bool) -> Vec<u32> {
    run.iter().filter(|(_, did)| is_wanted(did)).map(|(time, _)| *time).collect()
}

/// The range of the times from each of some actions to the next, over all runs.
fn distances(
    runs: &[Vec<(u32, ActionKind)>],
    is_wanted: fn(&ActionKind) -> bool,
) -> RangeInclusive<u32> {
    let of_run =
        |run: &Vec<_>| Vec::from_iter(times(run, is_wanted).windows(2).map(|it| it[1] - it[0]));
    let all = Vec::from_iter(runs.iter().flat_map(of_run));
    *all.iter().min().expect("there are some")..=*all.iter().max().expect("there are some")
}

#[test]
fn faults_and_calls_are_spread_over_the_duration() {
    let params = quiet(2).clients(1).calls(10).pauses(2);
    let runs = runs(params, Schedule::default().duration(10_000));
    let pauses =
        Vec::from_iter(runs.iter().flat_map(|run| times(run, |it| matches!(it, Pause(_)))));
    let calls = Vec::from_iter(
        runs.iter().flat_map(|run| times(run, |it| matches!(it, ActionKind::Call(..)))),
    );
    assert!(pauses.iter().all(|time| *time <= 10_000), "{pauses:?}");
    assert_eq!(calls.len() as u64, 10 * SEEDS, "every call is made");
    for times in [pauses, calls] {
        let late = times.iter().filter(|time| **time > 5_000).count();
        assert!((times.len() / 3..times.len() * 2 / 3).contains(&late), "{times:?}");
    }
}

#[test]
fn calls_and_faults_keep_their_intervals() {
    let calls = runs(quiet(1).clients(1).calls(9), Schedule::default().call_interval(200..=203));
    assert_eq!(distances(&calls, |it| matches!(it, ActionKind::Call(..))), 200..=202);
    let faults = runs(quiet(2).pauses(2).crashes(2), Schedule::default().fault_interval(100..=102));
    let is_fault = |did: &ActionKind| matches!(did, Pause(_) | Crash(..));
    assert_eq!(distances(&faults, is_fault), 100..=102);
    assert!(faults.iter().all(|run| times(run, is_fault).len() == 4), "the budgets are spent");
}

#[test]
fn faults_last_as_long_as_stated() {
    let none = Schedule::default;
    let partitions = runs(quiet(2).partitions(1), none().partition_length(500..=502));
    assert_eq!(distances(&partitions, |it| matches!(it, Partition(_) | Heal)), 500..=502);
    let pauses = runs(quiet(2).pauses(1), none().pause_length(300..=301));
    assert_eq!(distances(&pauses, |it| matches!(it, Pause(_) | Resume(_))), 300..=301);
    let crashes = runs(quiet(2).crashes(1), none().downtime(700..=700));
    assert_eq!(distances(&crashes, |it| matches!(it, Crash(..) | Restart(_))), 700..=700);
    // The bound of the world comes first.
    let bounded = runs(quiet(2).pauses(1).pause(5), none().pause_length(300..=301));
    assert_eq!(distances(&bounded, |it| matches!(it, Pause(_) | Resume(_))), 5..=5);
}

/// `models/tests/campaigns.rs` has two scenarios that fail if a client idles for longer.
#[test]
fn a_stated_interval_of_calls_binds_every_scheduler() {
    for scheduler in [Scheduler::Walk, Scheduler::Pct] {
        let schedule = Schedule::default().call_interval(7..=9);
        let runs = runs_of(scheduler, quiet(1).clients(1).calls(9), schedule);
        assert_eq!(distances(&runs, |it| matches!(it, ActionKind::Call(..))), 7..=8);
    }
}
