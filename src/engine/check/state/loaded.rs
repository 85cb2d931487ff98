//! A world that is used again for each miss of a cache. To build a new one takes longer than most
//! steps, and the next miss mostly needs only one or two other parts.

use crate::world::{Component, Part, Seen, World};

use super::ids::ValueId;

/// A world without its messages in flight, and the ids of its parts.
pub struct LoadedWorld {
    pub world: World,
    parts: Vec<ValueId>,
}

impl LoadedWorld {
    /// Takes a world that has these parts.
    pub fn new(world: World, parts: &[ValueId]) -> LoadedWorld {
        LoadedWorld { world, parts: parts.to_vec() }
    }

    /// The ids of the world's parts.
    pub fn parts(&self) -> &[ValueId] {
        &self.parts
    }

    /// Gives the world these parts, and an empty read set. `value` looks up a part's id.
    pub fn load<'v>(&mut self, parts: &[ValueId], value: impl Fn(Part, ValueId) -> &'v Component) {
        for (index, (loaded, id)) in self.parts.iter_mut().zip(parts).enumerate() {
            if loaded != id {
                *loaded = *id;
                self.world.set_component(Part::at(index), value(Part::at(index), *id));
            }
        }
        self.world.system.seen = Seen::default();
    }

    /// Notes the parts that a step has changed in the world, with their new values.
    pub fn note_changes(&mut self, changes: &[(u8, ValueId)]) {
        for (part, id) in changes {
            self.parts[usize::from(*part)] = *id;
        }
    }
}
