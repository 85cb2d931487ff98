//! The simulator: a run depends only on its seed, and events happen in the order of due tick and
//! creation.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};

use seedbed::protocol::{Context, Input};
use seedbed::scenario::Scenario;
use seedbed::simulate::{
    Effort, Run, Scheduler, SimulateOptions, Simulated, Statistics, run, run_measured, simulate,
    simulate_seeds,
};
use seedbed::world::{Cause, Clocks, Finding, Links, Params};

use crate::busy_worlds::{busy_world, kinds_of_time, with_all_faults};
use crate::toys::{N1, Toy, idle, quiet, toys};

fn options(seeds: u64, jobs: usize) -> SimulateOptions {
    SimulateOptions {
        seeds: 0..seeds,
        jobs,
        until_failure: false,
        refine: 0,
        check_determinism: false,
        progress: false,
    }
}

fn simulated(scenario: Scenario<Toy>, options: &SimulateOptions) -> Simulated {
    simulate(&scenario.instance(), options, run)
}

fn busiest() -> Scenario<Toy> {
    let [.., (_, bounded)] = kinds_of_time();
    busy_world(&Params { scale: 10, ..with_all_faults(bounded) }, Links::Unordered, true)
}

/// The log of a run, in words.
fn log(run: &Run) -> Vec<String> {
    run.world.trace(&run.trace())
}

#[test]
fn only_equal_seeds_give_equal_runs() {
    let instance = busiest().instance();
    for seed in 0..50 {
        let (one, again) = (run(&instance, seed), run(&instance, seed));
        assert_eq!((one.digest, one.trace()), (again.digest, again.trace_in(&one.world)));
        assert_ne!(one.digest, run(&instance, seed + 1).digest);
    }
}

#[test]
fn the_report_does_not_depend_on_the_number_of_threads() {
    let report = |jobs| {
        let found = Simulated { seconds: 0.0, ..simulated(busiest(), &options(400, jobs)) };
        format!("{found:?}")
    };
    assert_eq!(report(1), report(2));
    assert_eq!(report(1), report(5));
}

#[test]
fn an_impure_protocol_is_found_by_its_first_different_event() {
    static CALLS: AtomicU32 = AtomicU32::new(0);
    let impure = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            let count = CALLS.fetch_add(1, Ordering::Relaxed);
            ctx.send(toy.me, u8::try_from(count % 200).unwrap());
            toy.calls.push(call);
        }
        _ => toy.calls.drain(..).for_each(|call| ctx.reply(call, 0)),
    };
    let scenario = || toys(Params { clients: 1, calls: 2, ..quiet(2) }, idle, impure);
    let found =
        simulated(scenario(), &SimulateOptions { check_determinism: true, ..options(5, 1) });
    assert_eq!(found.nondeterministic.len(), 5);
    let (seed, event) = &found.nondeterministic[0];
    // Each run makes two calls. So the first message of the first run is 0, and that of its
    // repetition is 2.
    assert_eq!((*seed, event.contains("n0 gets 0 from n0`, then `n0 gets 2 from n0")), (0, true));
    let pure = SimulateOptions { check_determinism: true, ..options(20, 1) };
    assert_eq!(simulated(busiest(), &pure).nondeterministic, []);
}

/// A call sends 5 to node 1. It returns after the answer, or immediately.
fn sends(wait: bool) -> Scenario<Toy> {
    let replies_at_once = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Call(call, _) = input {
            ctx.send(N1, 5);
            ctx.reply(call, 0);
        }
    };
    let waits_for_answer = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.send(N1, 5);
        }
        Input::Recv(from, 5) => ctx.send(from, 6),
        Input::Recv(..) => toy.calls.drain(..).for_each(|call| ctx.reply(call, 0)),
        _ => {}
    };
    let mut params = Params { clients: 1, calls: 3, ..quiet(2) };
    params.faults.losses = 2;
    let step = if wait { waits_for_answer } else { replies_at_once };
    toys(params, idle, step).may_block()
}

#[test]
fn faults_without_effect_on_outcomes_do_not_count() {
    let harmless = simulated(sends(false), &options(200, 1));
    assert!(harmless.faulty > 20, "only {} runs had a fault", harmless.faulty);
    assert_eq!(harmless.changed_by_faults, 0);
    let harmful = simulated(sends(true), &options(200, 1));
    assert_eq!(harmful.changed_by_faults, harmful.faulty, "every loss costs a call");
    assert!(harmful.faulty > 20);
}

