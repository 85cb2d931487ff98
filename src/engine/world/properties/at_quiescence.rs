//! The properties of the quiescent state: a world is run to quiescence, and judged there.

use crate::world::base::panics::catch;
use crate::world::base::{Cause, Finding, Kind, WELL_FORMED};
use crate::world::quiescence::{
    EXTRA_MESSAGES_MAX, EXTRA_MESSAGES_USUAL, NotQuiescent, Point, ROUNDS_TO_SETTLE, Restless,
};
use crate::world::settings::Budgets;
use crate::world::state::World;
use crate::world::system::{Client, needs_later_horizon};

use super::{Evaluator, of_kind};

/// How many worlds are remembered because they reach quiescence without a violation.
const RESTING_MAX: usize = 50_000;

/// On a long path to quiescence, one world in `KEPT` is remembered.
const KEPT: usize = 16;

/// The result of the properties that are judged in a quiescent state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AtQuiescence {
    /// Every property of quiescent states holds.
    Holds,
    /// A property of quiescent states is violated.
    Breaks(Finding),
    /// The world has not reached quiescence by the last round, so this property is undecided.
    #[doc(alias = "quiescence")]
    Unsettled(&'static str),
    /// Some client goes on, so this is not the end, and nothing is judged.
    GoesOn,
}

/// Says that `property` is undecided because the world has not reached quiescence.
#[doc(hidden)]
#[doc(alias = "quiescence")]
pub fn unsettled(property: &str) -> String {
    unsettled_after(property, ROUNDS_TO_SETTLE)
}

fn unsettled_after(property: &str, rounds: usize) -> String {
    format!("{property}: the world did not become quiescent in {rounds} rounds")
}

fn flooded(property: &str) -> String {
    format!(
        "{property}: the world did not become quiescent, and its messages in flight were still \
         growing at the limit: bound their time in flight with `clocks` and `delay`"
    )
}

fn repeats_by_chance(property: &str) -> String {
    format!(
        "{property}: the fair rounds repeat a cycle that random choices may leave, because they \
         take the values in turn: state the property with `eventually_always`"
    )
}

impl Evaluator {
    /// Runs the world to quiescence, unless a client goes on, and judges that state.
    #[doc(alias = "quiescence")]
    pub fn at_rest(&self, world: &World) -> Option<Finding> {
        self.note_missing_final_calls(world);
        match self.rest(world) {
            AtQuiescence::Holds | AtQuiescence::GoesOn => None,
            AtQuiescence::Breaks(violation) => Some(violation),
            AtQuiescence::Unsettled(name) => {
                self.note_doubt(self.why_unsettled(name));
                None
            }
        }
    }

    /// Notes a doubt if the next final call is never made after this world.
    pub(crate) fn note_missing_final_calls(&self, world: &World) {
        if self.instance.has_final_phase()
            && self.doubt().is_none()
            && let Some(missing) = world.missing_final_calls()
        {
            self.note_doubt(missing.to_string());
        }
    }

    /// Why [`Evaluator::rest`] has left `property`, which is judged at quiescence, undecided.
    #[doc(hidden)]
    #[doc(alias = "quiescence")]
    pub fn why_unsettled(&self, property: &str) -> String {
        let stopped_clocks = needs_later_horizon(property);
        let doubts = self.doubts.lock().expect("no thread panics with it");
        match self.flood.get() {
            Some(flood) => flood.clone(),
            None if doubts.contains(&stopped_clocks) => stopped_clocks,
            None if doubts.contains(&repeats_by_chance(property)) => repeats_by_chance(property),
            None => {
                let steps = self.instance.steps_to_settle().map(|it| format!(" or {it} steps"));
                unsettled_after(property, self.instance.rounds_to_settle())
                    + &steps.unwrap_or_default()
            }
        }
    }

    /// By how many the messages may grow on the way to quiescence. One flood rules out a pass, and
    /// takes a large part of a second. So the other states of its level get a low limit. A search
    /// confirms its violations at the end of the level, all with this limit, so its result does
    /// not depend on which thread was first.
    pub(crate) fn extra_messages_max(&self) -> usize {
        if self.flood.get().is_some() { EXTRA_MESSAGES_USUAL } else { EXTRA_MESSAGES_MAX }
    }

    /// Runs the world to quiescence, unless a client goes on, and judges that state. A world that
    /// changes for ever violates the first property.
    #[doc(alias = "quiescence")]
    pub fn rest(&self, world: &World) -> AtQuiescence {
        let Some((_, first)) = of_kind(&self.instance, Kind::Quiescent).next() else {
            return AtQuiescence::Holds;
        };
        if self.goes_on(world) {
            return AtQuiescence::GoesOn;
        }
        if world.system.budgets() != Budgets::default() && !self.instance.depends_on_budgets() {
            // Worlds that differ only in their budgets then share their runs.
            let mut spent = world.clone();
            spent.system.set_budgets(Budgets::default());
            let result = self.rest(&spent);
            // A condition that panics has no result that could show its dependence.
            let has_panicked =
                matches!(&result, AtQuiescence::Breaks(Finding { cause: Cause::Panic { .. }, .. }));
            if !has_panicked && !self.instance.depends_on_budgets() {
                return result;
            }
        }
        let result = match self.rest_with_stopped_clocks(world, first) {
            AtQuiescence::Breaks(_) if world.system.may_depend_on_time() => {
                self.rest_with_running_clocks(world, first)
            }
            result => result,
        };
        match result {
            AtQuiescence::Breaks(Finding { cause: Cause::NeverQuiescent, .. })
                if world.may_repeat_by_chance() =>
            {
                self.note_doubt(repeats_by_chance(first));
                AtQuiescence::Unsettled(first)
            }
            result => result,
        }
    }

