//! Weak fairness. An enabled action is an *obligation* of a run, unless it is a fault. A step
//! *discharges* the obligation that is its own action, and those of the timers that it arms anew or
//! disarms: a timer that is armed anew is another timer.
//!
//! A run that stays in a strongly connected component is fair to an action if it discharges it
//! there, or visits a state in which the action is not enabled. The run may visit all states and
//! take all edges of its component. So it is enough to check each maximal component once
//! (Lichtenstein and Pnueli, "Checking that finite state concurrent programs satisfy their linear
//! specification", 1985).

use std::collections::HashMap;

use crate::check::state::ids::StepNumber;
use crate::check::state::interner::FairStep;
use crate::check::state::shared::Shared;
use crate::world::{Transition, TransitionKind};

/// The number of an obligation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Obligation(u32);

/// The number of a fair choice's outcome, which is an event with a list of choices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Outcome(u32);

/// The obligations that each step discharges.
#[derive(Default)]
pub struct Fairness {
    /// For each step of the interner, the obligations that it discharges. Its own comes first.
    steps: Vec<Vec<Obligation>>,
    /// The action of each obligation, and the obligation of each action.
    actions: Vec<TransitionKind>,
    obligations: HashMap<TransitionKind, Obligation>,
    /// For each step of the interner, its outcome if it makes a fair choice.
    outcome_of_step: Vec<Option<Outcome>>,
    outcomes: HashMap<Transition, Outcome>,
}

impl Fairness {
    /// Learns the steps that were interned since the last call.
    pub fn update(&mut self, shared: &Shared) {
        for step in &shared.interner().steps.values()[self.steps.len()..] {
            let FairStep { event, replaced, outcome } = &**step;
            let timers = replaced.iter().map(|(node, timer)| TransitionKind::Fire(*node, *timer));
            let actions = std::iter::once(*event).chain(timers);
            let discharged = actions.map(|action| self.obligation_of(action)).collect();
            self.steps.push(discharged);
            self.outcome_of_step.push((!outcome.is_empty()).then(|| {
                let new = Outcome(self.outcomes.len() as u32);
                let action = Transition { choices: outcome.clone(), ..Transition::from(*event) };
                *self.outcomes.entry(action).or_insert(new)
            }));
        }
    }

    /// Whether `step` has been learnt. A fault always counts as known.
    pub fn knows(&self, step: StepNumber) -> bool {
        step.index().is_none_or(|index| index < self.steps.len())
    }

    pub fn obligation_of(&mut self, action: TransitionKind) -> Obligation {
        *self.obligations.entry(action).or_insert_with(|| {
            self.actions.push(action);
            Obligation(self.actions.len() as u32 - 1)
        })
    }

    /// All obligations so far.
    pub fn all(&self) -> impl Iterator<Item = Obligation> {
        (0..self.actions.len() as u32).map(Obligation)
    }

    pub fn action(&self, obligation: Obligation) -> TransitionKind {
        self.actions[obligation.0 as usize]
    }

    /// The obligation that is a step's own action; `None` for a fault.
    pub fn obligation(&self, step: StepNumber) -> Option<Obligation> {
        step.index().map(|index| self.steps[index][0])
    }

    pub fn has_fair_choices(&self) -> bool {
        !self.outcomes.is_empty()
    }

    pub fn outcome(&self, step: StepNumber) -> Option<Outcome> {
        *self.outcome_of_step.get(step.index()?)?
    }

    pub fn discharges(&self, step: StepNumber, obligation: Obligation) -> bool {
        step.index().is_some_and(|index| self.steps[index].contains(&obligation))
    }

    /// Whether a fair run can stay in a component, given the obligations of each of its states and
    /// the steps within it. Without such a step the run ends there, which counts unless `may_end`.
    pub fn is_fair(
        &self,
        mut obligations: impl Iterator<Item = impl Iterator<Item = Obligation> + Clone>,
        inner_steps: impl Iterator<Item = StepNumber>,
        may_end: bool,
    ) -> bool {
        let mut first = obligations.next().expect("a component has a state");
        let mut inner_steps = inner_steps.peekable();
        if inner_steps.peek().is_none() {
            return !may_end && first.next().is_none();
        }
        let mut pending = Vec::from_iter(first);
        for enabled in obligations {
            pending.retain(|obligation| enabled.clone().any(|other| other == *obligation));
        }
        for step in inner_steps {
            pending.retain(|obligation| !self.discharges(step, *obligation));
        }
        pending.is_empty()
    }
}
