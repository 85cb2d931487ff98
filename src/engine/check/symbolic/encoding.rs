//! A world as a *key* and a vector.
//!
//! The vector has the nodes and the messages in flight. The key has the *common* parts, which any
//! step may read, and the history.
//!
//! If no history is recorded, and each client calls only one node, that node is the client's
//! *home*, and its variable has the client's record. Most calls then leave the key as it is.

use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::check::state::ids::{CommonId, HistoryId, ValueId};
use crate::check::state::interner::Table;
use crate::protocol::{NodeId, ProcessId};
use crate::world::{Client, Component, InFlightMessage, Interval, Part, Record, World};

use super::links::Links;
use super::variables::{Variable, Variables};

/// The values of the parts that are no nodes. The calls have no history here.
pub type Common = [ValueId; Part::FIXED];

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Key {
    pub common: CommonId,
    pub history: HistoryId,
}

/// The value of a node's variable.
#[derive(PartialEq, Eq, Hash)]
pub struct NodeValue {
    pub place: Component,
    /// The clients whose home it is: the index, the record and the patience of each.
    clients: Vec<(usize, Client, Option<Interval>)>,
}

impl NodeValue {
    /// This value with only what a property can read.
    pub fn without_pending(&self) -> NodeValue {
        let clients = self.clients.iter().map(|(index, client, _)| (*index, *client, None));
        NodeValue { place: self.place.without_pending(), clients: clients.collect() }
    }

    /// Gives this value to a node of a world.
    pub fn load(&self, world: &mut World, node: NodeId) {
        world.set_component(Part::Node(node), &self.place);
        for (index, client, patience) in &self.clients {
            world.system.clients[*index] = *client;
            world.waiting.patience[*index] = *patience;
        }
    }
}

pub struct Encoding {
    pub variables: Variables,
    /// The home of each client, if clients have homes.
    pub homes: Option<Vec<NodeId>>,
    pub nodes: Vec<Table<NodeValue, ValueId>>,
    pub links: Links,
    pub parts: [Table<Component, ValueId>; Part::FIXED],
    pub commons: Table<Common, CommonId>,
    pub histories: Table<Arc<Record>, HistoryId>,
    /// A world without messages. Its nodes are placeholders for those that a step does not read.
    template: World,
}

/// The node that a client calls now or next.
pub fn callee(client: &Client) -> Option<NodeId> {
    client.open.map(|(_, node)| node).or(client.next.map(|(node, _)| node))
}

impl Encoding {
    /// For the worlds that follow `first`.
    pub fn new(first: &World, has_homes: bool) -> Encoding {
        let instance = &first.system.instance;
        let homes = first.system.clients.iter().map(|client| callee(client).unwrap_or(NodeId(0)));
        let mut template = first.clone();
        template.waiting.flights.clear();
        template.waiting.marks.clear();
        template.waiting.replaced.clear();
        if has_homes {
            // These records have made no call, so any reply to a client of another node is noticed.
            for (index, client) in template.system.clients.iter_mut().enumerate() {
                *client = Client::new(ProcessId(index as u16));
            }
            template.waiting.patience.fill(None);
        }
        Encoding {
            variables: Variables::new(instance.nodes()),
            homes: has_homes.then(|| homes.collect()),
            nodes: NodeId::all(instance.nodes()).map(|_| Table::default()).collect(),
            links: Links::new(instance),
            parts: Default::default(),
            commons: Table::default(),
            histories: Table::default(),
            template,
        }
    }

    /// Whether a part belongs to the key.
    pub fn is_common(&self, part: Part) -> bool {
        part != Part::Calls || self.homes.is_none()
    }

    /// Whether each client of a world calls only its home, if clients have homes.
    pub fn keeps_homes(&self, world: &World) -> bool {
        let mut clients = world.system.clients.iter().zip(self.homes.iter().flatten());
        clients.all(|(client, home)| callee(client).is_none_or(|node| node == *home))
    }

    /// The id of a part of a world's key.
    pub fn part_of(&mut self, world: &World, part: Part) -> ValueId {
        let source = if self.is_common(part) { world } else { &self.template };
        self.parts[part.index()].intern(source.component(part).without_history())
    }

    pub fn common_of(&mut self, world: &World) -> CommonId {
        let common = std::array::from_fn(|index| self.part_of(world, Part::at(index)));
        self.commons.intern(common)
    }

    pub fn value_of(&mut self, world: &World, node: NodeId) -> ValueId {
        let mut clients = Vec::new();
        for (index, home) in self.homes.iter().flatten().enumerate() {
            if *home == node {
                clients.push((index, world.system.clients[index], world.waiting.patience[index]));
            }
        }
        let place = world.component(Part::Node(node));
        self.nodes[node.index()].intern(NodeValue { place, clients })
    }

    pub fn vector_of(&mut self, world: &World) -> Vec<ValueId> {
        let levels = 0..self.variables.count();
        let value = |level| match self.variables.at(level) {
            Variable::Node(node) => self.value_of(world, node),
            Variable::Links => {
                let is_here =
                    |it: &&InFlightMessage| self.variables.of_link(it.from, it.to) == level;
                let flights = world.waiting.flights.iter().filter(is_here).copied().collect();
                self.links.intern(flights)
            }
        };
        levels.map(value).collect()
    }

    /// A world with some common parts, an empty history and no messages.
    pub fn partial_world(&self, common: CommonId) -> World {
        let mut world = self.template.clone();
        for (index, value) in self.commons.value(common).iter().enumerate() {
            world.set_component(Part::at(index), self.parts[index].value(*value));
        }
        world
    }

    /// A world with all that a key has, and no messages.
    pub fn world_of_key(&self, key: Key) -> World {
        let mut world = self.partial_world(key.common);
        world.system.history = Arc::clone(self.histories.value(key.history));
        world
    }

    pub fn load(&self, world: &mut World, node: NodeId, value: ValueId) {
        self.nodes[node.index()].value(value).load(world, node);
    }

    pub fn world_of(&self, key: Key, vector: &[ValueId]) -> World {
        let mut world = self.world_of_key(key);
        for (level, value) in (0..).zip(vector) {
            match self.variables.at(level) {
                Variable::Node(node) => self.load(&mut world, node, *value),
                Variable::Links => world.waiting.flights.extend(&**self.links.values.value(*value)),
            }
        }
        world.waiting.flights.compact_sort_by_key(|flight| (flight.from, flight.to));
        world
    }
}
