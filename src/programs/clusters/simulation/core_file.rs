//! Repeats a run up to some time, and writes the core file of a node.

use std::path::{Path, PathBuf};

use super::{Simulation, Test, with_simulation};
use crate::clusters::host::Commands;
use crate::clusters::plan::Plan;
use crate::harness::time::{self, Time};

/// Executes `plan` up to `time`, and writes the core file of the first process of `node` to `path`.
/// Returns the path of that process's executable.
pub fn write_core(
    test: &Test,
    (commands, plan): (&Commands, &Plan),
    (node, time): (usize, Time),
    path: &Path,
) -> Result<PathBuf, String> {
    with_simulation(test, commands, plan, |mut simulation, _| {
        let is_due = |it: &Simulation<'_>| it.queue.iter().take(1).all(|(due, _)| due.time <= time);
        // A panic or an assertion ends the run, and leaves the processes as they are.
        let _ = simulation.begin().and_then(|()| simulation.run_while(&is_due));
        let name = test.cluster.name_of(node);
        let process = simulation.machines[node].life.process();
        let process =
            process.ok_or_else(|| format!("{name} is not up at {}", time::shown(time)))?;
        process.write_core(path).map_err(|why| format!("no core file of {name} is written: {why}"))
    })?
}
