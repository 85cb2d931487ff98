//! Steps after the horizon, where a search stops the clocks: see `system::horizon`.

use crate::world::step::{Transition, TransitionKind};
use crate::world::system::LATER_BY;

use super::global_state::World;

impl World {
    /// Whether an enabled action has another result if the clocks show a later time.
    #[doc(hidden)]
    pub fn depends_on_time(&self, action: &Transition) -> bool {
        if !self.system.instance.timed() || matches!(action.kind, TransitionKind::Tick(_)) {
            return false;
        }
        // This comes first, because it shows whether the step reads its clock.
        let on_time = self.next_state(action);
        let differs = |units: &u32| {
            let later = World { system: self.system.later_by(*units), ..self.clone() };
            later.next_state(action) != on_time
        };
        self.system.may_depend_on_time() && LATER_BY.iter().any(differs)
    }

    /// Whether a search, which stops the clocks at the horizon, may get an action wrong.
    #[doc(hidden)]
    pub fn depends_on_stopped_clocks(&self, action: &Transition) -> bool {
        self.system.ticks_to_horizon() == 0 && self.depends_on_time(action)
    }

    /// How many ticks may pass in one action. Some may change nothing but the overtime, and
    /// [`World::enabled_transitions`] does not list those.
    #[doc(hidden)]
    pub fn ticks_possible(&self) -> u32 {
        if self.system.instance.timed() { self.ticks_allowed() } else { 0 }
    }

    /// The enabled actions, and then a tick that only adds overtime, if a node may notice that.
    #[doc(hidden)]
    pub fn enabled_with_overtime(&self) -> Vec<Transition> {
        let mut actions = self.enabled_transitions();
        if self.system.may_depend_on_time() && self.ticks_left() == 0 && self.ticks_allowed() > 0 {
            actions.push(TransitionKind::Tick(1).into());
        }
        actions
    }
}
