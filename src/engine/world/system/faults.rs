//! The fault budgets of a system, and the timers that are faults.
//!
//! A named fault is a field of its transition, or the firing of a timer of its own kind.

use crate::protocol::named_fault::FaultId;
use crate::protocol::{Layers, NodeId};
use crate::world::base::Timer;
use crate::world::settings::{Budget, Budgets};
use crate::world::step::{Refused, TransitionKind};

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
        self.settings().faults != Budgets::default()
            || self.layers().possible_faults().next().is_some()
    }

    /// The named fault that a node's timer is, unless the settings spare that node or link.
    #[doc(hidden)]
    pub fn fault_of(&self, node: NodeId, timer: FaultTimer) -> Option<FaultId> {
        let may_fail = match timer.reset {
            Some((peer, _)) => self.settings().connection_may_fail(node, peer),
            None => self.settings().node_may_fail(node),
        };
        timer.fault.filter(|_| may_fail)
    }
}

impl System {
    /// Whether the budgets allow a rare timer or a fault timer to fire.
    pub(crate) fn may_fire_rare(&self, node: NodeId, timer: Timer) -> bool {
        match self.instance.machine.fault_timer(timer) {
            Some(timer) => self.instance.fault_of(node, timer).is_some_and(|fault| {
                self.named_left.left(fault) > 0 && !self.instance.excludes(fault)
            }),
            None => self.budgets().rare_timers > 0,
        }
    }

    /// Takes one from each of these budgets.
    #[inline(always)]
    pub(super) fn pay(&mut self, costs: &[Budget]) -> Result<(), Refused> {
        if !costs.is_empty() {
            let mut budgets = self.budgets();
            budgets.pay(costs)?;
            self.set_budgets(budgets);
        }
        Ok(())
    }

    /// Changes what is left of one budget.
    pub fn set_budget(&mut self, budget: Budget, left: u32) {
        let mut budgets = self.budgets();
        *budgets.of(budget) = left;
        self.set_budgets(budgets);
    }

    /// Takes one from the budget of a named fault.
    pub(crate) fn pay_named(&mut self, fault: FaultId) -> Result<(), Refused> {
        self.seen.note(Part::Left);
        let none = || {
            let name = self.instance.layers().fault(fault).name;
            Refused(format!("there is no budget left for {name}"))
        };
        self.named_left = self.named_left.after([fault]).ok_or_else(none)?;
        Ok(())
    }
}

impl TransitionKind {
    /// The fault that consumes one of a node's rare timers.
    pub fn of_rare_timer(machine: &(impl Machine + ?Sized), node: NodeId, timer: Timer) -> Self {
        match machine.fault_timer(timer) {
            None => TransitionKind::FireRare(node, timer),
            Some(FaultTimer { connection: None, .. }) => TransitionKind::FireFault(node, timer),
            Some(_) => TransitionKind::Break(node, timer),
        }
    }
}
