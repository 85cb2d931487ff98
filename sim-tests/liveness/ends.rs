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
    assert_says(&logging.simulate(0..2), &["is incomplete", "256 fair rounds", "liveness_view"]);
    logging.liveness_view(|_| ()).violates(DONE).simulate(0..1).assert_violated(DONE);
}

#[test]
fn only_a_goal_that_reads_a_clock_is_skipped() {
    let timed = workers().nodes(1).clocks(Clocks::Perfect).horizon(100);
    let reading = timed.clone().always("early", |it| it.clock(NodeId(0)) < 1 << 30);
    reading.eventually(DONE, has_taken(STEPS + 1)).simulate(0..1).assert_violated(DONE);
    let between_events = timed.eventually(DONE, |it| it.clock(NodeId(0)) == 4);
    between_events.simulate(0..1).assert_holds();
    assert_says(&between_events.horizon(2).simulate(0..1), &["is vacuous"]);
}

/// What a [`Waiter`] does until it is done.
#[derive(Clone, Copy, Debug)]
enum WaitsFor {
    /// Its timer counts down.
    Zero,
    /// It draws from ever more values, until it gets a high one.
    HighValue,
    /// It would draw one of very many values if its second, long timer fired.
    OneStep,
    /// It panics soon after the end of a seed.
    Panic,
}

/// A timer whose text also has a greater number, which never changes.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Countdown(u32);

impl std::fmt::Debug for Countdown {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/50000", self.0)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Waiter {
    attempts: u32,
    is_done: bool,
}

impl Protocol for Waiter {
    types!(Config = WaitsFor, Timer = Countdown);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm(Countdown(50_000), 1);
        if let WaitsFor::OneStep = ctx.config {
            ctx.arm(Countdown(0), 1_000);
        }
        Waiter::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Fired(Countdown(left)) = input else { return };
        self.attempts += 1;
        let (next, is_done) = match ctx.config {
            WaitsFor::Zero => (left - 1, left == 1),
            WaitsFor::HighValue => (left, ctx.choose(1 + self.attempts / 50) >= 8),
            WaitsFor::OneStep => (left, left > 0 || ctx.choose(1 << 30) > 0),
            WaitsFor::Panic if self.attempts == 300 => panic!("it gives up"),
            WaitsFor::Panic => (left, false),
        };
        self.is_done = is_done;
        if is_done { ctx.disarm(Countdown(0)) } else { ctx.arm(Countdown(next), 1) }
    }
}

fn waiter(waits: WaitsFor) -> Scenario<Waiter> {
    let waiter = Scenario::<Waiter>::with_config(waits).nodes(1).liveness_view(|_| ());
    waiter.fair_choices(|_| true).eventually(DONE, |it| it.nodes().all(|node| node.is_done))
}

#[test]
fn a_countdown_or_a_growing_choice_is_no_violation() {
    for waits in [WaitsFor::Zero, WaitsFor::HighValue] {
        assert_says(&checked_up_to(&waiter(waits), 20), &["is incomplete"]);
    }
}

#[test]
fn a_wide_choice_that_no_seed_makes_is_not_listed_either() {
    waiter(WaitsFor::OneStep).simulate(0..3).assert_holds();
}

#[test]
fn a_panic_after_the_end_of_a_seed_leaves_it_undecided() {
    assert_says(
        &waiter(WaitsFor::Panic).simulate(0..1),
        &["is incomplete", "after the end", "it gives up"],
    );
}

#[test]
fn a_condition_is_also_evaluated_at_the_times_between_two_events() {
    let timed = Scenario::<Worker>::with_config(1).nodes(1).clocks(Clocks::Perfect).horizon(80);
    for time in [3, 70] {
        let is_time = move |system: &System<'_, Worker>| system.now == time;
        let reached = timed.clone().eventually(DONE, is_time);
        reached.check().assert_holds();
        reached.simulate(0..3).assert_holds();
    }
    let owed = deaf(false).nodes(1).horizon(10).leads_to(DONE, |it| it.now == 3, |_| false);
    let trace = owed.simulate(0..1).trace.expect("it fails");
    assert!(AnyScenario::from(owed).replay(&trace).expect("it is a run").violation.is_some());
}

#[test]
fn a_panic_of_a_view_is_reported() {
    let view = |_: &System<'_, Waiter>| -> u8 { panic!("no leader") };
    let phrases = ["is incomplete", "in a search for livelocks", "no leader"];
    assert_says(&checked_up_to(&waiter(WaitsFor::Zero).liveness_view(view), 100), &phrases);
    assert_says(&waiter(WaitsFor::OneStep).liveness_view(view).simulate(0..1), &phrases);
}
