//! Named faults: their budgets, their timers, and the steps in which they happen.

use crate::protocol::{Layers, NodeId};
use crate::world::base::Timer;
use crate::world::settings::{Faults, NamedBudgets};
use crate::world::step::{Action, ActionKind, Refused};

use super::System;
use super::instance::Instance;
use super::machine::{FaultTimer, Machine};
use super::read_set::Part;

impl Instance {
    /// The scenario's layers.
    #[doc(hidden)]
    pub fn layers(&self) -> &Layers {
        self.machine.layers()
    }

    /// Whether the scenario has any fault budget.
    pub(crate) fn has_faults(&self) -> bool {
        self.params.faults != Faults::default() || self.layers().possible_faults().next().is_some()
    }

    /// The named fault that a node's timer is, unless the schedule spares that node or link.
    #[doc(hidden)]
    pub fn fault_of(&self, node: NodeId, timer: FaultTimer) -> Option<u8> {
        let may_fail = match timer.reset {
            Some((peer, _)) => self.schedule().connection_may_fail(node, peer),
            None => self.schedule().node_may_fail(node),
        };
        timer.fault.filter(|_| may_fail)
    }
}

impl System {
    /// Whether the budgets allow a rare timer or a fault timer to fire.
    pub(crate) fn may_fire_rare(&self, node: NodeId, timer: Timer) -> bool {
        match self.instance.machine.fault_timer(timer) {
            Some(timer) => {
                self.instance.fault_of(node, timer).is_some_and(|it| self.named_left.left(it) > 0)
            }
            None => self.left.rare_timers > 0,
        }
    }

    /// Takes one from the budget of a named fault.
    pub(crate) fn pay_named(&mut self, fault: u8) -> Result<(), Refused> {
        self.seen.note(Part::Left);
        let none = || {
            let name = self.instance.layers().fault(fault).name;
            Refused(format!("there is no budget left for {name}"))
        };
        self.named_left = self.named_left.after([fault]).ok_or_else(none)?;
        Ok(())
    }

    /// Empties all budgets.
    #[doc(hidden)]
    pub fn end_faults(&mut self) {
        self.left = Faults::default();
        self.named_left = NamedBudgets::default();
    }
}

impl Faults {
    /// What these actions cost in total, without their named faults.
    #[doc(hidden)]
    pub fn spent_in(machine: &dyn Machine, actions: &[Action]) -> Faults {
        let is_named = |action: &&Action| match action.did {
            ActionKind::FireRare(_, timer) => machine.fault_timer(timer).is_some(),
            _ => false,
        };
        let mut spent = Faults::spent(actions);
        spent.rare_timers -= actions.iter().filter(is_named).count() as u32;
        spent
    }
}
