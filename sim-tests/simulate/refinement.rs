//! Refinement: the simulator's logs are paths of the checker's world, and other logs are refused.

use std::sync::Arc;

use seedbed::protocol::{Context, Input};
use seedbed::simulate::{Run, Scheduler, run, run_with};
use seedbed::world::refine::{NotRefined, at_scale_one, refine};
use seedbed::world::{Action, ActionKind, Clocks, CrashPoint, Instance, Links, Params, World};

use crate::busy_worlds::{busy_world, kinds_of_time, pairs, with_all_faults};
use crate::toys::{N0, N1, Step, Toy, idle, listen, number_of, quiet, toys};

const SCALE: u32 = 10;

/// Tests that the logs of many seeds refine the model, at the simulator's scale and at scale 1.
/// Returns how often faults of this kind happened.
fn all_refine(params: &Params, links: Links, seeds: u64, what: &str, kind: &str) -> u64 {
    let world = |scale, stopwatch| {
        busy_world(&Params { scale, ..params.clone() }, links, stopwatch).instance()
    };
    // Stopwatches are read in ticks and don't survive flooring.
    let (fine, blind, coarse) = (world(SCALE, true), world(SCALE, false), world(1, false));
    let mut happened = 0;
    for seed in 0..seeds {
        let with = run(&fine, seed);
        let refined = refine(&fine, &with.trace_in(&fine));
        refined.unwrap_or_else(|refused| panic!("{what}, {links:?}, seed {seed}: {refused}"));
        let without = run(&blind, seed);
        let floored = refine(&coarse, &at_scale_one(&without.trace_in(&coarse), SCALE));
        floored
            .unwrap_or_else(|refused| panic!("{what} floored, {links:?}, seed {seed}: {refused}"));
        happened += with.faults.get(kind).copied().unwrap_or(1);
    }
    happened
}

#[test]
fn logs_refine_the_model_under_all_faults_at_once() {
    refine_under_all_faults(60);
}

#[test]
#[ignore = "slow"]
fn logs_refine_the_model_under_each_kind_of_fault() {
    refine_under_each_fault(25);
}

#[test]
#[ignore = "slow"]
fn the_logs_of_every_scheduler_refine_the_model() {
    refine_under_every_scheduler(50);
}

#[test]
#[ignore = "full size"]
fn full_size_the_logs_of_more_seeds_refine_the_model() {
    refine_under_all_faults(300);
    refine_under_each_fault(100);
    refine_under_every_scheduler(200);
}

fn refine_under_all_faults(seeds: u64) {
    for (time, params) in kinds_of_time() {
        for links in [Links::Unordered, Links::Fifo] {
            all_refine(&with_all_faults(params.clone()), links, seeds, time, "crashes");
        }
    }
}

fn refine_under_each_fault(seeds: u64) {
    for (time, mut params, kind, allow, links) in pairs() {
        allow(&mut params);
        let what = format!("{time}, {kind}");
        assert!(all_refine(&params, links, seeds, &what, kind) > 0, "{what} never happened");
    }
}

/// Runs `seeds` seeds under all faults at once, and a tenth of them under each kind alone.
fn refine_under_every_scheduler(seeds: u64) {
    let alone = pairs().into_iter().map(|(time, mut params, kind, allow, links)| {
        allow(&mut params);
        (format!("{time}, {kind}"), params, links, seeds / 10)
    });
    let together = kinds_of_time().into_iter().flat_map(|(time, params)| {
        let params = with_all_faults(params);
        [Links::Unordered, Links::Fifo].map(|links| (time.to_owned(), params.clone(), links, seeds))
    });
    for (what, params, links, seeds) in alone.chain(together) {
        for (scheduler, scale) in [(Scheduler::Walk, 1), (Scheduler::Pct, 1), (Scheduler::Walk, 3)]
        {
            let instance = busy_world(&Params { scale, ..params.clone() }, links, true).instance();
            for seed in 0..seeds {
                let trace = run_with(&instance, seed, scheduler).trace_in(&instance);
                refine(&instance, &trace).unwrap_or_else(|refused| {
                    panic!("{what}, {links:?}, {scheduler}, seed {seed}: {refused}")
                });
            }
        }
    }
}

#[test]
fn logs_with_eager_calls_refine_the_model() {
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(1, 1);
        }
        _ => toy.calls.drain(..).for_each(|call| ctx.reply(call, 1)),
    };
    let mut params = Params { clients: 2, calls: 4, scale: SCALE, ..quiet(2) };
    (params.faults.crashes, params.faults.pauses) = (2, 2);
    let mut scenario = toys(params, idle, step);
    // After an unknown outcome a client switches to the other node.
    scenario = scenario.workload(|client| {
        let node = if client.process.0 / 2 % 2 == 0 { N0 } else { N1 };
        (client.number < 4).then_some((node, 0))
    });
    let instance = scenario.eager().may_block().instance();
    for seed in 0..300 {
        let refined = refine(&instance, &run(&instance, seed).trace_in(&instance));
        refined.unwrap_or_else(|refused| panic!("seed {seed}: {refused}"));
    }
}

