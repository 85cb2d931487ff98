//! A pass that means nothing is *vacuous*, with the reason, and never *holds*.

use seedbed::check::CheckOptions;
use seedbed::judge::object::Register;
use seedbed::judge::{BUDGET, judge_file};
use seedbed::prelude::*;
use seedbed::run::{Agreement, Runner};
use seedbed::scenario::{AnyScenario, Assumption, Property};
use seedbed::simulate::SimulateOptions;
use seedbed::testing::{Report, TestOptions, Verdict};
use seedbed::world::HistoryForm;

use super::words;
use crate::toys::{Toy, idle, quiet, toys};

fn answers(_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, _) = input {
        ctx.reply(call, 0);
    }
}

fn calling() -> Scenario<Toy> {
    toys(Params { clients: 1, calls: 1, ..quiet(1) }, idle, answers)
}

#[track_caller]
fn is_vacuous(report: &Report, expected: &str) {
    assert_eq!(words(report), expected);
    assert!(!report.is_expected());
}

#[test]
fn a_check_that_asks_for_nothing_is_vacuous() {
    let never = |_: &System<'_, Toy>| false;
    let cases = [
        (
            toys(quiet(1), idle, answers),
            "toy is vacuous: no node and no client does anything: \
             1 state (nodes=1 clients=0 calls=1)",
        ),
        (
            calling()
                .consistent_as("sequential", Register::<u8>::default(), |_, _| None)
                .history(HistoryForm::None),
            "toy is vacuous: \"sequential\" needs a history, but the scenario records none: \
             2 states (nodes=1 clients=1 calls=1)",
        ),
        (
            calling().leads_to("asked and answered", never, never),
            "toy is vacuous: no state triggers \"asked and answered\": \
             2 states (nodes=1 clients=1 calls=1)",
        ),
        (
            calling().property(seedbed::scenario::Property::infinitely_often("beats", "beat")),
            "toy is vacuous: every run terminates, so \"beats\" applies to none: \
             2 states (nodes=1 clients=1 calls=1)",
        ),
        (
            calling().covers(["a retry"]),
            "toy is vacuous: no run covers \"a retry\": 2 states (nodes=1 clients=1 calls=1)",
        ),
    ];
    for (scenario, expected) in cases {
        is_vacuous(&scenario.check(), expected);
        let scenario = AnyScenario::from(scenario);
        let report =
            scenario.check(&scenario.small, CheckOptions::default()).expect("it is checkable");
        assert_eq!((report.verdict.word(), report.agreement.status()), ("vacuous", 3));
    }
}

#[test]
fn seeds_that_show_nothing_are_vacuous() {
    let calm = |params: Params| Params { clients: 1, calls: 1, ..params };
    is_vacuous(
        &calling().covers(["a retry"]).large(calm).simulate(0..3),
        "toy is vacuous: no run covers \"a retry\": seeds 0..3 (nodes=1 clients=1 calls=1)",
    );
    // There is no message to lose.
    let spared = calling().large(move |params| {
        let mut params = calm(params);
        params.faults.losses = 1;
        params
    });
    is_vacuous(
        &spared.simulate(0..3),
        "toy is vacuous: faults happened in 0 runs: seeds 0..3 \
         (nodes=1 clients=1 calls=1 losses=1)",
    );
}

