//! Repeats the steps of a cycle in the real world, where their numbers are others each time.

use std::collections::HashMap;
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::world::base::digest_of;
use crate::world::state::{Chance, Comeback, Draws, Goal, Offer, World, with_choices_up_to};
use crate::world::step::{Transition, TransitionKind};
use crate::world::system::Instance;

use super::draws;
use super::growth::{Growth, counts_down};
use super::lasso::{Lasso, Recurrence};
use super::shapes::{Keys, Shapes};

/// A cycle is repeated for about `STEPS` steps, but a number of times within these bounds.
pub(super) const STEPS: usize = 10_000;
const REPETITIONS_MIN: usize = 100;
const REPETITIONS_MAX: usize = 1_000;

/// A cycle of views may consist of this many cycles of shapes, and begin after as many.
const PERIOD_MAX: usize = 8;

/// Which choices must take all their outcomes in a cycle.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Choices {
    AsDeclared,
    AllFair,
}

/// How to find a step of a cycle in each repetition.
struct Pattern<'a> {
    action: &'a Transition,
    /// The digest of the event's shape.
    shape: u64,
    /// How many enabled events of that shape have lower numbers.
    rank: usize,
}

/// The repetitions of one cycle so far.
struct Run {
    /// The world before the first repetition, and after each one.
    worlds: Vec<World>,
    keys: Vec<Keys>,
    actions: Vec<Transition>,
}

pub(super) struct Repeater {
    pub shapes: Shapes,
    choices: Choices,
    /// The number of steps in all repetitions so far.
    pub steps: usize,
    /// Whether some repetition has reached its goal.
    pub has_reached_goal: bool,
}

/// The fairness obligation that an event discharges. Ticks of any length discharge the same one.
fn obligation(event: TransitionKind) -> TransitionKind {
    if matches!(event, TransitionKind::Tick(_)) { TransitionKind::Tick(1) } else { event }
}

/// The events of a world that weak fairness requires, of those that are wanted.
pub(super) fn obligations(
    world: &World,
    is_wanted: &dyn Fn(TransitionKind) -> bool,
) -> Vec<TransitionKind> {
    let offered = world.offers(Draws::First).into_iter().map(|offer| offer.kind());
    let has_effect = |event: &TransitionKind| match *event {
        TransitionKind::Deliver(from, to, msg) => {
            let mut flights = world.waiting.flights.iter();
            flights
                .find(|it| it.what() == (from, to, msg))
                .is_some_and(|it| world.delivery_has_effect(it))
        }
        _ => true,
    };
    offered.filter(|event| !event.is_fault() && is_wanted(*event) && has_effect(event)).collect()
}

/// Whether the action that has led to a world is an event, or has replaced its timer.
pub(super) fn discharges(action: &Transition, next: &World, event: TransitionKind) -> bool {
    obligation(action.kind) == event
        || event.timer().is_some_and(|timer| next.waiting.replaced.contains(&timer))
}

impl Repeater {
    pub fn new(instance: &Arc<Instance>, choices: Choices) -> Repeater {
        Repeater { shapes: Shapes::new(instance), choices, steps: 0, has_reached_goal: false }
    }

    /// The run from a world that repeats a cycle, if each repetition is fair and misses the goal.
    pub fn lasso(&mut self, first: &World, goal: Goal, cycle: &[Transition]) -> Option<Lasso> {
        let Run { worlds, keys, mut actions } = self.repeat(first, goal, cycle)?;
        let (last, earlier) = worlds.split_last()?;
        if let Some(begin) = earlier.iter().position(|world| world == last) {
            let (stem, entry) = (begin * cycle.len(), &worlds[begin]);
            let is_real = entry.is_timeless(&actions[stem..], goal)
                && entry.is_fair_to_choices(&actions[stem..])
                && self.can_stay(entry, goal, &actions[stem..]);
            return is_real.then_some(Lasso {
                actions,
                cycle: Some(stem),
                recurrence: Recurrence::Exact,
            });
        }
        // A choice may have got more values meanwhile, as that of a backoff does.
        let mut latest = actions.rchunks(cycle.len());
        if self.omits_outcome(earlier.last()?, latest.next()?, latest.next()?) {
            return None;
        }
        let growth = Growth::of(&worlds);
        let recurrence = match period_of_views(&keys).filter(|_| !counts_down(&worlds)) {
            Some((0, 1)) => Recurrence::View(growth),
            // A replay repeats only the cycle that it is given, so that one must do by itself.
            Some((begin, period))
                if cycle.len() * period <= STEPS / REPETITIONS_MIN || period == 1 =>
            {
                let (stem, rest) = actions.split_at(begin * cycle.len());
                let lasso = self.lasso(&worlds[begin], goal, &rest[..period * cycle.len()]);
                return Some(lasso?.after(stem));
            }
            _ if growth.numbers.is_empty() => return None,
            _ => Recurrence::Shape(growth),
        };
        actions.truncate(cycle.len());
        Some(Lasso { actions, cycle: Some(0), recurrence })
    }

