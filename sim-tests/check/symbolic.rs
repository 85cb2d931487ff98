//! The symbolic search, on the included protocols and on toys.
//!
//! With `--nocapture`, the tests of the catalogue print how often each result occurs.

use std::collections::BTreeMap;

use models::scenarios;
use seedbed::check::{CheckOptions, CheckOutcome, Engine, Stop};
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Property, named};
use seedbed::testing::TestOptions;
use seedbed::world::{CALLS_RETURN, Params};

use crate::both_searches::{Agreement, checked, compare};
use crate::simulate::second_runs::lease::lease;
use crate::toys::{N0, Toy, idle, quiet, toys};

/// The most transitions of the explicit search at night.
const NIGHTLY_MAX: usize = 6_000_000;

/// Compares the searches on each small world of the catalogue that is within a limit. Returns the
/// number of proofs, and that of violations.
fn compare_on_the_catalogue(transitions_max: usize, step: usize) -> (usize, usize) {
    let mut counts = BTreeMap::<Agreement, usize>::new();
    let mut differences = Vec::new();
    for scenario in scenarios().iter().filter(|it| it.checkable()).step_by(step) {
        let mut agreement = compare(scenario, transitions_max);
        // A property of whole runs needs all states, however near its violation is.
        if agreement == Ok(Agreement::Missed) && transitions_max < NIGHTLY_MAX {
            agreement = compare(scenario, NIGHTLY_MAX);
        }
        match agreement {
            Ok(Agreement::Violation(_)) => {
                *counts.entry(Agreement::Violation("any".to_owned())).or_default() += 1;
            }
            Ok(Agreement::Missed) => differences.push(format!("{} is missed", scenario.name)),
            Ok(agreement) => *counts.entry(agreement).or_default() += 1,
            Err(difference) => differences.push(difference),
        }
    }
    println!("{counts:#?}");
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
    let count = |agreement| counts.get(&agreement).copied().unwrap_or(0);
    let proofs = count(Agreement::Proof) + count(Agreement::ProofWithAllNoOps);
    (proofs, count(Agreement::Violation("any".to_owned())))
}

#[test]
#[ignore = "slow"]
fn both_searches_agree_on_small_worlds_of_the_catalogue() {
    let (proofs, violations) = compare_on_the_catalogue(3_000, 3);
    assert!(proofs >= 40 && violations >= 40, "{proofs} proofs, {violations} violations");
}

#[test]
#[ignore = "nightly"]
fn nightly_both_searches_agree_on_the_catalogue() {
    let (proofs, violations) = compare_on_the_catalogue(NIGHTLY_MAX, 1);
    assert!(proofs >= 389 && violations >= 300, "{proofs} proofs, {violations} violations");
}

fn included(name: &str, settings: &[&str]) -> AnyScenario {
    let mut scenario = named(&scenarios(), name).expect("it is in the catalogue").clone();
    let settings = Vec::from_iter(settings.iter().map(|it| (*it).to_owned()));
    scenario.small = scenario.with_settings(&scenario.small, &settings).expect("it has them");
    scenario
}

#[test]
fn both_searches_prove_a_lease_and_find_its_bug() {
    assert_eq!(compare(&included("lease-lock/believed", &[]), 1_000_000), Ok(Agreement::Proof));
    let broken = compare(&included("dsm/relies-on-timer", &[]), 1_000_000);
    assert_eq!(broken, Ok(Agreement::Violation("linearizable".to_owned())));
}

#[test]
fn both_searches_agree_on_each_fate_of_messages_in_a_partition() {
    for fate in ["in_flight=held", "in_flight=dropped", "in_flight=delivered"] {
        let scenario = included("pram/delayed", &["calls=2", fate]);
        assert_eq!(compare(&scenario, 1_000_000), Ok(Agreement::Proof), "{fate}");
    }
}

