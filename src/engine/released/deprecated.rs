//! The methods by which programs for 0.1.0 search a world themselves.

use std::sync::Arc;

use crate::check::space::{Resends, Space, bounded, prompt};
use crate::protocol::NodeId;
use crate::world::{Action, InFlightMessage, Instance, Refused, World};

use super::{actions, transitions};

fn space(instance: &Arc<Instance>) -> Space {
    Space::with(instance, Resends::Counted)
}

#[doc(hidden)]
impl World {
    #[deprecated = "use `World::enabled`"]
    #[inline]
    pub fn actions(&self) -> Vec<Action> {
        self.enabled()
    }

    #[deprecated = "use `World::enabled`, or `Space::actions` for a search"]
    #[inline]
    pub fn transitions(&self) -> Vec<Action> {
        actions(self.enabled_with_effect())
    }

    #[deprecated = "use `Space::actions`"]
    #[inline]
    pub fn searched(&self) -> Vec<Action> {
        space(&self.system.instance).actions(self)
    }

    #[deprecated = "use `Space::with_ends` and `Space::actions`"]
    #[inline]
    pub fn searched_for_ends(&self) -> Vec<Action> {
        space(&self.system.instance).with_ends().actions(self)
    }

    #[deprecated = "use `Space::successor`"]
    #[inline]
    pub fn searched_after(&self, action: &Action) -> Result<World, Refused> {
        prompt::after(self, &self.transition(action))
    }

    #[deprecated = "use `Space::successor`"]
    #[inline]
    pub fn successor(&self, action: &Action) -> Result<World, Refused> {
        space(&self.system.instance).successor(self, action)
    }

    #[deprecated = "use `Space::run`"]
    #[inline]
    pub fn each_arrival(
        instance: &Arc<Instance>,
        trace: Vec<Action>,
        cycle: Option<usize>,
    ) -> (Vec<Action>, Option<usize>) {
        let trace = transitions(&trace, instance);
        let (trace, cycle) = prompt::each_arrival(&Instance::entered(instance), trace, cycle);
        (actions(trace), cycle)
    }

    #[deprecated = "use `Space::end_of`"]
    #[inline]
    pub fn with_lost_resends(instance: &Arc<Instance>, trace: &[Action]) -> Option<World> {
        space(instance).with_lost_resends(&transitions(trace, instance))
    }

    #[deprecated = "use `Space::successor`"]
    #[inline]
    pub fn drop_resends(&mut self) -> bool {
        self.system.instance.resends_max().is_some_and(|most| bounded::drop_excess(self, most))
    }

    #[deprecated = "use `Space::successor`"]
    #[inline]
    pub fn resends_of(&self, node: NodeId) -> Vec<InFlightMessage> {
        bounded::sent_again(self, node, None)
    }

    #[deprecated = "use `Space::successor`"]
    #[inline]
    pub fn answers_to(&self, flight: &InFlightMessage) -> Vec<InFlightMessage> {
        bounded::sent_again(self, flight.to, Some(flight))
    }
}
