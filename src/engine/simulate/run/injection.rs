//! Fault injection: carries out the fault plan of a run, and ends all faults.

use crate::protocol::NodeId;
use crate::simulate::faults::{
    Planned, below, chance, down_ticks, jump, partition_ticks, pause_ticks, pick, victim,
};
use crate::simulate::queue::Due;
use crate::world::{Budget, Status, TransitionKind};

use super::Simulator;
use super::clients::usual_think_ticks;

impl Simulator {
    /// Injects the next planned fault, or a rare timer, because nothing is pending that could bring
    /// the run to its event. Returns whether there was one.
    pub(super) fn fault_while_idle(&mut self) -> bool {
        let Some((_, due)) = self.plan.by_step.pop() else { return self.overdue_rare_timer() };
        let node = self.any_node();
        due.into_iter().for_each(|fault| self.fault(fault, node));
        true
    }

    fn any_node(&mut self) -> NodeId {
        let any = below(&mut self.faults, self.instance.nodes().into());
        NodeId(u8::try_from(any).expect("few nodes"))
    }

    /// How far the run has come in its plan: in ticks or in events, as the plan counts.
    #[inline]
    pub(super) fn position(&self) -> u64 {
        if self.plan.ends_at.is_some() { self.queue.now } else { self.run.events }
    }

    /// Whether a unit of a budget is left, and the plan has released it.
    pub(super) fn may_spend(&mut self, budget: Budget) -> bool {
        let left = self.system.spendable().get(budget);
        let spent = self.instance.budgets().get(budget) - left;
        left > 0 && self.plan.releases.allow(budget, spent, self.position())
    }

    /// Counts a fault that is about to be logged.
    #[cold]
    pub(super) fn count(&mut self, fault: &'static str) {
        *self.run.faults.entry(fault).or_default() += 1;
        self.fault_events.push(self.run.events);
    }

    /// Lets a rare timer fire that is due, within its budget. Otherwise it stays armed.
    #[cold]
    pub(super) fn rare_timer(&mut self, slot: u32) {
        if (!self.healed || self.is_pilot) && self.may_spend(Budget::RareTimers) {
            self.fire_rare_timer(slot);
        } else {
            self.overdue.push(slot);
        }
    }

    /// Lets one of the rare timers fire that did not when they were due. Returns whether one did.
    fn overdue_rare_timer(&mut self) -> bool {
        self.overdue.retain(|slot| self.queue.timer(*slot).is_some());
        if self.overdue.is_empty() || self.system.budgets().rare_timers == 0 {
            return false;
        }
        let place = pick(&mut self.faults, self.overdue.len());
        let (node, _) = self.queue.timer(self.overdue[place]).expect("it is still armed");
        let is_up = self.system.node(node).status == Status::Up;
        if is_up {
            let slot = self.overdue.swap_remove(place);
            self.fire_rare_timer(slot);
        }
        is_up
    }

    fn fire_rare_timer(&mut self, slot: u32) {
        let (node, timer) = self.queue.take_timer(slot).expect("it was just seen");
        self.rare_step(node, TransitionKind::FireRare(node, timer));
    }

    /// Lets some client cancel its open call, if its patience is over.
    fn cancel_any_call(&mut self) {
        if self.system.clients.is_empty() {
            return;
        }
        let client = pick(&mut self.faults, self.system.clients.len());
        let patience = u64::from(self.instance.ticks(self.instance.settings().patience));
        if let Some((call, _)) = self.system.clients[client].open
            && self.called_at[client] + patience <= self.queue.now
        {
            self.cancel(client, call.number);
        }
    }

    /// Loses and duplicates messages that were just sent.
    #[inline(always)]
    pub(super) fn network(&mut self) {
        let rates = self.plan.losses_in_1000 + self.plan.duplicates_in_1000;
        let left = self.system.budgets().losses + self.system.budgets().duplicates;
        if !self.healed && rates > 0 && left > 0 {
            self.lose_and_duplicate();
        }
    }

    fn lose_and_duplicate(&mut self) {
        let mut fresh = self.queue.take_fresh();
        for slot in fresh.drain(..) {
            let Some(message) = self.queue.message(slot).filter(|m| m.from != m.to) else {
                continue;
            };
            let (from, to) = (message.from, message.to);
            if self.targets_links && !self.instance.settings().link_may_fail(from, to) {
                continue;
            }
            if self.may_spend(Budget::Duplicates)
                && chance(&mut self.faults, self.plan.duplicates_in_1000)
            {
                let msg = self.queue.duplicate(slot);
                self.happen(TransitionKind::Duplicate(from, to, msg));
            } else if self.may_spend(Budget::Losses)
                && chance(&mut self.faults, self.plan.losses_in_1000)
            {
                let msg = self.queue.drop_message(slot);
                self.happen(TransitionKind::Lose(from, to, msg));
            }
        }
        self.queue.fresh = fresh;
    }

    /// Whether a crash is planned in the middle of this step.
    pub(super) fn tear_is_due(&mut self) -> bool {
        let due = self.plan.tears.last().is_some_and(|step| *step <= self.position());
        due && !self.healed
    }

    fn loses_saves(&mut self) -> bool {
        let may = self.system.budgets().lost_saves > 0;
        may && chance(&mut self.faults, self.plan.lost_saves_in_1000)
    }

