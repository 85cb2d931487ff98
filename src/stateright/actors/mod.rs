//! Checks stateright's actor models with seedbed's model checker. Any `ActorModel` works unchanged,
//! with its network, message loss, crashes, timers, storage, random choices, history and
//! properties.
//!
//! ```
//! use std::borrow::Cow;
//!
//! use seedbed::stateright::actors::Actors;
//! use seedbed::check::CheckOptions;
//! use stateright::actor::{Actor, ActorModel, Id, Network, Out};
//! use stateright::{Checker, Expectation, Model, Path};
//!
//! /// Counts the messages that it receives, and answers the first ones.
//! #[derive(Clone)]
//! struct Pinger;
//!
//! impl Actor for Pinger {
//!     type Msg = u8;
//!     type Timer = ();
//!     type State = u8;
//!     type Storage = ();
//!     type Random = ();
//!
//!     fn on_start(&self, me: Id, _: &Option<()>, out: &mut Out<Self>) -> u8 {
//!         if me == Id::from(0) {
//!             out.send(Id::from(1), 0);
//!         }
//!         0
//!     }
//!
//!     fn on_msg(&self, _: Id, heard: &mut Cow<u8>, from: Id, n: u8, out: &mut Out<Self>) {
//!         *heard.to_mut() += 1;
//!         if n < 4 {
//!             out.send(from, n + 1);
//!         }
//!     }
//! }
//!
//! let model = ActorModel::new((), ())
//!     .actors([Pinger, Pinger])
//!     .init_network(Network::new_unordered_nonduplicating([]))
//!     .property(Expectation::Sometimes, "both heard", |_, state| {
//!         state.actor_states.iter().all(|heard| **heard > 0)
//!     })
//!     .property(Expectation::Always, "few heard", |_, state| {
//!         state.actor_states.iter().all(|heard| **heard <= 3)
//!     });
//!
//! // stateright's own search:
//! let done = model.clone().checker().spawn_bfs().join();
//! done.assert_properties();
//!
//! // seedbed's model checker:
//! let actors = Actors::new(model);
//! let found = actors.check(CheckOptions::default());
//! found.assert_properties();
//! assert_eq!(found.states, done.unique_state_count());
//!
//! // A path in stateright's explorer:
//! let start = actors.model().init_states().remove(0);
//! let actions = &found.discoveries["both heard"].actions;
//! let path = Path::from_actions(actors.model(), start, actions).unwrap();
//! assert_eq!(path.encode(actors.model()), "0/0/0");
//!
//! // Simulation with seeds instead of an exhaustive search:
//! assert_eq!(actors.simulate(0..100, 10).seen, ["both heard"].into());
//! ```
//!
//! A state is a short vector of interned ids: one for each actor (its state, timers, pending
//! choices, storage, and whether it is down), one for the history, and one for each message. The
//! result of an event at an actor is computed once and cached, as is the history that the recorders
//! return. States are stored in full, so none is lost to a hash collision. stateright's
//! fingerprints can collide if two actors have timers, or if a type's `Hash` omits something that
//! its `Eq` compares. Such a `Hash` is legal, but stateright then finds fewer states.
//!
//! A sample of the states is also expanded by stateright's own `next_state`. The comparison detects
//! nondeterministic handlers, and would detect any difference between the two engines. stateright
//! also replays every reported path.
//!
//! [`Actors::simulate`] runs random walks of the same model from seeds.
//!
//! The engine can't see what a property reads, so it evaluates each property once per state.
//! [`Actors::reads_history`] declares that a property reads only the history, and that property is
//! then evaluated once per distinct history.
//!
//! # Differences from stateright's checker
//!
//! - Boundaries and all three kinds of property are supported, but symmetry reduction and visitors
//!   are not. Types need the same traits, and the history also needs `PartialEq`.
//! - A counterexample to `eventually` ends in a weakly fair cycle, or in a state where only losses
//!   and crashes are enabled. A timer that is set again and again need not fire.
//! - A search that has stopped early never passes, and the result's `incomplete` has the reason.
//! - Handlers that are not pure are reported, and so are types whose `Eq` and `Hash` disagree, and
//!   values that are not equal to themselves.

mod eventually;
mod interner;
mod local;
mod search;
mod vector;
mod walk;
mod worker;

pub use walk::{Walk, Walked};

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::hash::Hash;
use std::ptr::fn_addr_eq;

use stateright::Expectation;
use stateright::actor::{Actor, ActorModel, ActorModelAction};

use crate::check::CheckOptions;

/// The bounds on an actor that can be checked on several threads. stateright has the same
/// requirements.
pub trait Acting:
    Actor<
        Msg: Ord + Send + Sync,
        Timer: Ord + Send + Sync,
        State: Send + Sync,
        Storage: Send + Sync,
        Random: Send + Sync,
    > + Send
    + Sync
{
}

