//! A call that hangs violates *every call returns*, whichever engine finds it.

use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, CALLS_RETURN};
use seedbed::trace::TraceFile;
use seedbed::world::verify::Violation;

use super::{checked, simulated};
use crate::toys::{Toy, idle, ignore, quiet, toys};

fn never_answers() -> Scenario<Toy> {
    toys(Params { clients: 1, ..quiet(1) }, idle, ignore).named("toy/never-answers")
}

#[test]
fn a_hanging_call_has_one_name_in_every_engine() {
    for scenario in [never_answers(), never_answers().calls_return().violates(CALLS_RETURN)] {
        let scenario = AnyScenario::from(scenario);
        let searched = checked(&scenario).file().expect("the call hangs");
        let simulated = simulated(&scenario, 0..1).violations[0].file(&scenario.name);
        for file in [searched, simulated] {
            let replayed = scenario.replay(&file).expect("it can be replayed").violation;
            let shrunk = scenario.shrink(&file, Default::default()).expect("it can be shrunk");
            for violation in [&file.violation, &replayed, &shrunk.best().violation] {
                assert_eq!(violation.as_ref().expect("it is violated").property, CALLS_RETURN);
            }
        }
    }
}

#[test]
fn traces_and_tests_may_still_say_no_deadlock() {
    never_answers().check().assert_violated("no deadlock");
    let beats = |_: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| ctx.arm(0, 1);
    let scenario = AnyScenario::from(toys(Params { clients: 1, ..quiet(1) }, idle, beats));
    let file = checked(&scenario).file().expect("the call hangs");
    let now = file.violation.clone().expect("it is violated");
    let saved = TraceFile { violation: Some(Violation::new("no deadlock", &now.reason)), ..file };
    assert_eq!(scenario.replay(&saved).expect("it can be replayed").violation, Some(now));
}
