//! Simulates seeds of a scenario.

use std::sync::Arc;

use crate::scenario::AnyScenario;
use crate::simulate::spread::Spread;
use crate::simulate::{
    self, Campaign, Effort, Run, Scheduler, SimulateOptions, Simulation, Skipped, Statistics,
    run_measured,
};
use crate::trace::Trace;
use crate::world::{
    BadParam, CALLS_RETURN, Finding, Group, Instance, Settings, USUAL_CALL_INTERVAL,
};

use super::agreement::Agreement;
use super::caveats::{checked_until_fault, livelocks_in_seeds};
use super::checked_properties::checked_properties;
use super::runner::Runner;
use super::simulate_report::{Log, SeedFailure, SimulationReport, agreement_of_seeds};
use super::vacuity::{
    after_the_last_event, clocks_in_vain_in_runs, disabled, idle_partitions, little_happened,
    look_at_clocks, missing_faults, nothing_tested, one_schedule_for_persistence,
    one_schedule_of_seeds, vacuous,
};
use super::{Unsupported, fine_grained};

type Host = fn(&Arc<Instance>, u64) -> Run;

impl AnyScenario {
    /// Simulates seeds of the world with these settings.
    ///
    /// # Errors
    /// If the runner is not in this build.
    pub fn run_seeds(
        &self,
        settings: &Settings,
        runner: Runner,
        options: &SimulateOptions,
    ) -> Result<SimulationReport, Unsupported> {
        let (mut report, spread) =
            self.simulate_with_spread(settings, runner, options, Effort::default())?;
        report.notes.extend(spread.note());
        Ok(report)
    }

    /// Simulates seeds, and returns the spread of the faults separately instead of as a note.
    pub(crate) fn simulate_with_spread(
        &self,
        settings: &Settings,
        runner: Runner,
        options: &SimulateOptions,
        effort: Effort,
    ) -> Result<(SimulationReport, Spread), Unsupported> {
        let (instance, options, host) = self.hosted_by(settings, runner, options)?;
        let run = |seed| match runner {
            Runner::Fast => run_measured(&instance, seed, Scheduler::Latency, effort.statistics),
            Runner::Madsim => host(&instance, seed),
        };
        let (found, spread) = simulate::simulate_seeds(&instance, &options, effort, run);
        Ok((self.report_of(&instance, runner, found), spread))
    }

    /// Simulates a list of seeds of the large world, until one fails. The `seeds` of the report
    /// count them from 0.
    pub(crate) fn simulate_listed(
        &self,
        runner: Runner,
        seeds: &[u64],
    ) -> Result<SimulationReport, Unsupported> {
        let options = Campaign::of_seeds(0..seeds.len() as u64).options;
        let (instance, options, host) = self.hosted_by(&self.large_settings(), runner, &options)?;
        let seed_at = |index: u64| seeds[usize::try_from(index).expect("it is an index")];
        let run = |index| host(&instance, seed_at(index));
        let effort = Effort { statistics: Statistics::Minimal, ..Effort::default() };
        let (mut found, _) = simulate::simulate_seeds(&instance, &options, effort, run);
        let with_reasons =
            [&mut found.undecided, &mut found.unrefined, &mut found.nondeterministic];
        let indices = with_reasons.into_iter().flatten().map(|(index, _)| index);
        let indices = indices.chain(found.failures.iter_mut().map(|failure| &mut failure.seed));
        for index in indices.chain(found.skipped.iter_mut().map(|it| &mut it.first_seed)) {
            *index = seed_at(*index);
        }
        Ok(self.report_of(&instance, runner, found))
    }

    /// The world that a runner runs, the options for it, and what runs a seed.
    pub(crate) fn hosted_by(
        &self,
        settings: &Settings,
        runner: Runner,
        options: &SimulateOptions,
    ) -> Result<(Arc<Instance>, SimulateOptions, Host), Unsupported> {
        let instance = self.simulated(settings, &fine_grained(settings));
        // On madsim, nodes have clocks in every world.
        if runner == Runner::Fast {
            instance.validate()?;
        }
        // A log of the runtime must refine the model, so all of them are tested.
        let refine = if runner == Runner::Madsim { u64::MAX } else { options.refine };
        let refines = SimulateOptions { refine, ..options.clone() };
        let host: Host = match runner {
            Runner::Fast => simulate::run_seed,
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
        found: Simulation,
    ) -> SimulationReport {
        look_at_clocks(instance, found.seeds.clone());
        let mut report = reported(&self.name, instance, runner, found);
        if report.violations.is_empty() {
            for (conditional, exclusion) in instance.conditional() {
                // Of the liveness properties, seeds test only these.
                let is_untested = |(index, name, _)| {
                    name != CALLS_RETURN
                        && !(runner == Runner::Fast && conditional.is_persistence(index))
                };
                match conditional.liveness().any(is_untested) {
                    true => report.liveness.push(exclusion.property),
                    false => report.notes.push(checked_until_fault(exclusion)),
                }
            }
            report.notes.extend(self.caveats(instance));
            if report.agreement == Agreement::AsExpected {
                report.notes.extend(livelocks_in_seeds(instance, &report.properties));
            }
        }
        for failure in &mut report.violations {
            let log = &mut failure.log;
            log.property = self.selected_for(&log.world, Some(&failure.violation));
            log.on_madsim =
                (runner == Runner::Madsim).then(|| hosted_instance(instance, &log.world));
        }
        report
    }

    /// The property that the trace of a run selects. It need not select a conditional property that
    /// it violates: a replay finds the instance of that.
    fn selected_for(&self, world: &Instance, violation: Option<&Finding>) -> Option<&'static str> {
        let Some(exclusion) = world.exclusion() else { return self.property };
        Some(exclusion.property).filter(|name| violation.is_some_and(|it| it.property != *name))
    }

