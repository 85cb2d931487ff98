//! Fair choices. If a scenario declares the choices of an event fair, a run that has this event
//! infinitely often must take each *outcome* infinitely often that the event keeps offering. An
//! outcome is a list of choices with which the event is no fault and no no-op delivery.
//!
//! Random choices have the stronger rule of `random_choices` instead.

use std::collections::HashSet;

use crate::world::base::digest_of;
use crate::world::step::{Input, Transition, TransitionKind};
use crate::world::system::Instance;

use super::global_state::World;
use super::offers::Draws;

impl Instance {
    /// Whether the scenario declares the choices of an event fair, and not random.
    #[doc(hidden)]
    pub fn has_fair_choices(&self, event: TransitionKind) -> bool {
        input_of(event).is_some_and(|input| self.machine.is_fair(input))
            && !self.has_random_choices(event)
    }

    /// Whether the scenario declares the choices of an event random.
    #[doc(hidden)]
    pub fn has_random_choices(&self, event: TransitionKind) -> bool {
        self.declares_random_choices()
            && input_of(event).is_some_and(|input| self.machine.is_random(input))
    }

    /// Whether the scenario has `random_choices`.
    #[doc(hidden)]
    pub fn declares_random_choices(&self) -> bool {
        self.machine.annotations().declares_random_choices
    }
}

/// The input of an event whose choices a scenario can declare fair or random.
fn input_of(event: TransitionKind) -> Option<Input> {
    match event {
        TransitionKind::Deliver(from, _, msg) => Some(Input::Recv(from, msg)),
        TransitionKind::Fire(_, timer) => Some(Input::Fired(timer)),
        _ => None,
    }
}

impl World {
    /// The choices of an enabled action if they are the outcome of a fair choice, or else none.
    pub(crate) fn fair_outcome<'a>(&self, action: &'a Transition) -> &'a [u32] {
        let is_fair = !action.choices.is_empty()
            && self.system.instance.has_fair_choices(action.kind)
            && !self.is_no_op(action);
        if is_fair { &action.choices } else { &[] }
    }

    /// The first outcome that a cycle from this world never takes, although it has the event where
    /// that outcome is possible. Returns it with the index of that step.
    ///
    /// Only events with a `class` count, and those of one class count as the same event.
    pub fn omitted_outcome(
        &self,
        cycle: &[Transition],
        class: &mut dyn FnMut(TransitionKind) -> Option<u64>,
    ) -> Option<(usize, Transition)> {
        let (mut world, mut taken, mut offered) = (self.clone(), HashSet::new(), Vec::new());
        for (index, action) in cycle.iter().enumerate() {
            if !action.choices.is_empty()
                && let Some(class) = class(action.kind)
            {
                let outcomes =
                    world.enabled_with_effect_where(Draws::First, |it| it == action.kind);
                taken.extend(outcomes.contains(action).then(|| (class, action.choices.clone())));
                offered.extend(outcomes.into_iter().map(|outcome| (class, index, outcome)));
            }
            world.execute(action).expect("the cycle is a run");
        }
        offered.into_iter().find_map(|(class, index, outcome)| {
            let is_omitted =
                !outcome.is_fault() && !taken.contains(&(class, outcome.choices.clone()));
            is_omitted.then_some((index, outcome))
        })
    }

    /// Whether a cycle from this world takes all outcomes of its fair choices.
    pub fn is_fair_to_choices(&self, cycle: &[Transition]) -> bool {
        let instance = &self.system.instance;
        let class = &mut |event| instance.has_fair_choices(event).then(|| digest_of(&event));
        self.omitted_outcome(cycle, class).is_none()
    }
}
