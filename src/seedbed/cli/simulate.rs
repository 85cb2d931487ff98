//! `seedbed simulate`: runs seeds of the large worlds of some scenarios, all of them or a shard.

use std::time::Duration;

use crate::process;
use crate::run::campaign::Sizes;
use crate::run::clockless::WITHOUT_CLOCKS;
use crate::run::{Agreement, Runner, SeedFailure, SimulationReport};
use crate::scenario::AnyScenario;
use crate::simulate::seeds::ENDLESS;
use crate::simulate::shard::{Tally, sum};
use crate::simulate::spread::Spread;
use crate::simulate::{Campaign, Effort, Scheduler, SimulateOptions, Statistics, WorldSize};
use crate::trace::Trace;

use super::args::{Sampling, Seeds, Shard, Simulate};
use super::campaign::{SavedFailure, TimeShares};
use super::shards::{self, Job, Results};
use super::{
    Status, UNCHECKED, UsageError, chosen, export, focus, in_headline, interrupted, layout,
    may_save, print_json, print_report, program, repeated, save, seed, shrink, worst,
};

pub fn simulate(catalogue: &[AnyScenario], options: &Simulate) -> Status {
    let job = &options.job;
    if job.seeds.end == ENDLESS && options.time.budget.is_none() {
        return Err(UsageError("`--seeds` without an end needs `--for`".to_owned()));
    }
    let is_campaign = options.time.budget.is_some() || !campaign_of(options, None).is_plain();
    if is_campaign && job.host.runner == Runner::Madsim {
        let other = "`--runner madsim` has a scheduler of its own, and runs a fixed range of \
                     seeds: leave out `--for`, `--scheduler` and `--size`";
        return Err(UsageError(other.to_owned()));
    }
    let Some(shard) = options.sharding.shard else {
        let count = chosen(catalogue, std::slice::from_ref(&job.scenario))?.len();
        let mut shares = options.time.budget.map(|budget| TimeShares::new(budget, count));
        let one = |scenario: &AnyScenario, sizes: &Sizes| {
            let run = |share| {
                scenario.campaign_in(sizes, &campaign_of(options, share), Statistics::Sampled)
            };
            Ok(match &mut shares {
                Some(shares) => shares.spend(|share| run(Some(share)))?,
                None if is_campaign => run(None)?,
                None => {
                    let how = &how(options);
                    let (report, spread) = scenario.simulate_with_spread(
                        &sizes.large,
                        job.host.runner,
                        how,
                        Effort::default(),
                    )?;
                    with_spread(report, spread, options)
                }
            })
        };
        return reported(catalogue, options, one, |report| report.violations.first());
    };
    let scenarios = chosen(catalogue, std::slice::from_ref(&job.scenario))?;
    let place = (shard, options.out.as_deref(), options.output.json);
    let work = || shard_results(&scenarios, options, shard);
    let scheduler_of_shard = options.sampling.scheduler.filter(|it| *it != Scheduler::default());
    shards::write(
        catalogue,
        place,
        Job::Simulate(Seeds { scheduler_of_shard, ..job.clone() }),
        work,
    )
}

/// Runs the seeds of one shard. `None` after Ctrl-C.
pub fn shard_results(
    scenarios: &[&AnyScenario],
    options: &Simulate,
    shard: Shard,
) -> Result<Option<Results>, UsageError> {
    let job = &options.job;
    let own = SimulateOptions { seeds: shard.seeds(&job.seeds), ..how(options) };
    let campaign = campaign_of(options, None);
    let mut results = Results::default();
    for scenario in scenarios {
        let (sizes, _) = scenario.sizes_with(&job.assignments.set, campaign.scheduler)?;
        let tally = if campaign.is_plain() {
            let (instance, how, host) = scenario.hosted_by(&sizes.large, job.host.runner, &own)?;
            Tally::of(&instance, &how, host)
        } else {
            let worlds = scenario.campaign_worlds(&sizes, &campaign)?;
            Tally::of(worlds.large(), &own, |_, seed| worlds.run(seed, Statistics::Sampled))
        };
        let Some(tally) = tally else { return Ok(None) };
        results.tallies.push(if options.verbosity.no_time { tally.without_time() } else { tally });
    }
    Ok(Some(results))
}

