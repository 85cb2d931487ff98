//! A random depth-first search for a fair run without faults that misses a goal.
//!
//! A random walk soon leaves a livelock that needs a certain order of messages. But this search
//! backtracks where the goal is reached, so it only gets deep by staying in the livelock.

use std::collections::HashSet;
use std::sync::Arc;

use crate::process;
use crate::world::base::{Random, digest_of};
use crate::world::properties::Evaluator;
use crate::world::state::{Draws, Goal, World};
use crate::world::step::{Transition, TransitionKind};
use crate::world::system::Instance;

use super::lasso::{Lasso, Recurrence};
use super::path::{Path, VISITS_MAX};
use super::repetition::{Choices, Repeater};

/// The number of transitions for which a search goes on after a find, to get a shorter run.
const SHORTENING: usize = 3_000;

/// How many steps of repetitions take as long as one transition of the search.
const STEPS_PER_TRANSITION: usize = 4;

/// By how many for each node the messages in flight may grow. A cycle needs a steady number.
const EXTRA_MESSAGES_PER_NODE: usize = 3;

/// The weight of a delivery. Timers, ticks and faults have at most this weight.
const FULL_WEIGHT: u32 = 64;

/// How one walk and the depth-first search after it choose their steps.
struct Style {
    timers: u32,
    ticks: u32,
    /// The weight of all faults together.
    faults: u32,
    /// For how many states in a row the goal need not be open.
    patience: usize,
}

pub(super) struct Search {
    repeater: Repeater,
    random: Random,
    style: Style,
    transitions: usize,
}

impl Search {
    pub fn new(instance: &Arc<Instance>, choices: Choices, seed: u64) -> Search {
        let style = Style { timers: FULL_WEIGHT / 8, ticks: FULL_WEIGHT, faults: 0, patience: 0 };
        let repeater = Repeater::new(instance, choices);
        Search { repeater, random: Random::new(seed), style, transitions: 0 }
    }

    fn work(&self) -> usize {
        self.transitions + self.repeater.steps / STEPS_PER_TRANSITION
    }

    /// Takes random walks with faults, and searches from the end of each. Returns the index of a
    /// start with the shortest run that was found, and prefers a violation to a suspicion.
    pub fn restarts(
        &mut self,
        starts: &[(World, Goal)],
        mut budget: usize,
    ) -> Option<(usize, Lasso)> {
        let mut best: Option<(usize, Lasso)> = None;
        while self.work() < budget && process::check_resources(None, 0).is_ok() {
            self.draw_style();
            let length_max = best.as_ref().map_or(usize::MAX, |(_, it)| it.actions.len());
            let (start, longest) = (self.random.below(starts.len()), 8 << self.random.below(5));
            let (mut world, mut goal) = starts[start].clone();
            let length = self.random.below(length_max.clamp(1, longest));
            let stem = self.walk(&mut world, &mut goal, length);
            let transitions = 40 << self.random.below(5);
            let found = self.depth_first(&world, goal, transitions, length_max - stem.len());
            if let Some(found) = found.map(|it| it.after(&stem))
                && best.as_ref().is_none_or(|(_, best)| found.rank() < best.rank())
            {
                budget = self.work() + SHORTENING;
                best = Some((start, found));
            }
        }
        best
    }

    pub fn draw_style(&mut self) {
        let [timers, ticks, faults] = [(); 3].map(|()| FULL_WEIGHT >> self.random.below(6));
        let patience = [0, 0, 8, 64][self.random.below(4)];
        self.style = Style { timers, ticks, faults, patience };
    }

    /// Draws a style for a search from a state that owes a goal. Only a run that violates
    /// `eventually_always` may then pass states in which the goal holds.
    pub fn draw_style_for(&mut self, goal: Goal) {
        self.draw_style();
        self.style.patience = if goal.is_persistence { self.style.patience.max(8) } else { 0 };
    }

