//! What a report says about a cycle, and about the cycles that a pass has not examined.

use seedbed::prelude::*;
use seedbed::scenario::{CALLS_RETURN, Clocks};

use super::assert_says;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Alive;

/// Node 0 sends heartbeats. Once node 1 has taken it for dead, it ignores them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Member {
    suspects: bool,
}

impl Protocol for Member {
    types!(Msg = Alive);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 5);
        Member { suspects: false }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(()) if ctx.me == NodeId(0) => {
                ctx.send(NodeId(1), Alive);
                ctx.arm((), 5);
            }
            Fired(()) => self.suspects = true,
            _ => {}
        }
    }
}

#[test]
fn a_cycle_has_its_ignored_deliveries_and_a_state_without_the_goal() {
    let scenario = Scenario::<Member>::new().nodes(2);
    let report =
        scenario.eventually_always("trust", |it| it.nodes().all(|it| !it.suspects)).check();
    let phrases = ["the goal is false after step", "n1 is Member { suspects: true }", "ignored"];
    assert_says(&report, &phrases);
    let trace = report.trace.expect("it is violated");
    let cycle = &trace.trace[trace.cycle.expect("it is a lasso") + 1..];
    assert_eq!(cycle, ["n0's timer () fires", "n1 gets Alive from n0"]);
}

/// Answers a call after a message to itself. With `true` as the configuration, it may choose to
/// send that message again instead.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Retry(bool);

impl Protocol for Retry {
    types!(Msg = CallId, Config = bool);

    fn boot(_: &mut Context<Self>) -> Self {
        Retry(false)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Recv(_, call) if !*ctx.config || ctx.choose(2) == 1 => ctx.reply(call, ()),
            Call(call, ()) | Recv(_, call) => {
                self.0 = !self.0;
                ctx.send(ctx.me, call);
            }
            _ => {}
        }
    }
}

#[test]
fn a_pass_says_if_only_deadlocks_are_ruled_out() {
    let world = |retries| Scenario::<Retry>::with_config(retries).workload(|it| (it.node(), ()));
    assert_says(&world(true).check(), &["holds", "rules out only deadlocks", "`.calls_return()`"]);
    world(true).calls_return().check().assert_violated(CALLS_RETURN);
    for live in [world(false), world(true).calls_return().fair_choices(|_| true)] {
        live.check().assert_holds();
        assert!(!live.check().to_string().contains("deadlocks"));
    }
}

#[test]
fn a_pass_of_seeds_says_which_livelocks_it_misses() {
    let retrying = Scenario::<Retry>::with_config(true).workload(|it| (it.node(), ()));
    assert_says(&retrying.simulate(0..2), &["holds", "misses a livelock", "`.calls_return()`"]);
}

#[test]
fn a_scenario_without_calls_gets_no_advice_on_them() {
    let members = Scenario::<Member>::new().nodes(2).clocks(Clocks::Perfect).delay(1..=1);
    let suspicious = members.clone().eventually("suspicion", |it| it.nodes().any(|it| it.suspects));
    for report in [suspicious.check(), members.simulate(0..2)] {
        report.assert_holds();
        assert!(!report.to_string().contains("calls_return"), "{report}");
    }
}

/// Two timers with the same period, of which the first also rearms the second.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Watchdog {
    has_expired: bool,
}

impl Protocol for Watchdog {
    types!(Timer = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        (0..2).for_each(|timer| ctx.arm(timer, 3));
        Watchdog { has_expired: false }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(0) => (0..2).for_each(|timer| ctx.arm(timer, 3)),
            _ => self.has_expired = true,
        }
    }
}

#[test]
fn a_fair_round_ends_although_one_timer_rearms_another_that_is_due() {
    let watchdog = Scenario::<Watchdog>::new().nodes(1).clocks(Clocks::Perfect);
    let expires = watchdog.in_the_end("it expires", |it| it.nodes().all(|it| it.has_expired));
    expires.check().assert_holds();
    expires.simulate(0..5).assert_holds();
}
