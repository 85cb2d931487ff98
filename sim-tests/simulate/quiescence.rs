//! The ends of runs: the quiescent state, the calls that must have returned by then, and undecided
//! properties. The simulator, the runtime on madsim and the checker agree on them.

use std::sync::Arc;

use seedbed::check::{CheckOptions, Verdict, check};
use seedbed::judge;
use seedbed::protocol::{Context, Input, NodeId};
use seedbed::run::{Agreement, Runner};
#[cfg(madsim)]
use seedbed::runtime::hosted;
use seedbed::scenario::{AnyScenario, CALLS_RETURN, Property, Record, Scenario};
use seedbed::simulate::{Run, SimulateOptions, run};
use seedbed::trace::{TraceFile, VERSION, replay};
use seedbed::world::refine::refine;
use seedbed::world::{ActionKind, Clocks, HistoryForm, Links, Params};

use crate::toys::{N0, N1, Toy, idle, quiet, toys};

const SAME: &str = "both have heard";

#[cfg(not(madsim))]
fn hosted(_: &seedbed::world::Instance, _seed: u64) -> Run {
    panic!("this build has no madsim");
}

/// Starts a timer.
fn ticks(_: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    ctx.arm(1, 2);
}

/// Stores a value from a call, and sends it to the other node periodically.
fn tells(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, op) => {
            toy.log = vec![200 + u32::from(op)];
            ctx.reply(call, 0);
        }
        Input::Recv(_, msg) => toy.log = vec![msg.into()],
        Input::Fired(_) => {
            ctx.arm(1, 2);
            if let (N0, Some(value)) = (toy.me, toy.log.first()) {
                ctx.send(N1, u8::try_from(*value).unwrap());
            }
        }
        Input::Cancel(_) => {}
    }
}

/// Answers each call, and counts the firings of its timer without end.
fn counts(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, _) => ctx.reply(call, 0),
        Input::Fired(_) => {
            toy.log = vec![toy.log.first().map_or(0, |count| count + 1)];
            ctx.arm(1, 2);
        }
        _ => {}
    }
}

/// Never answers.
fn mute(_: &mut Toy, _: Input<Toy>, _: &mut Context<Toy>) {}

fn answers(_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, _) = input {
        ctx.reply(call, 0);
    }
}

fn one_call(nodes: u32) -> Params {
    Params { clients: 1, calls: 1, ..quiet(nodes) }
}

fn slow(delay: u32) -> Params {
    Params { clocks: Clocks::Perfect, delay: Some((delay, delay)), ..one_call(2) }
}

/// Both nodes must end with the same log.
fn agreeing(params: Params, step: crate::toys::Step) -> Scenario<Toy> {
    toys(params, ticks, step).in_the_end(SAME, |system| {
        let mut logs = system.nodes().map(|toy| &toy.state().log);
        let first = logs.next();
        logs.all(|log| Some(log) == first)
    })
}

fn options(seeds: u64) -> SimulateOptions {
    SimulateOptions {
        seeds: 0..seeds,
        jobs: 1,
        until_failure: false,
        refine: 0,
        check_determinism: false,
        progress: false,
    }
}

fn broken(run: &Run) -> Option<(&str, &str)> {
    run.violation.as_ref().map(|v| (v.property.as_str(), v.reason.as_str()))
}

#[test]
fn a_world_with_messages_in_flight_is_not_quiescent() {
    let found = check(&agreeing(slow(7), tells).instance(), CheckOptions::default());
    assert_eq!(found.verdict, Verdict::Holds);
    let forgets = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Recv(..) => {}
        input => tells(toy, input, ctx),
    };
    let found = check(&agreeing(slow(7), forgets).instance(), CheckOptions::default());
    assert!(matches!(found.verdict, Verdict::Violated(v) if v.property == SAME));
}

#[test]
#[ignore = "slow"]
fn the_simulator_checks_the_quiescent_state_and_not_its_last_event() {
    assert_slow_links_agree(2);
}

#[test]
#[ignore = "nightly"]
fn nightly_more_seeds_check_the_quiescent_state() {
    assert_slow_links_agree(8);
}