#[test]
fn a_run_without_statistics_is_the_same_run_and_only_an_audited_one_has_its_digest() {
    let instance = busiest().instance();
    for (seed, scheduler) in (0..30).chain(99..102).zip(Scheduler::MIXED.into_iter().cycle()) {
        let [full, minimal] = [Statistics::Sampled, Statistics::Minimal]
            .map(|statistics| run_measured(&instance, seed, scheduler, statistics));
        assert_eq!((log(&full), full.outcomes), (log(&minimal), minimal.outcomes));
        assert_eq!(full.digest == minimal.digest, seed % 100 == 0, "seed {seed}");
    }
}

#[test]
fn a_test_says_whether_faults_have_changed_an_outcome() {
    for (wait, words) in [(false, "faults changed no outcome"), (true, "faults changed outcomes")] {
        let report = sends(wait).always("any", |_| true).simulate(0..200);
        assert!(report.to_string().contains(words), "{report}");
    }
}

#[test]
fn seeds_end_at_the_wanted_violation_and_not_at_another() {
    let instance = sends(true).instance();
    let planted = BTreeMap::from([(3, "another"), (7, "wanted"), (9, "wanted")]);
    let failing = |seed: u64| {
        let property = planted.get(&seed);
        let mut run = run(&instance, seed);
        run.finding = property.map(|name| Finding::new(name, Cause::Condition, "it is planted"));
        run
    };
    for jobs in [1, 3] {
        let effort = Effort { until_violated: Some("wanted"), ..Effort::default() };
        let (found, _) = simulate_seeds(&instance, &options(50, jobs), effort, failing);
        assert_eq!(Vec::from_iter(found.failures.iter().map(|it| it.seed)), [3, 7]);
        assert_eq!(found.seeds, 0..8);
    }
}

#[test]
fn events_due_at_one_tick_happen_in_the_order_of_creation() {
    let boots = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        for timer in [3, 1, 2] {
            ctx.arm(timer, 2);
        }
    };
    let params = Params { clocks: Clocks::Perfect, scale: 10, clients: 1, calls: 9, ..quiet(1) };
    let scenario = toys(params, boots, |_, input, ctx| {
        if let Input::Call(call, _) = input {
            ctx.reply(call, 0);
        }
    });
    let fired =
        log(&run(&scenario.instance(), 1)).into_iter().filter(|words| words.contains("timer"));
    assert_eq!(fired.collect::<Vec<_>>(), [3, 1, 2].map(|t| format!("n0's timer {t} fires")));
}

#[test]
fn overdue_events_of_a_paused_node_happen_at_its_resume_in_any_order() {
    let boots = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        for length in [7, 6, 5] {
            ctx.arm(length, u32::from(length));
        }
    };
    let replies = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Call(call, _) = input {
            ctx.reply(call, 0);
        }
    };
    let mut params = Params { clocks: Clocks::Perfect, scale: 10, clients: 1, ..quiet(1) };
    (params.calls, params.pause, params.faults.pauses) = (20, 30, 2);
    let instance = toys(params, boots, replies).instance();
    let mut orders = BTreeMap::new();
    for seed in 0..2_000 {
        let words = log(&run(&instance, seed));
        let Some(resumed) = words.iter().position(|words| words == "n0 resumes") else { continue };
        let next = words[resumed + 1..].iter().take_while(|words| !words.starts_with("tick"));
        let next: Vec<_> = next.take(4).cloned().collect();
        if next.iter().filter(|words| words.contains("timer")).count() == 3 {
            let call = next.iter().position(|words| words.starts_with('p'));
            let timers = next.into_iter().filter(|words| words.contains("timer"));
            *orders.entry((call, timers.collect::<Vec<_>>())).or_insert(0) += 1;
        }
    }
    let all: u32 = orders.values().sum();
    assert!(all > 30, "all are overdue in {all} runs");
    assert!(orders.len() > 10, "only some orders: {orders:#?}");
}

#[test]
fn in_an_asynchronous_world_no_clock_advances() {
    let reads = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log.push(ctx.now());
        assert_eq!(ctx.now(), 0, "a clock advanced");
        if let Input::Call(call, _) = input {
            ctx.reply(call, 0);
        }
    };
    let params = Params { clients: 1, calls: 20, horizon: 100, ..quiet(1) };
    run(&toys(params, idle, reads).instance(), 1);
}

#[test]
fn a_boot_reads_no_stopwatch_of_another_node() {
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        assert_eq!(ctx.left(&1), None, "{} is not armed yet", toy.me);
        ctx.arm(1, 5);
    };
    let goes_on = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => ctx.reply(call, 0),
        _ => ctx.arm(1, 5),
    };
    let mut params = Params { clients: 1, calls: 9, ..quiet(2) };
    params.faults.joins = 1;
    let instance = toys(params, boots, goes_on).stopwatches().instance();
    let logs = (0..20).map(|seed| log(&run(&instance, seed)));
    assert!(logs.filter(|log| log.iter().any(|words| words == "n1 joins")).count() > 15);
}
