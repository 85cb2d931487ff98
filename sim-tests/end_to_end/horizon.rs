//! Clocks never stop in a run. A search stops them at the horizon, and no violation rests on that.

use seedbed::check::Verdict;
use seedbed::prelude::*;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, CALLS_RETURN, Node};
use seedbed::simulate::SimulateOptions;
use seedbed::world::Clocks;

use super::{checked, checked_twice, simulated};
use crate::toys::{Boot, N0, Step, Toy, quiet, toys};

fn timed(horizon: u32, boot: Boot, step: Step) -> Scenario<Toy> {
    toys(Params { clocks: Clocks::Perfect, horizon, ..quiet(1) }, boot, step).named("toy/clock")
}

fn ticks(_: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    ctx.arm(0, 2);
}

/// Records the time at each of four firings of a timer, as a generator of identifiers does.
fn stamps(toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>) {
    toy.log.push(ctx.now());
    if toy.log.len() < 4 {
        ctx.arm(0, 2);
    }
}

pub(crate) fn with_distinct_stamps(horizon: u32) -> AnyScenario {
    let is_ascending = |node: &Node<Toy>| node.log.is_sorted_by(|one, next| one < next);
    timed(horizon, ticks, stamps).each_node("no time twice", is_ascending).into()
}

fn names_horizon(notes: &[String]) -> bool {
    notes.iter().any(|note| note.contains("horizon="))
}

#[test]
fn no_counterexample_rests_on_a_stopped_clock() {
    for horizon in 1..6 {
        let report = checked_twice(with_distinct_stamps(horizon));
        assert_eq!(report.verdict, Verdict::Holds, "{report}");
        assert!(names_horizon(&report.notes), "{report}");
    }
    let report = checked(&with_distinct_stamps(0));
    assert!(matches!(report.verdict, Verdict::Vacuous { .. }), "{report}");
}

#[test]
fn a_pass_names_the_horizon_only_if_a_node_acts_by_a_later_time() {
    let report = checked(&with_distinct_stamps(9));
    assert_eq!((&report.verdict, &report.notes), (&Verdict::Holds, &Vec::new()));
    let lease = |horizon| {
        let scenario = timed(horizon, ticks, polls).each_node("in force", |it| it.log.is_empty());
        checked(&scenario.into())
    };
    assert!(lease(10).verdict == Verdict::Holds && names_horizon(&lease(10).notes));
    assert!(lease(LEASE).verdict.violation().is_some());
}

#[test]
fn a_violation_after_the_horizon_is_shown_with_running_clocks() {
    let tells = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Recv(_, time) => toy.log.push(time.into()),
        _ => ctx.send(N0, ctx.now() as u8),
    };
    let scenario = timed(1, ticks, tells).each_node("silent", |node| node.log.is_empty());
    let scenario = AnyScenario::from(scenario);
    let report = checked(&scenario);
    assert_eq!(report.trace.last().expect("it is violated"), "n0 gets 2 from n0");
    let file = report.file().expect("it is violated");
    assert_eq!(scenario.adapted(&file).expect("it can be replayed").1, None);
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn seeds_need_no_horizon() {
    for horizon in [0, 3] {
        let scenario = with_distinct_stamps(horizon);
        for runner in [Runner::Fast, Runner::Madsim] {
            let options = SimulateOptions {
                seeds: 0..5,
                jobs: 1,
                until_failure: false,
                refine: u64::MAX,
                check_determinism: false,
                progress: false,
            };
            let report = scenario.simulate(&scenario.small, runner, &options).expect("it runs");
            assert!(report.violations.is_empty() && report.unrefined.is_empty(), "{report}");
            assert_eq!(report.vacuous, None);
        }
    }
}

/// Only the clock changes while a client thinks, and a seed's trace needs these ticks.
#[test]
fn a_seed_that_fails_after_the_horizon_replays_and_shrinks() {
    let notes = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Call(call, _) = input {
            toy.log = vec![ctx.now()];
            ctx.reply(call, 0);
        }
    };
    let scenario = timed(1, crate::toys::idle, notes).clients(1).calls(10);
    let scenario = scenario.each_node("early", |node| node.log.iter().all(|time| *time < 5));
    let scenario = AnyScenario::from(scenario);
    let file = simulated(&scenario, 0..1).violations[0].file(&scenario.name);
    let shrunk = scenario.shrink(&file, Default::default()).expect("it can be shrunk");
    for file in [&file, shrunk.best()] {
        assert_eq!(scenario.replay(file).expect("it can be replayed").violation, file.violation);
        scenario.locate(file).expect("the explorer has this run");
    }
}

