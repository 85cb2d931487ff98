//! Carries out the faults that are aimed at points.

use std::num::NonZeroUsize;

use seedbed_supervisor::Output;

use super::{Pending, Progress, Simulation};
use crate::harness::aim::{Effect, Strike};
use crate::harness::nemesis::Fault;
use crate::harness::verdict::Stop;
use crate::maelstrom::message::Address;
use crate::maelstrom::run::Event;

impl Simulation<'_> {
    /// Adds the `output` of a node to the current step, and then begins the faults that have struck
    /// the node in that step. A node whose disk has failed may exit.
    pub(super) fn take_output_and_strikes(
        &mut self,
        node: usize,
        mut output: Output,
        strikes: Vec<Strike>,
    ) -> Progress {
        let has_disk_error = self.faults.contains(&Fault::DiskError { node })
            || strikes.iter().any(|it| matches!(it.hit.effect, Effect::DiskError { .. }));
        let exit = output.failure.take_if(|failure| has_disk_error && failure.is_deliberate());
        self.nodes[node].has_disk_error = has_disk_error;
        if exit.is_some() {
            self.take_last_words(&mut output);
        }
        self.take_output(node, output)?;
        for Strike { hit, others, end } in strikes {
            let first_step = self.run.steps.len();
            for node in [node].into_iter().chain(others) {
                let fault = match hit.effect {
                    Effect::Crash => Fault::Crash { node },
                    Effect::PowerLoss => Fault::PowerLoss { node },
                    Effect::DiskError { .. } => Fault::DiskError { node },
                };
                self.queue.schedule(end, Pending::FaultEnds(fault));
                self.begin_fault(fault)?;
                if hit.effect.kind().kills() {
                    self.time_out_calls_at(node);
                }
            }
            self.run.steps[first_step].hit = Some(Box::new(hit));
        }
        if exit.is_some() {
            self.record(Some(Address::Node(node)), Event::Exit);
            self.crash(node);
            self.time_out_calls_at(node);
        }
        Ok(())
    }

    /// Kills a node at the end of its disk error. Only a restart shows what the node has lost.
    pub(super) fn end_disk_error(&mut self, node: usize) -> Progress {
        self.crash(node);
        let lost_pages = self.host.evict_lost_pages(node).map_err(|error| {
            let name = self.run.names.of_node(node);
            Stop::Incomplete(format!("the folder of {name} can't be rewritten: {error}"))
        })?;
        self.record(None, Event::FaultEnds(Fault::DiskError { node }));
        let step = self.run.steps.last_mut().expect("a step has just been recorded");
        step.lost_pages = NonZeroUsize::new(lost_pages);
        Ok(())
    }
}
