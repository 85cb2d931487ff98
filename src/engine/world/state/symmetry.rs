//! Renamings: a world with other names for its nodes and clients, or with other numbers for its
//! values.
//!
//! A scenario declares which renamings leave it unchanged. This claims that the configuration,
//! workload, handlers, properties and monitors neither distinguish nor compare these names. The
//! checker tests the claim on each local step and each judgement before it relies on it, and
//! reports the step that violates it.

use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::world::base::Renaming;
use crate::world::system::{Instance, Machine, Model, Part};

use super::components::Component;
use super::global_state::World;
use super::mapping::Mapping;
use super::pending::InFlightMessage;
use super::topic::Topic;

impl InFlightMessage {
    /// The message in flight after a renaming.
    #[must_use]
    pub fn renamed(&self, machine: &dyn Model, by: &Renaming) -> InFlightMessage {
        Mapping::renaming(machine, by).flight(self)
    }
}

impl World {
    /// This world after a renaming.
    #[must_use]
    pub fn renamed(&self, by: &Renaming) -> World {
        let instance = &self.system.instance;
        self.mapped(&Mapping::renaming(&*instance.machine, by), instance)
    }

    /// This world, whose numbers come from `from`, as a world of `instance`.
    #[must_use]
    pub fn moved(&self, from: &dyn Machine, instance: &Arc<Instance>) -> World {
        self.mapped(&Mapping::moving(from, &*instance.machine), &Instance::entered(instance))
    }

    fn mapped(&self, mapping: &Mapping<'_>, instance: &Arc<Instance>) -> World {
        let parts = || Part::all(instance.nodes());
        let part_of = |part| mapping.by.map_or(part, |by| by.part(part));
        let mut contents: Vec<Component> = parts().map(|part| self.component(part)).collect();
        for part in parts() {
            contents[part_of(part).index()] = self.component(part).mapped(mapping, instance);
        }
        let flights = self.waiting.flights.iter().map(|flight| mapping.flight(flight));
        let mut flights: Vec<_> = flights.collect();
        flights.compact_sort_by(|one, other| instance.order_of_flights(one, other));
        let mut world = World::from_components(instance, contents.iter(), flights);
        world.system.overtime = self.system.overtime;
        world.waiting.is_partial = self.waiting.is_partial;
        world
    }
}

impl Renaming {
    /// The topic after the renaming.
    #[doc(hidden)]
    pub fn topic(&self, topic: Topic) -> Topic {
        match topic {
            Topic::Timers(node) => Topic::Timers(self.node(node)),
            Topic::Resume(node) => Topic::Resume(self.node(node)),
            Topic::Restart(node) => Topic::Restart(self.node(node)),
            Topic::Faults(node) => Topic::Faults(self.node(node)),
            Topic::Call(client) => Topic::Call(self.client(client)),
            Topic::Cancel(client) => Topic::Cancel(self.client(client)),
            Topic::Arrival(_) | Topic::Link(_) => topic,
            Topic::Time | Topic::Heal | Topic::Partition => topic,
        }
    }

    /// The part to which a part is mapped.
    #[doc(hidden)]
    pub fn part(&self, part: Part) -> Part {
        match part {
            Part::Node(node) => Part::Node(self.node(node)),
            Part::Partition | Part::Left | Part::Now | Part::Calls | Part::Ghosts => part,
        }
    }
}
