//! Evaluates a condition on the system once for each distinct *projection* of a state.
//!
//! A condition reads nodes, disks, calls, budgets and clocks. It can't read messages in flight,
//! timers or other remaining times, in which most states differ.

use crate::check::state::ids::ValueId;
use crate::check::state::interner::Table;
use crate::check::state::keys::{Key, KeyTable};
use crate::check::state::memo::{Memo, memoize};
use crate::check::state::tables::Tables;
use crate::world::{Content, Part, World};

/// With so many results, all are discarded. A breadth-first search has left most of them behind.
const RESULTS_MAX: usize = 1 << 16;

/// The distinct projections of one part's values.
struct Projections {
    of_value: Memo<ValueId, ValueId>,
    all: Table<Content, ValueId>,
}

/// The results of one condition.
pub struct ConditionCache<T> {
    projections: Vec<Projections>,
    results: KeyTable<T>,
    key: Key,
    /// The world of the last miss, and the ids of its parts.
    world: Option<World>,
    parts: Vec<ValueId>,
}

impl<T: Copy> ConditionCache<T> {
    /// An empty cache for states with so many parts.
    pub fn new(parts: usize) -> Self {
        let projections = || Projections { of_value: Memo::default(), all: Table::new() };
        ConditionCache {
            projections: std::iter::repeat_with(projections).take(parts).collect(),
            results: KeyTable::default(),
            key: Key::default(),
            world: None,
            parts: vec![ValueId::NONE; parts],
        }
    }

    /// The result for a state. `evaluate` may read only the world's system.
    #[inline]
    pub fn get(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[ValueId],
        evaluate: impl FnOnce(&World) -> T,
    ) -> T {
        self.key.begin(());
        for (index, Projections { of_value, all }) in self.projections.iter_mut().enumerate() {
            let project = || all.intern(tables.content(parts, Part::at(index)).without_pending());
            self.key.push(memoize(of_value, parts[index], project));
        }
        if let Some(number) = self.results.find(self.key.bytes()) {
            return *self.results.value(number);
        }
        let result = evaluate(self.world_of(tables, parts));
        if self.results.len() >= RESULTS_MAX {
            self.results.clear();
        }
        self.results.intern(self.key.bytes(), || result);
        result
    }

    /// The world with these parts, and without messages. Most parts are those of the last miss.
    fn world_of(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) -> &World {
        let world = self.world.get_or_insert_with(|| tables.world(parts, &[]));
        for (index, loaded) in self.parts.iter_mut().enumerate() {
            if *loaded != parts[index] {
                *loaded = parts[index];
                world.set_content(Part::at(index), tables.content(parts, Part::at(index)));
            }
        }
        world
    }
}
