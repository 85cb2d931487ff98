//! Named faults, reported power losses, exits and lanes.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use seedbed::check::{CheckOptions, Search};
use seedbed::prelude::*;
use seedbed::protocol::NamedFault;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Scheduler, run_with};
use seedbed::world::refine::refine;
use seedbed::world::{Part, World};

use crate::toys::{
    N0, N1, Toy, can, go, idle, listen, log_of, quiet, start, toy, toys, typed, words,
};

const OVERFLOWS: NamedFault = NamedFault::new("overflows", "an overflow");
const EVICTIONS: NamedFault = NamedFault::new("evictions", "an eviction");

const CALL: &str = "p0#0 calls 0 at n0";

fn calling(nodes: u32) -> Params {
    Params { clients: 1, calls: 2, ..quiet(nodes) }
}

/// A call asks twice for an overflow, and logs the answers.
fn asks_twice(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    let Call(call, _) = input else { return listen(toy, input, ctx) };
    toy.log.extend([ctx.fails(OVERFLOWS), ctx.fails(OVERFLOWS)].map(u32::from));
    ctx.reply(call, 0);
}

fn arms(_: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    ctx.arm(1, 1);
    ctx.arm(2, 1);
}

/// The logs that node 0 can have after one more step.
fn next_logs(world: &World) -> Vec<Vec<u32>> {
    let log = |action| log_of(&world.after(&action).unwrap(), 0).to_vec();
    BTreeSet::from_iter(world.enabled().into_iter().map(log)).into_iter().collect()
}

fn marks(world: &World) -> Vec<&'static str> {
    world.waiting.marks.iter().map(|(_, mark)| mark.name).collect()
}

#[test]
fn each_occurrence_takes_one_unit_of_its_own_budget() {
    let world = |budget| {
        let scenario = toys(calling(1), idle, asks_twice).fault_budget(EVICTIONS, 5);
        start(scenario.fault_budget(OVERFLOWS, budget))
    };
    assert_eq!(next_logs(&world(0)), [[0, 0]]);
    assert_eq!(next_logs(&world(1)), [[0, 0], [0, 1], [1, 0]]);
    assert_eq!(next_logs(&world(2)), [[0, 0], [0, 1], [1, 0], [1, 1]]);
    let once = go(&world(2), &[&format!("{CALL}, injecting overflows#1")]);
    assert_eq!(marks(&once), ["overflows"]);
    assert_eq!(next_logs(&once), [[0, 1, 0, 0], [0, 1, 0, 1], [0, 1, 1, 0]]);
}

#[test]
fn a_fault_timer_fires_within_its_own_budget_and_need_not_fire() {
    let scenario = toys(quiet(1), arms, listen).fault_timers(EVICTIONS, |_| true);
    assert!(words(&start(scenario.clone().rare_timers(1))).is_empty());
    let world = start(scenario.fault_budget(EVICTIONS, 1));
    assert_eq!(next_logs(&world), [[101], [102]]);
    let fired = world.after(&world.enabled()[0]).unwrap();
    assert_eq!((marks(&fired), words(&fired)), (vec!["evictions"], vec![]));
    assert!(log_of(&world.settle(10).expect("it is quiescent"), 0).is_empty());
}

#[test]
fn a_named_fault_happens_only_at_a_node_that_may_fail() {
    let scenario = toys(calling(2), arms, asks_twice)
        .fault_timers(EVICTIONS, |_| true)
        .fault_budget(EVICTIONS, 1)
        .fault_budget(OVERFLOWS, 1);
    let nodes_with_faults = |scenario| {
        let faults = start(scenario).enabled().into_iter().filter(|action| action.is_fault());
        BTreeSet::from_iter(faults.filter_map(|action| action.node()))
    };
    assert_eq!(nodes_with_faults(scenario.clone()), [N0, N1].into());
    assert_eq!(
        nodes_with_faults(scenario.clone().schedule(|it| it.spared_nodes([N0]))),
        [N1].into()
    );
    let steady = scenario.servers(1).steady_servers().fault_budget(EVICTIONS, 0);
    assert_eq!(nodes_with_faults(steady.clone()), [].into());
    assert_eq!(nodes_with_faults(steady.fault_budget(EVICTIONS, 1)), [N0, N1].into());
}

