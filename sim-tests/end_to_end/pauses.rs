//! A lease that ends during a pause. When its owner resumes, a call may come before the timer that
//! ends the lease.

use seedbed::prelude::*;
use seedbed::run::Runner;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::SimulateOptions;
use seedbed::world::Clocks;

use super::checked_twice;
use crate::toys::{Step, Toy, quiet, toys};

/// For how long the lease lasts.
const LEASE: u32 = 6;

/// Uses the lease in each call until its timer has fired.
fn relies_on_timer(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, _) => {
            if toy.log.is_empty() && ctx.now() > LEASE {
                toy.log.push(ctx.now());
            }
            ctx.reply(call, 0);
        }
        Input::Fired(_) => toy.log.push(0),
        _ => {}
    }
}

/// Looks at its clock, too.
fn looks_at_clock(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, _) if ctx.now() > LEASE => ctx.reply(call, 0),
        input => relies_on_timer(toy, input, ctx),
    }
}

fn lease(step: Step) -> AnyScenario {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, LEASE);
    let mut params = Params { clocks: Clocks::Perfect, clients: 1, calls: 4, ..quiet(1) };
    (params.faults.pauses, params.pause, params.horizon) = (1, 8, 20);
    let scenario = toys(params, boot, step).named("toy/lease");
    let lasts = "no call uses a lease that is over";
    scenario.each_node(lasts, |toy| toy.log.first().is_none_or(|first| *first == 0)).into()
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_call_may_come_before_an_overdue_timer() {
    assert!(checked_twice(lease(relies_on_timer)).verdict.violation().is_some());
    assert_eq!(checked_twice(lease(looks_at_clock)).verdict, seedbed::check::Verdict::Holds);
    for (runner, seeds, least) in [(Runner::Fast, 1_000, 8), (Runner::Madsim, 200, 4)] {
        let options = SimulateOptions {
            seeds: 0..seeds,
            jobs: 1,
            until_failure: false,
            refine: u64::MAX,
            check_determinism: false,
            progress: false,
        };
        let simulate = |step: Step| {
            let scenario = lease(step);
            let found = scenario.simulate(&scenario.small, runner, &options);
            let found = found.expect("it can be simulated");
            assert!(found.unrefined.is_empty(), "{found}");
            found.violations.len()
        };
        let found = simulate(relies_on_timer);
        assert!(found >= least, "{found} of {seeds} seeds find it on {runner:?}");
        assert_eq!(simulate(looks_at_clock), 0);
    }
}