    /// Simulates one seed, and returns its run as a trace file that can be replayed.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    pub(crate) fn record_seed(&self, settings: &Settings, seed: u64) -> Result<Trace, Unsupported> {
        self.record_in(&self.simulated(settings, &fine_grained(settings)), seed, Scheduler::Latency)
    }

    /// Runs one seed on madsim, and returns its run as a trace file that can be replayed.
    #[cfg(feature = "cli")]
    pub(crate) fn record_on_madsim(
        &self,
        settings: &Settings,
        seed: u64,
    ) -> Result<Trace, Unsupported> {
        let options = SimulateOptions::of(seed..seed.saturating_add(1));
        match self.hosted_by(settings, Runner::Madsim, &options)? {
            #[cfg(madsim)]
            (instance, ..) => {
                let has_conditional = instance.conditional().next().is_some();
                let run = has_conditional.then(|| crate::runtime::hosted(&instance, seed));
                let (world, finding) =
                    run.map_or((instance.clone(), None), |it| (it.world, it.finding));
                let origin = (self.name.as_str(), self.selected_for(&world, finding.as_ref()));
                Ok(Log::trace_on_madsim(&hosted_instance(&instance, &world), origin, seed))
            }
            #[cfg(not(madsim))]
            _ => Err(Unsupported::NoMadsim),
        }
    }

    /// Records one seed of a world under a scheduler.
    pub(crate) fn record_in(
        &self,
        instance: &Arc<Instance>,
        seed: u64,
        scheduler: Scheduler,
    ) -> Result<Trace, Unsupported> {
        let run = simulate::run_scheduled(&self.searchable(Arc::clone(instance))?, seed, scheduler);
        let mut log = Log::new(Arc::clone(&run.world), run.transitions());
        (log.scheduler, log.property) =
            (scheduler, self.selected_for(&run.world, run.finding.as_ref()));
        Ok(log.file(&self.name, seed).with(|it| it.violation = run.finding))
    }
}

/// The instance that madsim has run for a log in `world`: `instance`, or that of one of its
/// conditional properties.
fn hosted_instance(instance: &Arc<Instance>, world: &Instance) -> Arc<Instance> {
    let property = world.exclusion().map(|exclusion| exclusion.property);
    let mut all = instance.conditional();
    match all.find(|(_, exclusion)| Some(exclusion.property) == property) {
        Some((conditional, _)) => Arc::new(conditional.without_excluded_budgets()),
        None => Arc::clone(instance),
    }
}

/// Refuses what only seedbed's own simulator can do.
fn check_madsim(instance: &Instance) -> Result<(), BadParam> {
    // These settings state what the runner does anyway.
    let unusual = instance.settings().with(|it| {
        it.call_interval.take_if(|interval| *interval == USUAL_CALL_INTERVAL);
        it.final_phase.take_if(|is_on| !*is_on);
    });
    let unsupported = unusual.assignments(|group| {
        matches!(group, Some(Group::Timing | Group::Targets | Group::FinalPhase))
    });
    let what = match unsupported.into_iter().next() {
        Some(setting) => setting,
        None if instance.has_final_phase() => "a final phase".to_owned(),
        None => return Ok(()),
    };
    Err(BadParam::Together(format!("the runner `madsim` does not support {what}")))
}

fn reported(
    name: &str,
    instance: &Arc<Instance>,
    runner: Runner,
    found: Simulation,
) -> SimulationReport {
    let (vacuous, not_shown, notes) = match found.failures[..] {
        [] => {
            let vacuous = nothing_tested(instance, runner).or_else(|| vacuous(instance, &found));
            let mut notes = little_happened(instance, &found);
            notes.extend(found.skipped.iter().map(Skipped::to_string));
            notes.extend(disabled(instance));
            notes.extend(one_schedule_of_seeds(instance));
            notes.extend(one_schedule_for_persistence(instance).filter(|_| runner == Runner::Fast));
            notes.retain(|_| vacuous.is_none());
            notes.extend(idle_partitions(instance));
            notes.extend(missing_faults(instance, &found.marks));
            notes.extend(after_the_last_event(instance));
            (vacuous, instance.expect.violated(), notes)
        }
        _ => (None, None, Vec::from_iter(clocks_in_vain_in_runs(instance))),
    };

    let is_tested = |index: usize| runner == Runner::Fast && instance.is_persistence(index);
    let untested = instance.liveness().filter(|(index, ..)| !is_tested(*index));
    let mut liveness = Vec::from_iter(untested.map(|(_, name, _)| name));
    liveness.dedup();
    let mut properties = checked_properties(instance);
    properties.retain(|name| !liveness.contains(name));
    let mut report = SimulationReport {
        scenario: name.to_owned(),
        runner,
        seeds: found.seeds.clone(),
        runs: found.seeds.end - found.seeds.start,
        events: found.events,
        messages: found.messages,
        violations: found.failures.into_iter().map(SeedFailure::of).collect(),
        undecided: found.undecided,
        skipped: found.skipped,
        properties,
        liveness,
        refined: found.refined,
        unrefined: found.unrefined,
        digest: format!("{:016x}", found.digest),
        faulty: found.faulty,
        changed_by_faults: found.changed_by_faults,
        faults: found.faults,
        named_faults: instance.layers().possible_faults().collect(),
        marks: found.marks,
        nondeterministic: found.nondeterministic,
        cut_short: found.cut_short,
        vacuous,
        not_shown,
        events_afterwards: simulate::events_afterwards(instance),
        notes,
        agreement: Agreement::AsExpected,
        settings: instance.settings().clone(),
        seconds: found.seconds,
    };
    report.agreement = agreement_of_seeds(instance.expect, &report);
    report
}