#[test]
fn a_guided_proof_is_not_taken_for_an_idle_world() {
    assert_eq!(compare(&included("chord/overlapping", &[]), 10_000), Ok(Agreement::Proof));
}

#[test]
fn equivalent_histories_are_merged_alike_by_both_searches() {
    // With a horizon, the explicit search keeps dead messages, as the symbolic one does.
    let scenario = included("dsm/delayed", &["partitions=0", "horizon=1"]);
    let full = checked(&scenario, Engine::Explicit, CheckOptions::full());
    let [explicit, symbolic] = [Engine::Explicit, Engine::Symbolic]
        .map(|engine| checked(&scenario, engine, CheckOptions::default()));
    assert_eq!([&explicit.verdict, &symbolic.verdict], [&CheckOutcome::Holds; 2]);
    assert_eq!((symbolic.states, symbolic.histories), (explicit.states, explicit.histories));
    assert!(explicit.states < full.states && explicit.histories < full.histories, "{explicit}");
}

#[test]
fn no_histories_are_merged_if_a_condition_reads_them() {
    // The operation 1 writes that value, and the operation 0 reads.
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Call(call, op) = input {
            toy.log.extend((op == 1).then_some(1));
            ctx.reply(call, u8::from(!toy.log.is_empty()));
        }
    };
    let plain = toys(Params { clients: 2, calls: 2, ..quiet(1) }, idle, step)
        .workload(|client| (N0, u8::from(client.id == 0)))
        .linearizable_as(Register { initial: 0 }, |op, ret| match op {
            1 => Some((register::Op::Write(1), ret.map(|_| register::Ret::Done))),
            _ => Some((register::Op::Read, ret.map(|it| register::Ret::Value((*it).into())))),
        });
    let reading = plain.clone().always("few calls", |system| system.history.entries().count() < 9);
    let Property::History(_, _, judge) = plain.properties[0].clone() else { unreachable!() };
    let judging = plain.clone().always("judged", move |system| {
        judge(&system.history);
        true
    });
    for engine in [Engine::Explicit, Engine::Symbolic] {
        let histories = |scenario: &Scenario<Toy>, options| {
            checked(&scenario.clone().into(), engine, options).histories
        };
        let all = histories(&plain, CheckOptions::full());
        assert!(histories(&plain, CheckOptions::default()) < all, "{engine:?}");
        assert_eq!(histories(&reading, CheckOptions::default()), all, "{engine:?}");
        assert_eq!(histories(&judging, CheckOptions::default()), all, "{engine:?}");
    }
}

/// Node 0 answers once any node has restarted, and until then a timer keeps it from a deadlock.
#[test]
fn a_call_that_only_a_fault_can_answer_is_stuck() {
    let boot = |_: &mut Toy, has_booted, ctx: &mut Context<Toy>| {
        if has_booted == 1 {
            ctx.send(N0, 0);
        }
        ctx.save(1);
        ctx.arm(0, 1);
    };
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        match input {
            Input::Call(call, _) => toy.calls.push(call),
            Input::Recv(..) => toy.log = vec![1],
            _ => ctx.arm(0, 1),
        }
        if !toy.log.is_empty() {
            toy.calls.drain(..).for_each(|call| ctx.reply(call, 0));
        }
    };
    let scenario = toys(Params { clients: 1, calls: 1, ..quiet(2) }, boot, step).crashes(1);
    let stuck = Agreement::Violation(CALLS_RETURN.to_owned());
    assert_eq!(compare(&scenario.into(), 10_000), Ok(stuck));
}

/// The last node counts for ever, so the saturation of the first key has no end.
#[test]
fn a_violation_is_found_beside_a_node_with_endless_states() {
    let boot = |_: &mut Toy, _, ctx: &mut Context<Toy>| ctx.arm(0, 1);
    let step = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log = vec![toy.log.first().map_or(1, |count| count + 1)];
        ctx.arm(0, 1);
    };
    let world = toys(quiet(2), boot, step);
    let scenario =
        world.each_pair("one is behind", |one, other| one.log != [3] || other.log != [3]);
    let violation = Agreement::Violation("one is behind".to_owned());
    assert_eq!(compare(&scenario.into(), 10_000), Ok(violation));
}