    /// Takes up to `length` random steps, and returns them.
    pub fn walk(&mut self, world: &mut World, goal: &mut Goal, length: usize) -> Vec<Transition> {
        let mut taken = Vec::new();
        while taken.len() < length
            && world.system.broken.is_none()
            && let Some(action) = self.pick(&mut world.enabled_transitions())
        {
            world.execute(&action).expect("an enabled action can be done");
            *goal = goal.after(world);
            taken.push(action);
        }
        self.transitions += taken.len() + 1;
        taken
    }

    /// Removes a random action from a list.
    fn pick(&mut self, actions: &mut Vec<Transition>) -> Option<Transition> {
        let faults = actions.iter().filter(|it| it.is_fault()).count() as u32;
        let weights = Vec::from_iter(actions.iter().map(|action| match action.kind {
            _ if action.is_fault() => self.style.faults.div_ceil(faults),
            TransitionKind::Fire(..) => self.style.timers,
            TransitionKind::Tick(_) => self.style.ticks,
            _ => FULL_WEIGHT,
        }));
        Some(actions.swap_remove(self.random.weighted(&weights)?))
    }

    /// Searches the runs without faults from a world that have fewer than `length_max` steps.
    pub fn depth_first(
        &mut self,
        first: &World,
        goal: Goal,
        transitions: usize,
        length_max: usize,
    ) -> Option<Lasso> {
        let end = self.work() + transitions;
        let mut path = Path::new(first.clone(), goal, &mut self.repeater);
        // For each state of the path, the actions that are left. A fair cycle may pass a state
        // twice, so only a state from which the search has backtracked is not entered again.
        let (mut untried, mut exhausted) = (Vec::new(), HashSet::new());
        let digest = |path: &Path| digest_of(&(&path.last().world, path.last().goal.is_open));
        while self.work() < end {
            let mut actions = Vec::new();
            if path.actions.len() < length_max
                && self.is_promising(&path)
                && !exhausted.contains(&digest(&path))
            {
                if let Some(found) = ending(&path).or_else(|| path.lasso(&mut self.repeater)) {
                    return is_safe(first, &found).then_some(found);
                }
                actions = path.last().world.enabled_where(Draws::First, |it| !it.is_fault());
                actions.retain(|action| !action.is_fault());
            }
            untried.push(actions);
            let action = loop {
                if let Some(action) = self.pick(untried.last_mut()?) {
                    break action;
                }
                exhausted.insert(digest(&path));
                untried.pop();
                path.pop();
            };
            path.push(action, &mut self.repeater);
            self.transitions += 1;
        }
        None
    }

    /// Whether the search goes on from the last state of a path.
    fn is_promising(&self, path: &Path) -> bool {
        let (first, last) = (&path.visits[0].world, &path.last().world);
        let messages_max =
            first.arriving().count() + EXTRA_MESSAGES_PER_NODE * first.system.nodes.len();
        let closed = path.visits.iter().rev().take_while(|it| !it.goal.is_open).count();
        last.system.broken.is_none()
            && closed <= self.style.patience
            && last.arriving().count() <= messages_max
            && path.earlier_visits().count() <= VISITS_MAX
    }
}

/// The run of a path that ends without its goal.
fn ending(path: &Path) -> Option<Lasso> {
    let last = path.last();
    let is_missed = last.owed.is_empty() && last.goal.is_open && last.goal.is_condition();
    (is_missed && last.world.is_timeless(&[], last.goal)).then(|| Lasso {
        actions: path.actions.clone(),
        cycle: None,
        recurrence: Recurrence::Exact,
    })
}

/// Whether no state of a run violates a safety property, which a replay would report instead.
fn is_safe(first: &World, run: &Lasso) -> bool {
    let (evaluator, mut world) = (Evaluator::new(&first.system.instance), first.clone());
    run.actions.iter().all(|it| world.execute(it).is_ok() && evaluator.so_far(&world).is_none())
}
