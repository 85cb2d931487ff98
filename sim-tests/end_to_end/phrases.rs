//! The words of a user's panic or mark change no verdict.

use seedbed::check::{CheckOptions, Stop};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::simulate;
use seedbed::trace::TraceFile;
use seedbed::world::Cause;

use crate::toys::{N0, Step, go, idle, listen, start, toy, toys};

fn one_call() -> Params {
    Params::default().nodes(1).clients(1)
}

#[test]
fn a_panic_is_a_violation_whatever_it_says() {
    let steps: [Step; 5] = [
        |_, _, _| panic!("the index is out of range"),
        |_, _, _| panic!("cannot parse `a limit of seedbed is reached: 5`"),
        |_, _, _| panic!("two replicas differ, so the library is not deterministic"),
        |_, _, _| panic!("a handler is not pure"),
        |_, _, _| panic!("it needs more than 5 bytes"),
    ];
    for step in steps {
        let scenario = AnyScenario::from(toys(one_call(), idle, step));
        let report =
            scenario.model_check(&scenario.small_settings(), CheckOptions::default()).unwrap();
        let cause = report.verdict.violation().map(|finding| &finding.cause);
        assert!(matches!(cause, Some(Cause::Panic { place: Some(_), .. })), "{report}");
        assert!(simulate::run(&scenario.instance(&scenario.small), 0).violation.is_some());
    }
}

#[test]
fn a_stop_has_a_cause_beside_its_text() {
    let scenario = AnyScenario::from(toys(Params::default(), idle, listen));
    let options = CheckOptions { states_max: Some(2), ..CheckOptions::default() };
    let report = scenario.model_check(&scenario.small_settings(), options).unwrap();
    assert_eq!(report.verdict.stop(), Some(&Stop::MaxStates(2)), "{report}");
}

#[test]
fn no_mark_is_taken_for_an_exit_or_a_remark() {
    const NAMES: [&str; 4] = ["\0exit", "\0remark", "(exit)", "(remark)"];
    let marks: Step = |_, _, ctx| NAMES.into_iter().for_each(|name| ctx.mark(name, 0));
    let world = go(&start(toys(one_call(), idle, marks)), &["p0#0 calls 0 at n0"]);
    assert!(toy(&world, N0).is_some());
    assert!(world.waiting.marks.iter().map(|(_, mark)| mark.name).eq(NAMES));
}

#[test]
#[ignore = "slow"]
fn shrinking_keeps_one_of_two_panics_at_one_place() {
    let step: Step = |_, input, ctx| {
        let Input::Call(call, op) = input else { return };
        let fatal = match op {
            3 => "log is corrupt",
            0 if ctx.choose(2) == 0 => "not implemented",
            _ => return ctx.reply(call, 0),
        };
        panic!("{fatal}");
    };
    let scenario = AnyScenario::from(toys(one_call().calls(4), idle, step));
    let is_corrupt = |file: &TraceFile| file.violation.as_ref().unwrap().reason.contains("corrupt");
    let mut runs = (0..50).map(|seed| scenario.record(&scenario.small, seed).unwrap());
    let shrunk = scenario.shrink(&runs.find(is_corrupt).unwrap(), Default::default()).unwrap();
    assert!(is_corrupt(shrunk.best()));
}
