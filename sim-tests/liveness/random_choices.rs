//! With random choices, only a cycle of a probability above 0 violates liveness.

use seedbed::check::CheckOptions;
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Clocks};

use super::election::{Backoff, ELECTED, bounded, election, with_view};
use super::failover::{self, Jitter, SERVED, Silent, failover};
use super::{assert_replays, assert_says, checked_up_to, searched};

const APART: &str = "the nodes have different sides";

fn random<P: Protocol>(election: Scenario<P>) -> Scenario<P> {
    election.random_choices(|input| matches!(input, Fired(_)))
}

fn fair<P: Protocol>(scenario: Scenario<P>) -> Scenario<P> {
    scenario.fair_choices(|input| matches!(input, Fired(_)))
}

/// Two nodes toss a coin in each period, until they see that their sides differ.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Tosser {
    side: u32,
    is_done: bool,
}

/// A node never looks at the other's side.
#[derive(Debug, PartialEq)]
struct Blind;

impl Protocol for Tosser {
    types!(Msg = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 2);
        Tosser::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(()) => {
                self.side = ctx.choose(2);
                ctx.broadcast(ctx.others(), self.side);
                ctx.arm((), 2);
            }
            Recv(_, side) if side != self.side && !ctx.has(Blind) => {
                self.is_done = true;
                ctx.disarm(());
            }
            _ => {}
        }
    }
}

fn tossers() -> Scenario<Tosser> {
    Scenario::<Tosser>::new().nodes(2).clients(0).clocks(Clocks::Perfect).delay(1..=1)
}

fn are_done(system: &System<'_, Tosser>) -> bool {
    system.nodes().all(|node| node.is_done)
}

const SAME_DRAWS: [&str; 3] =
    ["needs the same draws for ever", "choosing", "`.random_choices(..)`"];

#[test]
fn a_cycle_that_needs_the_same_draws_is_no_violation() {
    let connected = tossers().schedule(|it| it.connections(true)).fifo();
    for scenario in [
        tossers().eventually(APART, are_done),
        tossers().eventually_always(APART, are_done),
        connected.eventually(APART, are_done),
    ] {
        random(scenario.clone()).check().assert_holds();
        random(scenario.clone()).simulate(0..10).assert_holds();
        let report = fair(scenario.clone()).check();
        assert_says(&report, &SAME_DRAWS);
        let replayed = AnyScenario::from(random(scenario)).replay(&report.trace.expect("it fails"));
        assert_eq!(replayed.expect("it is a run").violation, None);
    }
}

#[test]
fn a_cycle_that_no_draw_leaves_is_a_violation() {
    let blind = tossers().with_bug(Blind).eventually(APART, are_done);
    assert_replays(&random(blind.clone()), APART);
    assert_says(&random(blind.clone()).check(), &["whatever is drawn"]);
    random(blind.clone()).simulate(0..2).assert_violated(APART);
    assert!(!fair(blind).check().to_string().contains("same draws"));
}

#[test]
fn a_scheduler_may_react_to_a_draw() {
    // With a choice of delays, it delivers a side only while the receiver has the same.
    let slow = random(tossers().delay(0..=2).eventually(APART, are_done));
    let sides_differ = |it: &System<'_, Tosser>| it.nodes().map(|it| it.side).sum::<u32>() == 1;
    random(tossers().delay(0..=2).eventually("differ", sides_differ)).check().assert_holds();
    assert_replays(&slow, APART);
}

#[test]
fn an_election_with_a_random_backoff_holds_within_a_bound() {
    let correct = random(election(Backoff::Random));
    for scenario in [bounded(correct.clone()), with_view(bounded(fair(correct)))] {
        assert_says(&scenario.check(), &["holds", "\"terms up to 3\" cuts off"]);
        scenario.simulate(0..20).assert_holds();
    }
}

#[test]
fn its_twins_whose_draws_change_nothing_are_violated() {
    for backoff in [Backoff::Fixed, Backoff::Ignored] {
        let twin = bounded(random(election(backoff)));
        assert_says(&searched(&twin, CheckOptions::default()), &["incomplete", "may be violated"]);
        assert_replays(&with_view(twin), ELECTED);
    }
}

#[test]
fn a_view_proves_no_pass() {
    let unbounded = with_view(random(election(Backoff::Random)));
    let report = checked_up_to(&unbounded, 500);
    assert_says(&report, &["is incomplete", "the search stopped at"]);
    assert!(!report.to_string().contains("may be violated"));
}

#[test]
fn without_the_declaration_a_cycle_of_views_or_shapes_names_its_draws() {
    let undeclared = fair(election(Backoff::Random));
    let violated = with_view(undeclared.clone()).check();
    violated.assert_violated(ELECTED);
    assert_says(&violated, &SAME_DRAWS);
    assert_says(&searched(&bounded(undeclared), CheckOptions::default()), &SAME_DRAWS);
}

#[test]
fn a_random_wait_hides_no_livelock() {
    let broken = random(failover().with_bug(Jitter).with_bug(Silent));
    let broken = broken.bound("no round", |it| it.nodes().all(|node| node.round == 0));
    assert_says(&searched(&broken, CheckOptions::default()), &["incomplete", "n1.round from"]);
    assert_replays(&failover::with_view(broken), SERVED);
}

#[test]
fn rounds_that_stay_in_step_leave_a_condition_at_quiescence_undecided() {
    let scenario = tossers().in_the_end(APART, are_done);
    assert_replays(&scenario, APART);
    let report = searched(&random(scenario.clone()), CheckOptions::default());
    assert_says(&report, &["incomplete", "state the property with `eventually_always`"]);
    assert_replays(&random(scenario.with_bug(Blind)), APART);
}

#[test]
fn the_declaration_is_refused_where_the_world_makes_choices_too() {
    let scenario = random(tossers().stopwatches().eventually(APART, are_done));
    assert_says(&scenario.check(), &["is incomplete", "the reading of a stopwatch"]);
}