fn assert_slow_links_agree(seeds: u64) {
    let instance = agreeing(slow(5_000), tells).instance();
    for seed in 0..seeds {
        let run = run(&instance, seed);
        assert_eq!((broken(&run), &run.undecided), (None, &None), "seed {seed}");
    }
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_world_that_does_not_come_to_rest_leaves_a_run_undecided() {
    let instance = agreeing(slow(1), counts).instance();
    for run in [run(&instance, 1), hosted(&instance, 1)] {
        assert_eq!(broken(&run), None);
        let reason = format!("{SAME}: the world did not become quiescent in 10000 rounds");
        assert_eq!(run.undecided.unwrap(), reason);
    }
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn the_runtime_checks_the_quiescent_state() {
    let deaf = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Recv(..) => {}
        input => tells(toy, input, ctx),
    };
    for seed in 0..5 {
        let heard = hosted(&agreeing(one_call(2), tells).instance(), seed);
        assert_eq!((broken(&heard), &heard.undecided), (None, &None));
        let unheard = hosted(&agreeing(one_call(2), deaf).instance(), seed);
        assert_eq!(broken(&unheard).unwrap().0, SAME);
    }
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_failure_detector_comes_to_rest_on_the_runtime() {
    let starts = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.arm(1, if toy.me == N0 { 1 } else { 3 });
    };
    let suspects = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Fired(_) if toy.me == N0 => {
            ctx.arm(1, 1);
            ctx.send(N1, 0);
        }
        Input::Fired(_) => toy.log = vec![1],
        Input::Recv(..) => {
            ctx.arm(1, 3);
            toy.log.clear();
        }
        input => answers(toy, input, ctx),
    };
    let scenario = toys(slow(1), starts, suspects);
    let scenario = scenario
        .in_the_end("no suspicion", |system| system.nodes().all(|toy| toy.state().log.is_empty()));
    for seed in 0..5 {
        let run = hosted(&scenario.instance(), seed);
        assert_eq!((broken(&run), &run.undecided), (None, &None), "seed {seed}");
    }
}

