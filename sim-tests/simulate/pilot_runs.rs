//! The scheduler `calibrated`, which needs no pilot run for each seed.

use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Campaign, Scheduler};

use crate::toys::{N0, N1, Toy, quiet, toys};

/// Node 0 counts to 200 by an exchange with node 1, whose boots are told to `booted`. The property
/// is violated if node 1 crashes late in that exchange.
fn late_crash(booted: fn(&mut Toy, u8, &mut Context<Toy>)) -> Scenario<Toy> {
    let rally = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Recv(from, count @ ..200) = input {
            ctx.save(count);
            ctx.send(from, count + 1);
            toy.log.clear();
        }
    };
    toys(quiet(2), booted, rally).crashes(1).each_node("no late crash", |toy| toy.log.is_empty())
}

fn boot(toy: &mut Toy, saved: u8, ctx: &mut Context<Toy>) {
    if toy.me == N0 && saved == 0 {
        ctx.send(N1, 1);
    } else if saved > 150 {
        toy.log.push(saved.into());
    }
}

fn failing(scenario: &AnyScenario, seeds: Range<u64>, jobs: usize) -> Vec<u64> {
    let campaign = Campaign::of_seeds(seeds).scheduler(Scheduler::Calibrated);
    let report = scenario.run_campaign(&campaign.keep_going().refine().jobs(jobs)).unwrap();
    assert_eq!(report.unrefined, [], "{report}");
    report.violations.iter().map(|failure| failure.seed).collect()
}

#[test]
fn its_faults_reach_the_end_of_a_run_and_a_seed_does_not_depend_on_the_others() {
    let scenario = late_crash(boot).into();
    let all = failing(&scenario, 0..200, 2);
    assert!(all.len() >= 5, "{all:?}");
    let alone = (0..200).flat_map(|seed| failing(&scenario, seed..seed + 1, 1));
    assert_eq!(Vec::from_iter(alone), all);
}

#[test]
fn a_campaign_saves_the_pilot_runs_of_half_of_its_seeds() {
    static FIRST_BOOTS: AtomicU32 = AtomicU32::new(0);
    let counted = late_crash(|toy, _, _| {
        FIRST_BOOTS.fetch_add(u32::from(toy.me == N0), Ordering::Relaxed);
    });
    // Without a crash of node 0, it boots once in each run.
    let scenario = counted.schedule(|it| it.faulty_nodes([N1]));
    let runs = |scheduler| {
        FIRST_BOOTS.store(0, Ordering::Relaxed);
        let campaign = Campaign::of_seeds(1_001..1_100).scheduler(scheduler).jobs(1);
        AnyScenario::from(scenario.clone()).run_campaign(&campaign).unwrap();
        FIRST_BOOTS.load(Ordering::Relaxed)
    };
    let (with_pilots, calibrated) = (runs(Scheduler::Latency), runs(Scheduler::Calibrated));
    assert!(calibrated + 30 < with_pilots, "{calibrated} and {with_pilots}");
}
