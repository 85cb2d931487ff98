//! Monitors that decide a property of a whole run: at its end, and leads-to between marks.

use std::collections::BTreeSet;

use seedbed::check::Verdict;
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;

use super::{checked, checked_twice, simulated};
use crate::toys::{Boot, N0, N1, Toy, quiet, toys};

const ONCE: &str = "each message arrives exactly once";

/// Node 0 sends one message, and node 1 marks its arrival.
fn delivery(params: Params) -> Scenario<Toy> {
    let send: Boot = |toy, _, ctx| {
        if toy.me == N0 {
            ctx.mark("sends", 7);
            ctx.send(N1, 7);
        }
    };
    let receive = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Recv(_, msg) = input {
            ctx.mark("receives", msg.into());
        }
    };
    toys(params, send, receive)
}

fn exactly_once(params: Params) -> AnyScenario {
    let observe = |missing: &mut BTreeSet<u64>, event: &Event<'_, Toy>| {
        match event {
            Event::Marked(_, mark) if mark.name == "sends" => _ = missing.insert(mark.value),
            Event::Marked(_, mark) if !missing.remove(&mark.value) => {
                return Err(format!("{} arrives twice", mark.value));
            }
            _ => {}
        }
        Ok(())
    };
    let at_end = |missing: &BTreeSet<u64>| match missing.first() {
        Some(message) => Err(format!("{message} has not arrived")),
        None => Ok(()),
    };
    let scenario = delivery(params).monitor_to_the_end(ONCE, BTreeSet::new(), observe, at_end);
    scenario.named("toy/once").into()
}

#[test]
fn a_monitor_is_asked_at_the_end() {
    assert_eq!(checked_twice(exactly_once(quiet(2).partitions(1))).verdict, Verdict::Holds);
    for (params, reason) in [
        (quiet(2).losses(1), "at the end of the run, 7 has not arrived"),
        (quiet(2).duplicates(1), "7 arrives twice"),
    ] {
        let scenario = exactly_once(params);
        assert_eq!(scenario.properties(&scenario.small), [ONCE]);
        let report = checked_twice(scenario.with_only_property(ONCE).expect("it has it"));
        let seeds = simulated(&scenario, 0..100);
        for file in [report.file().expect("it is violated"), seeds.violations[0].file("toy/once")] {
            let replayed = scenario.replay(&file).expect("it is a run");
            assert_eq!(replayed.violation.expect("it is violated").reason, reason);
            assert_eq!(file.violation.expect("it is violated").reason, reason);
        }
    }
}

#[test]
fn a_mark_leads_to_another() {
    let arrives = |params| delivery(params).mark_leads_to("it arrives", "sends", "receives").into();
    assert_eq!(checked(&arrives(quiet(2).partitions(1).pauses(1))).verdict, Verdict::Holds);
    let lossy: AnyScenario = arrives(quiet(2).losses(1));
    let report = checked(&lossy);
    assert_eq!(report.trace, ["start", "lost: 7 from n0 to n1"], "{report}");
    let replayed = lossy.replay(&report.file().expect("it is violated")).expect("it is a run");
    assert_eq!(replayed.violation.expect("it is violated").property, "it arrives");
}

/// Under a steady load some request is always pending. That alone is no violation.
#[test]
fn only_a_subject_that_starves_violates_leads_to() {
    let ask: Boot = |toy, _, ctx| {
        toy.log = vec![0, 1, 2];
        toy.log.iter().for_each(|subject| ctx.mark("asks", (*subject).into()));
        ctx.arm(0, 1);
    };
    // Serves the two oldest or the two newest requests, whose subjects then ask again.
    fn serve<const IS_FAIR: bool>(toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>) {
        let served = Vec::from_iter(toy.log.drain(if IS_FAIR { 0..2 } else { 1..3 }));
        for subject in served {
            ctx.mark("is served", subject.into());
            ctx.mark("asks", subject.into());
            toy.log.push(subject);
        }
        ctx.arm(0, 1);
    }
    let verdict = |step| {
        let scenario = toys(quiet(1), ask, step).mark_leads_to("served", "asks", "is served");
        checked(&scenario.into()).verdict.word()
    };
    assert_eq!(verdict(serve::<true>), "holds");
    assert_eq!(verdict(serve::<false>), "violated");
}