/// Reports the tallies of all shards.
pub fn merged(catalogue: &[AnyScenario], options: &Simulate, shards: Vec<Vec<Tally>>) -> Status {
    let runner = options.job.host.runner;
    let mut shards = Vec::from_iter(shards.into_iter().map(Vec::into_iter));
    let one = |scenario: &AnyScenario, sizes: &Sizes| {
        let tallies: Vec<Tally> = shards.iter_mut().filter_map(Iterator::next).collect();
        let refused = |why| UsageError(format!("{}: {why}", scenario.name));
        let campaign = campaign_of(options, None);
        if !campaign.is_plain() {
            let worlds = scenario.campaign_worlds(sizes, &campaign)?;
            let found = sum(
                worlds.large(),
                &campaign.options,
                |_, seed| worlds.run(seed, Statistics::Sampled),
                tallies,
            );
            return Ok(scenario.campaign_report(&worlds, &campaign, found.map_err(refused)?));
        }
        let (instance, how, host) = scenario.hosted_by(&sizes.large, runner, &how(options))?;
        let spread: Spread = tallies.iter().map(Tally::spread).sum();
        let found = sum(&instance, &how, host, tallies).map_err(refused)?;
        Ok(with_spread(scenario.report_of(&instance, runner, found), spread, options))
    };
    reported(catalogue, options, one, SimulationReport::smallest_failure)
}

/// Adds the note on where the faults were, if the options ask for details.
fn with_spread(
    mut report: SimulationReport,
    spread: Spread,
    options: &Simulate,
) -> SimulationReport {
    if options.output.json || options.verbosity.verbose {
        report.notes.extend(spread.note());
    }
    report
}

fn how(options: &Simulate) -> SimulateOptions {
    SimulateOptions {
        seeds: options.job.seeds.clone(),
        jobs: options.threads.count(),
        until_failure: options.fail_fast || options.time.budget.is_some() && !options.keep_going,
        refine: if options.job.refine { u64::MAX } else { 0 },
        check_determinism: options.job.check_determinism,
        progress: !options.output.json,
    }
}

/// The campaign that the options describe, with a scenario's share of the time.
fn campaign_of(options: &Simulate, share: Option<Duration>) -> Campaign {
    let defaults = share.map_or_else(|| Campaign::of_seeds(0..0), Campaign::lasting);
    let mut campaign = options.sampling.applied_to(defaults);
    campaign.options = how(options);
    campaign
}

/// Prints the report of each scenario. `kept` chooses the failure for `--save` and `--keep`.
fn reported(
    catalogue: &[AnyScenario],
    options: &Simulate,
    mut one: impl FnMut(&AnyScenario, &Sizes) -> Result<SimulationReport, UsageError>,
    kept: fn(&SimulationReport) -> Option<&SeedFailure>,
) -> Status {
    let mut reports = Vec::new();
    let scenarios = chosen(catalogue, std::slice::from_ref(&options.job.scenario))?;
    let scenarios = focus::scenarios(&scenarios, options.focus.property.as_deref())?;
    may_save("--save", options.trace_file(), scenarios.len() == 1)?;
    may_save("--html", options.page.html.as_deref(), scenarios.len() == 1)?;
    let set = &options.job.assignments.set;
    let scheduler = campaign_of(options, options.time.budget).scheduler;
    let quiet = options.verbosity.brevity.quiet;
    let mut listing = None;
    for scenario in scenarios.iter().take_while(|_| !process::interrupted()) {
        let (sizes, left_out) = scenario.sizes_with(set, scheduler)?;
        let mut report = one(scenario, &sizes)?;
        report.notes.extend(left_out);
        report.notes.extend(scenario.idle_nodes(&scenario.large_settings(), &sizes.large));
        if options.verbosity.no_time {
            report.seconds = 0.0;
        }
        // Among several scenarios, the expected failures are not worth shrinking.
        let is_wanted = scenarios.len() == 1 || report.agreement == Agreement::Otherwise;
        if options.keeps_failure()
            && let Some(failure) = kept(&report)
        {
            let file = failure.counterexample(&scenario.name);
            let path = shrink::keep(catalogue, scenario, &file, failure.seed)?;
            warn!("the trace was saved as {}", path.display());
        }
        let is_only_kept = options.keeps_failure() && options.trace_file().is_none();
        if let Some(file) = run_without_evidence(scenario, (&report, &sizes), options)? {
            if let Some(path) = options.trace_file() {
                save(path, &file)?;
            }
            export::html(options.page.html.as_deref(), scenario, Some(&file))?;
        } else if options.time.budget.is_some() && is_wanted && !is_only_kept {
            let finding = shrunk_failure(scenario, &report, options)?;
            report.notes.extend(finding.iter().map(SavedFailure::note));
            listing = finding.map(|it| (it, scenario.clone()));
        } else {
            write_failure(scenario, kept(&report), options)?;
        }
        reports.push(if options.output.json || quiet {
            report
        } else {
            scenario.shown_simulation(report)
        });
    }
    if options.output.json {
        print_json(&reports);
    } else {
        for report in &reports {
            let text = report.text(&in_headline(&report.settings, set, options.verbosity.verbose));
            print_report(&text, report.agreement, quiet);
        }
    }
    if reports.len() < scenarios.len() {
        return interrupted(reports.len(), scenarios.len(), "scenario", UNCHECKED);
    }
    if let ([report], false) =
        (&reports[..], options.output.json || quiet || process::interrupted())
    {
        if let Some((finding, scenario)) = listing {
            say!("{}", finding.listing(&scenario)?);
            verbatim!(
                "  next: {} replay {} --html failure.html",
                program(),
                finding.path.display()
            );
        } else if let Some(next) = next_after_simulate(report, options) {
            verbatim!("  next: {next}");
        }
    }
    Ok(worst(reports.iter().map(|report| report.agreement)))
}

