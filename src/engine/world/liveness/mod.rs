//! Liveness in single runs, for seeds and for a search that can't exhaust its states.
//!
//! A run violates a goal if it ends without it, or repeats a fair cycle of states. But terms,
//! ballots and sequence numbers grow in most livelocks, so no state ever repeats. Then the `shapes`
//! of the states repeat: they are equal except for their numbers.
//!
//! A `path` that returns to a shape has a candidate for a cycle. The `repetition` takes its steps
//! many times in the real world, and the `growth` names the numbers that this changes. That proves
//! nothing, since a counter may have a bound that is still further away. So the result is only a
//! suspicion, unless the scenario declares a view that repeats. Paths come from the fair rounds,
//! and from a random `search`. A cycle with random choices counts only if a run can stay in it
//! after other `draws`.

mod draws;
mod growth;
mod lasso;
mod path;
mod repetition;
mod rounds;
mod search;
mod shapes;

pub use draws::remark_on_draws;
pub use growth::{GrowingNumber, Growth};
pub use lasso::{Lasso, Recurrence};
pub(crate) use shapes::Shapes;

use seedbed_support::plural::counted;

use crate::process;
use crate::world::base::Finding;
use crate::world::base::panics::catch;
use crate::world::quiescence::{Continuation, Origin};
use crate::world::settings::Ignored;
use crate::world::state::{Goal, World, with_choices_up_to};
use crate::world::step::Transition;
use crate::world::system::Instance;

use path::Path;
use repetition::{Choices, Repeater};
use search::Search;

/// The number of transitions of the search near a state of a seed's run.
const NEARBY_TRANSITIONS: usize = 150;

/// The number of transitions of one search of the schedules from a state of a check.
const SCHEDULE_TRANSITIONS: usize = 250;

/// The number of steps of the fair rounds in which a cycle of shapes is sought.
const CONTINUED_STEPS_MAX: usize = 2_000;

/// The number of random walks that the last try of a check continues in fair rounds.
const CONTINUED_WALKS: usize = 4;

/// The most lists of choices of one step that are listed after a seed's run.
const OUTCOMES_MAX: u32 = 64;

/// What the fair rounds after a run show about a goal.
pub enum Outlook {
    /// The goal is reached. For `eventually_always`, it holds throughout a cycle.
    Reached,
    /// The goal of `eventually_always` holds for many rounds, but no state repeats.
    HoldsSoFar,
    /// The run misses the goal, or seems to.
    Missed(Lasso),
    /// The run is no pass, for this reason.
    Suspect(String),
    /// Nothing is known, for this reason.
    Undecided(&'static str),
}

impl Goal {
    /// Continues a run from its last world on one fair schedule without faults.
    pub(crate) fn outlook(self, last: &World) -> Outlook {
        self.caught_outlook(last, Origin::Seed)
    }

    /// Continues a run from a state of a search on one fair schedule without faults. The goal of
    /// `eventually_always` has to hold for `rounds_to_hold` rounds.
    pub(crate) fn outlook_in_search(self, state: &World, rounds_to_hold: usize) -> Outlook {
        let mut world = state.clone();
        // Only a further mark shows that the run goes on emitting it.
        world.waiting.marks.clear();
        match self.caught_outlook(&world, Origin::Search { rounds_to_hold }) {
            // A run that ends owes no mark.
            Outlook::Missed(Lasso { cycle: None, .. }) if !self.is_condition() => Outlook::Reached,
            outlook => outlook,
        }
    }

    fn caught_outlook(self, last: &World, origin: Origin) -> Outlook {
        catch(|| self.uncaught_outlook(last, origin)).unwrap_or_else(|panic| {
            Outlook::Suspect(format!("after the end of the run, {}", panic.reason))
        })
    }

