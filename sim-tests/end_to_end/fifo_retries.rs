//! Retries and heartbeats on FIFO links: the queues are infinite, and `check` ends all the same.

use seedbed::check::Verdict;
use seedbed::prelude::*;
use seedbed::run::CheckReport;
use seedbed::scenario::{AnyScenario, CALLS_RETURN};

use super::{checked, checked_twice};
use crate::toys::{Boot, N0, N1, Step, Toy, quiet, toys};

const BEAT: u8 = 0;
const STOP: u8 = 1;

fn fifo(boot: Boot, step: Step) -> Scenario<Toy> {
    toys(quiet(2), boot, step).fifo()
}

/// The report of a violation whose counterexample replays step by step.
#[track_caller]
fn violated(scenario: Scenario<Toy>) -> CheckReport {
    let scenario = AnyScenario::from(scenario);
    let report = checked(&scenario);
    let file = report.file().unwrap_or_else(|| panic!("{report}"));
    assert_eq!(scenario.adapted(&file).expect("it can be replayed").1, None);
    assert_eq!(scenario.replay(&file).expect("it can be replayed").violation, file.violation);
    report
}

fn arms_both(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    toy.log = vec![0, 0];
    if toy.me == N0 {
        ctx.arm(BEAT, 2);
        ctx.arm(STOP, 9);
    }
}

/// Node 0 sends heartbeats until it stops. Node 1 counts up to nine, and notes the stop.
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
        Recv(_, BEAT) if toy.log[1] > 0 => toy.log[1] = 2,
        Recv(_, BEAT) => toy.log[0] = 9.min(toy.log[0] + 1),
        _ => toy.log[1] = 1,
    }
}

#[test]
fn heartbeats_keep_their_place_in_a_fifo_queue() {
    let scenario = fifo(arms_both, beats).each_node("none after the stop", |node| node.log[1] < 2);
    let report = checked_twice(scenario.clone());
    assert!(report.verdict == Verdict::Holds && report.has_standing, "{report}");
    let unordered = scenario.links(seedbed::world::Links::Unordered);
    assert!(checked(&unordered.into()).verdict.violation().is_some());
}

#[test]
fn no_bound_hides_what_needs_many_copies_in_a_fifo_queue() {
    let counted = fifo(arms_both, beats).each_node("at most eight", |node| node.log[0] < 9);
    assert_eq!(violated(counted).trace.len(), 1 + 2 * 9);
}

/// A timer sends a pair. A search that covers every run forgets that the two come in turn.
#[test]
fn a_counterexample_that_is_no_run_is_not_reported() {
    let pairs = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Fired(BEAT) => {
            ctx.send(N1, 0);
            ctx.send(N1, 1);
            ctx.arm(BEAT, 2);
        }
        Recv(_, half) => {
            toy.log = vec![1 - u32::from(half), u32::from(toy.log[0] != u32::from(half))]
        }
        _ => {}
    };
    let scenario =
        AnyScenario::from(fifo(arms_both, pairs).each_node("in turn", |it| it.log[1] == 0));
    let options = seedbed::check::CheckOptions { states_max: Some(5_000), ..Default::default() };
    let report = scenario.check(&scenario.small, options).expect("it can be checked");
    let Verdict::Incomplete { reason } = &report.verdict else { panic!("{report}") };
    assert!(reason.contains("\"in turn\" may be violated"), "{reason}");
}

fn has_heard(system: &System<'_, Toy>) -> bool {
    system.nodes().any(|node| node.log[0] > 0)
}

#[test]
fn liveness_on_fifo_links_does_not_live_on_old_copies() {
    let puts_off = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Fired(STOP) => [BEAT, STOP].into_iter().for_each(|timer| ctx.arm(timer, 2)),
        _ => beats(toy, input, ctx),
    };
    assert!(violated(fifo(arms_both, puts_off).eventually("heard", has_heard)).cycle.is_some());
}

/// Timer 1 fills the link again and again, so timer 0 often has to wait. It is owed all the same.
#[test]
fn a_timer_that_waits_for_a_full_link_is_still_owed() {
    let chatters = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Fired(STOP) => {
            ctx.send(N1, STOP);
            ctx.arm(STOP, 2);
        }
        Recv(_, STOP) => {}
        _ => beats(toy, input, ctx),
    };
    let report = checked(&fifo(arms_both, chatters).eventually("heard", has_heard).into());
    assert_eq!(report.verdict, Verdict::Holds, "{report}");
    assert_eq!(report.liveness.expect("the report names the bound").resends, 1);
}

/// Node 0 forwards a call until node 1 confirms it.
fn forwards(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(BEAT, 2);
        }
        Fired(BEAT) if !toy.calls.is_empty() => {
            ctx.send(N1, 0);
            ctx.arm(BEAT, 2);
        }
        Recv(N0, _) => ctx.send(N0, 0),
        Recv(..) => toy.calls.drain(..).for_each(|call| ctx.reply(call, 0)),
        _ => {}
    }
}

#[test]
fn a_retry_on_a_fifo_link_answers_its_call_unless_a_partition_lasts() {
    let scenario = fifo(crate::toys::idle, forwards).clients(1).losses(1).duplicates(1).pauses(1);
    let scenario = scenario.partitions(1);
    for scenario in [scenario.clone(), scenario.clone().calls_return()] {
        assert_eq!(checked(&scenario.clone().into()).verdict, Verdict::Holds);
        let report = violated(scenario.lasting());
        assert_eq!(report.verdict.violation().expect("it is violated").property, CALLS_RETURN);
    }
}

/// No step of these heartbeats leaves its node as it is.
#[test]
fn a_loop_of_several_steps_on_a_fifo_link_has_a_verdict() {
    let alternates = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Fired(BEAT) => {
            toy.log[0] = 1 - toy.log[0];
            ctx.send(N1, toy.log[0] as u8);
            ctx.arm(BEAT, 2);
        }
        Recv(_, bit) => toy.log = vec![bit.into(), 20.min(toy.log[1] + 1)],
        _ => {}
    };
    let scenario = fifo(arms_both, alternates);
    let report = checked(&scenario.clone().each_node("a bit", |node| node.log[0] < 2).into());
    assert_eq!(report.verdict, Verdict::Holds, "{report}");
    assert_eq!(violated(scenario.each_node("few", |node| node.log[1] < 20)).trace.len(), 41);
}

#[test]
fn a_reduction_that_endless_queues_rule_out_is_named() {
    let scenario = AnyScenario::from(fifo(arms_both, beats).each_node("any", |_| true));
    let reduce = seedbed::check::reduce::Reduce::All;
    let options = seedbed::check::CheckOptions { reduce, ..Default::default() };
    let report = scenario.check(&scenario.small, options).expect("it can be checked").to_string();
    assert!(report.contains("not reduced by any method: a FIFO queue has no bound"), "{report}");
    assert!(!report.contains("are omitted"), "{report}");
}
