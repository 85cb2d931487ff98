//! The preemptions of a run.

use seedbed_supervisor::Switch;

use super::Simulation;
use crate::clusters::run::Event;
use crate::harness::preemptions::PlannedPreemption;
use crate::harness::time::{MILLISECOND, Time};

/// The time for which a node that has got a preemption takes several packets at once.
const BATCHING: Time = 2 * MILLISECOND;

impl Simulation<'_> {
    /// Makes the preemption with the index `index` in the plan pending, if its node is up.
    pub(super) fn arm_preemption(&mut self, index: usize) {
        let PlannedPreemption { node, preemption, .. } = &self.plan.preemptions[index];
        let machine = &mut self.machines[*node];
        machine.batches_until = self.now + BATCHING;
        if let Some(process) = machine.life.process_mut() {
            process.preempt(preemption.clone());
        }
    }

    /// Records the preemptions among the `switches` of a step of `node`.
    pub(super) fn record_preemptions(&mut self, node: usize, switches: Vec<Switch>) {
        for switch in switches.into_iter().filter(|it| matches!(it, Switch::Preempted { .. })) {
            self.record(Event::Switch { node, switch });
        }
    }
}
