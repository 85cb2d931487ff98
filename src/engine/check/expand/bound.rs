//! Evaluates the declared bounds once for each distinct projection of a state.

use crate::check::state::ids::ValueId;
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::world::World;
use crate::world::panics::catch;

use super::conditions::ConditionCache;

/// Where a state lies.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Side {
    Within,
    Beyond,
    /// The condition of a bound panics.
    Panics,
}

/// The results of the bounds, for one thread. A clone is for another thread.
#[derive(Clone)]
pub struct BoundCache(ConditionCache<Side>);

impl BoundCache {
    /// An empty cache; `None` if the scenario declares no bound.
    pub fn new(shared: &Shared) -> Option<BoundCache> {
        shared.instance.has_bound().then(|| BoundCache(ConditionCache::new(shared)))
    }

    /// Where the state with these parts lies. A bound that tells the state from one of its images
    /// refutes the scenario's symmetry.
    #[inline(never)]
    pub fn side(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) -> Side {
        let shared = tables.shared;
        self.0.get(tables, parts, |world| {
            let side = side_of(world);
            let mut renamings = shared.reductions.renamings.iter();
            if let Some(by) = renamings.find(|by| side_of(&world.renamed(by)) != side) {
                shared.refuse(by, "a bound has a different result");
            }
            side
        })
    }
}

fn side_of(world: &World) -> Side {
    match catch(|| world.system.is_within_bounds()) {
        Ok(true) => Side::Within,
        Ok(false) => Side::Beyond,
        Err(_) => Side::Panics,
    }
}
