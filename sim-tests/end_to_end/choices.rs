//! A random choice is owed, but none of its values: in worlds, and in stateright's actors.

use std::borrow::Cow;

use stateright::Expectation;
use stateright::actor::{Actor, ActorModel, Id, Network, Out};

use seedbed::check::CheckOptions;
use seedbed::prelude::*;
use seedbed::stateright::actors::Actors;

use super::words;
use crate::toys::{N0, Toy, quiet, toys};

/// Chooses until it gets 1.
#[derive(Clone)]
struct Chooser;

fn choose(out: &mut Out<Chooser>) {
    out.choose_random("coin", vec![0, 1]);
}

impl Actor for Chooser {
    type Msg = ();
    type Timer = ();
    type State = bool;
    type Storage = ();
    type Random = u8;

    fn on_start(&self, _: Id, _: &Option<()>, out: &mut Out<Self>) -> bool {
        choose(out);
        false
    }

    fn on_random(&self, _: Id, won: &mut Cow<bool>, coin: &u8, out: &mut Out<Self>) {
        if *coin == 1 {
            *won.to_mut() = true;
        } else {
            choose(out);
        }
    }
}

#[test]
fn actors_owe_no_value_of_a_random_choice() {
    let model = ActorModel::new((), ())
        .actors([Chooser])
        .init_network(Network::new_unordered_nonduplicating([]))
        .property(Expectation::Eventually, "1", |_, state| *state.actor_states[0]);
    let found = Actors::new(model).check(CheckOptions::default());
    assert_eq!(found.holds("1"), Some(false));
    assert_eq!(found.discoveries["1"].cycle.len(), 1);
}

const ALWAYS_0: &str = "\
toy violates \"1\": 2 states (nodes=1 clients=0 calls=1)
  after step 0 the next is repeated for ever
  the goal is false after step 1:
    n0 is Toy { me: n0, log: [], calls: [] }, and its disk is 0
  the cycle never takes another value of the choice in step 1: `n0's timer 1 fires, choosing 1`; \
to require each value, declare the choice with `.fair_choices(..)`
  the cycle needs the same draws for ever: if step 1 is `n0's timer 1 fires, choosing 1` instead, \
a run may never come back; if the choices are random, the cycle has probability 0: declare them \
with `.random_choices(..)`
      the following steps repeat for ever:
   1  n0's timer 1 fires, choosing 0";

#[test]
fn worlds_owe_no_value_of_a_random_choice() {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, 1);
    let step = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| match ctx.choose(2) {
        0 => ctx.arm(1, 1),
        _ => toy.log.push(1),
    };
    let scenario = toys(quiet(1), boot, step).eventually("1", |system: &System<'_, Toy>| {
        system.state(N0).is_some_and(|toy| !toy.log.is_empty())
    });
    assert_eq!(words(&scenario.check()), ALWAYS_0);
}
