//! The ends of runs in a search of merged states, and in the walks that cross-check its pass.

use seedbed::check::Verdict;
use seedbed::prelude::*;
use seedbed::world::{Clocks, Restless, World};

use super::toys::{BAD, IS_GOOD, Toys, checked_by, packet, toys, violated};

const FINAL: u32 = 50;

fn has_undecided_walks(scenario: &Toys) -> bool {
    let report = checked_by(scenario, "complete-view");
    assert_eq!(report.verdict, Verdict::Holds, "{report}");
    report.notes.iter().any(|it| it.starts_with("the cross-check on live nodes has no verdict in"))
}

#[test]
fn a_final_call_of_merged_states_is_confirmed_after_the_inputs_that_change_no_view() {
    let scenario = toys(
        |_, ctx| ctx.send(ctx.me, packet(0)),
        |toy, input, ctx| match input {
            Recv(..) => ctx.arm(7, 2),
            Call(_, FINAL) => toy.shown = BAD,
            _ => {}
        },
    );
    let scenario = scenario.final_calls(|_| [FINAL]);
    for scenario in [scenario.clone(), scenario.clocks(Clocks::Perfect).delay(0..=1)] {
        let report = checked_by(&scenario, "complete-view");
        assert_eq!(violated(&report), Some(IS_GOOD), "{report}");
        assert!(report.trace.iter().any(|step| step == "n0's timer 7 fires"), "{report}");
    }
}

#[test]
fn the_walks_leave_out_what_waits_for_quiescence() {
    let heartbeat = toys(
        |_, ctx| ctx.arm(7, 1),
        |_, input, ctx| {
            if let Fired(timer) = input {
                ctx.arm(timer, 1);
            }
        },
    );
    assert!(!has_undecided_walks(&heartbeat.clone().final_calls(|_| [FINAL])));
    assert!(!has_undecided_walks(&heartbeat.in_the_end("any end", |_| true)));
}

#[test]
fn a_pass_says_that_walks_have_no_verdict() {
    // A walk is abandoned after 10,000 messages and timers.
    let floods = toys(|_, ctx| ctx.arm(7, 1), |_, _, ctx| (0..60).for_each(|_| ctx.arm(7, 1)));
    assert!(has_undecided_walks(&floods));
}

/// The rounds alone would allow 32,000 steps, and each step replays all earlier ones.
#[test]
fn an_endless_exchange_is_given_up_after_a_limit_of_steps() {
    let echo = toys(
        |_, ctx| ctx.send(ctx.me, packet(0)),
        |_, input, ctx| {
            if let Recv(from, message) = input {
                ctx.send(from, message);
            }
        },
    );
    let scenario = echo.in_the_end("any end", |_| true).calls(0).nodes(1);
    let initial = World::initial_states(&scenario.instance()).next().expect("it boots").0;
    let attempt = initial.attempts_to_settle(usize::MAX, |_| false).next().expect("there are some");
    assert_eq!(attempt.end.err(), Some(Restless::Undecided));
    assert_eq!(attempt.path.len(), 2_000);
}
