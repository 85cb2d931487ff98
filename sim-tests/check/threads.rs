//! The threads of a search share their caches, and a report is the same with any number of them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use seedbed::check::CheckOptions;
use seedbed::check::reduce::Reduce;
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, named};
use serde_json::Value;

use crate::toys::{Toy, quiet, toys};

/// The report of a check, without its time and memory.
fn report(scenario: &AnyScenario, options: CheckOptions) -> Value {
    let report = scenario.model_check(&scenario.small_settings(), options).expect("it is checked");
    let mut fields = serde_json::to_value(report).expect("a report is JSON");
    for measured in ["seconds", "peak_bytes"] {
        fields[measured].take().as_f64().expect("a report has this number");
    }
    fields
}

/// Returns the report, which must be the same on one thread and on these numbers of them.
#[track_caller]
fn same_report(scenario: &AnyScenario, options: CheckOptions, threads: &[usize]) -> Value {
    let alone = report(scenario, options);
    for &threads in threads {
        let together = report(scenario, CheckOptions { threads, ..options });
        assert_eq!(together, alone, "{} on {threads} threads", scenario.name);
    }
    alone
}

#[test]
#[ignore = "slow"]
fn worlds_with_each_kind_of_cache_have_the_same_report_on_many_threads() {
    let all = models::scenarios();
    let worlds = [
        ("abd/multi-writer", Reduce::Both),
        ("etcd-lease/fenced", Reduce::default()),
        ("gossip/no-wait", Reduce::default()),
        ("kafka/fast-failovers", Reduce::default()),
        ("maekawa/inquiries", Reduce::default()),
        ("paxos/answers", Reduce::default()),
        ("raft/votes", Reduce::Persistent),
        ("service/replicated", Reduce::default()),
    ];
    for (name, reduce) in worlds {
        let scenario = named(&all, name).expect("it is in the catalogue");
        let options = CheckOptions { reduce, ..CheckOptions::default() };
        let states = same_report(scenario, options, &[16])["states"].as_u64();
        assert!(states > Some(10_000), "{name} is too small for several threads: {states:?}");
    }
}

#[test]
fn further_threads_have_the_stack_of_a_main_thread() {
    let count = |toy: &mut Toy, _, ctx: &mut Context<Toy>| {
        toy.log.push(0);
        if toy.log.len() < 12 {
            ctx.arm(0, 1);
        }
    };
    let (first_thread, has_used_stack) = (thread::current().id(), Arc::new(AtomicBool::new(false)));
    let is_used = Arc::clone(&has_used_stack);
    let scenario =
        toys(quiet(5), |_, _, ctx| ctx.arm(0, 1), count).always("it is large", move |_| {
            if thread::current().id() != first_thread && !is_used.swap(true, Ordering::Relaxed) {
                use_stack();
            }
            true
        });
    let options = CheckOptions { threads: 16, ..CheckOptions::default() };
    assert_eq!(report(&scenario.into(), options)["verdict"], "holds");
    assert!(has_used_stack.load(Ordering::Relaxed));
}

/// Needs more than the 2 MB that a thread has by default.
#[inline(never)]
fn use_stack() {
    let bytes = [1_u8; 3 << 20];
    std::hint::black_box(&bytes);
}

#[test]
#[ignore = "nightly"]
fn nightly_the_catalogue_has_the_same_reports_on_any_number_of_threads() {
    let options = CheckOptions { states_max: Some(500_000), ..CheckOptions::default() };
    let mut compared = 0;
    for scenario in models::scenarios().iter().filter(|scenario| scenario.checkable()) {
        // A smaller world has no level that is divided among threads.
        if report(scenario, options)["states"].as_u64() > Some(5_000) {
            same_report(scenario, options, &[2, 16]);
            compared += 1;
        }
    }
    assert!(compared > 150, "{compared}");
}

/// Counts its timeouts modulo 14.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Wheel(u8);

impl Protocol for Wheel {
    types!();

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Wheel(0)
    }

    fn step(&mut self, _: Input<Self>, ctx: &mut Context<Self>) {
        self.0 = (self.0 + 1) % 14;
        ctx.arm((), 1);
    }
}

/// While node 0 waits, the others go through a component of 14⁴ states. That is more than one of
/// 16 threads may keep.
#[test]
#[ignore = "slow"]
fn liveness_is_proved_although_a_component_is_too_large_for_one_of_many_threads() {
    let is_at = |count| move |it: &System<'_, Wheel>| it.state(NodeId(0)) == Some(&Wheel(count));
    let wheels = Scenario::<Wheel>::new().nodes(5).clients(0);
    let scenario = AnyScenario::from(wheels.eventually("node 0 turns", is_at(1)));
    let options = CheckOptions { threads: 16, ..CheckOptions::default() };
    let found = scenario.model_check(&scenario.small_settings(), options).expect("it is checked");
    assert_eq!((found.verdict.word(), found.states), ("holds", 14_usize.pow(5)), "{found}");
}
