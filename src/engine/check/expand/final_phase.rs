//! Finds the few states with a final call that the transition cache can't know.
//!
//! The first final call, and one that gives up a blocked call, is enabled only in a world that has
//! settled. That depends on all messages in flight. Cached fair rounds show for most states that a
//! node still changes, so that no such call is enabled. For the others, the interpreter decides.

use crate::check::state::ids::ValueId;
use crate::check::state::memo::{Memo, memoize};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::world::{FinalCallDue, Part, System, Topic, Transition, World};

use super::conditions::ConditionCache;
use super::quiescence::LazyQuiescence;

/// What one thread has learnt about the final calls.
pub struct FinalPhase {
    /// Whether the calls alone show that no final call waits for the world, memoised by the id of
    /// `Part::Calls`.
    waits_for_nothing: Memo<ValueId, bool>,
    due: ConditionCache<FinalCallDue>,
    rounds: LazyQuiescence,
    /// Whether some state was not shown to become quiescent, which ends the search with its level.
    has_doubt: bool,
}

impl FinalPhase {
    /// `None` if the world has no final phase, or the interpreter expands all its states anyway.
    pub fn new(shared: &Shared) -> Option<FinalPhase> {
        (shared.instance.has_final_phase() && !shared.space.needs_interpreter()).then(|| {
            let due = ConditionCache::new(shared);
            let rounds = LazyQuiescence::before_final_call(shared.instance.nodes());
            FinalPhase { waits_for_nothing: Memo::default(), due, rounds, has_doubt: false }
        })
    }

    /// A `FinalPhase` for another thread, which shares the caches of this one.
    pub fn sibling(&self) -> FinalPhase {
        let (due, rounds) = (self.due.clone(), self.rounds.sibling());
        FinalPhase { waits_for_nothing: Memo::default(), due, rounds, has_doubt: false }
    }

    /// Makes the look-ups faster for what other threads have added.
    pub fn refresh(&mut self) {
        self.rounds.refresh();
    }

    /// The world of a state with its enabled final calls, if it has some that the cache does not
    /// list.
    pub fn uncached_calls(
        &mut self,
        tables: &mut Tables<'_>,
        state: &StateVector,
    ) -> Option<(World, Vec<Transition>)> {
        if !self.may_have_uncached_call(tables, state) {
            return None;
        }
        let flights = tables.flights_of(state);
        let (world, mut calls) = (tables.world(&state.parts, &flights), Vec::new());
        let client = world.system.next_final_call()?.client;
        world.transitions_about(Topic::Call(client), &mut calls);
        (!calls.is_empty()).then_some((world, calls))
    }

    /// Whether a state may have a final call that the cache does not list. If that call is never
    /// made, this also gives the evaluator a doubt.
    fn may_have_uncached_call(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> bool {
        let (shared, parts) = (tables.shared, &state.parts[..]);
        let calls = parts[Part::Calls.index()];
        if memoize(&mut self.waits_for_nothing, calls, || {
            waits_for_nothing(&tables.world(parts, &[]).system)
        }) {
            return false;
        }
        let due = self.due.get(tables, parts, |world| world.system.final_call_due());
        let (mut settles, mut changes) = (!due.needs_quiescence, false);
        if !settles && !due.has_chooser && !self.has_doubt && shared.caches_rounds() {
            let rounds = self.rounds.get(tables, parts);
            (settles, changes) = (rounds.settles(tables, state), rounds.has_changed());
        }
        if !settles {
            let flights = tables.flights_of(state);
            shared.evaluator.note_missing_final_calls(&tables.world(parts, &flights));
            self.has_doubt = shared.evaluator.doubt().is_some();
        }
        due.depends_on_pending
            && match due.has_countdown {
                true => tables.content(parts, Part::Calls).has_counted_down(),
                false => !changes,
            }
    }
}

/// Whether the calls of a system show that no final call waits for the world to settle.
fn waits_for_nothing(system: &System) -> bool {
    let instance = &system.instance;
    !system.has_final_calls_left()
        || system.is_between_final_calls()
        || instance.calls_tell_what_is_ahead()
            && system.has_client_to_go_on(instance.calls_must_return())
}
