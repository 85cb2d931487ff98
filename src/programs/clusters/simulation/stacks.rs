//! Repeats a failed run, and takes the stacks of its preemptions and of its hang.

use seedbed_supervisor::local::waiting_threads;

use super::{Test, with_simulation};
use crate::clusters::Trace;
use crate::clusters::host::Commands;
use crate::clusters::properties::STEPS_END;
use crate::harness::stacks::{Stacks, Waiter};

/// The stacks of the run of `trace`; `None` if it needs none, or does not repeat.
pub fn take_stacks(test: &Test, commands: &Commands, trace: &Trace) -> Option<Stacks> {
    let hangs = trace.property() == Some(STEPS_END);
    if !hangs && trace.run.preemptions().next().is_none() {
        return None;
    }
    let repeated = with_simulation(test, commands, &trace.plan, |mut simulation, folder| {
        simulation.tracer.record_stacks();
        // A hang ends the run, and leaves the processes as they are.
        let stop = simulation.run_to_end().err();
        let mut stacks = Stacks::recorded_by(simulation.tracer);
        if hangs {
            let processes = simulation.machines.iter().map(|machine| machine.life.process());
            let threads = waiting_threads(&Vec::from_iter(processes)).into_iter();
            stacks.threads = threads.map(|(node, thread)| Waiter::new(node, thread)).collect();
        }
        let run = simulation.finish(stop, folder).run;
        let is_repeated = run.digest == trace.run.digest && run.events == trace.run.events;
        if is_repeated { Some(stacks) } else { None }
    });
    repeated.ok()?
}
