//! How long the fault phase of a run lasts: a number of events, or the time that the settings
//! state.

use crate::protocol::NodeId;
use crate::simulate::queue::Due;
use crate::world::Status;

use super::{Simulator, events_afterwards, events_until_done};

/// The number of events after which a run that waits for a stated time is undecided.
const EVENTS_MAX: u64 = 5_000_000;

/// The number of events at one tick after which time counts as standing still, without clocks.
const AT_ONCE_MAX: u64 = 100_000;

impl Simulator {
    /// Runs the fault phase.
    pub(super) fn inject_faults(&mut self) {
        if self.queue.is_choosing() {
            return self.take_chosen_steps();
        } else if self.bursts.is_some() {
            return self.aim_at_timeouts();
        }
        self.wait_for_planned_time();
        if self.instance.settings().duration.is_some_and(|units| units > 0) {
            return;
        }
        // With a stated rate, the clients may need more events than usual.
        if self.instance.settings().call_interval.is_some() {
            let end =
                self.queue.now + self.think_ticks.end() * u64::from(self.instance.settings().calls);
            self.go_on_while(|it| it.queue.now <= end && !it.clients_done());
        }
        self.until_done(self.handled + events_until_done(&self.instance));
        self.fill_window();
        self.go_on_while(Simulator::has_fault_of_stated_length);
    }

    /// Lets the scheduler choose steps, through the run's window and beyond it.
    fn take_chosen_steps(&mut self) {
        let window = self.plan.window.expect("a scheduler that chooses has a window");
        let end = window.steps_chosen();
        // Some events are no steps, such as a message that has to wait for the end of a pause.
        while self.run.finding.is_none()
            && self.run.events < end
            && self.handled < 4 * end
            && (self.next() || self.fault_while_idle())
        {}
    }

    /// Goes on until the end of a plan whose faults have times.
    fn wait_for_planned_time(&mut self) {
        let Some(end) = self.plan.ends_at else { return };
        // Faults must happen on time even if the system is idle.
        for (tick, _) in self.plan.by_step.iter().rev() {
            self.queue.add(*tick, Due::Wake);
        }
        self.wait_until(end);
    }

    /// Goes on until a tick.
    pub(super) fn wait_until(&mut self, tick: u64) {
        self.queue.add(tick - self.queue.now, Due::Wake);
        self.go_on_while(|it| it.queue.now < tick);
    }

    /// Goes on while a condition holds that the passing of time will end.
    fn go_on_while(&mut self, condition: impl Fn(&Self) -> bool) {
        while self.run.finding.is_none()
            && condition(self)
            && !self.stands_still()
            && self.at_once < AT_ONCE_MAX
        {
            if self.handled >= EVENTS_MAX {
                let reason = format!("the stated time takes more than {EVENTS_MAX} events");
                self.run.undecided = Some(reason);
                return;
            } else if !self.next() {
                return;
            }
        }
    }

    /// Whether a fault is in effect whose length the settings state.
    fn has_fault_of_stated_length(&self) -> bool {
        let settings = self.instance.settings();
        let is_unfinished = |node| match self.system.node(node).status {
            Status::Down => settings.downtime.is_some() && !self.system.is_permanently_down(node),
            Status::Paused => settings.pause_length.is_some(),
            Status::Up | Status::Absent => false,
        };
        settings.partition_length.is_some() && self.ends_partition()
            || NodeId::all(self.instance.nodes()).any(is_unfinished)
    }

    /// Goes on with faults to the end of the run's window, if it has one, and after the last reply.
    fn fill_window(&mut self) {
        let Some(window) = self.plan.window else { return };
        // A run without a log is asked only for the outcomes of its calls.
        if !self.keeps_log && self.clients_done() {
            return;
        }
        let end = window.events.max(self.run.events + events_afterwards(&self.instance));
        // A client that waits for an absent node adds no events.
        let handled_max = self.handled + 4 * (end - self.run.events);
        while self.run.finding.is_none()
            && self.run.events < end
            && self.handled < handled_max
            && self.plan.has_faults_left(&self.system.spendable())
            && (self.next() || self.fault_while_idle())
        {}
    }

    /// Goes on until the partition may end.
    pub(super) fn outlast_partition(&mut self) {
        while self.ends_partition()
            && !self.queue.may_heal()
            && self.run.finding.is_none()
            && !self.stands_still()
            && self.next()
        {}
    }

    pub(super) fn ends_partition(&self) -> bool {
        self.system.partition.is_some() && !self.instance.settings().lasting
    }
}