#[test]
fn a_world_that_is_left_to_the_explicit_search_is_no_pass() {
    let report =
        checked(&included("paxos/asks-again", &[]), Engine::Symbolic, CheckOptions::default());
    let reason = report.verdict.stop().expect("it has no verdict").to_string();
    assert!(reason.contains("leaves eager clients"), "{report}");
}

#[test]
fn states_are_counted_exactly_or_not_at_all() {
    let boot = |_: &mut Toy, _, ctx: &mut Context<Toy>| ctx.arm(0, 1);
    let count_to_seven = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log.push(0);
        if toy.log.len() < 7 {
            ctx.arm(0, 1);
        }
    };
    let report_on = |nodes| {
        let world = toys(quiet(nodes), boot, count_to_seven);
        let scenario = world.each_node("short", |toy| toy.log.len() < 8);
        checked(&scenario.into(), Engine::Symbolic, CheckOptions::default())
    };
    let counted = report_on(21);
    assert_eq!((counted.verdict, counted.states as u64), (CheckOutcome::Holds, 1 << 63));
    let refused = report_on(22).to_string();
    assert!(refused.contains("than 64 bits can count"), "{refused}");
    assert!(refused.contains("at least 18446744073709551615 states"), "{refused}");
}

#[test]
fn a_world_whose_messages_are_all_ignored_is_idle() {
    let boot = |_: &mut Toy, _, ctx: &mut Context<Toy>| ctx.send(N0, 0);
    let scenario = toys(quiet(2), boot, |_, _, _| {}).in_the_end("fine", |_| true);
    let report = checked(&scenario.into(), Engine::Symbolic, CheckOptions::default());
    assert!(matches!(report.verdict, CheckOutcome::Vacuous { .. }), "{report}");
}

#[test]
fn a_node_that_may_exit_in_each_boot_is_not_quiescent() {
    let boot = |_: &mut Toy, _, ctx: &mut Context<Toy>| {
        if ctx.choose(2) == 0 {
            ctx.exit();
        }
    };
    let scenario = toys(quiet(1), boot, |_, _, _| {}).in_the_end("fine", |_| true);
    let report = checked(&scenario.into(), Engine::Symbolic, CheckOptions::default());
    assert!(report.to_string().contains("while a node keeps restarting"), "{report}");
}

#[test]
fn an_incomplete_search_proves_nothing_that_is_vacuous() {
    let scenario = included("dsm/delayed", &["calls=1", "clients=1"]);
    let mut most = 100;
    loop {
        let options = CheckOptions { states_max: Some(most), ..CheckOptions::default() };
        let report = checked(&scenario, Engine::Symbolic, options);
        if report.verdict.stop().is_none() {
            return assert_eq!(report.verdict.word(), "vacuous");
        }
        assert!(!report.to_string().contains("what is proved"), "{report}");
        most += most / 8;
    }
}

#[test]
fn a_limit_names_what_makes_the_world_large() {
    let options = CheckOptions { states_max: Some(1_000_000), ..CheckOptions::full() };
    for (name, calls, cause) in [
        ("dsm/delayed", "calls=6", "combinations of remaining times"),
        ("pram/delayed", "calls=14", "histories make it large"),
    ] {
        let report = checked(&included(name, &[calls]), Engine::Symbolic, options);
        assert_eq!(report.verdict.stop(), Some(&Stop::MaxStates(1_000_000)));
        assert!(report.to_string().contains(cause), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn a_test_proves_a_lease_with_a_partition_and_a_crash() {
    TestOptions::new().check(lease(1)).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_test_proves_a_lease_in_a_finer_unit_of_time() {
    TestOptions::new().check(lease(10).partitions(0).crashes(0)).assert_holds();
}
