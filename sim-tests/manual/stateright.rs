//! The examples of `docs/designs/stateright.md`.

use std::borrow::Cow;

use seedbed::check::CheckOptions;
use seedbed::stateright::actors::Actors;
use stateright::actor::{Actor, ActorModel, Id, Network, Out};
use stateright::{Checker, Expectation, Model, Path};

/// Counts the messages that it receives, and answers the first four of an exchange.
#[derive(Clone)]
struct Pinger;

impl Actor for Pinger {
    type Msg = u8;
    type Timer = ();
    type State = u8;
    type Storage = ();
    type Random = ();

    fn on_start(&self, me: Id, _: &Option<()>, out: &mut Out<Self>) -> u8 {
        if me == Id::from(0) {
            out.send(Id::from(1), 0);
        }
        0
    }

    fn on_msg(&self, _: Id, received: &mut Cow<u8>, from: Id, hops: u8, out: &mut Out<Self>) {
        *received.to_mut() += 1;
        if hops < 4 {
            out.send(from, hops + 1);
        }
    }
}

/// The history is the number of messages that were delivered.
fn model() -> ActorModel<Pinger, (), u8> {
    ActorModel::new((), 0)
        .actors([Pinger, Pinger])
        .init_network(Network::new_unordered_nonduplicating([]))
        .record_msg_in(|_, deliveries, _| Some(deliveries + 1))
        .property(Expectation::Always, "at most 5 deliveries", |_, state| state.history <= 5)
        .property(Expectation::Sometimes, "both received", |_, state| {
            state.actor_states.iter().all(|received| **received > 0)
        })
}

#[test]
fn the_counts_and_paths_are_those_of_stateright() {
    let actors = Actors::new(model()).reads_history("at most 5 deliveries");
    let found = actors.check(CheckOptions { threads: 2, ..CheckOptions::default() });
    found.assert_properties();

    let theirs = model().checker().spawn_bfs().join();
    assert_eq!(found.states, theirs.unique_state_count());
    assert_eq!(found.transitions, theirs.state_count());
    assert_eq!(found.depth, theirs.max_depth());

    let start = actors.model().init_states().remove(0);
    let actions = &found.discoveries["both received"].actions;
    let path = Path::from_actions(actors.model(), start, actions).unwrap();
    let url = format!("http://localhost:3000/#/steps/{}", path.encode(actors.model()));
    assert_eq!(url, "http://localhost:3000/#/steps/0/0/0");
}

#[test]
fn a_failing_walk_is_shrunk_and_saved() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("walk.json");

    let model = model().property(Expectation::Always, "no reply", |_, state| state.history < 2);
    let actors = Actors::new(model);
    let walk = actors.simulate(0..1_000, 200).broken.expect("a walk violates a property");
    let walk = actors.shrink(&walk);
    walk.write(&file).unwrap();
    assert_eq!(actors.read_walk(&file).unwrap(), walk);

    assert_eq!((walk.broken, walk.actions.len()), (Some("no reply"), 2));
}