    /// Repeats a cycle many times, or until a world repeats.
    fn repeat(&mut self, first: &World, mut goal: Goal, cycle: &[Transition]) -> Option<Run> {
        self.steps += cycle.len();
        if cycle.iter().any(Transition::is_fault)
            || self.omits_outcome(first, cycle, &[])
            || !self.can_stay(first, goal, cycle)
        {
            return None;
        }
        let patterns = self.patterns(first, cycle)?;
        // A library's node is rebuilt from all its inputs, so its work is quadratic.
        let steps = if first.system.instance.layers().is_library { 0 } else { STEPS };
        let repetitions = steps.checked_div(cycle.len())?.clamp(REPETITIONS_MIN, REPETITIONS_MAX);
        let keys = vec![self.shapes.keys(first)];
        let mut run = Run { worlds: vec![first.clone()], keys, actions: Vec::new() };
        let mut seen = HashMap::from([(digest_of(first), 0)]);
        for repetition in 1..=repetitions {
            let mut world = run.worlds[repetition - 1].clone();
            self.repeat_once(&mut world, &mut goal, &patterns, &mut run.actions)?;
            run.keys.push(Some(self.shapes.keys(&world)).filter(|it| it.resembles(run.keys[0]))?);
            let earlier = seen.insert(digest_of(&world), repetition);
            run.worlds.push(world);
            if earlier.is_some_and(|earlier| run.worlds[earlier] == run.worlds[repetition]) {
                break;
            }
        }
        Some(run)
    }

    /// Takes each step of a cycle, and adds it to `taken`; `None` unless that is possible, is fair,
    /// and misses the goal.
    fn repeat_once(
        &mut self,
        world: &mut World,
        goal: &mut Goal,
        patterns: &[Pattern<'_>],
        taken: &mut Vec<Transition>,
    ) -> Option<()> {
        let (mut owed, mut are_open) = (obligations(world, &|_| true), Vec::new());
        for Pattern { action, shape, rank } in patterns {
            self.steps += 1;
            let kind = *self.events_like(world, action.kind, *shape).get(*rank)?;
            let action = Transition { kind, ..Transition::clone(action) };
            if !world.take(&action) || world.system.broken.is_some() {
                return None;
            }
            owed.retain(|event| !discharges(&action, world, *event));
            if !owed.is_empty() {
                owed = obligations(world, &|event| owed.contains(&event));
            }
            *goal = goal.after(world);
            self.has_reached_goal |= !goal.is_open;
            are_open.push(goal.is_open);
            taken.push(action);
        }
        (owed.is_empty() && goal.is_missed_in(are_open.into_iter())).then_some(())
    }

    /// Whether a run can stay in a cycle with a probability above 0.
    fn can_stay(&mut self, first: &World, goal: Goal, cycle: &[Transition]) -> bool {
        if !first.system.instance.declares_random_choices() {
            return true;
        }
        let (comeback, transitions) =
            draws::comeback(Chance::of(Some(goal)), &mut self.shapes, first, cycle);
        self.steps += transitions;
        comeback == Comeback::Certain
    }

    /// Whether a repetition of a cycle omits an outcome of a fair choice. Events of one shape count
    /// as one, unless they differ in a number that is the same in the repetition `before`, such as
    /// that of a timer.
    fn omits_outcome(
        &mut self,
        first: &World,
        cycle: &[Transition],
        before: &[Transition],
    ) -> bool {
        let earlier: HashMap<_, _> =
            cycle.iter().zip(before).map(|(now, then)| (now.kind, then.kind)).collect();
        let class = &mut |event| {
            let instance = &first.system.instance;
            let is_fair = match self.choices {
                Choices::AsDeclared => instance.has_fair_choices(event),
                Choices::AllFair => !instance.has_random_choices(event),
            };
            is_fair.then(|| {
                let shape = self.shapes.of_event(event);
                let old = earlier.get(&event).map(|it| self.shapes.of_event(*it).numbers);
                let pairs = shape.numbers.into_iter().zip(old.unwrap_or_default());
                let constants =
                    Vec::from_iter(pairs.map(|(now, then)| (now == then).then_some(now)));
                digest_of(&(shape.digest, constants))
            })
        };
        with_choices_up_to(STEPS as u32, || first.omitted_outcome(cycle, class)) != Ok(None)
    }

    fn patterns<'a>(&mut self, first: &World, cycle: &'a [Transition]) -> Option<Vec<Pattern<'a>>> {
        let mut world = first.clone();
        let pattern = |action: &'a Transition| {
            let shape = self.shapes.of_event(action.kind).digest;
            let alike = self.events_like(&world, action.kind, shape);
            world.execute(action).ok()?;
            Some(Pattern { action, shape, rank: alike.iter().position(|it| *it == action.kind)? })
        };
        cycle.iter().map(pattern).collect()
    }

    /// The enabled events that have the shape of an event, in the order of their numbers.
    fn events_like(
        &mut self,
        world: &World,
        event: TransitionKind,
        shape: u64,
    ) -> Vec<TransitionKind> {
        if !matches!(event, TransitionKind::Deliver(..) | TransitionKind::Fire(..)) {
            return vec![event];
        }
        let mut alike = Vec::new();
        for other in world.offers(Draws::First).iter().map(Offer::kind).filter(|it| !it.is_fault())
        {
            let own = self.shapes.of_event(other);
            alike.extend((own.digest == shape).then_some((own.numbers, other)));
        }
        alike.compact_sort_by(|one, other| one.0.cmp(&other.0));
        alike.into_iter().map(|(_, event)| event).collect()
    }
}

/// After how many repetitions the views become periodic, and their period.
fn period_of_views(keys: &[Keys]) -> Option<(usize, usize)> {
    keys[0].view?;
    let mut all = (1..=PERIOD_MAX).flat_map(|period| (0..=PERIOD_MAX).map(move |it| (it, period)));
    all.find(|(begin, period)| {
        keys[*begin..].windows(period + 1).all(|it| it[0].view == it[*period].view)
    })
}
