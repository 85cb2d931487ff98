//! A long check tries seeds and the search by novelty, and a short or plain one does not.

use seedbed::check::{CheckOptions, Stop};
use seedbed::prelude::*;
use seedbed::protocol::NamedFault;
use seedbed::scenario::{AnyScenario, catalogue, named};
use seedbed::testing::Suite;

/// Each node counts its timeouts up to `Config`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Counter(u8);

impl Protocol for Counter {
    types!(Config = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Counter(0)
    }

    fn step(&mut self, _: Input<Self>, ctx: &mut Context<Self>) {
        self.0 += 1;
        if self.0 < *ctx.config {
            ctx.arm((), 1);
        }
    }
}

const BELOW: &str = "some node is below the limit";

/// The counters are independent, so only the last of `(limit + 1) ^ nodes` states is wrong.
fn counters(nodes: u32, limit: u8) -> Scenario<Counter> {
    Scenario::<Counter>::with_config(limit)
        .nodes(nodes)
        .clients(0)
        .always(BELOW, move |system| system.nodes().any(|node| node.0 < limit))
}

/// The text of each failed test case of a list, with the case's name.
fn failures(scenario: impl Into<AnyScenario>, suite: &Suite) -> Vec<(String, String)> {
    let cases = suite.run(&catalogue([scenario.into()]));
    cases.into_iter().filter_map(|case| Some((case.name, case.failure?))).collect()
}

#[test]
#[ignore = "slow"]
fn a_long_check_finds_a_bug_that_lies_too_deep_and_says_that_its_run_may_not_be_shortest() {
    let report = counters(12, 4).check();
    report.assert_violated(BELOW);
    assert!(report.to_string().contains("a shorter run may exist"), "{report}");
    assert_eq!(report.steps.len(), 48, "{report}");
}

#[test]
fn a_long_check_finds_a_run_that_ends_without_the_goal_of_eventually_always() {
    let counters = Scenario::<Counter>::with_config(4).nodes(12).clients(0);
    let report =
        counters.eventually_always(BELOW, |system| system.nodes().any(|node| node.0 < 4)).check();
    report.assert_violated(BELOW);
    assert!(report.to_string().contains("a random walk with seed 0 found this"), "{report}");
}

/// Counts the calls, but for the 110th.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Tally {
    calls: u32,
    counted: u32,
}

impl Protocol for Tally {
    types!();

    fn boot(_: &mut Context<Self>) -> Self {
        Tally { calls: 0, counted: 0 }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, ()) = input {
            self.calls += 1;
            self.counted += u32::from(self.calls != 110);
            ctx.reply(call, ());
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_counterexample_of_a_try_has_the_clients_and_calls_of_the_checked_world() {
    let world = Scenario::<Tally>::new().nodes(1).clients(5).calls(24);
    let all_counted = |system: &System<'_, Tally>| system.nodes().all(|node| node.counted == 120);
    let report = world.workload(|_| (NodeId(0), ())).in_the_end("all", all_counted).check();
    report.assert_violated("all");
    assert!(report.to_string().contains("a shorter run may exist"), "{report}");
    assert!(report.steps.len() >= 120, "with fewer calls, no counter reaches 120: {report}");
}

#[test]
#[ignore = "slow"]
fn a_limit_of_a_million_is_followed_by_a_last_try() {
    let suite = Suite { states_max: 1_000_000, seeds: 0..1, ..Suite::default() };
    let failed = failures(counters(12, 4), &suite);
    assert!(failed[0].0.ends_with("check") && failed[0].1.contains("violates"), "{failed:?}");
}

#[test]
fn a_check_with_options_tries_nothing() {
    let scenario = AnyScenario::from(counters(12, 4));
    let options = CheckOptions { states_max: Some(1_500_000), ..CheckOptions::default() };
    let report = scenario.model_check(&scenario.small_settings(), options).expect("it is checked");
    assert_eq!(report.verdict.stop(), Some(&Stop::MaxStates(1_500_000)), "{report}");
    assert_eq!(report.novelty, None);
}

const OVERFLOWS: NamedFault = NamedFault::new("overflows", "an overflow");

/// A counter up to 3 that also counts the overflows at node 0.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Overflowing {
    count: u8,
    overflows: u8,
}

impl Protocol for Overflowing {
    types!();

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Overflowing { count: 0, overflows: 0 }
    }

    fn step(&mut self, _: Input<Self>, ctx: &mut Context<Self>) {
        self.count += 1;
        self.overflows += u8::from(ctx.me == NodeId(0) && ctx.fails(OVERFLOWS));
        if self.count < 3 {
            ctx.arm((), 1);
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_long_proof_keeps_its_counts_and_its_tries_stay_in_its_world() {
    let world = Scenario::<Overflowing>::new().nodes(9).clients(0).large(|small| small);
    let world = world.fault_budget(OVERFLOWS, 1).large_fault_budget(OVERFLOWS, 3);
    let scenario = world.always("one overflow", |it| it.nodes().all(|node| node.overflows < 2));
    scenario.simulate(0..200).assert_violated("one overflow");
    let report = scenario.check();
    report.assert_holds();
    assert!(
        report.to_string().contains(&format!("holds: {} states", 7 * 4_u32.pow(8))),
        "{report}"
    );
}

#[test]
#[ignore = "slow"]
fn the_seeds_of_a_list_run_after_an_incomplete_check() {
    let suite = Suite { states_max: 1_000, seeds: 0..5, ..Suite::default() };
    // Only the large world is wrong, or the last try of the check would find that.
    let counters = Scenario::<Counter>::with_config(4).nodes(5).clients(0).large(|it| it.nodes(6));
    let counters = counters.always(BELOW, |it| it.nodes().filter(|node| node.0 == 4).count() < 6);
    let [(_, check), (name, seeds)] = &failures(counters, &suite)[..] else {
        panic!("the check and the seeds must fail")
    };
    assert!(check.contains("is incomplete"), "{check}");
    assert!(name.ends_with("simulate") && seeds.contains(BELOW), "{name}: {seeds}");
}

#[test]
#[ignore = "nightly"]
fn nightly_a_plain_test_finds_the_deep_bugs_without_their_guides() {
    let names = [
        "kafka/truncates-once",
        "raft/drops-all",
        "raft/transfers-early",
        "raft/trusts-timer",
        "raft/votes-during-lease",
        "sentinel/keeps-votes",
        "swim/no-lifeguard",
    ];
    let all = models::scenarios();
    for name in names {
        // A broken variant fails its test unless the check shows its violation.
        let scenario = named(&all, name).expect("it is in the catalogue").without_guide();
        assert_eq!(failures(scenario, &Suite { seeds: 0..1, ..Suite::default() }), [], "{name}");
    }
}
