//! A guided start: the search explores what follows the given steps, and nothing else.

use seedbed::check::{CheckOptions, Verdict};
use seedbed::prelude::*;
use seedbed::run::CheckReport;
use seedbed::scenario::{AnyScenario, named};

use crate::toys::{N0, Toy, quiet, toys};

const FIRST: &str = "n0's timer 1 fires";
const SECOND: &str = "n0's timer 2 fires";

/// A node notes in which order its two timers fire.
fn race() -> Scenario<Toy> {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| (1..=2).for_each(|it| ctx.arm(it, 1));
    toys(quiet(1), boot, |toy, input, _| {
        if let Fired(timer) = input {
            toy.log.push(timer.into());
        }
    })
}

fn has(system: &System<Toy>, log: &[u32]) -> bool {
    system.state(N0).is_some_and(|toy| toy.log == log)
}

fn after(scenario: &Scenario<Toy>, steps: &[&str]) -> CheckReport {
    let scenario = AnyScenario::from(scenario.clone().begins_with(steps.iter().copied()));
    scenario.check(&scenario.small, CheckOptions::default()).expect("the steps are possible")
}

#[test]
fn the_verdict_is_about_the_runs_with_that_beginning() {
    let ordered = race().always("in order", |system| !has(system, &[2, 1]));
    let good = after(&ordered, &[FIRST]);
    assert_eq!((&good.verdict, good.states), (&Verdict::Holds, 2));
    assert_eq!(good.notes, ["the verdict covers only the runs that begin with the 1 given step"]);
    assert_eq!(after(&ordered, &[SECOND]).trace, ["start", SECOND, FIRST]);
}

#[test]
fn the_given_steps_are_judged_too() {
    let passing = race().always("never the second alone", |system| !has(system, &[2]));
    assert_eq!(after(&passing, &[SECOND, FIRST]).trace, ["start", SECOND]);
    let once = race().eventually("the first alone", |system| has(system, &[1]));
    assert_eq!(after(&once, &[FIRST, SECOND]).verdict, Verdict::Holds);
    assert_eq!(after(&once, &[SECOND]).verdict.word(), "violated");
    let owed = race().leads_to("never paid", |system| has(system, &[]), |_| false);
    assert_eq!(after(&owed, &[FIRST]).verdict.word(), "incomplete");
}

#[test]
fn an_impossible_step_is_named() {
    let scenario = AnyScenario::from(race().begins_with([FIRST, FIRST]));
    let refused = scenario.check(&scenario.small, CheckOptions::default()).unwrap_err().to_string();
    assert!(refused.contains("step 2") && refused.contains(FIRST), "{refused}");
}

#[test]
fn the_beginning_of_a_counterexample_leads_to_the_same_one_with_fewer_states() {
    let catalogue = models::scenarios();
    for name in ["lease-lock/unfenced", "stable-leader/no-pre-vote", "abd/no-write-back"] {
        let scenario = named(&catalogue, name).expect("it is listed");
        let from = |steps: &[String]| {
            scenario
                .check_from(&scenario.small, steps, CheckOptions::default())
                .expect("it is a run")
        };
        let whole = from(&[]);
        let guided = from(&whole.trace[..4]);
        assert_eq!((guided.verdict, guided.cycle), (whole.verdict, whole.cycle), "{name}");
        assert_eq!(guided.trace, whole.trace, "{name}");
        assert!(guided.states < whole.states, "{name}");
    }
}
