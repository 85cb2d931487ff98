//! A store that refuses all final calls after the faults have ended violates a built-in property.

use seedbed::prelude::*;
use seedbed::scenario::Assumption::NoCrash;
use seedbed::scenario::{AnyScenario, FINAL_CALLS};

use super::{checked, checked_twice, simulated, violation};

/// Which nodes refuse every read.
#[derive(Clone, Copy, Debug)]
enum Refusal {
    /// A node that has restarted.
    AfterRestart,
    Always,
    /// All nodes but this one.
    AllBut(u8),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Store {
    is_closed: bool,
}

impl Protocol for Store {
    // The operation says whether it is a read, and the disk whether the node has run before.
    types!(Config = Refusal, Op = bool, Disk = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let is_closed = match *ctx.config {
            Refusal::AfterRestart => *ctx.disk(),
            Refusal::Always => true,
            Refusal::AllBut(open) => ctx.me.0 != open,
        };
        ctx.save(true);
        Store { is_closed }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, true) if self.is_closed => ctx.fail(call),
            Call(call, _) => ctx.reply(call, ()),
            _ => {}
        }
    }
}

fn store(refusal: Refusal, nodes: u32) -> Scenario<Store> {
    let scenario = Scenario::<Store>::with_config(refusal).nodes(nodes).clients(1);
    scenario.always("true", |_| true).workload(|_| (NodeId(0), false)).final_calls(|_| [true])
}

fn violated(scenario: Scenario<Store>) -> Option<String> {
    let scenario = AnyScenario::from(scenario);
    let found = checked_twice(scenario.clone()).verdict.violation().map(|it| it.property.clone());
    let seeds = simulated(&scenario, 0..30);
    assert_eq!(
        seeds.violations.first().map(|it| &it.violation.property),
        found.as_ref(),
        "{seeds}"
    );
    found
}

#[test]
fn every_engine_reports_that_no_final_call_has_a_result() {
    let (found, _) = violation(store(Refusal::Always, 1));
    assert!(
        found.starts_with("final calls: ") && found.contains("final_calls_may_fail"),
        "{found}"
    );
    assert_eq!(violated(store(Refusal::Always, 3)).as_deref(), Some(FINAL_CALLS));
}

#[test]
fn one_run_without_a_result_is_a_violation() {
    let restarting = store(Refusal::AfterRestart, 1);
    assert_eq!(violated(restarting.clone()), None);
    assert_eq!(violated(restarting.crashes(1)).as_deref(), Some(FINAL_CALLS));
}

#[test]
fn one_result_is_enough_wherever_it_is() {
    for open in 0..3 {
        assert_eq!(violated(store(Refusal::AllBut(open), 3)), None, "n{open}");
    }
}

#[test]
fn a_scenario_may_allow_it_or_expect_it() {
    let restarting = store(Refusal::AfterRestart, 1).crashes(1);
    assert_eq!(violated(restarting.clone().final_calls_may_fail()), None);
    assert_eq!(violated(restarting.clone().assumes(FINAL_CALLS, &[NoCrash])), None);
    let always = store(Refusal::Always, 1).crashes(1).assumes(FINAL_CALLS, &[NoCrash]);
    assert_eq!(violated(always).as_deref(), Some(FINAL_CALLS));
    let expected = checked(&restarting.violates(FINAL_CALLS).into());
    assert_eq!(expected.agreement, seedbed::run::Agreement::AsExpected, "{expected}");
}

#[test]
fn they_may_fail_under_a_fault_that_never_ends() {
    let only_one_answers = store(Refusal::AllBut(1), 2).crashes(1);
    assert_eq!(violated(only_one_answers.schedule(|it| it.crash_stop([NodeId(1)]))), None);
}
