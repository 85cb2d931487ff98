//! The interner: stores each distinct value once, and gives it a small number as its id. It has the
//! values of a world's components, which the code calls *parts*, and the messages in flight. Ids
//! are given in the order of discovery, which differs from run to run with several threads, so they
//! never appear in an output.

use std::hash::Hash;
use std::ops::Range;
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::check::Stop;
use crate::process::growth::Announcing;
use crate::protocol::NodeId;
use crate::world::{
    Component, DigestMap, InFlightMessage, Instance, Part, Timer, Transition, TransitionKind,
    Words, World,
};

use super::growth::{self, Growth};
use super::ids::{Id, MsgId, StepNumber, ValueId, id_at};
use super::vector::{IDS_MAX, Order};

/// The values of one type, with their ids.
pub struct Table<T, I = u32> {
    ids: DigestMap<Arc<T>, I>,
    values: Vec<Arc<T>>,
    /// The values that were counted last, and those that were counted before them.
    latest: Range<usize>,
    previous: Range<usize>,
}

impl<T, I> Default for Table<T, I> {
    fn default() -> Self {
        Table { ids: Announcing::default(), values: Vec::new(), latest: 0..0, previous: 0..0 }
    }
}

impl<T: Eq + Hash, I: Id> Table<T, I> {
    /// The id of a value. A new value gets a new id.
    pub fn intern(&mut self, value: T) -> I {
        if let Some(id) = self.ids.get(&value) {
            return *id;
        }
        assert!(self.values.len() < IDS_MAX, "there are fewer values than numbers");
        let id = id_at(self.values.len());
        let value = Arc::new(value);
        self.values.push(Arc::clone(&value));
        self.ids.insert(value, id);
        id
    }

    /// The id of a value, if it has one.
    pub fn get(&self, value: &T) -> Option<I> {
        self.ids.get(value).copied()
    }

    /// Counts all values that have an id by now.
    pub fn commit_counts(&mut self) {
        if self.values.len() > self.latest.end {
            let latest = self.latest.end..self.values.len();
            self.previous = std::mem::replace(&mut self.latest, latest);
        }
    }

    /// How many values there are, and how they grow. Of the values that were counted last and
    /// before them, the greatest text represents all: the first would depend on the threads.
    pub fn growth(&self, words: impl Fn(&T) -> String) -> Growth {
        let greatest = |range: &Range<usize>| {
            self.values[range.clone()].iter().map(|value| words(value)).max().unwrap_or_default()
        };
        let Table { previous, latest, .. } = self;
        Growth { count: latest.end, before: greatest(previous), last: greatest(latest) }
    }

    /// The value with an id.
    #[inline]
    pub fn value(&self, id: I) -> &Arc<T> {
        &self.values[id.word() as usize]
    }

    /// All values, in the order of their ids.
    pub fn values(&self) -> &[Arc<T>] {
        &self.values
    }
}

/// What fairness needs to know of a step.
#[derive(PartialEq, Eq, Hash)]
pub struct FairStep {
    pub event: TransitionKind,
    /// The timers that the step arms anew or disarms.
    pub replaced: Vec<(NodeId, Timer)>,
    /// The step's choices if they are the outcome of a fair choice, or else none.
    pub outcome: Vec<u32>,
}

/// The tables of all types.
pub struct Interner {
    instance: Arc<Instance>,
    /// Whether fairness has to tell steps apart.
    numbers_steps: bool,
    order: Order,
    /// The value of each part.
    pub parts: Vec<Table<Component, ValueId>>,
    /// The messages in flight.
    pub flights: Table<InFlightMessage, MsgId>,
    /// The steps without a fault, for liveness properties.
    pub steps: Table<FairStep>,
    /// Why the scenario's symmetry is refuted, if it is.
    pub refuted: Option<Stop>,
}

impl Interner {
    /// An empty interner.
    pub fn new(instance: &Arc<Instance>, order: Order, numbers_steps: bool) -> Self {
        Interner {
            numbers_steps,
            instance: Arc::clone(instance),
            order,
            parts: Part::all(instance.nodes()).map(|_| Table::default()).collect(),
            flights: Table::default(),
            steps: Table::default(),
            refuted: None,
        }
    }

    /// Interns the values of a world's parts, and returns their ids.
    pub fn intern_parts(&mut self, world: &World) -> Vec<ValueId> {
        Part::all(self.instance.nodes()).map(|part| self.intern_part(world, part)).collect()
    }

    /// Interns the value of a part, and returns its id.
    pub fn intern_part(&mut self, world: &World, part: Part) -> ValueId {
        self.parts[part.index()].intern(world.component(part))
    }

    /// The ids of the messages in flight, in the order of an inbox.
    pub fn intern_flights(&mut self, world: &World) -> Vec<MsgId> {
        let flights = world.waiting.flights.iter();
        let mut ids: Vec<MsgId> = flights.map(|flight| self.flights.intern(*flight)).collect();
        if self.order == Order::ById {
            ids.sort_unstable();
        }
        ids
    }

    /// The number of a step from one world to the next: 0 for a fault, and 1 for any other step if
    /// there are no liveness properties.
    pub fn step_of(&mut self, world: &World, action: &Transition, next: &World) -> StepNumber {
        if action.is_fault() {
            return StepNumber::FAULT;
        } else if !self.numbers_steps {
            return StepNumber::NO_FAULT;
        }
        let (replaced, outcome) =
            (next.waiting.replaced.clone(), world.fair_outcome(action).to_vec());
        StepNumber::at(self.steps.intern(FairStep { event: action.kind, replaced, outcome }))
    }

    /// The number of a step that runs no handler with an effect.
    pub fn number_of(&mut self, event: TransitionKind) -> StepNumber {
        if !self.numbers_steps {
            return StepNumber::NO_FAULT;
        }
        let (replaced, outcome) = Default::default();
        StepNumber::at(self.steps.intern(FairStep { event, replaced, outcome }))
    }

    /// Counts all values that have an id by now.
    pub fn commit_counts(&mut self) {
        self.parts.iter_mut().for_each(Table::commit_counts);
    }

    /// The node with the most states.
    pub fn most_varied(&self) -> (String, Growth) {
        let words = |content: &Component| {
            let state = content.node().and_then(|node| node.state);
            state.map_or("down".to_owned(), |state| self.instance.machine.words(state))
        };
        let growth = |node: NodeId| self.parts[Part::Node(node).index()].growth(words);
        let nodes = NodeId::all(self.instance.nodes()).map(|node| (node.to_string(), growth(node)));
        growth::greatest(nodes)
    }

    /// The world with these parts and these messages in flight.
    pub fn world_of(&self, parts: &[ValueId], flights: &[MsgId]) -> World {
        let tables = self.parts.iter().zip(parts);
        let values = tables.map(|(table, id)| &**table.value(*id));
        let flights = flights.iter().map(|id| **self.flights.value(*id));
        let mut flights: Vec<InFlightMessage> = flights.collect();
        flights.compact_sort_by(|one, other| self.instance.order_of_flights(one, other));
        World::from_components(&self.instance, values, flights)
    }
}
