//! The choices of eager calls. An action that lets an eager client go on also runs the handler of
//! that client's next call, so the choices of that handler follow the action's own.

use crate::world::step::{Input, StepEffect, Transition};

use super::global_state::World;
use super::offers::{Draws, Listing};
use super::wide_choices::next_within_bound;

/// Whether a client may be able to call after a step: its call has ended, or its node is up again.
pub(super) fn may_free_client(input: Input, effects: &[StepEffect]) -> bool {
    let ends_call =
        |effect: &StepEffect| matches!(effect, StepEffect::Reply(..) | StepEffect::Exit);
    matches!(input, Input::Boot | Input::Cancel(_)) || effects.iter().any(ends_call)
}

impl World {
    /// Adds an action after which a client may be able to call, with the choices that eager calls
    /// then make. A chain of such calls has exponentially many lists, so only those are added that
    /// the listing wants.
    pub(super) fn add_with_eager_calls(&self, action: Transition, actions: &mut impl Listing) {
        if self.system.instance.eager {
            let complete = self.with_eager_choices(&action, actions.draws());
            actions.extend(complete);
        } else {
            actions.push(action);
        }
    }

    #[cold]
    fn with_eager_choices(&self, action: &Transition, draws: Draws<'_>) -> Vec<Transition> {
        let first = match draws {
            Draws::Near(wanted) if wanted.starts_with(&action.choices) => wanted,
            _ => &action.choices,
        };
        let (mut actions, mut next) = (Vec::new(), Some(first.to_vec()));
        // The list ends where one of the action's own choices would change.
        while let Some(choices) = next.filter(|choices| choices.starts_with(&action.choices)) {
            let (mut after, listed) = (self.clone(), choices.len());
            let made = after.perform(&Transition { choices, ..action.clone() });
            let made = made.expect("an enabled action can be performed");
            // A cached list of actions depends on all that the eager calls have read.
            self.system.seen.add(&after.system.seen);
            let (taken, arities): (Vec<_>, Vec<_>) =
                made.iter().map(|choice| (choice.taken, choice.of)).unzip();
            if taken.len() < listed && listed > action.choices.len() {
                // A wanted choice is out of range or left over, so only those before it count.
                next = Some(taken.max(action.choices.clone()));
            } else if taken.len() <= action.choices.len() {
                return vec![action.clone()];
            } else {
                next = if draws == Draws::All { next_within_bound(&taken, &arities) } else { None };
                actions.push(Transition { choices: taken, ..action.clone() });
            }
        }
        actions
    }
}