#[test]
fn a_restart_may_have_a_named_fault_but_a_first_boot_may_not() {
    let asks = |toy: &mut Toy, _, ctx: &mut Context<Toy>| toy.log.push(ctx.fails(OVERFLOWS).into());
    let world = start(toys(quiet(1).crashes(1), asks, listen).fault_budget(OVERFLOWS, 1));
    assert_eq!(log_of(&world, 0), [0]);
    assert_eq!(next_logs(&go(&world, &["n0 crashes"])), [[0], [1]]);
}

#[test]
fn every_scheduler_injects_named_faults_within_their_budgets() {
    let scenario = toys(calling(1).calls(20), arms, asks_twice).fault_timers(EVICTIONS, |_| true);
    let instance = scenario.fault_budget(EVICTIONS, 1).fault_budget(OVERFLOWS, 2).instance();
    for scheduler in [Scheduler::Latency, Scheduler::Walk, Scheduler::Pct] {
        let (mut overflows, mut evictions) = (BTreeSet::new(), BTreeSet::new());
        for seed in 0..200 {
            let run = run_with(&instance, seed, scheduler);
            let end = refine(&run.world, &run.trace()).expect("the log refines the model").world;
            overflows.insert(log_of(&end, 0).iter().filter(|entry| **entry == 1).count());
            evictions.insert(log_of(&end, 0).iter().filter(|entry| **entry > 100).count());
        }
        assert_eq!((overflows, evictions), ([0, 1, 2].into(), [0, 1].into()), "{scheduler:?}");
    }
}

#[test]
fn a_seed_can_have_the_same_fault_twice_in_one_step() {
    let scenario = toys(calling(1).calls(1), idle, asks_twice).fault_budget(OVERFLOWS, 2);
    let instance = scenario.instance();
    let has_both = |seed| {
        let run = run_with(&instance, seed, Scheduler::Latency);
        log_of(&refine(&run.world, &run.trace()).expect("it refines the model").world, 0) == [1, 1]
    };
    assert!((0..5_000).any(has_both));
}

/// Logs whether power was lost, and has two effects.
fn logs_power(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    toy.log.push(ctx.lost_power().into());
    arms(toy, 0, ctx);
}

const LOSES_POWER: &str = "n0 crashes and loses its unsynced saves";

#[test]
fn the_boot_after_a_power_loss_learns_of_it() {
    let params = quiet(1).crashes(2).power_losses(1);
    assert!(!can(&start(toys(params.clone(), idle, listen)), LOSES_POWER), "nothing is unsynced");
    let world = start(toys(params, logs_power, listen).report_power_loss());
    assert_eq!(log_of(&world, 0), [0]);
    assert_eq!(log_of(&go(&world, &["n0 crashes", "n0 restarts"]), 0), [0]);
    let back = go(&world, &[LOSES_POWER, "n0 restarts"]);
    assert_eq!(log_of(&back, 0), [1]);
    assert!(!can(&back, LOSES_POWER), "the budget is used up");
    assert_eq!(log_of(&go(&back, &["n0 crashes", "n0 restarts"]), 0), [0]);
}

#[test]
fn a_boot_that_is_torn_before_any_effect_leaves_the_power_loss_to_the_next_one() {
    let params = quiet(1).crashes(2).torn(1).power_losses(1);
    let down = go(&start(toys(params, logs_power, listen).report_power_loss()), &[LOSES_POWER]);
    let log_after = |kept: u32| {
        let torn = format!("n0 restarts, and crashes after {kept} of its effects");
        log_of(&go(&down, &[&torn, "n0 restarts"]), 0).to_vec()
    };
    assert_eq!([0, 1].map(log_after), [[1], [0]]);
}

/// A call saves and sends 1, exits, saves and sends 2, and replies.
fn exits(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    let Call(call, _) = input else { return listen(toy, input, ctx) };
    ctx.save(1);
    ctx.send(N1, 1);
    ctx.exit();
    ctx.save(2);
    ctx.send(N1, 2);
    ctx.reply(call, 0);
}

fn logs_disk(toy: &mut Toy, disk: u8, ctx: &mut Context<Toy>) {
    toy.log.push(disk.into());
    logs_power(toy, disk, ctx);
}

