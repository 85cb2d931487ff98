//! A condition sees the budgets that its run has left, also after the faults have ended.

use seedbed::check::CheckOptions;
use seedbed::check::reduce::Reduce;
use seedbed::prelude::*;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, Clocks};
use seedbed::simulate::SimulateOptions;

const AGREE: &str = "without a crash, the replicas agree";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Sends {
    Once,
    /// Node 0 sends only what node 1 ignores.
    DeadMessage,
    /// Node 0 sends only by a timer, again and again.
    Repeatedly,
}

/// Whether the node has the value, which node 0 has first.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Replica(bool);

impl Protocol for Replica {
    types!(Config = Sends);

    fn boot(ctx: &mut Context<Self>) -> Self {
        match ctx.config {
            _ if ctx.me != NodeId(0) => {}
            Sends::Repeatedly => ctx.arm((), 1),
            _ => ctx.send(NodeId(1), ()),
        }
        Replica(ctx.me == NodeId(0))
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => ctx.reply(call, ()),
            Fired(()) => {
                ctx.send(NodeId(1), ());
                ctx.arm((), 1);
            }
            _ => self.0 |= *ctx.config != Sends::DeadMessage,
        }
    }
}

fn lossy(sends: Sends) -> Scenario<Replica> {
    Scenario::<Replica>::with_config(sends).nodes(2).losses(1)
}

fn agree(system: &System<'_, Replica>) -> bool {
    system.left.crashes < system.instance.params.faults.crashes || system.nodes().all(|it| it.0)
}

#[track_caller]
fn assert_verdict(scenario: Scenario<Replica>, verdict: &str) {
    for subsumption in [false, true] {
        let scenario =
            AnyScenario::from(scenario.clone().schedule(|it| it.subsumption(subsumption)));
        for reduce in [Reduce::None, Reduce::Dead, Reduce::All, Reduce::Persistent, Reduce::Quorum]
        {
            let options = CheckOptions { reduce, ..CheckOptions::default() };
            let report =
                scenario.model_check(&scenario.small_settings(), options).expect("it fits");
            assert_eq!(report.verdict.word(), verdict, "{reduce:?}: {report}");
        }
    }
}

#[test]
fn an_unused_budget_hides_no_violation_at_quiescence() {
    let plain = lossy(Sends::Once).crashes(1).in_the_end(AGREE, agree);
    let reading = plain.clone().clients(1).workload(|_| (NodeId(0), ())).final_calls(|_| [()]);
    for scenario in [plain, reading] {
        scenario.simulate(0..200).assert_violated(AGREE);
        assert_verdict(scenario.clone(), "violated");
        assert_verdict(scenario.losses(0), "holds");
    }
}

#[test]
fn no_reduction_hides_a_fault_that_only_spends_its_budget() {
    let no_loss = |system: &System<'_, Replica>| system.left.losses > 0;
    for scenario in
        [lossy(Sends::DeadMessage), lossy(Sends::Repeatedly), lossy(Sends::Repeatedly).fifo()]
    {
        assert_verdict(scenario.clone().in_the_end("no loss", no_loss), "violated");
        assert_verdict(scenario.always("no loss", no_loss), "violated");
    }
    let paused = lossy(Sends::Once).pauses(1).in_the_end("no pause", |it| it.left.pauses > 0);
    assert_verdict(paused, "violated");
}

#[test]
fn a_condition_may_panic_with_budgets_that_its_run_does_not_have() {
    let scenario = lossy(Sends::Once).in_the_end(AGREE, |system| {
        assert!(system.left.losses == 1 || !system.nodes().all(|it| it.0));
        true
    });
    assert_verdict(scenario, "holds");
}

#[test]
#[cfg_attr(not(madsim), ignore = "needs madsim")]
fn a_condition_sees_each_fault_of_a_run_on_madsim_and_no_other() {
    let is_calm = |it: &System<'_, Replica>| it.left == it.instance.params.faults;
    let plain = lossy(Sends::Repeatedly).losses(0).deployable();
    let timed = plain.clone().clocks(Clocks::Perfect).delay(0..=1).horizon(8).jump(1);
    let options = SimulateOptions {
        seeds: 0..20,
        jobs: 1,
        until_failure: false,
        refine: 0,
        check_determinism: false,
        progress: false,
    };
    for world in [plain.clone().pauses(1), plain.partitions(1), timed.jumps(1)] {
        for scenario in [world.clone().always("calm", is_calm), world.in_the_end("calm", is_calm)] {
            let scenario = AnyScenario::from(scenario);
            let report = scenario.simulate(&scenario.small, Runner::Madsim, &options).unwrap();
            assert!((1..20).contains(&report.faulty), "{report}");
            assert_eq!(report.violations.len() as u64, report.faulty, "{report}");
        }
    }
}