    /// Like [`Goal::outlook`], but passes on a panic of the goal or the view.
    fn uncaught_outlook(self, last: &World, origin: Origin) -> Outlook {
        let outlook = || match last.continuation(self, origin) {
            Continuation::Holds => Outlook::Reached,
            Continuation::HoldsSoFar => Outlook::HoldsSoFar,
            Continuation::Violated { actions, cycle } => {
                Outlook::Missed(Lasso { actions, cycle, recurrence: Recurrence::Exact })
            }
            Continuation::Endless { actions, rounds } => {
                let by_cycles = self.outlook_by_cycles(last, &actions);
                by_cycles.unwrap_or_else(|| outlook_by_rounds(last, &actions, &rounds))
            }
            Continuation::Broken(property, reason) => Outlook::Suspect(format!(
                "a step after the end of the run violates \"{property}\": {reason}"
            )),
            Continuation::Flooded => Outlook::Suspect("ever more messages are in flight".into()),
            Continuation::Undecided(reason) => Outlook::Undecided(reason),
        };
        // A goal that has to persist must do so with each choice, and a search lists all anyway.
        let lists_all = self.is_persistence || origin != Origin::Seed;
        let outcomes_max = if lists_all { u32::MAX } else { OUTCOMES_MAX };
        match with_choices_up_to(outcomes_max, outlook) {
            Err(Outlook::Missed(_)) => Outlook::Undecided("a step has too many choices"),
            Ok(outlook) | Err(outlook) => outlook,
        }
    }

    /// Repeats the cycles of shapes or views in a run from a world.
    fn outlook_by_cycles(self, first: &World, actions: &[Transition]) -> Option<Outlook> {
        let mut repeater = Repeater::new(&first.system.instance, Choices::AsDeclared);
        let mut path = Path::new(first.clone(), self, &mut repeater);
        for action in actions.iter().take(CONTINUED_STEPS_MAX).cloned() {
            path.push(action, &mut repeater);
            if let Some(lasso) = path.lasso(&mut repeater) {
                return Some(Outlook::Missed(lasso));
            } else if repeater.has_reached_goal && !self.is_persistence {
                return Some(Outlook::Reached);
            } else if repeater.steps > repetition::STEPS {
                break;
            }
        }
        None
    }

    /// Briefly searches the other schedules from a world in which this goal is open. A seed draws
    /// its choices at random, so all of them count as fair. An error is a panic.
    pub(crate) fn missed_near(self, world: &World) -> Result<Option<Lasso>, Finding> {
        let instance = &world.system.instance;
        let search = || {
            let mut search = Search::new(instance, Choices::AllFair, 0);
            let search = || search.depth_first(world, self, NEARBY_TRANSITIONS, usize::MAX);
            with_choices_up_to(OUTCOMES_MAX, search).ok()?
        };
        if self.is_open && instance.has_searchable_schedules() { catch(search) } else { Ok(None) }
    }

    /// Briefly searches the schedules from a state of a search, in an order that a seed decides. An
    /// error is a panic.
    pub(crate) fn missed_in_schedules(
        self,
        state: &World,
        seed: u64,
    ) -> Result<Option<Lasso>, Finding> {
        let instance = &state.system.instance;
        if !instance.has_searchable_schedules() {
            return Ok(None);
        }
        let mut search = Search::new(instance, Choices::AsDeclared, seed);
        search.draw_style_for(self);
        catch(|| search.depth_first(state, self, SCHEDULE_TRANSITIONS, usize::MAX))
    }

    /// A run from a world that misses this goal, up to the end of its first cycle that does. The
    /// goal has seen that world.
    pub(crate) fn shortened(self, first: &World, lasso: Lasso) -> Lasso {
        match catch(|| self.outlook_by_cycles(first, &lasso.actions)) {
            Ok(Some(Outlook::Missed(earlier))) if earlier.rank() < lasso.rank() => earlier,
            _ => lasso,
        }
    }

    /// The violation that a seed finds after a run with this last world.
    pub fn violated_after(self, last: &World) -> Option<Lasso> {
        if !self.can_follow(&last.system.instance) {
            return None;
        }
        match self.outlook(last) {
            Outlook::Missed(lasso) if lasso.is_violation() => Some(lasso),
            _ => self.missed_near(last).ok()?.filter(Lasso::is_violation),
        }
    }

