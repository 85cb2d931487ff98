//! The final phase of a run: waits until the system has settled, and makes the final calls.

use crate::world::{NEVER_SETTLES, TransitionKind};

use super::{Simulator, events_afterwards, events_until_done};

/// After so many events without quiescence, the run is undecided.
const EVENTS_TO_SETTLE: u64 = 100_000;

impl Simulator {
    /// Runs the final phase, if the scenario has one and all other calls have ended.
    pub(super) fn final_phase(&mut self) {
        if self.run.finding.is_some() || !self.system.awaits_final_phase() {
            return;
        }
        if !self.settle() {
            self.run.undecided.get_or_insert_with(|| NEVER_SETTLES.to_owned());
            return;
        }
        let most = events_until_done(&self.instance);
        while self.run.finding.is_none()
            && !self.is_abandoned()
            && let Some(call) = self.system.next_final_call()
        {
            let (id, since) = (self.system.next_call_id(call.client), self.queue.now);
            self.rare_step(call.node, TransitionKind::Call(id, call.node, call.op));
            self.until_done(self.handled + most);
            self.wait_for_calls(most, since);
        }
    }

    /// Goes on until the final phase may begin. Returns whether it may.
    fn settle(&mut self) -> bool {
        if let Some(ticks) = self.instance.final_delay() {
            let end = self.queue.now + u64::from(ticks);
            self.wait_until(end);
            return self.queue.now >= end;
        }
        // To test for quiescence takes much longer than an event, so the tests become rarer. Their
        // distances vary, because a periodic system may be quiescent only at some of its steps.
        let (first, mut distance) = (self.handled, events_afterwards(&self.instance) / 8);
        while self.run.finding.is_none() && self.handled - first < EVENTS_TO_SETTLE {
            let end = self.handled + distance;
            while self.run.finding.is_none() && self.handled < end {
                if !self.next() {
                    return true;
                }
            }
            let can_compare = self.instance.machine.keeps_states();
            if can_compare && self.queue.world(&*self.machine, &self.system).is_quiescent() {
                return true;
            }
            distance += distance / 4 + 1;
        }
        false
    }
}
