//! Repeats a failed run, and takes the stacks of its preemptions.

use crate::harness::stacks::Stacks;
use crate::maelstrom::program::Program;
use crate::maelstrom::{Test, Trace};

impl Test {
    /// The stacks of the run of `trace`; `None` if it needs none, or does not repeat.
    pub(in crate::maelstrom) fn take_stacks(
        &self,
        program: &Program,
        trace: &Trace,
    ) -> Option<Stacks> {
        trace.run.preemptions().next()?;
        let repeated = self.with_simulation(program, &trace.plan, |mut simulation| {
            let tracer = simulation.host.tracer?;
            tracer.record_stacks();
            let _ = simulation.start().and_then(|()| simulation.run_while(&|_| true));
            // Later runs may find what this one has written.
            simulation.host.outside();
            (simulation.run.steps == trace.run.steps).then(|| Stacks::recorded_by(tracer))
        });
        repeated.ok()?
    }
}