fn undecidable() -> Scenario<Toy> {
    let gives_up = Arc::new(|_: &Record<Toy>| judge::Verdict::unknown("nobody asked"));
    let property = Property::History("open", HistoryForm::RealTime, gives_up);
    toys(one_call(1), idle, answers).property(property)
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_judge_that_gives_up_leaves_a_run_undecided() {
    let instance = undecidable().instance();
    for run in [run(&instance, 1), hosted(&instance, 1)] {
        assert_eq!(broken(&run), None);
        assert_eq!(run.undecided.unwrap(), "a history checker gave up on the history");
    }
    let scenario = AnyScenario::from(undecidable().named("toy/open"));
    for runner in [Runner::Fast, Runner::Madsim] {
        let report = scenario.simulate(&one_call(1), runner, &options(3)).unwrap();
        assert_eq!((report.agreement, report.undecided.len()), (Agreement::Undecided, 3));
    }
}

#[test]
fn late_nodes_join_when_the_faults_end() {
    let mut params = Params { clients: 3, calls: 2, ..quiet(3) };
    params.faults.joins = 2;
    let instance = toys(params, idle, answers).instance();
    for seed in 0..100 {
        assert_eq!(broken(&run(&instance, seed)), None, "seed {seed}");
    }
}

#[test]
fn a_call_that_stays_open_after_the_faults_is_named() {
    let instance = toys(one_call(1), idle, mute).instance();
    assert_eq!(broken(&run(&instance, 1)), Some((CALLS_RETURN, "p0#0 is open at n0")));
    let forgiving = toys(one_call(1), idle, mute).may_block().instance();
    assert_eq!(broken(&run(&forgiving, 1)), None);
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn the_start_is_checked_too() {
    let mut scenario = toys(one_call(1), |toy, _, _| toy.log.push(1), answers);
    scenario = scenario.each_node("empty", |toy| toy.log.is_empty());
    let instance = scenario.instance();
    for run in [run(&instance, 1), hosted(&instance, 1)] {
        assert_eq!(broken(&run), Some(("empty", "n0 violates it")));
    }
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn the_runtime_checks_the_step_that_gives_up_a_call() {
    let gives_up = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(..) => ctx.arm(1, 500),
        // Violates the property for one step only.
        Input::Cancel(_) => {
            toy.log.push(1);
            ctx.send(toy.me, 1);
        }
        _ => toy.log.clear(),
    };
    let mut params = Params { calls: 3, ..one_call(1) };
    params.faults.cancels = 3;
    let mut scenario = toys(params, idle, gives_up);
    scenario = scenario.may_block();
    scenario = scenario.each_node("empty", |toy| toy.log.is_empty());
    let instance = scenario.instance();
    let seeds = (0..200).map(|seed| hosted(&instance, seed));
    let (given_up, judged) = seeds.fold((0, 0), |(given_up, judged), run| {
        let cancelled = run.faults.contains_key("cancelled calls");
        (given_up + u32::from(cancelled), judged + u32::from(run.violation.is_some()))
    });
    assert!(given_up > 10, "the interesting case is rare: {given_up} of 200");
    assert_eq!(judged, given_up);
}

/// A call sends twenty messages, which must arrive in order.
fn in_order(links: Links) -> Scenario<Toy> {
    let sends = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, op) => {
            (0..20).for_each(|n| ctx.send(NodeId(1 - toy.me.0), 20 * op + n));
            ctx.reply(call, 0);
        }
        Input::Recv(_, msg) => toy.log.push(msg.into()),
        _ => {}
    };
    let mut params = Params { clients: 2, calls: 5, ..quiet(2) };
    let faults = &mut params.faults;
    (faults.losses, faults.partitions, faults.crashes, faults.torn) = (5, 1, 1, 1);
    let scenario = toys(params, idle, sends).links(links);
    scenario.each_node("in order", |toy| toy.log.is_sorted())
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn the_runtime_keeps_fifo_order_and_its_logs_refine_the_model() {
    let instance = in_order(Links::Fifo).instance();
    let mut arrived = 0;
    for seed in 0..60 {
        let run = hosted(&instance, seed);
        assert_eq!(broken(&run), None, "seed {seed}");
        let trace = run.trace();
        let refined = refine(&run.world, &trace);
        let refined = refined.unwrap_or_else(|refused| panic!("seed {seed}: {refused}"));
        assert_eq!(run.world.params.links, Links::Fifo);
        let words = run.world.trace(&refined.path);
        replay(&run.world, &words).unwrap_or_else(|bad| panic!("seed {seed}: {bad}"));
        let arrivals = trace.iter().filter(|a| matches!(a.did, ActionKind::Deliver(..)));
        arrived += arrivals.count();
    }
    assert!(arrived > 2_000, "only {arrived} of 12,000 messages arrive");
    let unordered = in_order(Links::Unordered).instance();
    let overtaken = (0..60).filter(|seed| hosted(&unordered, *seed).violation.is_some()).count();
    assert!(overtaken > 20, "datagrams overtake each other in only {overtaken} of 60 runs");
}

/// Replies after a while, and records that it did; but never in a world whose clocks jump.
fn answers_late(params: Params) -> Scenario<Toy> {
    let late = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(1, 5);
        }
        _ => {
            toy.log.push(1);
            toy.calls.drain(..).for_each(|call| ctx.reply(call, 0));
        }
    };
    toys(params, idle, late)
        .named("toy/late")
        .adapt(|scenario| {
            let jumps = scenario.params.jump > 0;
            scenario.with(|(_, step)| {
                if jumps {
                    *step = mute
                }
            })
        })
        .each_node("empty", |toy| toy.log.is_empty())
        .eager()
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_trace_of_the_runtime_replays_with_its_own_parameters() {
    let params = Params { horizon: 50, calls: 3, ..one_call(1) };
    let scenario = AnyScenario::from(answers_late(params.clone()));
    let mut report = scenario.simulate(&params, Runner::Madsim, &options(1)).unwrap();
    let failure = report.violations.pop().expect("it violates its property");
    assert!(failure.params.jump > 0, "in the runtime's log clocks jump");
    let file = |hosted| TraceFile {
        version: VERSION,
        scenario: "toy/late".to_owned(),
        from: "simulate, seed 0".to_owned(),
        violation: None,
        kept_by: None,
        params: failure.params.clone(),
        hosted,
        trace: failure.log.trace(),
        cycle: None,
    };
    let replayed = scenario.replay(&file(Some(report.params.clone()))).expect("it replays");
    assert_eq!(replayed.violation.unwrap().property, "empty");
    // Without the runtime's parameters it is another world, in which the nodes are mute.
    let elsewhere = scenario.replay(&file(None)).ok().and_then(|replayed| replayed.violation);
    assert!(elsewhere.is_none_or(|violation| violation.property != "empty"));
}