#[test]
#[cfg_attr(not(madsim), ignore = "needs madsim")]
fn a_run_on_madsim_that_tests_no_property_is_vacuous() {
    let never = |_: &System<'_, Toy>| false;
    let on_madsim = |scenario: Scenario<Toy>| {
        TestOptions::new().runner(Runner::Madsim).fixed_seeds([0]).simulate(scenario)
    };
    let why = "no property is tested, because madsim tests no liveness; use `check` for \"never\"";
    for scenario in [
        toys(quiet(1), idle, answers).eventually("never", never),
        calling().eventually("never", never),
        calling().eventually_always("never", never),
        calling().leads_to("never", |_| true, never),
        calling().mark_leads_to("never", "a mark", "another"),
        calling().property(Property::infinitely_often("never", "a mark")),
        calling().property(Property::always_reachable("never", "a mark")),
        calling().crashes(1).eventually("never", never).assumes("never", &[Assumption::NoCrash]),
    ] {
        assert_eq!(on_madsim(scenario.clone()).verdict, Verdict::Vacuous(why.to_owned()));
        // The command line prints this report, and exits with 3 if it is undecided.
        let scenario = AnyScenario::from(scenario);
        let (settings, seeds) = (scenario.large_settings(), SimulateOptions::of(0..2));
        let report = scenario.run_seeds(&settings, Runner::Madsim, &seeds).expect("it runs");
        assert_eq!(report.agreement, Agreement::Undecided);
        assert_eq!(serde_json::json!(report)["vacuous"], why);
    }
    for tested in [calling().always("safe", |_| true), calling().calls_return()] {
        let report = on_madsim(tested.eventually("never", never));
        report.assert_holds();
        assert!(report.to_string().contains("\"never\" is not checked on madsim"), "{report}");
    }
    on_madsim(calling()).assert_holds();
    let blocking = on_madsim(calling().may_block().calls_return());
    assert!(matches!(blocking.verdict, Verdict::Vacuous(_)), "{blocking}");
}

#[test]
fn seeds_that_can_violate_no_property_are_vacuous() {
    let why = "no property is tested, because the runs are finite; use `check` for \"never\"";
    let seeds = |scenario: Scenario<Toy>| TestOptions::new().fixed_seeds([0]).simulate(scenario);
    for kind in [Property::infinitely_often, Property::always_reachable] {
        let scenario = calling().property(kind("never", "a mark"));
        assert_eq!(seeds(scenario.clone()).verdict, Verdict::Vacuous(why.to_owned()));
        let report = seeds(scenario.always("safe", |_| true));
        report.assert_holds();
        assert!(report.to_string().contains("\"never\" is not checked by seeds"), "{report}");
    }
}

#[test]
fn a_mark_that_no_client_needs_is_not_proved_reachable() {
    let scenario = toys(quiet(1), idle, answers).crashes(1);
    let report = scenario.property(Property::always_reachable("never", "a mark")).check();
    assert!(matches!(&report.verdict, Verdict::Vacuous(why) if why.contains("makes a call")));
}

/// A call that is answered at once is open in no state, and has returned all the same.
#[test]
fn calls_that_are_answered_at_once_return() {
    calling().calls_return().check().assert_holds();
    let silent = calling().workload(|_| None::<(NodeId, u8)>).calls_return();
    is_vacuous(
        &silent.property(Property::each_node("it is there", |_| true)).check(),
        "toy is vacuous: no state triggers \"every call returns\": \
         1 state (nodes=1 clients=1 calls=1)",
    );
}

/// Who asks for one seed does not ask whether seeds show enough.
#[test]
fn one_seed_need_not_show_everything() {
    let crashing = || calling().crashes(1).covers(["a retry"]).large(|small| small.calls(1));
    let seeds = (0..20).map(|seed| crashing().simulate(seed..seed + 1));
    seeds.for_each(|report| report.assert_holds());
    let Verdict::Vacuous(_) = crashing().simulate(0..20).verdict else { panic!("they show it") };
}

#[test]
fn a_history_without_an_answer_shows_nothing() {
    let folder = tempfile::tempdir().expect("there is room");
    let file = folder.path().join("open.log");
    let line = "INFO  jepsen.util - 0\t:invoke\t:read\tnil\n";
    std::fs::write(&file, line).expect("there is room");
    let judged =
        judge_file(&file, "register", &["linearizable"], None, BUDGET).expect("it is read");
    assert_eq!(judged.exit_status(), 3);
    let text = judged.to_string();
    assert!(text.contains("Vacuous: no call returned."), "{text}");
}

#[test]
fn a_goal_that_holds_at_the_start_is_vacuous() {
    let has_called = |system: &System<'_, Toy>| system.clients[0].made > 0;
    calling().eventually("it calls", has_called).check().assert_holds();
    let report = calling().eventually("it is idle", move |system| !has_called(system)).check();
    let Verdict::Vacuous(reason) = &report.verdict else { panic!("{report}") };
    assert!(reason.contains("holds at the start") && reason.contains("`in_the_end`"), "{reason}");
}
