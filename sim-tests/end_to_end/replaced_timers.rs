//! A timer that is armed anew is another timer: a fair run owes nothing to the old one.

use std::borrow::Cow;

use seedbed::check::CheckOptions;
use seedbed::prelude::*;
use seedbed::stateright::actors::Actors;
use seedbed::world::{Clocks, Params};
use stateright::Expectation;
use stateright::actor::{Actor, ActorModel, Id, Out, model_timeout};

use super::words;
use crate::toys::{N0, Toy, quiet, toys};

const BEAT: u8 = 1;
const SUSPECT: u8 = 5;

/// Each timer takes as many units as its name says.
fn starts(_: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    ctx.arm(BEAT, 1);
    ctx.arm(SUSPECT, 5);
}

/// A heartbeat puts off the suspicion.
fn puts_off(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Fired(BEAT) => starts(toy, 0, ctx),
        Input::Fired(_) => toy.log = vec![1],
        _ => {}
    }
}

/// A heartbeat takes the suspicion back, and then it comes again.
fn takes_back(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Fired(BEAT) = input {
        ctx.disarm(SUSPECT);
    }
    puts_off(toy, input, ctx);
}

/// A heartbeat leaves the suspicion alone.
fn leaves(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Fired(BEAT) => ctx.arm(BEAT, 1),
        input => puts_off(toy, input, ctx),
    }
}

fn suspected(clocks: Clocks, step: crate::toys::Step) -> Scenario<Toy> {
    toys(Params { clocks, ..quiet(1) }, starts, step)
        .eventually("suspected", |system| system.state(N0).is_some_and(|toy| !toy.log.is_empty()))
}

const FOR_EVER: &str = "\
toy violates \"suspected\": 3 states (nodes=1 clients=0 calls=1)
  after step 0 the next is repeated for ever
  the goal is false after step 1:
    n0 is Toy { me: n0, log: [], calls: [] }, and its disk is 0
      the following steps repeat for ever:
   1  n0's timer 1 fires";

#[test]
fn a_timer_that_is_armed_anew_for_ever_need_not_fire() {
    for step in [puts_off as crate::toys::Step, takes_back] {
        assert_eq!(words(&suspected(Clocks::Asynchronous, step).check()), FOR_EVER);
        // Perfect clocks allow the same run.
        suspected(Clocks::Perfect, step).check().assert_violated("suspected");
    }
    for clocks in [Clocks::Asynchronous, Clocks::Perfect] {
        suspected(clocks, leaves).check().assert_holds();
    }
}

/// An actor of stateright with a heartbeat. The function is what it does at each heartbeat.
struct Beating(fn(&mut Out<Beating>));

impl Actor for Beating {
    type Msg = ();
    type Timer = u8;
    /// Whether the number of heartbeats is odd, and whether it suspects somebody.
    type State = (bool, bool);
    type Storage = ();
    type Random = ();

    fn on_start(&self, _: Id, _: &Option<()>, out: &mut Out<Self>) -> Self::State {
        sets(out, &[BEAT, SUSPECT]);
        (false, false)
    }

    fn on_timeout(&self, _: Id, state: &mut Cow<Self::State>, timer: &u8, out: &mut Out<Self>) {
        match *timer {
            BEAT => {
                state.to_mut().0 ^= true;
                (self.0)(out);
            }
            _ => state.to_mut().1 = true,
        }
    }
}

fn sets(out: &mut Out<Beating>, timers: &[u8]) {
    timers.iter().for_each(|timer| out.set_timer(*timer, model_timeout()));
}

#[test]
fn actors_of_stateright_owe_no_more_than_nodes() {
    let suspects = |beat: fn(&mut Out<Beating>)| {
        let model = ActorModel::new((), ()).actor(Beating(beat));
        let model = model.property(Expectation::Eventually, "suspected", |_, system| {
            system.actor_states.iter().any(|state| state.1)
        });
        let found = Actors::new(model).check(CheckOptions::default());
        let cycle = found.discoveries.get("suspected").map(|found| found.cycle.len());
        (found.holds("suspected"), cycle)
    };
    assert_eq!(suspects(|out| sets(out, &[BEAT, SUSPECT])), (Some(false), Some(2)), "put off");
    let takes_back = |out: &mut Out<Beating>| {
        out.cancel_timer(SUSPECT);
        sets(out, &[BEAT, SUSPECT]);
    };
    assert_eq!(suspects(takes_back), (Some(false), Some(2)), "taken back");
    assert_eq!(suspects(|out| sets(out, &[BEAT])), (Some(true), None), "left alone");
}
