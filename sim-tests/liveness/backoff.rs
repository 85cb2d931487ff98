//! Livelocks whose waits grow.

use seedbed::prelude::*;
use seedbed::scenario::Clocks;

use super::{assert_says, checked_up_to};

#[derive(Clone, Copy, Debug)]
enum Backoff {
    Linear,
    /// The node also has a heartbeat.
    Exponential,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Timer {
    Retry,
    Heartbeat,
}

/// Only its first attempt can succeed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Client {
    failures: u32,
    is_done: bool,
}

impl Protocol for Client {
    types!(Config = Backoff, Timer = Timer);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm(Timer::Retry, 1);
        if let Backoff::Exponential = ctx.config {
            ctx.arm(Timer::Heartbeat, 1);
        }
        Client::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Fired(Timer::Heartbeat) = input {
            return ctx.arm(Timer::Heartbeat, 1);
        } else if self.failures == 0 && ctx.choose(2) == 0 {
            return self.is_done = true;
        }
        self.failures += 1;
        match ctx.config {
            Backoff::Linear => ctx.arm(Timer::Retry, self.failures),
            Backoff::Exponential => ctx.arm(Timer::Retry, 1 << self.failures),
        }
    }
}

fn client(backoff: Backoff) -> Scenario<Client> {
    let client = Scenario::<Client>::with_config(backoff).nodes(1).clocks(Clocks::Perfect);
    client.eventually("done", |system| system.nodes().all(|it| it.is_done))
}

const SUSPICION: [&str; 3] = ["is incomplete", "may be violated", "n0.failures from"];

#[test]
fn a_growing_backoff_is_no_pass_although_other_runs_reach_the_goal() {
    assert_says(&client(Backoff::Linear).simulate(0..6), &SUSPICION);
    assert_says(&checked_up_to(&client(Backoff::Linear), 100), &SUSPICION);
}

#[test]
#[ignore = "slow"]
fn the_rounds_end_although_each_has_twice_as_many_heartbeats() {
    assert_says(&client(Backoff::Exponential).simulate(0..4), &SUSPICION);
}
