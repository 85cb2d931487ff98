//! Runs a checker, a simulator or a replay for a test, and turns the result into a [`Report`].

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use seedbed_support::plural::counted;

use crate::check::{self, CheckOptions, Search};
use crate::run::{self, Novelty, Runner, SimulationReport, Unsupported};
use crate::scenario::AnyScenario;
use crate::simulate::{Campaign, Effort, Scheduler, Statistics, WorldSize};
use crate::trace::Trace;
use crate::world::Settings;

use super::report::{Report, Source, Verdict};
use super::requested;

/// The maximum number of transitions in the check of each other property after a violation.
const OTHER_STATES_MAX: usize = 20_000;

/// The most fixed seeds that a report names.
const NAMED_SEEDS_MAX: usize = 8;

/// Checks a scenario's small world, up to a number of transitions.
pub(super) fn check(scenario: &AnyScenario, search: Search, states_max: usize) -> Report {
    let options = CheckOptions { search, states_max: Some(states_max), ..CheckOptions::default() };
    let mut remedies = Vec::new();
    let mut report = checked_by(scenario, |settings| {
        let found = scenario.model_check_with_tries((settings, &scenario.guide), options, None)?;
        let budget = Novelty { time: None, ..Novelty::lasting(Duration::ZERO) };
        let found = scenario.followed_by_novelty(found, None, budget);
        remedies = scenario.remedies_in_code(&found);
        Ok(found)
    });
    report.notes.extend(remedies);
    if search != Search::default() {
        let _ = write!(report.extent, " with {}", search.name());
    }
    report
}

/// The report of a search of the small world.
pub(super) fn checked_by(
    scenario: &AnyScenario,
    search: impl FnOnce(&Settings) -> Result<run::Report, Unsupported>,
) -> Report {
    let mut report = Report::new(scenario, &scenario.small_settings());
    let found = match search(&scenario.small_settings()) {
        Ok(found) => found,
        Err(why) => return report.refused(&why),
    };
    let file = found.counterexample();
    let others = scenario.other_properties(&found, OTHER_STATES_MAX);
    let novelty = Vec::from_iter(found.novelty.map(|summary| summary.to_string()));
    report.extent = counted(found.states, "state");
    if found.is_bounded() {
        report.extent += " within a bound";
    }
    let suspicion = Vec::from_iter(found.suspected_livelock.map(|run| run.to_string()));
    report.notes = [suspicion, found.notes, novelty, others].concat();
    report.verdict = check::Verdict::from(found.verdict).into();
    report.settings = found.settings;
    report.properties = found.properties;
    let Some(file) = file else { return report };
    report.violated(file)
}

/// Simulates the seeds of a campaign, or those that the environment asks for instead.
pub(super) fn simulate(scenario: &AnyScenario, runner: Runner, own: Campaign) -> Report {
    let mut campaign = requested::campaign(own);
    if runner == Runner::Madsim {
        // madsim has a scheduler of its own.
        campaign = campaign.scheduler(Scheduler::Latency).size(WorldSize::Large);
    }
    let statistics = Statistics::Minimal;
    let found = if runner == Runner::Madsim || campaign.is_plain() && campaign.budget.is_none() {
        let effort = Effort { budget: campaign.budget, statistics, until_violated: None };
        let (large, options) = (&scenario.large_settings(), &campaign.options);
        scenario.simulate_with_spread(large, runner, options, effort).map(|(found, _)| found)
    } else {
        scenario.campaign_in(&scenario.sizes(), &campaign, statistics)
    };
    let seeds = found.as_ref().map(|found| format!("seeds {:?}", found.seeds)).unwrap_or_default();
    simulated(scenario, found, seeds, |seed| Some(requested::repeating(&campaign, seed)))
}

/// Simulates exactly these seeds, whatever the environment asks for.
pub(super) fn simulate_fixed(scenario: &AnyScenario, runner: Runner, seeds: &[u64]) -> Report {
    if seeds.is_empty() {
        let mut report = Report::new(scenario, &scenario.large_settings());
        report.verdict = Verdict::Vacuous("the list of fixed seeds is empty".to_owned());
        report.extent = "no seed".to_owned();
        return report;
    }
    let named = match seeds {
        [only] => format!("seed {only}"),
        _ if seeds.len() > NAMED_SEEDS_MAX => counted(seeds.len(), "fixed seed"),
        _ => format!("seeds {}", Vec::from_iter(seeds.iter().map(u64::to_string)).join(", ")),
    };
    simulated(scenario, scenario.simulate_listed(runner, seeds), named, |_| None)
}

/// The report of a simulation, with the shrunk trace of the first seed that failed. `repeating`
/// gives the environment variables that make the test run a seed again, if it needs any.
fn simulated(
    scenario: &AnyScenario,
    found: Result<SimulationReport, Unsupported>,
    seeds: String,
    repeating: impl FnOnce(u64) -> Option<String>,
) -> Report {
    let mut report = Report::new(scenario, &scenario.large_settings());
    let found = match found {
        Ok(found) => found,
        Err(why) => return report.refused(&why),
    };
    let runner = if found.runner == Runner::Madsim { " on madsim" } else { "" };
    report.settings.overlay(&found.settings);
    report.extent = seeds + runner;
    // On madsim, a run without the faults would be an unrelated run.
    if found.faulty > 0 && found.violations.is_empty() && found.runner == Runner::Fast {
        report.extent += match found.changed_by_faults {
            0 => ", faults changed no outcome",
            _ => ", faults changed outcomes",
        };
    }
    report.verdict = check::Verdict::from(found.verdict(report.expect)).into();
    report.notes = found.notes;
    if report.verdict == Verdict::Holds {
        let instance = scenario.instantiate(&found.settings);
        report.notes.extend(run::untested_properties(&instance, found.runner));
    }
    report.properties = found.properties;
    let (Verdict::Violated(_), Some(failure)) = (&report.verdict, found.violations.first()) else {
        // No property has been checked on a log that is no path of the model.
        let Some((seed, why)) = found.unrefined.first() else { return report };
        return report.incomplete(format!("seed {seed} does not refine the model: {why}"));
    };
    let (seed, file) = (failure.seed, failure.counterexample(&found.scenario));
    report.extent = format!("seed {seed}{runner}");
    report.source = Source::Engine { variables: repeating(seed) };
    let from = report.extent.clone();
    let report = report.violated(file.with(|it| it.from = from));
    // The trace of an expected failure is shrunk only if an assertion shows it.
    if report.is_expected() { report } else { report.shrunk() }
}

/// Replays the trace that `SEEDBED_REPLAY` names.
///
/// # Panics
/// If the trace does not fit the scenario.
pub(super) fn replay(scenario: &AnyScenario, path: &Path, file: Trace) -> Report {
    let replayed = scenario.replay_trace(&file);
    let replayed = replayed.unwrap_or_else(|wrong| panic!("{}: {wrong}", path.display()));
    let mut report = Report::new(scenario, &file.settings);
    report.verdict = match replayed.violation {
        Some(violation) => Verdict::Violated(violation),
        None => scenario.suspicion_after(&file).map_or(Verdict::Holds, Verdict::Incomplete),
    };
    report.extent = format!("replay of {}", path.display());
    report.source = Source::Replay(path.to_owned());
    report.with_trace(file.with(|it| it.scenario = scenario.name.clone()))
}
