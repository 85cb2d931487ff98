//! Paths through a scenario, as the explorer addresses them: the index of a start, and then the
//! index of each step among the enabled ones, separated by slashes.

use stateright::Model;

use crate::WorldModel;
use crate::world::{Transition, TransitionKind, Wording, World};

/// The indices in a path's address. `None` if it has something else.
pub(super) fn indices(address: &str) -> Option<Vec<usize>> {
    address.split_terminator('/').map(|index| index.parse().ok()).collect()
}

/// The address of the path with these indices.
pub(super) fn address(indices: &[usize]) -> String {
    Vec::from_iter(indices.iter().map(usize::to_string)).join("/")
}

/// A path with its states.
pub(super) struct Walk<'a> {
    model: &'a WorldModel,
    pub(super) indices: Vec<usize>,
    /// Each state, with the action that is taken in it.
    pub(super) path: Vec<(World, Option<Transition>)>,
}

impl<'a> Walk<'a> {
    /// The paths that have only a start.
    pub(super) fn starts(model: &'a WorldModel) -> impl Iterator<Item = Walk<'a>> {
        let starts = model.starts_of_explorer().enumerate();
        starts.map(move |(index, world)| Walk {
            model,
            indices: vec![index],
            path: vec![(world, None)],
        })
    }

    /// The path with these indices, if there is one. `known` has its first states, if any, so that
    /// only the steps after them are taken.
    pub(super) fn at(
        model: &'a WorldModel,
        indices: &[usize],
        known: &[(World, Option<Transition>)],
    ) -> Option<Walk<'a>> {
        let mut walk = match known.len() {
            0 => Walk::starts(model).nth(*indices.first()?)?,
            length => Walk { model, indices: indices[..length].to_vec(), path: known.to_vec() },
        };
        walk.path.last_mut()?.1 = None;
        for index in &indices[walk.indices.len()..] {
            let action = walk.enabled().into_iter().nth(*index)?;
            walk.push(*index, action)?;
        }
        Some(walk)
    }

    /// The last state.
    pub(super) fn world(&self) -> &World {
        &self.path[self.path.len() - 1].0
    }

    /// The actions that can come next, in the order of their indices.
    pub(super) fn enabled(&self) -> Vec<Transition> {
        let mut actions = Vec::new();
        self.model.actions(self.world(), &mut actions);
        actions.iter().map(|action| self.world().transition(action)).collect()
    }

    /// Takes the enabled action that has this index. `None` if the model ignores it.
    pub(super) fn push(&mut self, index: usize, action: Transition) -> Option<()> {
        let next = self.model.next_state(self.world(), action.clone().into())?;
        self.path.last_mut()?.1 = Some(action);
        self.path.push((next, None));
        self.indices.push(index);
        Some(())
    }

    /// Takes back the last [`push`](Walk::push).
    pub(super) fn pop(&mut self) {
        self.indices.pop();
        self.path.pop();
        if let Some((_, action)) = self.path.last_mut() {
            *action = None;
        }
    }

    /// The last step, with the state before it. `None` at the start.
    pub(super) fn last_step(&self) -> Option<(&World, &Transition)> {
        let (before, action) = self.path.iter().nth_back(1)?;
        Some((before, action.as_ref()?))
    }

    /// Whether time passes in the last step.
    pub(super) fn ends_in_tick(&self) -> bool {
        self.last_step().is_some_and(|(_, action)| matches!(action.kind, TransitionKind::Tick(_)))
    }

    /// The last step in words. Consecutive ticks are added up, as in listings and diagrams.
    pub(super) fn words(&self) -> String {
        let wording = Wording::of(self.world());
        let actions = self.path.iter().rev().filter_map(|(_, action)| action.as_ref());
        let ticks =
            actions.take_while(|action| matches!(action.kind, TransitionKind::Tick(_))).count();
        match self.last_step() {
            None => wording.action(&TransitionKind::Start.into()),
            Some(_) if ticks > 0 => wording.action(&TransitionKind::Tick(ticks as u32).into()),
            Some((before, action)) => wording.step(before, action).sentence,
        }
    }
}