    /// Why a seed seems to miss this goal for ever after a run with this last world, if it does.
    #[doc(hidden)]
    pub fn suspicion_after(self, last: &World) -> Option<String> {
        if !self.can_follow(&last.system.instance) || !(self.is_open || self.is_persistence) {
            return None;
        }
        match self.outlook(last) {
            Outlook::Missed(Lasso { recurrence: Recurrence::Shape(growth), .. }) => {
                Some(growth.suspicion(self.name))
            }
            Outlook::Suspect(why) => Some(format!("\"{}\" is undecided: {why}", self.name)),
            _ => None,
        }
    }

    /// Whether a run is continued for this goal.
    pub(crate) fn can_follow(self, instance: &Instance) -> bool {
        self.is_condition()
            && instance.machine.keeps_states()
            && !self.reads_clock
            && (self.is_persistence || instance.checks_all_runs())
    }

    /// Searches the runs from some worlds, with faults, for about this many transitions. Each world
    /// comes with its goal. Returns the index of a world, and a run from there.
    ///
    /// # Panics
    /// If the goal or the view does.
    pub fn search(
        starts: &[(World, Goal)],
        seed: u64,
        transitions: usize,
    ) -> Option<(usize, Lasso)> {
        let instance = &starts.first()?.0.system.instance;
        let search =
            || Search::new(instance, Choices::AsDeclared, seed).restarts(starts, transitions);
        instance.has_searchable_schedules().then(search)?
    }

    /// Has a result like [`Goal::search`], but continues a few random walks in fair rounds, as a
    /// seed does. That also works for libraries, and where waits grow.
    pub fn continue_walks(starts: &[(World, Goal)], seed: u64) -> Option<(usize, Lasso)> {
        let instance = &starts.first()?.0.system.instance;
        let mut search = Search::new(instance, Choices::AsDeclared, seed);
        (0..CONTINUED_WALKS).find_map(|walk| {
            process::check_resources(None, 0).ok().filter(|()| instance.checks_all_runs())?;
            let start = walk % starts.len();
            let (mut world, mut goal) = starts[start].clone();
            search.draw_style();
            let stem = search.walk(&mut world, &mut goal, 8 << walk);
            match goal.can_follow(instance).then(|| goal.uncaught_outlook(&world, Origin::Seed))? {
                // A violation might need clocks beyond the horizon, where those of a check stop.
                Outlook::Missed(lasso) if !lasso.is_violation() || !instance.timed() => {
                    Some((start, lasso.after(&stem)))
                }
                _ => None,
            }
        })
    }

    /// What grows in a cycle from a world, if the scenario's view repeats with it many times, and
    /// this goal is missed.
    pub fn missed_in_views(self, first: &World, cycle: &[Transition]) -> Option<Lasso> {
        first.system.instance.machine.annotations().view.as_ref()?;
        let mut repeater = Repeater::new(&first.system.instance, Choices::AsDeclared);
        catch(|| repeater.lasso(first, self, cycle)).ok()?.filter(Lasso::is_violation)
    }
}

/// What fair rounds show that miss a goal, if none of their cycles can be repeated step by step.
fn outlook_by_rounds(first: &World, actions: &[Transition], rounds: &[usize]) -> Outlook {
    let without_shapes = || {
        Outlook::Suspect(format!(
            "its goal is still missed after {} without faults, and no state repeats. If a \
             list grows, leave it out of a `liveness_view`; if the goal comes later, let it come \
             sooner",
            counted(rounds.len(), "fair round")
        ))
    };
    rounds::suspicion(first, actions, rounds).map_or_else(without_shapes, Outlook::Missed)
}

impl Instance {
    /// Whether the liveness properties are about all runs of the world. Two settings omit some.
    pub(crate) fn checks_all_runs(&self) -> bool {
        !self.settings().prompt && self.settings().ignored != Ignored::Deferred
    }

    /// Whether a search of schedules can find a cycle. With many ticks in a unit, the remaining
    /// times never repeat by chance, and a library's nodes take long to return to an old state.
    pub(crate) fn has_searchable_schedules(&self) -> bool {
        self.checks_all_runs()
            && self.machine.keeps_states()
            && !self.layers().is_library
            && (!self.timed() || self.scale() == 1)
    }
}
