//! Executes a plan, and makes the control runs that tell a violation from a mistake in the test.
//!
//! A control run has no load, no faults and no time for the recovery. What also fails in such a run
//! is not caused by the plan.

use super::recovery::Recovery;
use super::{Test, with_simulation};
use crate::clusters::host::Commands;
use crate::clusters::plan::Plan;
use crate::clusters::recovery::{self, Outage};
use crate::clusters::run::{Event, Run};
use crate::harness::test::Execution;
use crate::harness::time::Time;
use crate::harness::verdict::Stop;

/// Executes a plan. No process and no folder is left when this returns.
pub fn execute(test: &Test, commands: &Commands, plan: &Plan) -> Result<Execution<Test>, String> {
    let (mut execution, outages) = simulate(test, commands, plan, test.cluster.recovery)?;
    // A server that fails after a fault in its first boot may be unable to start at all.
    if may_fail_by_fault_in_boot(&execution) {
        let (control, _) = simulate(test, commands, &plan.without_load(plan.seed), 0)?;
        execution.work += control.work;
        if matches!(control.stop, Some(Stop::Unusable(_))) {
            execution.stop = control.stop;
        }
    }
    let mut outage = outages.iter().find(|outage| outage.was_served);
    // A client that was never served may be wrong itself. A run without load and faults tells.
    if outage.is_none() && !execution.run.unserved.is_empty() && !outages.is_empty() {
        let mut calm = plan.without_load(plan.seed.wrapping_add(1));
        calm.extra.clients.retain(|client| Some(*client) != test.cluster.script());
        let (control, _) = simulate(test, commands, &calm, 0)?;
        execution.work += control.work;
        outage = outages.iter().find(|outage| serves(&control.run, &execution.run, outage));
    }
    if let Some(outage) = outage {
        let violation = recovery::violation(&test.cluster, &execution.run, outage);
        execution.stop = Some(Stop::Silent(violation));
    }
    Ok(execution)
}

/// Whether a run has an aimed fault, and ends with a violation before its load.
fn may_fail_by_fault_in_boot(execution: &Execution<Test>) -> bool {
    let has_load = execution.run.events.iter().any(|timed| timed.event == Event::LoadBegins);
    !has_load
        && matches!(execution.stop, Some(Stop::Violated(_)))
        && !execution.plan.aims.faults.is_empty()
}

/// Whether the `control` run serves the client and the operation of an `outage` of `run`.
fn serves(control: &Run, run: &Run, outage: &Outage) -> bool {
    let failed = &run.calls[outage.call];
    let mut calls = control.calls.iter().filter(|call| call.client == failed.client);
    calls.any(|call| call.function() == failed.function() && call.has_succeeded())
}

/// Makes the run of a plan, with this time for the `recovery`. Also returns the clients that are
/// not served at its end, if that may be a violation.
fn simulate(
    test: &Test,
    commands: &Commands,
    plan: &Plan,
    recovery: Time,
) -> Result<(Execution<Test>, Vec<Outage>), String> {
    with_simulation(test, commands, plan, |mut simulation, folder| {
        simulation.recovery = Recovery::new(recovery);
        match simulation.run_to_end().and_then(|()| simulation.outages()) {
            Ok(outages) => (simulation.finish(None, folder), outages),
            Err(stop) => (simulation.finish(Some(stop), folder), Vec::new()),
        }
    })
}