impl<A> Acting for A where
    A: Actor<
            Msg: Ord + Send + Sync,
            Timer: Ord + Send + Sync,
            State: Send + Sync,
            Storage: Send + Sync,
            Random: Send + Sync,
        > + Send
        + Sync
{
}

/// The bounds on the history type of an `ActorModel`.
#[doc(alias = "history")]
pub trait Past: Clone + Debug + Hash + PartialEq + Send + Sync {}

impl<H: Clone + Debug + Hash + PartialEq + Send + Sync> Past for H {}

/// The type of an action in a system of actors of type `A`.
pub type ActionOf<A> =
    ActorModelAction<<A as Actor>::Msg, <A as Actor>::Timer, <A as Actor>::Random>;

/// A stateright `ActorModel`, prepared for seedbed's model checker and simulator.
#[doc(alias = "actor model")]
pub struct Actors<A: Acting, C, H: Past> {
    model: ActorModel<A, C, H>,
    by_history: BTreeSet<&'static str>,
    /// Whether the model has a boundary.
    bounded: bool,
}

/// A path that decides a property: a counterexample, or an example of a `sometimes` property.
#[doc(alias = "counterexample")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Discovery<T> {
    /// The actions of the path, for stateright's `Path::from_actions`.
    pub actions: Vec<T>,
    /// The cycle of a lasso, if the counterexample to an `eventually` property ends in one.
    pub cycle: Vec<T>,
}

/// The result of [`Actors::check`].
#[derive(Clone, Debug)]
pub struct Found<T> {
    /// The number of distinct states: stateright's `unique_state_count`, without collisions.
    pub states: usize,
    /// The number of transitions, plus one for the initial state: stateright's `state_count`.
    pub transitions: usize,
    /// The depth of the deepest state, where the initial state has depth 1.
    pub depth: usize,
    /// The number of distinct histories.
    pub histories: usize,
    /// The duration of the search, in seconds.
    pub seconds: f64,
    /// The reason why the search stopped early, or `None` if it is complete.
    pub incomplete: Option<String>,
    /// The model's properties.
    pub properties: BTreeMap<&'static str, Expectation>,
    /// A shortest counterexample of each violated property, or a shortest example of a `sometimes`
    /// property.
    pub discoveries: BTreeMap<&'static str, Discovery<T>>,
}

impl<A: Acting, C, H: Past> Actors<A, C, H> {
    /// Wraps a model. All of its properties are assumed to read the whole state.
    pub fn new(model: ActorModel<A, C, H>) -> Self {
        let ActorModel { actors, cfg, init_history, init_network, properties, .. } = model;
        let fresh = ActorModel::new(cfg, init_history);
        // Equal addresses mean equal functions, so this is the default boundary, which contains
        // every state. If the compiler duplicated the default function, the boundary is checked
        // unnecessarily.
        let bounded = !fn_addr_eq(fresh.within_boundary, model.within_boundary);
        let model = ActorModel {
            actors,
            init_network,
            lossy_network: model.lossy_network,
            max_crashes: model.max_crashes,
            properties,
            record_msg_in: model.record_msg_in,
            record_msg_out: model.record_msg_out,
            within_boundary: model.within_boundary,
            ..fresh
        };
        Actors { model, by_history: BTreeSet::new(), bounded }
    }

    /// Declares that a property reads only the history, so that it is evaluated once per distinct
    /// history. The declaration is verified on a sample of the states.
    ///
    /// # Panics
    /// If the model has no such property.
    pub fn reads_history(mut self, property: &'static str) -> Self {
        let is_there = self.model.properties.iter().any(|other| other.name == property);
        assert!(is_there, "the model has no property `{property}`");
        self.by_history.insert(property);
        self
    }

    /// Explores every reachable state of the model, unless a limit stops the search. The field
    /// `search` of `options` is ignored.
    pub fn check(&self, options: CheckOptions) -> Found<ActionOf<A>>
    where
        C: Sync,
    {
        search::check(self, options)
    }

    /// The wrapped model.
    pub fn model(&self) -> &ActorModel<A, C, H> {
        &self.model
    }
}

impl<T: Debug> Found<T> {
    /// Whether a property holds; `None` if the search stopped before that was decided.
    ///
    /// # Panics
    /// If the model has no such property.
    pub fn holds(&self, property: &str) -> Option<bool> {
        let is_found = self.discoveries.contains_key(property);
        let wanted = self.properties[property] == Expectation::Sometimes;
        (is_found || self.incomplete.is_none()).then_some(is_found == wanted)
    }

    /// Asserts that all properties hold.
    ///
    /// # Panics
    /// If a property does not hold, or is undecided.
    pub fn assert_properties(&self) {
        for property in self.properties.keys() {
            let actions = self.discoveries.get(property).map(|found| &found.actions);
            let why = self.incomplete.as_deref().unwrap_or("the search is complete");
            let holds = self.holds(property) == Some(true);
            assert!(holds, "`{property}` is not known to hold ({why}): {actions:#?}");
        }
    }
}
