//! The interner for local states, messages and histories, and states as vectors of interned
//! numbers.
//!
//! Numbers are given in the order of discovery and never appear in an output. A vector has the
//! actors' local states, then the history, and on duplicating networks the last delivered message:
//! stateright counts it as part of the state, and equal counts need the same. The messages in
//! flight are sorted by number, or by link on ordered networks.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use stateright::actor::{ActorModelState, Envelope, Id, Network};

use crate::check::state::growth::{self, Growth};
use crate::check::state::interner::Table;
use crate::check::state::vector::Order;

use super::local::Local;
use super::vector::StateVector;
use super::{Acting, Past};

/// A value with `PartialEq` only. This wrapper assumes that it also satisfies `Eq`.
#[derive(Clone, Debug)]
pub struct Same<T>(pub T);

impl<T: PartialEq> PartialEq for Same<T> {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl<T: PartialEq> Eq for Same<T> {}

impl<T: Hash> Hash for Same<T> {
    fn hash<S: Hasher>(&self, hasher: &mut S) {
        self.0.hash(hasher);
    }
}

/// The kind of a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Delivers each message once.
    Once,
    /// Delivers each message any number of times: the messages in flight are a set.
    AnyNumber,
    /// Delivers each message once, and those on one link in order.
    InOrder,
}

/// The tables of all types.
pub struct Interner<A: Acting, H: Past> {
    /// The local states of each actor.
    pub locals: Vec<Table<Same<Local<A>>>>,
    /// Messages.
    pub envelopes: Table<Envelope<A::Msg>>,
    /// Histories.
    pub histories: Table<Same<H>>,
    /// Where the `Eq` and `Hash` of the model's types contradict each other, if they do.
    pub disagreement: Option<String>,
    kind: Kind,
}

impl Kind {
    /// The kind of this network.
    pub fn of<M: Eq + Hash>(network: &Network<M>) -> Kind {
        match network {
            Network::UnorderedDuplicating(..) => Kind::AnyNumber,
            Network::UnorderedNonDuplicating(_) => Kind::Once,
            Network::Ordered(_) => Kind::InOrder,
        }
    }

    /// The order of messages in vectors.
    pub fn order(self) -> Order {
        match self {
            Kind::Once | Kind::AnyNumber => Order::ById,
            Kind::InOrder => Order::AsInTheWorld,
        }
    }

    /// The number of parts in a vector besides the actors.
    pub fn more_parts(self) -> usize {
        1 + usize::from(self == Kind::AnyNumber)
    }
}

impl<A: Acting, H: Past> Interner<A, H> {
    /// An empty interner.
    pub fn new(actors: usize, kind: Kind) -> Self {
        Interner {
            locals: std::iter::repeat_with(Table::default).take(actors).collect(),
            envelopes: Table::default(),
            histories: Table::default(),
            disagreement: None,
            kind,
        }
    }

    /// The number of an actor's local state.
    pub fn name_of_local(&mut self, actor: usize, local: Local<A>) -> u32 {
        name(&mut self.locals[actor], Same(local), &mut self.disagreement)
    }

    /// The number of a message.
    pub fn name_of_envelope(&mut self, envelope: Envelope<A::Msg>) -> u32 {
        name(&mut self.envelopes, envelope, &mut self.disagreement)
    }

    /// The number of a history.
    pub fn name_of_history(&mut self, history: H) -> u32 {
        name(&mut self.histories, Same(history), &mut self.disagreement)
    }

    /// A state as a vector.
    pub fn vector_of(&mut self, system: &ActorModelState<A, H>) -> StateVector {
        let actors = 0..self.locals.len();
        let locals = actors.map(|actor| self.name_of_local(actor, Local::of(system, actor)));
        let mut parts: Vec<u32> = locals.collect();
        parts.push(self.name_of_history(system.history.clone()));
        let mut flights = Vec::new();
        match &system.network {
            Network::UnorderedDuplicating(all, last) => {
                let last = last.clone().map(|last| self.name_of_envelope(last) + 1);
                parts.push(last.unwrap_or(0));
                flights.extend(all.iter().map(|one| self.name_of_envelope(one.clone())));
                flights.sort_unstable();
            }
            Network::UnorderedNonDuplicating(all) => {
                for (envelope, copies) in all.iter() {
                    let name = self.name_of_envelope(envelope.clone());
                    flights.extend(std::iter::repeat_n(name, *copies));
                }
                flights.sort_unstable();
            }
            Network::Ordered(links) => {
                for (&(src, dst), msgs) in links {
                    let envelopes = msgs.iter().map(|msg| Envelope { src, dst, msg: msg.clone() });
                    flights.extend(envelopes.map(|envelope| self.name_of_envelope(envelope)));
                }
            }
        }
        StateVector { parts, flights }
    }