#[test]
fn an_exit_performs_only_the_earlier_effects_and_needs_no_budget() {
    let down = go(&start(toys(calling(2), logs_disk, exits).report_power_loss()), &[CALL]);
    assert!(toy(&down, N0).is_none() && down.waiting.timers.iter().all(|it| it.node != N0));
    assert!(can(&down, "n1 gets 1 from n0") && !can(&down, "n1 gets 2 from n0"));
    assert_eq!(typed(&down).last(0), Some((&0, Outcome::Unknown)));
    assert_eq!(log_of(&go(&down, &["n0 restarts"]), 0), [1, 0]);
}

#[test]
fn an_exit_is_no_power_loss_and_leaves_the_budgets() {
    let params = calling(2).crashes(1).torn(1).power_losses(1);
    let world = start(toys(params, logs_disk, exits).report_power_loss());
    let most_kept = world.enabled().into_iter().filter(|it| it.node() == Some(N0));
    assert_eq!(most_kept.filter_map(|it| Some(it.torn?.kept)).max(), Some(2));
    let back = go(&world, &[CALL, "n0 restarts"]);
    assert_eq!((log_of(&back, 0), &back.system.left), (&[1, 0][..], &world.system.left));
    let lost = go(&back, &[LOSES_POWER, "n0 restarts"]);
    assert_eq!(log_of(&lost, 0), [0, 1], "the save was still unsynced");
}

#[test]
fn messages_overtake_only_those_of_other_lanes() {
    let sends = |_: &mut Toy, _, ctx: &mut Context<Toy>| {
        if ctx.me == N1 {
            [12, 21, 11, 22].into_iter().for_each(|msg| ctx.send(N0, msg));
        }
    };
    let world = start(toys(quiet(2), sends, listen).lanes(|msg| u32::from(msg / 10)));
    assert_eq!(next_logs(&world), [[12], [21]]);
    assert_eq!(next_logs(&go(&world, &["n0 gets 21 from n1"])), [[21, 12], [21, 22]]);
    assert_eq!(next_logs(&go(&world, &["n0 gets 12 from n1"])), [[12, 11], [12, 21]]);
}

/// More faults than a byte can number.
static MANY: LazyLock<Vec<NamedFault>> = LazyLock::new(|| {
    (0..300).map(|n| NamedFault::new(format!("fault_{n}").leak(), "a fault")).collect()
});

/// Each call logs the first of the last 20 of them that happens.
fn twenty_faults() -> Scenario<Toy> {
    let scenario = toys(calling(1), idle, |toy, input, ctx| {
        let Call(call, _) = input else { return };
        toy.log.extend((280..300).find(|n| ctx.fails(MANY[*n as usize])));
        ctx.reply(call, 0);
    });
    let faults = MANY.iter().enumerate();
    faults.fold(scenario, |scenario, (n, fault)| scenario.fault_budget(*fault, (n >= 280).into()))
}

#[test]
fn a_scenario_has_any_number_of_named_faults() {
    let once = twenty_faults().each_node("once", |it| !matches!(it.log[..], [a, b] if a == b));
    let once = AnyScenario::from(once);
    for search in [Search::Compact, Search::StaterightBfs] {
        let report =
            once.check(&once.small, CheckOptions { search, ..CheckOptions::full() }).unwrap();
        // After one call there is no fault or one of 20. After two there may also be a pair.
        assert_eq!((report.verdict.word(), report.states), ("holds", 1 + 21 + (21 + 20 * 19)));
    }
    let broken = twenty_faults().each_node("not the last", |it| !it.log.contains(&299));
    for report in [broken.check(), broken.large(|it| it.calls(40)).simulate(0..100)] {
        report.assert_violated("not the last");
        assert!(report.steps.last().unwrap().ends_with("injecting fault_299#0"), "{report}");
    }
}

#[test]
fn a_named_budget_may_exceed_a_byte() {
    let mut world =
        start(toys(calling(1).calls(200), idle, asks_twice).fault_budget(OVERFLOWS, 301));
    // The last of the enabled actions has the most faults.
    while let Some(action) = world.enabled().pop() {
        world.apply(&action).unwrap();
    }
    assert_eq!(log_of(&world, 0).iter().sum::<u32>(), 301);
}

#[test]
fn a_world_is_assembled_from_its_contents_with_its_named_budgets() {
    let world = go(&start(twenty_faults()), &[&format!("{CALL}, injecting fault_290#0")]);
    let contents = Vec::from_iter(Part::all(1).map(|part| world.content(part)));
    assert_eq!(World::assemble(&world.system.instance, contents.iter(), Vec::new()), world);
}
