//! Named faults and connections in a run. A named fault that is due happens at one of its next
//! opportunities: within a step, or as a fault timer.

use crate::simulate::faults::{fault_points, pick};
use crate::simulate::queue::Message;
use crate::world::{NamedBudgets, PacketKind, Status, TransitionKind};

use super::Simulator;

impl Simulator {
    /// Tells the next step where the due faults happen.
    #[cold]
    pub(super) fn offer_due_faults(&mut self, kind: TransitionKind) {
        // A fault timer pays first, and may take the last unit of a budget.
        let is_fault = kind.is_fault() && kind.timer().is_some();
        if !self.healed && !is_fault {
            self.out.injected = fault_points(&mut self.faults, &self.due_faults);
        }
    }

    /// Counts the named faults that have happened since the budgets were `before`.
    #[cold]
    pub(super) fn count_named_faults(&mut self, before: NamedBudgets) {
        self.out.injected.clear();
        // The final phase empties the budgets.
        if self.healed {
            return;
        }
        let mut left = before;
        for fault in std::mem::take(&mut self.due_faults) {
            match left
                .after([fault])
                .filter(|_| left.left(fault) > self.system.named_left.left(fault))
            {
                Some(less) => {
                    left = less;
                    self.count(self.instance.layers().fault(fault).name);
                }
                None => self.due_faults.push(fault),
            }
        }
    }

    /// Keeps a fault timer that is due until its fault is due, too.
    #[cold]
    pub(super) fn fault_timer_is_ready(&mut self, slot: u32) {
        self.fault_timers.push(slot);
        self.fire_fault_timer();
    }

    /// Fires one of the fault timers whose fault is due, if there is one.
    #[cold]
    pub(super) fn fire_fault_timer(&mut self) {
        if self.healed || self.due_faults.is_empty() || self.run.finding.is_some() {
            return;
        }
        self.fault_timers.retain(|slot| self.queue.timer(*slot).is_some());
        let may_fire = |place: &usize| {
            let (node, timer) = self.queue.timer(self.fault_timers[*place]).expect("it is armed");
            let fault =
                self.machine.fault_timer(timer).and_then(|it| self.instance.fault_of(node, it));
            self.system.node(node).status == Status::Up
                && fault.is_some_and(|fault| self.due_faults.contains(&fault))
        };
        let places = Vec::from_iter((0..self.fault_timers.len()).filter(may_fire));
        if places.is_empty() {
            return;
        }
        let slot = self.fault_timers.swap_remove(places[pick(&mut self.faults, places.len())]);
        let (node, timer) = self.queue.take_timer(slot).expect("it is armed");
        self.rare_step(node, TransitionKind::of_rare_timer(&*self.machine, node, timer));
    }

    /// Whether a message that is due is delivered. The model has discarded it earlier if its
    /// receiver has no socket for it. A reset loses the rest of its lane.
    #[inline(never)]
    pub(super) fn arrives(&mut self, message: &Message) -> bool {
        let kind = self.machine.lane(message.msg).kind;
        let overtakes_syn = kind == PacketKind::Reset && self.queue.drop_lane(message);
        kind == PacketKind::Syn
            || overtakes_syn
            || self.machine.has_socket(self.system.state(message.to), message.msg)
    }
}
