//! Notices a short cycle of views while the search is still small.
//!
//! A livelock that counts makes the search endless. In it, a state soon has the view of one in an
//! earlier level, and the same shapes of messages and timers. A few such states are `continued` in
//! the interpreter, each time that the search has doubled. Only a confirmed violation ends the
//! search, so a view never takes a state away from a proof.

use std::collections::HashSet;

use seedbed_support::sorting::SortByInteger;

use crate::check::expand::conditions::ConditionCache;
use crate::check::liveness::continued::{self, SAMPLE, Sighting};
use crate::check::liveness::fair_sccs::Property;
use crate::check::scale::link::Scale;
use crate::check::space::Queues;
use crate::check::state::ids::{Id, LocalId};
use crate::check::state::memo::{Memo, memoize};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::check::{MissedGoal, Stop};
use crate::protocol::NodeId;
use crate::world::panics::{Author, by, catch};
use crate::world::{Cause, Goal, Lasso, Part, Recurrence, Shapes, System, digest_of};

use super::Search;

/// The number of states after which the search leaves cycles of views to its tries.
const STATES_MAX: usize = 200_000;

/// The most states of a level that are continued for one goal.
const CONTINUED_MAX: usize = 16;

/// An examination searches other schedules `SEARCHES_MIN` times, and once more for this many
/// transitions of the search.
const SEARCHES_MIN: usize = 2;
const TRANSITIONS_PER_SEARCH: usize = 2_000;

/// The views in which the states so far have missed one goal.
pub(super) struct Views {
    goal: Goal,
    property: Property,
    /// The view of each system that misses the goal.
    views: ConditionCache<Option<u64>>,
    shapes: Shapes,
    /// For each node and its local state, a digest of what is pending there.
    pending: Vec<Memo<LocalId, u64>>,
    /// The keys of the earlier levels.
    seen: HashSet<u64>,
    /// The transitions of the search when it last continued states.
    examined_at: usize,
}

impl Views {
    /// One for each goal, if the scenario has a view, and the search has paths that are runs.
    pub fn all(shared: &Shared, scale: &Scale) -> Vec<Views> {
        let (instance, space) = (&shared.instance, &shared.space);
        let has_runs = shared.reductions.proof_only.is_none()
            && !space.retires
            && space.queues != Queues::Segments;
        if instance.machine.annotations().view.is_none() || !has_runs || !scale.keeps_whole_states()
        {
            return Vec::new();
        }
        // A broken variant must show the violation that it declares.
        let is_wanted = |goal: &Goal| instance.expect.violated().is_none_or(|it| it == goal.name);
        let views = |goal: Goal| {
            Some(Views {
                goal,
                property: Property::all(instance).find(|it| it.number == goal.index)?,
                views: ConditionCache::new(shared),
                shapes: Shapes::new(instance),
                pending: vec![Memo::default(); shared.layout.nodes],
                seen: HashSet::new(),
                examined_at: 0,
            })
        };
        Goal::all(instance).filter(is_wanted).filter_map(views).collect()
    }

    /// Adds a level, and returns those of its states whose keys an earlier level has.
    fn repeated<'l>(&mut self, tables: &mut Tables<'_>, level: &'l [Vec<u8>]) -> Vec<&'l [u8]> {
        let layout = &tables.shared.layout;
        let (mut state, mut keys, mut repeated) = (layout.vector(), Vec::new(), Vec::new());
        for packed in level.iter().flat_map(|packed_states| layout.each(packed_states)) {
            tables.unpack(packed, &mut state);
            match self.key(tables, packed, &state) {
                Some(key) if self.seen.contains(&key) => repeated.push(packed),
                key => keys.extend(key),
            }
        }
        self.seen.extend(keys);
        repeated
    }

    /// What a state shares with the others of a cycle of views; `None` if it has the goal. A panic
    /// of the user's code is left to the searches that report it.
    fn key(&mut self, tables: &mut Tables<'_>, packed: &[u8], state: &StateVector) -> Option<u64> {
        let Views { property, views, shapes, pending, .. } = self;
        let shared = tables.shared;
        let view = |system: &System| {
            let label = property.label(system);
            let misses_goal = if property.is_persistence { label.triggers } else { label.is_open };
            let view = shared.instance.machine.annotations().view.as_ref()?;
            misses_goal.then(|| by(Author::Scenario, || view(system)))
        };
        let mut key = views.get(tables, &state.parts, |it| catch(|| view(&it.system)).ok()?)?;
        for part in [Part::Partition, Part::Left, Part::Calls] {
            key = digest_of(&(key, state.parts[part.index()].word()));
        }
        for ((node, local), known) in (0..).map(NodeId).zip(&state.locals).zip(pending) {
            let digest = memoize(known, *local, || {
                catch(|| shapes.of_pending_at(&shared.world_of(packed), node)).unwrap_or(0)
            });
            key = digest_of(&(key, digest));
        }
        Some(key)
    }
}

impl Search<'_> {
    /// Why the search stops after this level, if a run from there repeats a view without a goal.
    pub(super) fn repeated_view(&mut self) -> Option<Stop> {
        if self.views.is_empty() {
            return None;
        }
        let mut all = std::mem::take(&mut self.views);
        let depth = self.bfs.depth() - 1;
        let level = Vec::from_iter(self.bfs.level(depth));
        let run = all.iter_mut().find_map(|views| self.examine(views, depth, &level));
        if self.counts.states <= STATES_MAX {
            self.views = all;
        }
        let run = run?;
        let reason = format!("a run repeats a view without the goal of \"{}\"", run.goal.name);
        self.missed_goal = Some(Box::new(run));
        Some(Stop::Undecided(reason))
    }

    /// A violation of one goal that goes through the level with this number.
    fn examine(
        &mut self,
        views: &mut Views,
        depth: usize,
        level: &[Vec<u8>],
    ) -> Option<MissedGoal> {
        // The search may have begun again.
        if depth == 0 {
            views.seen.clear();
            views.examined_at = 0;
        }
        let (shared, transitions) = (self.shared, self.counts.transitions);
        let mut repeated = views.repeated(self.workers[0].tables(), level);
        if repeated.is_empty() || transitions < 2 * views.examined_at {
            return None;
        }
        views.examined_at = transitions;
        repeated.sort_by_integer(|packed| continued::digest(shared, packed));
        repeated.truncate(CONTINUED_MAX);
        let searches = SAMPLE.min(SEARCHES_MIN + transitions / TRANSITIONS_PER_SEARCH);
        let sighting =
            continued::first_sighting(shared, views.goal, &repeated, searches).ok()??;
        let Sighting::Missed(index, Lasso { recurrence: Recurrence::View(_), .. }) = sighting
        else {
            return None;
        };
        let path = self.shortest(depth, HashSet::from([repeated[index].to_vec()]))?;
        let run = continued::confirmed(shared, views.goal, &path).ok()??;
        run.violation.as_ref().is_some_and(|it| it.cause == Cause::RepeatedView).then_some(run)
    }
}
