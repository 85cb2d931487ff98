//! End-to-end tests: one bug gives one verdict, in the same words, from every engine.

mod afterwards;
mod assumptions;
mod brute_force;
mod budgets;
mod caveats;
mod chance;
mod choices;
mod eager_choices;
mod end_monitors;
mod fifo_retries;
mod final_calls;
mod final_phase;
mod floods;
mod hanging;
mod heartbeats;
pub(crate) mod horizon;
mod impure;
mod isolation;
mod late_faults;
mod livelock;
mod messages;
mod old_copies;
mod pauses;
mod persistence;
mod phrases;
mod prompt;
mod random;
mod reachable;
mod refused_final_calls;
mod replaced_timers;
mod reported_breaks;
mod resends;
mod skipped;
mod standstill;
mod unknown_outcomes;
mod vacuous;
mod well_formed;
mod workload_choices;

use seedbed::check::{CheckOptions, Search};
use seedbed::prelude::*;
use seedbed::run::{CheckReport, Runner, SimulateReport};
use seedbed::scenario::AnyScenario;
use seedbed::simulate::SimulateOptions;
use seedbed::testing::{self, Report};
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::trace::{TraceFile, VERSION};
use seedbed::world::verify::Violation;

use crate::toys::{Toy, idle, toys};

fn checked(scenario: &AnyScenario) -> CheckReport {
    scenario.check(&scenario.small, CheckOptions::default()).expect("it can be checked")
}

/// What our engine finds, and stateright with it: the same verdict and the same worlds.
#[track_caller]
fn checked_twice(scenario: impl Into<AnyScenario>) -> CheckReport {
    let scenario = scenario.into();
    let ours = scenario.check(&scenario.small, CheckOptions::full()).expect("it can be checked");
    let reduced = checked(&scenario);
    assert_eq!((&reduced.verdict, &reduced.trace), (&ours.verdict, &ours.trace));
    let options = CheckOptions { search: Search::StaterightBfs, ..CheckOptions::default() };
    let theirs = scenario.check(&scenario.small, options).expect("it can be checked");
    assert_eq!(ours.verdict, theirs.verdict, "{ours}\n{theirs}");
    if theirs.exhausted {
        assert_eq!((ours.states, ours.transitions), (theirs.states, theirs.transitions));
    }
    ours
}

/// Simulates the world that the checker exhausts.
fn simulated(scenario: &AnyScenario, seeds: std::ops::Range<u64>) -> SimulateReport {
    let options = SimulateOptions {
        seeds,
        jobs: 1,
        until_failure: false,
        refine: u64::MAX,
        check_determinism: false,
        progress: false,
    };
    scenario.simulate(&scenario.small, Runner::Fast, &options).expect("it can be simulated")
}

fn file(
    scenario: &AnyScenario,
    violation: &Violation,
    (params, trace): (&seedbed::world::Params, &[String]),
) -> TraceFile {
    TraceFile {
        version: VERSION,
        scenario: scenario.name.clone(),
        from: "a test".to_owned(),
        violation: Some(violation.clone()),
        kept_by: None,
        params: params.clone(),
        hosted: None,
        trace: trace.to_vec(),
        cycle: None,
    }
}

/// The violation that `check`, `simulate`, `replay`, `shrink` and a test report in the same words,
/// and the steps that `check` shows.
#[track_caller]
fn violation(scenario: impl Into<AnyScenario>) -> (String, Vec<String>) {
    let scenario = scenario.into();
    let report = checked(&scenario);
    let found = report.verdict.violation().unwrap_or_else(|| panic!("{report}"));
    let seeds = simulated(&scenario, 0..3);
    assert!(seeds.unrefined.is_empty(), "{seeds}");
    let failed = seeds.violations.first().unwrap_or_else(|| panic!("{seeds}"));
    assert_eq!(failed.violation, *found, "simulated");
    for run in [(&report.params, &report.trace[..]), (&failed.params, &failed.log.trace())] {
        let file = file(&scenario, found, run);
        let replayed = scenario.replay(&file).expect("it can be replayed");
        assert_eq!(replayed.violation.as_ref(), Some(found), "replayed: {:?}", replayed.trace);
        let options = ShrinkOptions { steps_max: 10_000, ..ShrinkOptions::default() };
        let shrunk = scenario.shrink(&file, options).expect("it can be shrunk");
        assert_eq!(shrunk.best().violation.as_ref(), Some(found), "shrunk");
        assert!(shrunk.best().trace.len() <= report.trace.len(), "{:?}", shrunk.best().trace);
    }
    (found.to_string(), report.trace)
}

/// A livelock that is expected is one for the checker and for seeds.
#[test]
fn calls_that_never_return_have_one_name() {
    let retries = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if !matches!(input, Input::Recv(..)) {
            ctx.arm(0, 1);
        }
    };
    let params = seedbed::world::Params { nodes: 1, clients: 1, calls: 1, ..Default::default() };
    let scenario = toys(params, idle, retries).named("toy/livelock").calls_return();
    let scenario: AnyScenario = scenario.violates("every call returns").into();
    assert_eq!(checked(&scenario).verdict.violation().unwrap().property, "every call returns");
    let failed = &simulated(&scenario, 0..1).violations[0].violation;
    assert_eq!(failed.to_string(), "every call returns: p0#0 is open at n0");
    testing::test([scenario]);
}

/// What a report says, without the files that it names.
fn words(report: &Report) -> String {
    let text = report.to_string();
    let (words, _) = text.split_once("\n  trace: ").unwrap_or((&text, ""));
    words.to_owned()
}
