//! Canonical forms: a state is stored as its canonical representative. That has no `dead` messages,
//! has the first of all equal partitions and of all equivalent histories, and is the least image
//! under the scenario's `symmetry`. So states that no property can tell apart are stored once.

pub(super) mod dead;
pub(super) mod symmetry;

use crate::protocol::NodeId;
use crate::world::{Component, Part, Partition, World};

use super::state::ids::ValueId;
use super::state::memo::{Memo, memoize};
use super::state::shared::Shared;
use super::state::tables::Tables;
use super::state::vector::StateVector;
use dead::Dead;
use symmetry::Orbits;

/// Packs the canonical representatives of states. Each thread has its own.
pub struct Canonicalizer<'a> {
    pub tables: Tables<'a>,
    /// A scratch buffer for a packed state.
    scratch: Vec<u8>,
    pub dead: Option<Dead>,
    /// For each partition, the first that is equal to it.
    partitions: Memo<ValueId, ValueId>,
    orbits: Option<Orbits>,
}

impl<'a> Canonicalizer<'a> {
    pub fn new(shared: &'a Shared) -> Self {
        Canonicalizer {
            tables: Tables::new(shared),
            scratch: shared.layout.scratch(),
            dead: shared.reductions.drops_dead.then(|| Dead::new(shared, Default::default())),
            partitions: Memo::default(),
            orbits: Orbits::new(shared),
        }
    }

    /// The canonicalizer of another thread, with the same caches.
    pub fn sibling(&self) -> Self {
        Canonicalizer {
            tables: Tables::new(self.tables.shared),
            scratch: self.scratch.clone(),
            dead: self.dead.clone(),
            partitions: Memo::default(),
            orbits: self.orbits.clone(),
        }
    }

    /// Another one that writes the same packed states, and whose claims go to no proof.
    pub fn twin(&self) -> Self {
        let shared = self.tables.shared;
        Canonicalizer { dead: self.dead.as_ref().map(|dead| dead.twin(shared)), ..self.sibling() }
    }

    /// The packed representative of a state, and the index of the renaming that leads to it.
    #[inline]
    pub fn write(&mut self, state: &mut StateVector) -> (&[u8], usize) {
        let shared = self.tables.shared;
        if let Some(dead) = &mut self.dead {
            dead.drop_from(&mut self.tables, state);
        }
        if shared.reductions.merges_partitions {
            let first = || first_equal(&mut self.tables, &state.parts);
            let part = Part::Partition.index();
            state.parts[part] = memoize(&mut self.partitions, state.parts[part], first);
        }
        let (least, by) = match &mut self.orbits {
            Some(orbits) => {
                let (_, by) = orbits.find(&mut self.tables, state);
                (&orbits.representative, by)
            }
            None => (&*state, 0),
        };
        (shared.layout.write(least, &mut self.scratch), by)
    }

    /// The packed representative of a world.
    pub fn of(&mut self, world: &World) -> Vec<u8> {
        let shared = self.tables.shared;
        for node in NodeId::all(shared.instance.nodes()) {
            shared.note_repeats(world, node);
        }
        let world = &mut world.clone();
        shared.evaluator.merge_history(&mut world.system);
        let mut interner = shared.interner_mut();
        let (parts, flights) = (interner.intern_parts(world), interner.intern_flights(world));
        drop(interner);
        let mut state = StateVector { parts, ..shared.layout.vector() };
        self.tables.set_flights(&mut state, &flights);
        self.write(&mut state).0.to_vec()
    }

    /// The number of states that differ from this one only by a renaming, itself included.
    #[inline]
    pub fn orbit(&mut self, state: &StateVector) -> usize {
        self.orbits.as_mut().map_or(1, |orbits| orbits.find(&mut self.tables, state).0)
    }
}

/// The id of the first partition that blocks the same links as that of a state.
#[cold]
fn first_equal(tables: &mut Tables<'_>, parts: &[ValueId]) -> ValueId {
    let (shared, nodes) = (tables.shared, tables.shared.instance.nodes());
    let mut content = Component::clone(tables.content(parts, Part::Partition));
    if let Component::Partition(Some(ours), _) = &mut content {
        let mut all =
            Partition::all(&shared.instance.settings().partition_kinds, nodes).into_iter();
        *ours = all.find(|other| other.equals(*ours, nodes)).unwrap_or(*ours);
    }
    shared.interner_mut().parts[Part::Partition.index()].intern(content)
}
