//! A run that notices when it has come back to a shape or a view on a fair way.

use crate::world::state::{Goal, World};
use crate::world::step::{Transition, TransitionKind};

use super::lasso::Lasso;
use super::repetition::{Repeater, discharges, obligations};
use super::shapes::Keys;

/// The most earlier visits of a shape at which a cycle may begin.
pub(super) const VISITS_MAX: usize = 8;

/// One state of a run.
pub(super) struct Visit {
    pub world: World,
    pub goal: Goal,
    keys: Keys,
    /// The fairness obligations, each with the index of the state since which it has been pending.
    pub owed: Vec<(TransitionKind, usize)>,
}

pub(super) struct Path {
    /// There is one state more than there are actions.
    pub visits: Vec<Visit>,
    pub actions: Vec<Transition>,
}

impl Path {
    /// Begins in a world, which the goal has seen already.
    pub fn new(world: World, goal: Goal, repeater: &mut Repeater) -> Path {
        let owed = obligations(&world, &|_| true).into_iter().map(|event| (event, 0)).collect();
        let keys = repeater.shapes.keys(&world);
        Path { visits: vec![Visit { world, goal, keys, owed }], actions: Vec::new() }
    }

    pub fn last(&self) -> &Visit {
        &self.visits[self.actions.len()]
    }

    /// Takes an enabled action.
    pub fn push(&mut self, action: Transition, repeater: &mut Repeater) {
        let (before, index) = (self.last(), self.visits.len());
        let world = before.world.next_state(&action).expect("an enabled action can be done");
        let with_age = |event| {
            let pending = before.owed.iter().find(|(other, _)| *other == event);
            *pending.filter(|_| !discharges(&action, &world, event)).unwrap_or(&(event, index))
        };
        let owed = obligations(&world, &|_| true).into_iter().map(with_age).collect();
        let (goal, keys) = (before.goal.after(&world), repeater.shapes.keys(&world));
        self.visits.push(Visit { world, goal, keys, owed });
        self.actions.push(action);
    }

    /// Takes the last action back.
    pub fn pop(&mut self) {
        self.actions.pop();
        self.visits.truncate(self.actions.len() + 1);
    }

    /// The indices of the earlier states that resemble the last one, with the latest first.
    pub fn earlier_visits(&self) -> impl Iterator<Item = usize> {
        let keys = self.last().keys;
        (0..self.actions.len()).rev().filter(move |it| self.visits[*it].keys.resembles(keys))
    }

    /// This run as a lasso, if some of its last steps are a cycle that misses the goal.
    pub fn lasso(&self, repeater: &mut Repeater) -> Option<Lasso> {
        let last = self.last();
        let is_fair = |begin: &usize| last.owed.iter().all(|(_, since)| since > begin);
        let is_missed = |begin: &usize| {
            last.goal.is_missed_in(self.visits[*begin..].iter().map(|it| it.goal.is_open))
        };
        let begins = self.earlier_visits().filter(is_fair).take(VISITS_MAX);
        begins.filter(is_missed).find_map(|begin| {
            let (Visit { world, goal, .. }, (stem, cycle)) =
                (&self.visits[begin], self.actions.split_at(begin));
            Some(repeater.lasso(world, *goal, cycle)?.after(stem))
        })
    }
}