/// Tests logs of a wide world against a narrower one; returns the refusals.
fn refused(wide: Params, narrow: impl Fn(&mut Params)) -> Vec<NotRefined> {
    let mut narrower = wide.clone();
    narrow(&mut narrower);
    let (wide, narrower) =
        [wide, narrower].map(|n| busy_world(&n, Links::Unordered, false).instance()).into();
    let logs = (0..200).map(|seed| run(&wide, seed).trace_in(&narrower));
    logs.filter_map(|log| refine(&narrower, &log).err()).collect()
}

fn bounded() -> Params {
    let [.., (_, bounded)] = kinds_of_time();
    Params { scale: SCALE, skew: 0, clients: 3, calls: 3, ..bounded }
}

#[test]
fn a_delay_beyond_the_bound_is_refused() {
    let refusals = refused(bounded(), |n| n.delay = Some((1, 2)));
    assert!(refusals.len() > 180, "only {} of 200 were refused", refusals.len());
    let late = |refusal: &&NotRefined| refusal.reason.contains("urgent");
    assert!(refusals.iter().filter(late).count() > 180, "{refusals:?}");
    let refusals = refused(bounded(), |n| n.delay = Some((2, 3)));
    assert!(refusals.len() > 180, "only {} of 200 came too early", refusals.len());
}

#[test]
fn more_drift_than_stated_is_refused() {
    let wide = Params { drift: 2, ..bounded() };
    assert!(refused(wide, |n| n.drift = 1).len() > 180);
}

/// Sets the budget of one kind of fault.
type Budget = fn(&mut Params, u32);

#[test]
#[ignore = "slow"]
fn one_fault_more_than_the_budget_is_refused() {
    let budgets: [(&str, Budget); 9] = [
        ("crash", |n, most| n.faults.crashes = most),
        ("lost", |n, most| n.faults.losses = most),
        ("duplicated", |n, most| n.faults.duplicates = most),
        ("partition", |n, most| n.faults.partitions = most),
        ("pauses", |n, most| n.faults.pauses = most),
        ("jumps", |n, most| n.faults.jumps = most),
        ("cancelled", |n, most| n.faults.cancels = most),
        ("'s timer", |n, most| n.faults.rare_timers = most),
        ("crashes after", |n, most| (n.faults.crashes, n.faults.torn) = (2, most)),
    ];
    for (words, budget) in budgets {
        let over = |most: u32| {
            let mut wide = bounded();
            budget(&mut wide, most + 1);
            refused(wide, |n| budget(n, most))
        };
        // Without a budget, this world has no rare timers at all.
        let least = u32::from(words == "'s timer");
        let refusals = [over(least), over(least + 1)].concat();
        assert!(!refusals.is_empty(), "{words}: nothing was refused");
        assert!(refusals.iter().all(|refusal| refusal.action.contains(words)), "{refusals:?}");
    }
}

/// A world in which node 0 sends 1 to node 1, which chooses what it records. Its only path is the
/// start, ticks and the delivery.
fn one_message(clocks: Clocks, partitions: u32, step: Step) -> (Arc<Instance>, Vec<Action>) {
    let mut params = Params { clocks, delay: Some((1, 3)), ..quiet(2) };
    params.faults.partitions = partitions;
    (params.faults.crashes, params.faults.torn) = (1, 1);
    let sends = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 1);
        }
    };
    let instance = toys(params, sends, step).instance();
    let arrives = ActionKind::Deliver(N0, N1, number_of(&instance, 1));
    let arrives = Action { choices: vec![1], ..arrives.into() };
    let log = vec![ActionKind::Start.into(), ActionKind::Tick(3).into(), arrives];
    (instance, log)
}

fn choices(toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>) {
    toy.log.push(ctx.choose(2));
    ctx.mark("one", 1);
    ctx.mark("two", 2);
}

/// The step at which a changed log is refused.
#[track_caller]
fn refused_at(instance: &Arc<Instance>, log: &[Action]) -> usize {
    refine(instance, log)
        .map(|refined| format!("{refined:?}"))
        .expect_err("it refined the model")
        .step
}

