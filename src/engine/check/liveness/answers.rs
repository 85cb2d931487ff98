//! Whether every open call can still be answered.
//!
//! A state is *stuck* if a call is open, and no run without faults from there ends a call or makes
//! one. Clients make finitely many calls. So there is such a state if and only if some call can't
//! be answered any more, whatever the other clients do.
//!
//! All that follows a stuck state without a fault is stuck, too. So if any state is stuck, a whole
//! bottom component of the graph is, and none of its states has an irreversible step. To find out
//! whether there is one, a search may therefore stop at the first such step. Most states have one.
//!
//! What follows a state beyond a declared bound is unknown, so no state that reaches one is stuck.

use crate::check::expand::bound::{BoundCache, Side};
use crate::check::expand::cache::TransitionInfo;
use crate::check::expand::enabled::{EnabledSets, Local};
use crate::check::state::ids::{LocalId, ValueId};
use crate::check::state::memo::{Memo, memoize};
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::check::worker::Worker;
use crate::world::Part;

use super::irreversible::LocalComponents;
use super::on_the_fly::{DepthFirst, Follow, Halt, Query, Room};

/// Looks for a step that changes the calls or leaves the bound; with `components`, also for an
/// irreversible one.
struct Progress<'c> {
    bound: Option<BoundCache>,
    components: Option<&'c LocalComponents>,
}

impl Query for Progress<'_> {
    #[inline]
    fn follow(
        &mut self,
        tables: &mut Tables<'_>,
        from: &[ValueId],
        to: &[ValueId],
        step: TransitionInfo,
    ) -> Follow {
        let calls = Part::Calls.index();
        if step.number.is_fault() {
            Follow::No
        } else if from[calls] != to[calls]
            || self.components.is_some_and(|it| it.separate(from, to))
            || self.bound.as_mut().is_some_and(|it| it.side(tables, to) != Side::Within)
        {
            Follow::Goal
        } else {
            Follow::Yes
        }
    }
}

/// Tests one state after the other for being stuck.
pub struct StuckStates<'w, 'a, 'c> {
    search: DepthFirst<'w, 'a, Progress<'c>>,
    state: StateVector,
    /// By the id of the calls, whether one is open.
    is_called: Memo<ValueId, bool>,
    /// For each node and local state, whether one of its simple transitions is irreversible.
    moves_on: Vec<Memo<LocalId, bool>>,
}

impl<'w, 'a, 'c> StuckStates<'w, 'a, 'c> {
    /// Starts a search for stuck states. Without `components` it finds every stuck state. With them
    /// it is faster, and finds only those that reach no irreversible step.
    pub fn new(
        worker: &'w mut Worker<'a>,
        components: Option<&'c LocalComponents>,
        room: Room,
    ) -> Self {
        let state = worker.tables().shared.layout.vector();
        let moves_on = vec![Memo::default(); state.locals.len()];
        let progress = Progress { bound: worker.bound.clone(), components };
        let search = DepthFirst::new(worker, progress, room);
        StuckStates { search, state, is_called: Memo::default(), moves_on }
    }

    /// Whether a packed state is stuck.
    ///
    /// # Errors
    /// If the memory or the room runs out, or the process is interrupted.
    pub fn is_stuck(&mut self, packed: &[u8]) -> Result<bool, Halt> {
        let DepthFirst { worker, query, .. } = &mut self.search;
        let tables = worker.tables();
        tables.shared.layout.read(packed, &mut self.state);
        let StateVector { parts, locals } = &self.state;
        if !memoize(&mut self.is_called, parts[Part::Calls.index()], || tables.is_called(parts)) {
            return Ok(false);
        }
        if worker.cuts_off(packed) {
            return Ok(false);
        }
        if let Some(components) = query.components {
            let enabled_sets = &mut worker.steps.enabled_sets;
            for (node, (&local, known)) in locals.iter().zip(&mut self.moves_on).enumerate() {
                if memoize(known, local, || moves_on(enabled_sets, components, node, local)) {
                    return Ok(false);
                }
            }
            let is_progress = |part, from, to| {
                part == Part::Calls.index() || components.is_irreversible(part, from, to)
            };
            if worker.any_local_step(packed, is_progress, |makes_progress| makes_progress) {
                return Ok(false);
            }
        }
        Ok(!self.search.reaches_goal(packed)?)
    }
}

/// Whether a local state is known to have a simple transition that is irreversible.
fn moves_on(
    sets: &mut EnabledSets,
    components: &LocalComponents,
    node: usize,
    local: LocalId,
) -> bool {
    sets.value(node, local).is_some_and(|from| {
        let mut steps = sets.simple_of(Local { node, id: local });
        steps.any(|step| components.is_irreversible(Part::FIXED + node, from, step.value))
    })
}