    /// The record of a state.
    pub fn record_of(&mut self, system: &ActorModelState<A, H>) -> Vec<u8> {
        let mut record = Vec::new();
        self.vector_of(system).write(self.kind.order(), &mut record);
        record
    }

    /// Counts all values that have a number by now.
    pub fn commit_counts(&mut self) {
        self.locals.iter_mut().for_each(Table::commit_counts);
    }

    /// The actor with the most states.
    pub fn most_varied(&self) -> (String, Growth) {
        let actors = self.locals.iter().enumerate();
        growth::greatest(actors.map(|(actor, table)| {
            (format!("actor {actor}"), table.growth(|state| format!("{:?}", state.0)))
        }))
    }
}

/// The number of most recently interned values with which a new value is compared.
const LATEST: usize = 8;

/// Interns a value, and checks the `Eq` and `Hash` of its type.
fn name<T: Eq + Hash + Debug>(
    table: &mut Table<T>,
    value: T,
    disagreement: &mut Option<String>,
) -> u32 {
    let known = table.values().len();
    let name = table.intern(value);
    if known < table.values().len() {
        let value: &T = &table.values()[name as usize];
        // The new value equals an earlier one, but has a different hash.
        if table.values()[..known].iter().rev().take(LATEST).any(|other| **other == *value) {
            *disagreement = Some(format!("`Eq` and `Hash` disagree: two hashes for {value:?}"));
        }
        if !equal(value, value) {
            *disagreement = Some(format!("a value is not equal to itself: {value:?}"));
        }
    }
    name
}

fn equal<T: PartialEq>(one: &T, other: &T) -> bool {
    one == other
}

/// A thread's copy of all interned values.
pub struct Values<A: Acting, H: Past> {
    /// The local states of each actor.
    pub locals: Vec<Vec<Arc<Same<Local<A>>>>>,
    /// Messages.
    pub envelopes: Vec<Arc<Envelope<A::Msg>>>,
    /// Histories.
    pub histories: Vec<Arc<Same<H>>>,
}

impl<A: Acting, H: Past> Values<A, H> {
    /// An empty copy.
    pub fn new(actors: usize) -> Self {
        let locals = std::iter::repeat_with(Vec::new).take(actors).collect();
        Values { locals, envelopes: Vec::new(), histories: Vec::new() }
    }

    /// Copies all values that are new.
    pub fn copy_new(&mut self, interner: &Interner<A, H>) {
        for (ours, table) in self.locals.iter_mut().zip(&interner.locals) {
            ours.extend_from_slice(&table.values()[ours.len()..]);
        }
        self.envelopes.extend_from_slice(&interner.envelopes.values()[self.envelopes.len()..]);
        self.histories.extend_from_slice(&interner.histories.values()[self.histories.len()..]);
    }

    /// Whether the copy has all values of a vector.
    pub fn know(&self, vector: &StateVector) -> bool {
        let know = |(part, locals): (&u32, &Vec<_>)| (*part as usize) < locals.len();
        let actors = self.locals.len();
        let last = vector.parts.get(actors + 1).copied().unwrap_or(0);
        vector.parts.iter().zip(&self.locals).all(know)
            && (vector.parts[actors] as usize) < self.histories.len()
            && last as usize <= self.envelopes.len()
            && vector.flights.iter().all(|flight| (*flight as usize) < self.envelopes.len())
    }

    /// The state of a vector.
    pub fn state_of(&self, vector: &StateVector, kind: Kind) -> ActorModelState<A, H> {
        let actors = self.locals.len();
        let mut system = ActorModelState {
            actor_states: Vec::with_capacity(actors),
            network: self.network_of(vector, kind),
            timers_set: Vec::with_capacity(actors),
            random_choices: Vec::with_capacity(actors),
            crashed: Vec::with_capacity(actors),
            history: self.histories[vector.parts[actors] as usize].0.clone(),
            actor_storages: Vec::with_capacity(actors),
        };
        for (local, locals) in vector.parts.iter().zip(&self.locals) {
            locals[*local as usize].0.add_to(&mut system);
        }
        system
    }

    fn network_of(&self, vector: &StateVector, kind: Kind) -> Network<A::Msg> {
        let envelope = |name: &u32| Envelope::clone(&self.envelopes[*name as usize]);
        let envelopes = vector.flights.iter().map(envelope);
        match kind {
            Kind::Once => Network::new_unordered_nonduplicating(envelopes),
            Kind::AnyNumber => {
                let last = vector.parts[self.locals.len() + 1].checked_sub(1);
                let last = last.map(|name| envelope(&name));
                Network::new_unordered_duplicating_with_last_msg(envelopes, last)
            }
            Kind::InOrder => {
                let mut links: BTreeMap<(Id, Id), VecDeque<A::Msg>> = BTreeMap::new();
                for Envelope { src, dst, msg } in envelopes {
                    links.entry((src, dst)).or_default().push_back(msg);
                }
                Network::Ordered(links)
            }
        }
    }
}