#[test]
fn a_log_that_was_tampered_with_is_refused() {
    let (instance, log) = one_message(Clocks::Perfect, 0, choices);
    let [one, two] = [1, 2].map(|msg| number_of(&instance, msg));
    assert!(refine(&instance, &log).is_ok());
    let changed = |change: &dyn Fn(&mut Vec<Action>)| {
        let mut log = log.clone();
        change(&mut log);
        refused_at(&instance, &log)
    };
    assert_eq!(changed(&|log| log[1] = ActionKind::Tick(4).into()), 1, "too late");
    assert_eq!(changed(&|log| log[1] = ActionKind::Tick(1_000).into()), 1, "much too late");
    assert_eq!(changed(&|log| drop(log.remove(1))), 1, "too early");
    assert_eq!(changed(&|log| log[2].did = ActionKind::Deliver(N0, N1, two)), 2, "never sent");
    assert_eq!(changed(&|log| log[2].did = ActionKind::Deliver(N1, N0, one)), 2, "of another link");
    assert_eq!(changed(&|log| log.push(log[2].clone())), 3, "it came before");
    assert_eq!(changed(&|log| log[2].choices = vec![2]), 2, "a choice out of range");
    assert_eq!(changed(&|log| log[2].choices = vec![]), 2, "a choice is missing");
    assert_eq!(changed(&|log| log[2].choices = vec![0, 0]), 2, "a choice too many");
    let torn = |kept| Some(CrashPoint { kept, loses_saves: false });
    let tear = |kept| {
        let mut log = log.clone();
        log[2].torn = torn(kept);
        refine(&instance, &log).is_ok()
    };
    assert_eq!([tear(0), tear(1), tear(2), tear(9)], [true, true, false, false]);
    assert_eq!(changed(&|log| log[0].choices = vec![1]), 0, "the start makes no choice");
    assert_eq!(changed(&Vec::clear), 0, "there is no start");
}

#[test]
fn impossible_deliveries_without_effect_are_refused() {
    let shrug = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if matches!(input, Input::Recv(..)) {
            ctx.choose(2);
        }
    };
    let (instance, log) = one_message(Clocks::Asynchronous, 1, shrug);
    let [one, two] = [1, 2].map(|msg| number_of(&instance, msg));
    let log = vec![log[0].clone(), log[2].clone()];
    assert_eq!(refine(&instance, &log).expect("the message is used up").path.len(), 2);
    let twice = [log[0].clone(), log[1].clone(), log[1].clone()];
    assert_eq!(refused_at(&instance, &twice), 2, "it arrived already");
    let changed = |change: &dyn Fn(&mut Vec<Action>)| {
        let mut log = log.clone();
        change(&mut log);
        refused_at(&instance, &log)
    };
    assert_eq!(changed(&|log| log[1].did = ActionKind::Deliver(N0, N1, two)), 1, "never sent");
    assert_eq!(changed(&|log| log[1].did = ActionKind::Deliver(N1, N0, one)), 1, "of another link");
    assert_eq!(changed(&|log| log[1].choices = vec![2]), 1, "a choice out of range");
    assert_eq!(changed(&|log| log[1].choices = vec![]), 1, "a choice is missing");
    let partition = World::starts(&instance).next().unwrap().0.enabled();
    let partition = partition
        .into_iter()
        .find(|action| matches!(action.did, ActionKind::Partition(_)))
        .unwrap();
    assert_eq!(
        refused_at(&instance, &[log[0].clone(), partition, log[1].clone()]),
        2,
        "it is held"
    );
}

#[test]
fn ticks_without_effect_are_left_out() {
    let (instance, log) = one_message(Clocks::Perfect, 0, choices);
    let late = [log, vec![ActionKind::Tick(500).into()]].concat();
    let refined = refine(&instance, &late).expect("nothing waits any more");
    assert_eq!(refined.path.len(), 3);
}

#[test]
fn flooring_keeps_inclusive_bounds_and_drops_partial_units() {
    let log = |ticks: &[u32]| ticks.iter().map(|t| ActionKind::Tick(*t).into()).collect::<Vec<_>>();
    assert_eq!(at_scale_one(&log(&[4, 5]), 10), log(&[]));
    assert_eq!(at_scale_one(&log(&[9, 1, 10, 9, 11]), 10), log(&[1, 1, 2]));
}

#[test]
fn faults_on_equal_messages_of_one_step_refine_the_model() {
    let sends = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            [1, 2, 1, 3].into_iter().for_each(|msg| ctx.send(N1, msg));
            ctx.reply(call, 0);
        }
        input => listen(toy, input, ctx),
    };
    let mut params = Params { clients: 1, calls: 5, ..quiet(2) };
    (params.faults.losses, params.faults.duplicates) = (9, 9);
    for links in [Links::Unordered, Links::Fifo] {
        let instance = toys(params.clone(), idle, sends).links(links).instance();
        let runs: Vec<Run> = (0..300).map(|seed| run(&instance, seed)).collect();
        for (seed, run) in runs.iter().enumerate() {
            let refined = refine(&instance, &run.trace_in(&instance));
            refined.unwrap_or_else(|refused| panic!("{links:?}, seed {seed}: {refused}"));
        }
        let both = |run: &&Run| run.faults.len() == 2;
        assert!(runs.iter().filter(both).count() > 50, "the interesting case is rare");
    }
}
