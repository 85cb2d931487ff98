//! [`Content`], the released form of a [`Component`].

use std::sync::Arc;

use crate::world::{
    Calls, Component, Faults, Ghosts as MonitorStates, InFlightMessage, Instance, Model,
    NamedBudgets, Node, Part, Partition, Place, Record, Renaming, World, digest_of,
};

/// The contents of one part.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Content {
    /// The partition, and for how many ticks it lasts at least.
    Partition(Option<Partition>, u64),
    /// The budgets of faults.
    Left(Faults),
    /// The time that node clocks show.
    Now(u32),
    /// The clients and the history.
    Calls(Calls),
    /// The monitors.
    Ghosts(Ghosts),
    /// A node, its timers and its pause, and when its messages set out.
    Node(Place),
}

/// The monitors, and the violation that one saw.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ghosts {
    monitors: MonitorStates,
    /// [`Content::Left`] has no room for these, and a world must be assembled from its contents.
    named_budgets: NamedBudgets,
}

impl Content {
    #[inline]
    fn of(component: Component, named_budgets: NamedBudgets) -> Content {
        match component {
            Component::Partition(partition, heals) => Content::Partition(partition, heals),
            Component::Left(budgets, _) => Content::Left(budgets.into()),
            Component::Now(now) => Content::Now(now),
            Component::Calls(calls) => Content::Calls(calls),
            Component::Ghosts(monitors) => Content::Ghosts(Ghosts { monitors, named_budgets }),
            Component::Node(place) => Content::Node(place),
        }
    }

    #[inline]
    fn component(&self) -> Component {
        match self.clone() {
            Content::Partition(partition, heals) => Component::Partition(partition, heals),
            Content::Left(faults) => Component::Left((&faults).into(), NamedBudgets::default()),
            Content::Now(now) => Component::Now(now),
            Content::Calls(calls) => Component::Calls(calls),
            Content::Ghosts(ghosts) => Component::Ghosts(ghosts.monitors),
            Content::Node(place) => Component::Node(place),
        }
    }

    #[inline]
    fn named_budgets(&self) -> NamedBudgets {
        match self {
            Content::Ghosts(ghosts) => ghosts.named_budgets.clone(),
            _ => NamedBudgets::default(),
        }
    }

    /// These contents after a renaming. The reason of a monitor's violation is removed, because it
    /// may contain names.
    ///
    /// # Panics
    /// If a partition depends on the order of names.
    #[must_use]
    #[inline]
    pub fn renamed(&self, instance: &Instance, by: &Renaming) -> Content {
        Content::of(self.component().renamed(instance, by), self.named_budgets())
    }

    /// These contents without any remaining times. Only the passing of time changes those without
    /// changing anything else.
    #[must_use]
    #[inline]
    pub fn timeless(&self) -> Content {
        Content::of(self.component().timeless(), self.named_budgets())
    }

    /// The monitors without the reason of a violation; `None` for other parts.
    #[inline]
    pub fn without_reason(&self) -> Option<Content> {
        Some(Content::of(self.component().without_reason()?, self.named_budgets()))
    }

    /// The node, if this is one.
    pub fn node(&self) -> Option<&Node> {
        match self {
            Content::Node(place) => Some(&place.node),
            _ => None,
        }
    }

    /// The history, and whether a call is open, if these are the calls.
    pub fn calls(&self) -> Option<(&Arc<Record>, bool)> {
        match self {
            Content::Calls(calls) => {
                let open = calls.clients.iter().any(|client| client.open.is_some());
                Some((&calls.history, open))
            }
            _ => None,
        }
    }

    /// Whether a monitor saw a violation.
    #[inline]
    pub fn is_broken(&self) -> bool {
        self.component().is_broken()
    }

    /// A digest that depends on values, not on their numbers.
    #[inline]
    pub fn digest(&self, machine: &dyn Model) -> u64 {
        digest_of(&(self.component().digest(machine), self.named_budgets()))
    }
}

impl World {
    /// The contents of a part of this world.
    #[inline]
    pub fn content(&self, part: Part) -> Content {
        Content::of(self.component(part), self.system.named_left.clone())
    }

    /// Assembles a world from the contents of its parts, by part number, and from the messages in
    /// flight, in the order in which a world keeps them.
    ///
    /// # Panics
    /// If the contents are not those of a world's parts.
    #[inline]
    pub fn assemble<'a>(
        instance: &Arc<Instance>,
        contents: impl Iterator<Item = &'a Content>,
        flights: Vec<InFlightMessage>,
    ) -> World {
        let contents = Vec::from_iter(contents.take(Part::all(instance.nodes()).count()));
        let components = Vec::from_iter(contents.iter().map(|content| content.component()));
        let mut world =
            World::from_components(&Instance::entered(instance), components.iter(), flights);
        world.system.named_left = contents[Part::Ghosts.index()].named_budgets();
        world
    }
}
