//! The record under which a state is stored: that of its canonical representative. It has no
//! dead messages, the first of all equal partitions, and the least names.

pub(super) mod dead;
pub(super) mod symmetry;

use crate::protocol::NodeId;
use crate::world::{Content, Part, Partition, World};

use super::state::memo::recall;
use super::state::shared::Shared;
use super::state::tables::Names;
use super::state::vector::StateVector;
use dead::Dead;
use symmetry::Orbits;

/// Writes records. Each thread has its own.
pub struct Records<'a> {
    pub names: Names<'a>,
    /// Room for a record.
    room: Vec<u8>,
    pub dead: Option<Dead>,
    /// For each partition, the first that is equal to it.
    partitions: Vec<Option<u32>>,
    orbits: Option<Orbits>,
}

impl<'a> Records<'a> {
    pub fn new(shared: &'a Shared) -> Self {
        Records {
            names: Names::new(shared),
            room: shared.form.room(),
            dead: shared.reductions.drops_dead.then(|| Dead::new(shared, Default::default())),
            partitions: Vec::new(),
            orbits: Orbits::new(shared),
        }
    }

    /// Another one that writes the same records.
    pub fn twin(&self) -> Self {
        let shared = self.names.shared;
        Records { dead: self.dead.as_ref().map(|dead| dead.twin(shared)), ..Records::new(shared) }
    }

    /// The record of a state, and the index of the renaming to its representative.
    #[inline]
    pub fn write(&mut self, state: &mut StateVector) -> (&[u8], usize) {
        let shared = self.names.shared;
        if let Some(dead) = &mut self.dead {
            dead.drop_from(&mut self.names, state);
        }
        if shared.reductions.merges_partitions {
            let first = || first_equal(&mut self.names, &state.parts);
            let part = Part::Partition.index();
            state.parts[part] = recall(&mut self.partitions, state.parts[part], first);
        }
        let (least, by) = match &mut self.orbits {
            Some(orbits) => {
                let (_, by) = orbits.find(&mut self.names, state);
                (&orbits.representative, by)
            }
            None => (&*state, 0),
        };
        (shared.form.write(least, &mut self.room), by)
    }

    /// The record of a world.
    pub fn of(&mut self, world: &World) -> Vec<u8> {
        let shared = self.names.shared;
        NodeId::all(shared.instance.nodes()).for_each(|node| shared.note_repeats(world, node));
        let mut interner = shared.interner_mut();
        let (parts, flights) = (interner.names_of_parts(world), interner.names_of_flights(world));
        drop(interner);
        let mut state = StateVector { parts, ..shared.form.vector() };
        self.names.set_flights(&mut state, &flights);
        self.write(&mut state).0.to_vec()
    }

    /// The number of states that differ from this one only in names, itself included.
    #[inline]
    pub fn orbit(&mut self, state: &StateVector) -> usize {
        self.orbits.as_mut().map_or(1, |orbits| orbits.find(&mut self.names, state).0)
    }
}

/// The name of the first partition that blocks the same links as that of a state.
#[cold]
fn first_equal(names: &mut Names<'_>, parts: &[u32]) -> u32 {
    let (shared, nodes) = (names.shared, names.shared.instance.nodes());
    let mut content = Content::clone(names.content(parts, Part::Partition));
    if let Content::Partition(Some(ours), _) = &mut content {
        let mut all = Partition::all(&shared.instance.params.partition_kinds, nodes).into_iter();
        *ours = all.find(|other| other.equals(*ours, nodes)).unwrap_or(*ours);
    }
    shared.interner_mut().parts[Part::Partition.index()].name(content)
}
