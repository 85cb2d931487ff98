//! Simulates seeds of a scenario.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::scenario::AnyScenario;
use crate::simulate::spread::Spread;
use crate::simulate::{self, Effort, Run, Scheduler, SimulateOptions, Simulated};
use crate::trace::TraceFile;
use crate::world::old_schedule::is_of_layers;
use crate::world::{BadParam, Instance, Params, Schedule, System, USUAL_CALL_INTERVAL};

use super::agreement::Agreement;
use super::check_report::schedule_note;
use super::simulate_report::{FailedSeed, Log, SimulateReport, simulate_agrees};
use super::vacuity::{
    after_the_last_event, clocks_in_vain_in_runs, idle_partitions, little_happened, look_at_clocks,
    missing_faults, vacuous,
};
use super::{Unsupported, fine_grained};

type Host = fn(&Arc<Instance>, u64) -> Run;

/// The engine that runs a simulation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[doc(alias = "simulation backend")]
pub enum Runner {
    /// seedbed's own discrete-event simulator.
    #[default]
    Fast,
    /// The asynchronous runtime on madsim; needs `--cfg madsim`.
    Madsim,
}

impl Runner {
    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Runner::Fast => "fast",
            Runner::Madsim => "madsim",
        }
    }
}

impl AnyScenario {
    /// Simulates seeds of the world with these parameters.
    ///
    /// # Errors
    /// If the runner is not in this build.
    pub fn simulate(
        &self,
        params: &Params,
        runner: Runner,
        options: &SimulateOptions,
    ) -> Result<SimulateReport, Unsupported> {
        let (mut report, spread) =
            self.simulate_with_spread(params, runner, options, Effort::default())?;
        report.notes.extend(spread.note());
        Ok(report)
    }

    /// Simulates seeds, and returns the spread of the faults separately instead of as a note.
    pub(crate) fn simulate_with_spread(
        &self,
        params: &Params,
        runner: Runner,
        options: &SimulateOptions,
        effort: Effort,
    ) -> Result<(SimulateReport, Spread), Unsupported> {
        let (instance, options, host) = self.hosted_by(params, runner, options)?;
        let (found, spread) =
            simulate::simulate_seeds(&instance, &options, effort, |seed| host(&instance, seed));
        Ok((self.report_of(&instance, runner, found), spread))
    }

    /// The world that a runner runs, the options for it, and what runs a seed.
    pub(crate) fn hosted_by(
        &self,
        params: &Params,
        runner: Runner,
        options: &SimulateOptions,
    ) -> Result<(Arc<Instance>, SimulateOptions, Host), Unsupported> {
        let instance = self.simulated(params, &fine_grained(params));
        // On madsim, nodes have clocks in every world.
        if runner == Runner::Fast {
            instance.fits()?;
        }
        // A log of the runtime must refine the model, so all of them are tested.
        let refine = if runner == Runner::Madsim { u64::MAX } else { options.refine };
        let refines = SimulateOptions { refine, ..options.clone() };
        let host: Host = match runner {
            Runner::Fast => simulate::run,
            #[cfg(all(madsim, feature = "runtime"))]
            Runner::Madsim => crate::runtime::hosted,
            #[cfg(not(all(madsim, feature = "runtime")))]
            Runner::Madsim => return Err(Unsupported::NoMadsim),
        };
        if runner == Runner::Madsim && !instance.machine.is_deployable() {
            return Err(Unsupported::NotDeployable(self.name.clone()));
        }
        if runner == Runner::Madsim {
            check_madsim(&instance)?;
        }
        if refines.refine > 0 {
            self.searchable(Arc::clone(&instance))?;
        }
        Ok((instance, refines, host))
    }

    pub(crate) fn report_of(
        &self,
        instance: &Arc<Instance>,
        runner: Runner,
        found: Simulated,
    ) -> SimulateReport {
        look_at_clocks(instance, found.seeds.clone());
        reported(&self.name, instance, runner, found)
    }

    /// Simulates one seed, and returns its run as a trace file that can be replayed.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    pub fn record(&self, params: &Params, seed: u64) -> Result<TraceFile, Unsupported> {
        self.record_in(&self.simulated(params, &fine_grained(params)), seed, Scheduler::Latency)
    }

    /// Records one seed of a world under a scheduler.
    pub(crate) fn record_in(
        &self,
        instance: &Arc<Instance>,
        seed: u64,
        scheduler: Scheduler,
    ) -> Result<TraceFile, Unsupported> {
        let run = simulate::run_with(&self.searchable(Arc::clone(instance))?, seed, scheduler);
        let mut log = Log::new(Arc::clone(&run.world), run.trace());
        log.scheduler = scheduler;
        Ok(TraceFile { violation: run.violation, ..log.file(&self.name, seed) })
    }
}

/// Refuses what only seedbed's own simulator can do.
fn check_madsim(instance: &Arc<Instance>) -> Result<(), BadParam> {
    let system = System::new(Arc::clone(instance), instance.machine());
    let chooses = (0..system.clients.len()).any(|client| system.workload_chooses(client));
    // These settings state what the runner does anyway.
    let usual = Schedule::default().call_interval(USUAL_CALL_INTERVAL).final_phase(false);
    let is_supported = |it: &String| is_of_layers(it) || usual.stated().any(|own| own == *it);
    let mut stated = instance.schedule().stated().filter(|it| !is_supported(it));
    let what = match stated.next() {
        Some(setting) => setting,
        None if instance.has_final_phase() => "a final phase".to_owned(),
        None if chooses => "a workload that makes choices".to_owned(),
        None => return Ok(()),
    };
    Err(BadParam::Together(format!("the runner `madsim` does not support {what}")))
}

fn reported(
    name: &str,
    instance: &Arc<Instance>,
    runner: Runner,
    found: Simulated,
) -> SimulateReport {
    let (vacuous, not_shown, mut notes) = match found.failures[..] {
        [] => {
            let vacuous = vacuous(instance, &found);
            let mut notes = little_happened(instance, &found);
            notes.retain(|_| vacuous.is_none());
            notes.extend(idle_partitions(instance));
            notes.extend(missing_faults(instance, &found.marks));
            notes.extend(after_the_last_event(instance));
            (vacuous, instance.expect.violated(), notes)
        }
        _ => (None, None, Vec::from_iter(clocks_in_vain_in_runs(instance))),
    };
    notes.extend(schedule_note(instance.schedule().stated()));
    let mut liveness = Vec::from_iter(instance.liveness().map(|(_, name, _)| name));
    liveness.dedup();
    let mut report = SimulateReport {
        scenario: name.to_owned(),
        runner: runner.name(),
        seeds: format!("{}..{}", found.seeds.start, found.seeds.end),
        runs: found.seeds.end - found.seeds.start,
        events: found.events,
        messages: found.messages,
        violations: found.failures.into_iter().map(FailedSeed::of).collect(),
        undecided: found.undecided,
        liveness,
        refined: found.refined,
        unrefined: found.unrefined,
        digest: format!("{:016x}", found.digest),
        faulty: found.faulty,
        changed_by_faults: found.changed_by_faults,
        faults: found.faults,
        marks: found.marks,
        nondeterministic: found.nondeterministic,
        cut_short: found.cut_short,
        vacuous,
        not_shown,
        events_afterwards: simulate::events_afterwards(instance),
        notes,
        agreement: Agreement::AsExpected,
        params: instance.params.clone(),
        seconds: found.seconds,
    };
    report.agreement = simulate_agrees(instance.expect, &report);
    report
}