/// A run that was undecided or skipped a property, if none has failed and `--save FILE` or `--html`
/// asks for one.
fn run_without_evidence(
    scenario: &AnyScenario,
    (report, sizes): (&SimulationReport, &Sizes),
    options: &Simulate,
) -> Result<Option<Trace>, UsageError> {
    let is_wanted = options.trace_file().is_some() || options.page.html.is_some();
    let can_repeat = options.job.host.runner == Runner::Fast && scenario.checkable();
    if !is_wanted || !can_repeat {
        return Ok(None);
    }
    let Some(seed) = report.seed_without_evidence() else { return Ok(None) };
    let worlds = scenario.worlds(sizes, &campaign_of(options, options.time.budget))?;
    let (instance, scheduler) = worlds.of_seed(seed);
    Ok(Some(scenario.record_in(instance, seed, scheduler)?))
}

/// Shrinks and saves the first failure of a campaign, if there is one.
fn shrunk_failure(
    scenario: &AnyScenario,
    report: &SimulationReport,
    options: &Simulate,
) -> Result<Option<SavedFailure>, UsageError> {
    let path = options.trace_file();
    let finding = match report.violations.first() {
        Some(failure) => SavedFailure::save(scenario, failure, path)?,
        None => None,
    };
    export::html(options.page.html.as_deref(), scenario, finding.as_ref().map(|it| &it.trace))?;
    Ok(finding)
}

/// Writes the files that `--save` and `--html` ask for.
fn write_failure(
    scenario: &AnyScenario,
    failure: Option<&SeedFailure>,
    options: &Simulate,
) -> Result<(), UsageError> {
    if options.trace_file().is_none() && options.page.html.is_none() {
        return Ok(());
    }
    let Some(failure) = failure else {
        return export::html(options.page.html.as_deref(), scenario, None);
    };
    let file = failure.counterexample(&scenario.name);
    if let Some(path) = options.trace_file() {
        save(path, &file)?;
        if file.lacks_clocks() {
            warn!("{WITHOUT_CLOCKS}");
        }
    }
    export::html(options.page.html.as_deref(), scenario, Some(&file))
}

/// The command to suggest after a simulation: it replays a run that has failed or is undecided, or
/// tries other seeds.
fn next_after_simulate(report: &SimulationReport, options: &Simulate) -> Option<String> {
    let set = repeated(&options.job.assignments.set)
        + &focus::repeated(options.focus.property.as_deref());
    let set = set + &seed::repeated(options.job.host.runner);
    let name = &report.scenario;
    let program = program();
    let end = report.seeds.end;
    let undecided = if report.violations.is_empty() { &report.undecided[..] } else { &[] };
    let failed = report.violations.iter().map(|failure| failure.seed);
    let mut failed = failed.chain(undecided.iter().map(|(seed, _)| *seed));
    match failed.next() {
        None => {
            let seeds = match options.time.budget {
                Some(budget) => format!("{end}.. --for {}s", budget.as_secs_f64()),
                None => format!("{end}..{}", end.saturating_add(1_000)),
            };
            let sampling = options.sampling.repeated();
            Some(format!("{program} simulate {name}{set}{sampling} --seeds {seeds}"))
        }
        Some(seed) => {
            let others: Vec<_> = failed.by_ref().take(9).map(|seed| seed.to_string()).collect();
            let others = match (&others[..], failed.count()) {
                ([], _) => String::new(),
                (some, 0) => format!("  # or {}", some.join(", ")),
                (some, more) => format!("  # or {} and {more} more", some.join(", ")),
            };
            let Campaign { scheduler, size, .. } = campaign_of(options, options.time.budget);
            let sampling = Sampling {
                scheduler: if scheduler == Scheduler::Latency { None } else { Some(scheduler) },
                size: if size == WorldSize::Large { None } else { Some(size) },
            };
            let command =
                format!("{program} replay {name}{set}{} --seed {seed}", sampling.repeated());
            let length = "  next: ".len() + layout::length(&command) + others.len();
            let fits = layout::terminal_width().is_none_or(|width| length <= width);
            Some(if fits { command + &others } else { command })
        }
    }
}