    /// Whether a world is not run to quiescence, because its run has yet to go on.
    pub(crate) fn goes_on(&self, world: &World) -> bool {
        world.system.has_calls_ahead() || self.skips(world)
    }

    /// Lets the clocks stop later and later, until the violation is gone or does not depend on it.
    fn rest_with_running_clocks(&self, world: &World, first: &'static str) -> AtQuiescence {
        let clients = &world.system.clients;
        let goes_on = |end: &World| end.system.clients != *clients;
        for attempt in world.attempts_to_settle(ROUNDS_TO_SETTLE, goes_on) {
            let result = self.judge_end(clients, attempt.end.as_ref().map_err(|why| *why), first);
            let AtQuiescence::Breaks(violation) = &result else { return result };
            let is_judged_by_time = |end: &World| {
                let mut properties = of_kind(&self.instance, Kind::Quiescent);
                properties
                    .any(|(n, name)| name == violation.property && end.system.is_judged_by_time(n))
            };
            if !attempt.depends_on_stopped_clocks
                && !attempt.end.as_ref().is_ok_and(is_judged_by_time)
            {
                return result;
            }
        }
        self.note_doubt(needs_later_horizon(first));
        AtQuiescence::Unsettled(first)
    }

    /// Judges the quiescent state with clocks that stop at the horizon, or now if that is later.
    fn rest_with_stopped_clocks(&self, world: &World, first: &'static str) -> AtQuiescence {
        // Worlds with another overtime are equal, and may have another future.
        let may_remember = world.system.overtime == 0 || !world.system.may_depend_on_time();
        let clients = &world.system.clients;
        let (mut known, mut path) = (None, Vec::new());
        let ends = |Point { world, scheduler, round, .. }: Point<'_>| {
            // Many worlds are the same once all nodes are up, and more of them after a round.
            let (is_long, is_kept) = (round >= KEPT, round <= 2 || round.is_multiple_of(KEPT));
            // The key is the world alone, so the scheduler must be in its initial state.
            if may_remember && scheduler.is_as_new() && (is_kept || is_long) {
                let resting = self.resting.lock().expect("no thread panics with it");
                let more = resting.get(world).copied();
                known = more.filter(|more| round + more <= self.instance.rounds_to_settle());
                if known.is_none() && is_kept {
                    path.push((world.clone(), round));
                }
            }
            known.is_some() || world.system.clients != *clients
        };
        let settled = world.run_to_quiescence(ROUNDS_TO_SETTLE, self.extra_messages_max(), ends);
        if matches!(settled, Err(NotQuiescent::Flooded)) {
            self.flood.get_or_init(|| flooded(first));
        }
        let (end, rounds) = match settled {
            Ok(end) => end,
            Err(why) => return self.judge_end(clients, Err(why.into()), first),
        };
        if known.is_none() || end.system.clients != *clients {
            let result = self.judge_end(clients, Ok(&end), first);
            if result != AtQuiescence::Holds {
                return result;
            }
        }
        let rounds = rounds + known.unwrap_or(0);
        let path = path.into_iter().map(|(world, round)| (world, rounds - round));
        let mut resting = self.resting.lock().expect("no thread panics with it");
        // A search has left the earlier ones behind.
        if resting.len() >= RESTING_MAX {
            resting.clear();
        }
        resting.extend(path);
        AtQuiescence::Holds
    }

    /// Whether nothing is violated where the path to quiescence from a world with these clients has
    /// ended.
    pub(crate) fn is_fine_end(&self, clients: &[Client], end: &World) -> bool {
        matches!(self.judge_reached_end(clients, end), AtQuiescence::Holds | AtQuiescence::GoesOn)
    }

    /// Judges where the path to quiescence from a world with these clients has ended.
    fn judge_end(
        &self,
        clients: &[Client],
        end: Result<&World, Restless>,
        first: &'static str,
    ) -> AtQuiescence {
        match end {
            Ok(end) => self.judge_reached_end(clients, end),
            Err(Restless::Undecided) => AtQuiescence::Unsettled(first),
            Err(Restless::ForEver) => AtQuiescence::Breaks(Finding::new(
                first,
                Cause::NeverQuiescent,
                "the system never becomes quiescent",
            )),
        }
    }

    fn judge_reached_end(&self, clients: &[Client], end: &World) -> AtQuiescence {
        if let Some((WELL_FORMED, reason)) = &end.system.broken {
            let reason = format!("on the way to the quiescent state, {reason}");
            return AtQuiescence::Breaks(Finding::ill_formed(end.system.cause.clone(), reason));
        }
        // It is judged after that call has returned.
        if end.system.clients != clients {
            return AtQuiescence::GoesOn;
        }
        self.end(end).map_or(AtQuiescence::Holds, AtQuiescence::Breaks)
    }

    /// The first property that a quiescent state violates.
    fn end(&self, end: &World) -> Option<Finding> {
        let machine = &self.instance.machine;
        let mut wanted = of_kind(&self.instance, Kind::Quiescent);
        let violated = catch(|| wanted.find(|(n, _)| !machine.holds(*n, &end.system)));
        let reason = |property| match catch(|| machine.failure_at_end(property, &end.system)) {
            Ok(Some(reason)) => format!("at the end of the run, {reason}"),
            _ => "it does not hold in the quiescent state".to_owned(),
        };
        match violated {
            Err(panic) => Some(panic),
            Ok(violated) => {
                violated.map(|(n, name)| Finding::new(name, Cause::AtQuiescence, reason(n)))
            }
        }
    }
}
