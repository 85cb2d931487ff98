//! What the author of a first protocol does: edits its constants and its workload after keeping
//! traces, forgets a declaration, makes its world too large, and runs it on madsim.

mod cache;
mod copies;
mod evidence;
mod lock;
mod torn;

use seedbed::report::regressions::TestEffect;
use seedbed::run::Runner;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::Campaign;
use seedbed::testing::{Suite, TestOptions, Verdict};
use seedbed::trace::Trace;

use cache::{Bug, TIMES, Times, scenario, without_stopwatches};

/// Each bug, with a trace that was kept of it with the constants `TIMES`.
fn kept() -> [(Bug, Trace); 2] {
    [(Bug::Unfenced, "unfenced"), (Bug::TrustsTimer, "stale")].map(|(bug, name)| {
        let path = crate::root().join(format!("sim-tests/first_protocol/{name}.json"));
        (bug, Trace::read(&path).expect("it is a trace"))
    })
}

/// `reproduce` searches no other runs, so the saved steps show the bug.
#[test]
fn a_trace_follows_its_bug_to_other_times() {
    let edits = [
        Times { lease: 7, ..TIMES },
        Times { lease: 5, ..TIMES },
        Times { lease: 3, ..TIMES },
        Times { lease: 6_000, ..TIMES },
        Times { margin: 2, ..TIMES },
        Times { write_back: 2, ..TIMES },
        Times { lease: 60, margin: 10, write_back: 10 },
    ];
    for (bug, trace) in kept() {
        for times in edits {
            let again = AnyScenario::from(scenario(times).with_bug(bug)).reproduce(&trace);
            assert!(again.expect("it is adapted").is_some(), "{bug:?} with {times:?}");
        }
    }
}

/// The fix changes each replay, and these worlds are too large for an exhaustive search.
#[test]
fn the_correct_protocol_passes_its_traces_with_a_warning() {
    for (bug, trace) in kept() {
        for times in [TIMES, Times { lease: 7, ..TIMES }] {
            let effect = TestEffect::of(&scenario(times).into(), &trace);
            assert_eq!(effect, TestEffect::Warns, "{bug:?} with {times:?}");
        }
    }
}

#[test]
fn a_trace_follows_the_operation_of_a_call() {
    for (bug, trace) in kept() {
        let swapped = without_stopwatches(TIMES, 1).stopwatches().with_bug(bug);
        let again = AnyScenario::from(swapped).reproduce(&trace).expect("it is adapted");
        assert_eq!(again.expect("it fails").trace.len(), trace.trace.len(), "{bug:?}");
    }
}

#[test]
fn a_test_searches_beyond_the_end_of_a_trace() {
    let [(bug, mut trace), _] = kept();
    let broken = AnyScenario::from(scenario(TIMES).with_bug(bug));
    // No other times make up for the last call.
    trace.trace.pop();
    assert_eq!(broken.reproduce(&trace).expect("it is a run"), None);
    assert_eq!(TestEffect::of(&broken, &trace), TestEffect::Fails("linearizable".to_owned()));
}

#[test]
fn a_reading_without_stopwatches_is_vacuous() {
    let alone = without_stopwatches(TIMES, 0).clients(1).calls(2);
    for report in [alone.check(), alone.simulate(0..5)] {
        let Verdict::Vacuous(reason) = &report.verdict else { panic!("{report}") };
        assert!(reason.contains("`.stopwatches()`"), "{reason}");
    }
    let seeds = AnyScenario::from(alone.clone()).run_campaign(&Campaign::of_seeds(0..5));
    let seeds = seeds.expect("it can be simulated").to_string();
    assert!(seeds.lines().next().is_some_and(|it| it.contains(", vacuous")), "{seeds}");
    alone.stopwatches().check().assert_holds();
}

#[test]
fn the_remedy_of_an_incomplete_check_proves_a_smaller_world_and_keeps_the_large_one() {
    let options = TestOptions::from(Suite { states_max: 100_000, ..Suite::default() });
    let too_large = scenario(TIMES).calls(2);
    let report = options.check(too_large.clone()).to_string();
    for text in [
        "stopped at 100000 transitions",
        ".calls(1).large(|world| world.calls(20).pauses(10))",
        "TestOptions::from(Suite { states_max: 1000000, ..Suite::default() })",
    ] {
        assert!(report.contains(text), "{report}");
    }
    let lowered = too_large.clone().calls(1).large(|world| world.calls(20).pauses(10));
    assert_eq!(lowered.large_params(), too_large.large_params());
    lowered.check().assert_holds();
}

#[test]
#[cfg_attr(not(madsim), ignore = "needs madsim")]
fn madsim_draws_the_choices_of_the_workload() {
    let (options, correct) =
        (TestOptions::new().runner(Runner::Madsim), scenario(TIMES).deployable());
    options.clone().seeds(0..10).simulate(correct.clone()).assert_holds();
    let broken = correct.with_bug(Bug::TrustsTimer).violates("linearizable");
    options.seeds(0..2_000).simulate(broken).assert_violated("linearizable");
}
