//! Campaigns: the clock decides how many seeds are run, and nothing else.

use std::time::Duration;

use seedbed::prelude::*;
use seedbed::run::{Agreement, Runner, SimulateReport};
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Campaign, Scheduler, SimulateOptions, WorldSize, run};
use seedbed::world::Links;

use crate::busy_worlds::{busy_world, kinds_of_time, with_all_faults};
use crate::toys::{N0, N1, Toy, listen, quiet, toys};

const MOMENT: Duration = Duration::from_millis(50);

/// No test waits this long: its campaign ends earlier for another reason.
const HOUR: Duration = Duration::from_secs(3_600);

fn busy() -> AnyScenario {
    let [.., (_, params)] = kinds_of_time();
    let large = with_all_faults(params.clone()).calls(8);
    busy_world(&params, Links::Unordered, true).large(move |_| large.clone()).into()
}

/// Node 0 sends a message, and then plays ping-pong with node 1. The property is violated if that
/// first message arrives after 60 later ones.
fn overtaken() -> AnyScenario {
    let serve = |toy: &mut Toy, _, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(NodeId(2), 0);
            ctx.send(N1, 1);
        }
    };
    let rally = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Recv(from, count @ 1..60) = input {
            ctx.send(from, count + 1);
        }
        listen(toy, input, ctx);
    };
    let is_on_time = |system: &System<'_, Toy>| {
        system.nodes().any(|toy| toy.log == [0]) || system.nodes().all(|toy| !toy.log.contains(&60))
    };
    toys(quiet(3), serve, rally).always("on time", is_on_time).into()
}

fn without_time(report: SimulateReport) -> String {
    serde_json::json!(SimulateReport { seconds: 0.0, ..report }).to_string()
}

#[test]
fn the_seeds_of_a_budget_can_be_run_again_and_continued() {
    let scenario = busy();
    let first = scenario.campaign(&Campaign::lasting(MOMENT).first_seed(500).jobs(2)).unwrap();
    let next = first.next_seed();
    assert_eq!((first.seeds.clone(), first.runs), (format!("500..{next}"), next - 500));
    assert!(first.runs > 0 && first.violations.is_empty(), "{first}");
    let again = Campaign::of_seeds(500..next).scheduler(Scheduler::Mix).size(WorldSize::Varied);
    assert_eq!(without_time(scenario.campaign(&again.jobs(1)).unwrap()), without_time(first));
}

#[test]
fn a_report_says_what_was_covered() {
    let report = busy().campaign(&Campaign::lasting(HOUR).seeds(4..48)).unwrap();
    assert_eq!(report.agreement, Agreement::AsExpected, "{report}");
    let text = report.to_string();
    assert!(text.contains("schedulers: latency in 14 runs, walk in 15 runs, pct in 15 runs"));
    let runs = ["small", "medium", "large"].map(|size| {
        let (_, rest) = text.split_once(&format!("the {size} world in ")).expect("it is named");
        rest.split(' ').next().unwrap().parse::<u64>().unwrap()
    });
    assert_eq!(runs.iter().sum::<u64>(), 44, "{text}");
}

#[test]
#[ignore = "slow"]
fn a_campaign_stops_at_the_first_failure_unless_it_keeps_going() {
    let scenario = overtaken();
    let [one, two] =
        [1, 2].map(|jobs| scenario.campaign(&Campaign::lasting(HOUR).jobs(jobs)).unwrap());
    assert_eq!((one.violations.len(), one.violations[0].seed + 1), (1, one.next_seed()));
    assert_eq!(without_time(one), without_time(two));
    let all =
        scenario.campaign(&Campaign::lasting(HOUR).scheduler(Scheduler::Pct).keep_going()).unwrap();
    assert_eq!(all.violations.len(), 1_000);
    assert!(all.to_string().contains("it ended early"), "{all}");
}

#[test]
fn each_scheduler_leaves_a_message_far_behind_and_its_trace_replays() {
    let scenario = overtaken();
    for scheduler in [Scheduler::Latency, Scheduler::Walk, Scheduler::Pct, Scheduler::Calibrated] {
        let report = scenario.campaign(&Campaign::of_seeds(0..2_000).scheduler(scheduler)).unwrap();
        let failure = report.violations.first().unwrap_or_else(|| panic!("{scheduler}: {report}"));
        let replayed = scenario.replay(&failure.file(&scenario.name)).expect("it is a run");
        assert_eq!(replayed.violation.as_ref(), Some(&failure.violation));
    }
}

#[test]
fn plain_seeds_are_the_scheduler_latency_in_the_large_world() {
    let scenario = busy();
    let campaign = scenario.campaign(&Campaign::of_seeds(90..130)).unwrap();
    let options = SimulateOptions {
        seeds: 90..130,
        jobs: 1,
        until_failure: false,
        refine: 0,
        check_determinism: false,
        progress: false,
    };
    let plain = scenario.simulate(&scenario.large, Runner::Fast, &options).unwrap();
    assert_eq!(campaign.digest, plain.digest);
}

#[test]
#[ignore = "slow"]
fn the_runs_that_faults_changed_are_estimated_and_zero_is_exact() {
    let scenario = busy();
    let instance = scenario.instance(&scenario.large.clone().scale(100));
    let is_changed = |seed: &u64| run(&instance, *seed).changed_by_faults();
    let estimate = |seeds| scenario.campaign(&Campaign::of_seeds(seeds)).unwrap().changed_by_faults;
    assert_eq!(estimate(0..100), (0..100).filter(is_changed).count() as u64);
    let exact = (100..700).filter(is_changed).count() as u64;
    assert!(exact > 100 && estimate(100..700).abs_diff(exact) < 100, "{exact}");
    // None of these seeds is in the sample.
    for seed in 101..110 {
        assert_eq!(estimate(seed..seed + 1), u64::from(is_changed(&seed)));
    }
}