const LEASE: u32 = 3_000;

/// Looks at its clock again and again until the lease is over, and then answers the open calls.
fn polls(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Call(call, _) = input {
        toy.calls.push(call);
    }
    if ctx.now() < LEASE {
        return ctx.arm(0, 2);
    }
    toy.log = vec![1];
    toy.calls.drain(..).for_each(|call| ctx.reply(call, 0));
}

fn is_over(system: &System<'_, Toy>) -> bool {
    system.nodes().all(|node| !node.log.is_empty())
}

#[test]
fn quiescence_waits_for_a_lease_that_ends_after_the_horizon() {
    let scenario = AnyScenario::from(timed(3, ticks, polls).in_the_end("it ends", is_over));
    assert_eq!(checked(&scenario).verdict, Verdict::Holds);
    let seeds = simulated(&scenario, 0..2);
    assert!(seeds.violations.is_empty() && seeds.undecided.is_empty(), "{seeds}");
    let never = timed(3, ticks, polls).in_the_end("it never ends", |_| false);
    assert!(checked(&never.into()).verdict.violation().is_some());
}

#[test]
fn what_never_happens_only_because_clocks_stop_is_undecided() {
    let waits = timed(3, ticks, polls).clients(1);
    let scenarios = [
        (timed(3, ticks, polls).eventually("it ends", is_over), "it ends"),
        (waits.clone().calls_return(), CALLS_RETURN),
        (waits.clone(), CALLS_RETURN),
    ];
    for (scenario, property) in scenarios {
        let report = checked(&scenario.into());
        let Verdict::Incomplete { reason } = &report.verdict else { panic!("{report}") };
        assert!(reason.contains(property) && reason.contains("`horizon`"), "{reason}");
    }
    let seeds = simulated(&waits.into(), 0..2);
    assert!(seeds.violations.is_empty() && seeds.undecided.is_empty(), "{seeds}");
}

/// Node 0 believes in a lease until the timer that `boot` arms fires. No step reads a clock.
fn believing(boot: Boot) -> Scenario<Toy> {
    timed(6, boot, |toy, _, _| toy.log.push(0)).large(|world| world)
}

fn lease_is_over(system: &System<'_, Toy>) -> bool {
    system.clock(N0) >= LEASE
}

#[test]
fn a_property_that_reads_a_clock_is_judged_by_running_clocks() {
    let too_long = believing(|_, _, ctx| ctx.arm(0, LEASE + 10)).always("in time", |system| {
        system.clock(N0) <= LEASE || system.nodes().all(|node| !node.log.is_empty())
    });
    let too_long = AnyScenario::from(too_long);
    let report = checked(&too_long);
    assert!(report.verdict == Verdict::Holds && names_horizon(&report.notes), "{report}");
    let seeds = simulated(&too_long, 0..3);
    assert!(seeds.violations.len() == 3 && seeds.unrefined.is_empty(), "{seeds}");
    let file = seeds.violations[0].file(&too_long.name);
    assert_eq!(too_long.replay(&file).expect("it can be replayed").violation, file.violation);

    let in_time = believing(|_, _, ctx| ctx.arm(0, LEASE));
    let report = checked(&in_time.clone().in_the_end("over", lease_is_over).into());
    assert_eq!(report.verdict, Verdict::Holds, "{report}");
    let report = checked(&in_time.eventually("over", lease_is_over).into());
    assert!(matches!(report.verdict, Verdict::Incomplete { .. }), "{report}");
}

#[test]
fn a_pass_says_so_if_a_node_acts_differently_only_much_later() {
    let misbehaves = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log = vec![u32::from((5_000..7_000).contains(&ctx.now()))];
        ctx.arm(0, 2);
    };
    let scenario = timed(6, ticks, misbehaves)
        .in_the_end("calm", |system| system.nodes().all(|node| node.log == [0]));
    let scenario = AnyScenario::from(scenario);
    assert!(names_horizon(&checked(&scenario).notes));
    let seeds = simulated(&scenario, 0..3).to_string();
    assert!(seeds.contains("the quiescent state is checked with clocks that stop"), "{seeds}");
}
