//! Runs that end short of a goal, in seeds and in the tries of a check.

use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Clocks};

use super::{assert_says, checked_up_to};

const DONE: &str = "done";
const STEPS: u32 = 12;

/// Takes twelve steps, and stops. Each step draws one of as many values as its configuration says.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Worker {
    steps: u32,
    sum: u32,
}

impl Protocol for Worker {
    types!(Config = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 5);
        Worker::default()
    }

    fn step(&mut self, _: Input<Self>, ctx: &mut Context<Self>) {
        self.steps += 1;
        self.sum = (self.sum * 3 + ctx.choose(*ctx.config)) % 7;
        ctx.mark(if self.steps < STEPS { "works" } else { "stops" }, ctx.me.0.into());
        if self.steps < STEPS {
            ctx.arm((), 5);
        }
    }
}

fn workers() -> Scenario<Worker> {
    Scenario::<Worker>::with_config(3).nodes(4)
}

fn has_taken(steps: u32) -> impl Fn(&System<'_, Worker>) -> bool {
    move |system| system.state(NodeId(0)).is_some_and(|node| node.steps == steps)
}

#[test]
fn a_run_that_ends_without_its_goal_is_a_violation() {
    for scenario in [
        workers().eventually(DONE, has_taken(STEPS + 1)),
        workers().leads_to(DONE, has_taken(5), has_taken(3)),
        workers().mark_leads_to(DONE, "stops", "works"),
    ] {
        for report in [scenario.simulate(0..1), checked_up_to(&scenario, 100)] {
            report.assert_violated(DONE);
            let trace = report.trace.expect("it is violated");
            let replayed = AnyScenario::from(scenario.clone()).replay(&trace).expect("it is a run");
            assert_eq!(replayed.violation.expect("it replays").property, DONE);
            assert_eq!(trace.params.nodes, 4, "a smaller world may miss the goal anyway");
        }
    }
}

#[test]
fn a_goal_that_was_true_on_the_way_is_reached() {
    workers().eventually(DONE, has_taken(3)).simulate(0..5).assert_holds();
    workers().leads_to(DONE, has_taken(3), has_taken(5)).simulate(0..5).assert_holds();
    workers().mark_leads_to(DONE, "works", "stops").simulate(0..5).assert_holds();
}

#[test]
fn a_choice_among_very_many_values_is_not_listed() {
    let wide = Scenario::<Worker>::with_config(1 << 30).eventually(DONE, has_taken(STEPS + 1));
    wide.violates(DONE).simulate(0..1).assert_violated(DONE);
}

/// Node 0 sends in every period, and the others never take its value. With `true` as the
/// configuration, it also keeps a log of its periods.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Deaf(Vec<()>);

impl Protocol for Deaf {
    types!(Config = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == NodeId(0) {
            ctx.arm((), 5);
        }
        Deaf(Vec::new())
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Fired(()) = input {
            self.0.extend(ctx.config.then_some(()));
            ctx.broadcast(ctx.others(), ());
            ctx.arm((), 5);
        }
    }
}

fn deaf(logs: bool) -> Scenario<Deaf> {
    Scenario::<Deaf>::with_config(logs).clocks(Clocks::Perfect).delay(1..=2)
}

#[test]
fn a_short_search_that_gives_up_makes_its_last_try() {
    let flooded = deaf(false).partitions(1).eventually_always(DONE, |_| false).check();
    assert_says(&flooded, &["violates \"done\"", "a random walk with seed 0"]);
}

#[test]
fn a_run_that_is_cut_off_before_its_goal_neither_fails_nor_passes() {
    let logging = deaf(true).eventually(DONE, |_| false);
    assert_says(&logging.simulate(0..2), &["is vacuous", "cut off before its goal"]);
    logging.liveness_view(|_| ()).violates(DONE).simulate(0..1).assert_violated(DONE);
}
