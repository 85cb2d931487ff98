//! The record under which a state is stored: that of its canonical representative.

use crate::protocol::NodeId;
use crate::world::World;

use super::names::Names;
use super::shared::Shared;
use super::symmetry::Orbits;
use super::vector::StateVector;

/// Writes records. Each thread has its own.
pub struct Records<'a> {
    pub names: Names<'a>,
    /// The last record.
    pub record: Vec<u8>,
    orbits: Option<Orbits>,
}

impl<'a> Records<'a> {
    pub fn new(shared: &'a Shared) -> Self {
        Records { names: Names::new(shared), record: Vec::new(), orbits: Orbits::new(shared) }
    }

    /// Writes the record of a state. Returns the index of the renaming to its representative.
    #[inline]
    pub fn write(&mut self, state: &mut StateVector) -> usize {
        let shared = self.names.shared;
        let (least, by) = match &mut self.orbits {
            Some(orbits) => {
                let (_, by) = orbits.find(shared, state);
                (&orbits.representative, by)
            }
            None => (&*state, 0),
        };
        least.write(shared.order, &mut self.record);
        by
    }

    /// The record of a world.
    pub fn of(&mut self, world: &World) -> Vec<u8> {
        let shared = self.names.shared;
        NodeId::all(shared.instance.nodes()).for_each(|node| shared.note_repeats(world, node));
        let mut vector = shared.interner_mut().vector_of(world);
        self.names.meet(&vector.flights);
        self.write(&mut vector);
        self.record.clone()
    }

    /// The number of states that differ from this one only in names, itself included.
    #[inline]
    pub fn orbit(&mut self, state: &StateVector) -> usize {
        self.orbits.as_mut().map_or(1, |orbits| orbits.find(self.names.shared, state).0)
    }
}