    #[inline]
    fn is_fault_due(&self) -> bool {
        self.plan.by_step.last().is_some_and(|(step, _)| *step <= self.position())
    }

    /// Performs the faults that are due although no node has taken a step.
    pub(super) fn faults_without_step(&mut self) {
        if !self.healed && self.is_fault_due() {
            let any = self.any_node();
            self.planned_faults(any);
        }
    }

    /// Performs the faults that are planned after this step.
    #[inline]
    pub(super) fn planned_faults(&mut self, node: NodeId) {
        while self.is_fault_due() {
            let (_, due) = self.plan.by_step.pop().expect("a fault is due");
            due.into_iter().for_each(|fault| self.fault(fault, node));
        }
    }

    fn fault(&mut self, fault: Planned, last: NodeId) {
        let node = victim(&mut self.faults, &self.instance, last);
        self.fault_at(fault, node);
    }

    /// Injects a fault, if it is possible now. `node` is its victim, if it has one.
    pub(super) fn fault_at(&mut self, fault: Planned, node: NodeId) {
        let status = self.system.node(node).status;
        let running = matches!(status, Status::Up | Status::Paused);
        match fault {
            Planned::Crash | Planned::Pause | Planned::Jump if !self.instance.may_fail(node) => {}
            Planned::Crash if running && self.system.spendable().crashes > 0 => {
                let loses = self.system.is_exposed_to_power_loss(node) && self.loses_saves();
                self.crashed(node);
                self.happen(TransitionKind::Crash(node, loses));
                self.programs_go_on();
            }
            Planned::Crash if self.system.may_lose_power_while_down(node) => {
                self.happen(TransitionKind::Crash(node, true));
            }
            Planned::Pause if status == Status::Up && self.system.spendable().pauses > 0 => {
                self.happen(TransitionKind::Pause(node));
                let is_bounded = self.instance.settings().pause > 0;
                let ticks = self.length_by_timers().filter(|_| !is_bounded);
                let ticks = ticks.unwrap_or_else(|| pause_ticks(&mut self.faults, &self.instance));
                self.queue.add(ticks, Due::Resume(node));
            }
            Planned::Partition
                if self.system.partition.is_none() && self.system.spendable().partitions > 0 =>
            {
                self.partition();
            }
            Planned::Jump if status != Status::Absent && self.system.budgets().jumps > 0 => {
                self.jump(node);
            }
            Planned::Join => {
                let mut absent = NodeId::all(self.instance.nodes()).filter(|n| self.is_absent(*n));
                if let Some(node) = absent.next().filter(|_| self.system.budgets().joins > 0) {
                    self.boot(node, TransitionKind::Join(node));
                }
            }
            Planned::RareTimer => _ = self.overdue_rare_timer(),
            Planned::Cancel => self.cancel_any_call(),
            Planned::Named(fault) if !self.instance.excludes(fault) => {
                self.due_faults.push(fault);
                self.fire_fault_timer();
            }
            _ => {}
        }
    }

    fn is_absent(&self, node: NodeId) -> bool {
        self.system.node(node).status == Status::Absent
    }

    fn partition(&mut self) {
        let partitions = self.instance.partitions();
        if partitions.is_empty() {
            return;
        }
        let partition = partitions[pick(&mut self.faults, partitions.len())];
        self.happen(TransitionKind::Partition(partition));
        let ticks = match self.length_by_timers() {
            Some(ticks) => ticks.max(self.instance.shortest_partition().into()),
            None => partition_ticks(&mut self.faults, &self.instance),
        };
        if !self.instance.settings().lasting {
            self.queue.add(ticks, Due::Heal);
        }
    }

    fn jump(&mut self, node: NodeId) {
        let by = jump(&mut self.faults, self.instance.settings());
        if by != 0 {
            self.happen(TransitionKind::Jump(node, by));
        }
    }

    /// Plans the restart of a crashed node. Messages that waited for the end of its pause are lost.
    pub(super) fn crashed(&mut self, node: NodeId) {
        self.queue.unpark();
        if !self.instance.settings().is_crash_stop(node) {
            let ticks = self.length_by_timers();
            let ticks = ticks.unwrap_or_else(|| down_ticks(&mut self.faults, &self.instance));
            self.queue.add(ticks, Due::Restart(node));
        }
    }

    /// Ends all faults, and lets the remaining nodes join. From now on, liveness properties after
    /// the last fault must be fulfilled.
    pub(super) fn heal(&mut self) {
        if self.run.finding.is_some() {
            return;
        }
        self.healed = true;
        self.think_ticks = usual_think_ticks(&self.instance);
        if self.ends_partition() && self.queue.may_heal() {
            self.happen(TransitionKind::Heal);
        }
        for node in NodeId::all(self.instance.nodes()) {
            match self.system.node(node).status {
                Status::Paused => self.happen(TransitionKind::Resume(node)),
                Status::Down if self.system.is_permanently_down(node) => {}
                Status::Down => self.boot(node, TransitionKind::Restart(node)),
                Status::Absent if self.system.budgets().joins > 0 => {
                    self.boot(node, TransitionKind::Join(node));
                }
                Status::Up | Status::Absent => {}
            }
        }
        self.queue.heal(!self.clients_done());
    }
}
