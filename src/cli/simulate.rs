//! `seedbed simulate`: runs seeds of the large worlds of some scenarios, all of them or a shard.

use crate::process;
use crate::run::{FailedSeed, Runner, SimulateReport};
use crate::scenario::AnyScenario;
use crate::simulate::SimulateOptions;
use crate::simulate::shard::{Tally, sum};
use crate::simulate::spread::Spread;
use crate::trace::TraceFile;
use crate::world::Params;

use super::args::{Shard, Simulate};
use super::shards::{self, Job, Results};
use super::{
    Status, UNCHECKED, UsageError, chosen, export, focus, interrupted, layout, may_save, print,
    program, repeated, save, shrink, worst,
};

pub fn simulate(catalogue: &[AnyScenario], options: &Simulate) -> Status {
    let (job, how) = (&options.job, how(options));
    let Some(shard) = options.shard else {
        let one = |it: &AnyScenario, params: &_| Ok(it.simulate(params, job.runner, &how)?);
        return reported(catalogue, options, one, |report| report.violations.first());
    };
    let scenarios = chosen(catalogue, std::slice::from_ref(&job.scenario))?;
    let place = (shard, options.out.as_deref(), options.json);
    let work = || shard_results(&scenarios, options, shard);
    shards::write(catalogue, place, Job::Simulate(job.clone()), work)
}

/// Runs the seeds of one shard. `None` after Ctrl-C.
pub fn shard_results(
    scenarios: &[&AnyScenario],
    options: &Simulate,
    shard: Shard,
) -> Result<Option<Results>, UsageError> {
    let job = &options.job;
    let own = SimulateOptions { seeds: shard.seeds(&job.seeds), ..how(options) };
    let mut results = Results::default();
    for scenario in scenarios {
        let (params, _) = scenario.simulated_with(&job.set)?;
        let (instance, how, host) = scenario.hosted_by(&params, job.runner, &own)?;
        let Some(tally) = Tally::of(&instance, &how, host) else { return Ok(None) };
        results.tallies.push(if options.no_time { tally.without_time() } else { tally });
    }
    Ok(Some(results))
}

/// Reports the tallies of all shards.
pub fn merged(catalogue: &[AnyScenario], options: &Simulate, shards: Vec<Vec<Tally>>) -> Status {
    let (runner, mut shards) =
        (options.job.runner, Vec::from_iter(shards.into_iter().map(Vec::into_iter)));
    let one = |scenario: &AnyScenario, params: &_| {
        let (instance, how, host) = scenario.hosted_by(params, runner, &how(options))?;
        let tallies: Vec<Tally> = shards.iter_mut().filter_map(Iterator::next).collect();
        let spread: Spread = tallies.iter().map(Tally::spread).sum();
        let found = sum(&instance, &how, host, tallies);
        let found = found.map_err(|why| UsageError(format!("{}: {why}", scenario.name)))?;
        let mut report = scenario.report_of(&instance, runner, found);
        report.notes.extend(spread.note());
        Ok(report)
    };
    reported(catalogue, options, one, SimulateReport::smallest_failure)
}

fn how(options: &Simulate) -> SimulateOptions {
    SimulateOptions {
        seeds: options.job.seeds.clone(),
        jobs: options.jobs,
        until_failure: options.until_failure,
        refine: if options.job.refine { u64::MAX } else { 0 },
        check_determinism: options.job.check_determinism,
        progress: !options.json,
    }
}

/// Prints the report of each scenario. `kept` chooses the failure for `--save`.
fn reported(
    catalogue: &[AnyScenario],
    options: &Simulate,
    mut one: impl FnMut(&AnyScenario, &Params) -> Result<SimulateReport, UsageError>,
    kept: fn(&SimulateReport) -> Option<&FailedSeed>,
) -> Status {
    let mut reports = Vec::new();
    let scenarios = chosen(catalogue, std::slice::from_ref(&options.job.scenario))?;
    let scenarios = focus::scenarios(&scenarios, options.property.as_deref())?;
    may_save("--save", options.save.as_ref().and_then(Option::as_deref), scenarios.len() == 1)?;
    may_save("--html", options.html.as_deref(), scenarios.len() == 1)?;
    for scenario in scenarios.iter().take_while(|_| !process::interrupted()) {
        let (params, left_out) = scenario.simulated_with(&options.job.set)?;
        let mut report = one(scenario, &params)?;
        report.notes.extend(left_out);
        report.notes.extend(scenario.idle_nodes(&scenario.large, &params));
        if options.no_time {
            report.seconds = 0.0;
        }
        write_failure(catalogue, scenario, (&report, kept(&report)), options)?;
        reports.push(if options.json { report } else { scenario.shown_simulation(report) });
    }
    print(&reports, options.json, |report| report.agreement.status());
    if reports.len() < scenarios.len() {
        return interrupted(reports.len(), scenarios.len(), "scenario", UNCHECKED);
    }
    if let ([report], false) = (&reports[..], options.json || process::interrupted())
        && let Some(next) = next_after_simulate(report, options)
    {
        verbatim!("  next: {next}");
    }
    Ok(worst(reports.iter().map(|report| report.agreement)))
}

/// Writes the files that `--save` and `--html` ask for.
fn write_failure(
    catalogue: &[AnyScenario],
    scenario: &AnyScenario,
    (report, failure): (&SimulateReport, Option<&FailedSeed>),
    options: &Simulate,
) -> Result<(), UsageError> {
    let Some(failure) = failure.filter(|_| options.save.is_some() || options.html.is_some()) else {
        return export::html(options.html.as_deref(), scenario, None);
    };
    let hosted = (options.job.runner == Runner::Madsim).then(|| report.params.clone());
    let file = TraceFile { hosted, ..failure.file(&scenario.name) }.found_with(scenario.property);
    match &options.save {
        Some(Some(path)) => save(path, &file)?,
        Some(None) => {
            let path = shrink::keep(catalogue, scenario, &file, failure.seed)?;
            warn!("the trace was saved as {}", path.display());
        }
        None => {}
    }
    export::html(options.html.as_deref(), scenario, Some(&file))
}

/// The command to suggest after a simulation: it replays a failure, or tries other seeds.
fn next_after_simulate(report: &SimulateReport, options: &Simulate) -> Option<String> {
    let set = repeated(&options.job.set) + &focus::repeated(options.property.as_deref());
    let (name, options, program) = (&report.scenario, &options.job, program());
    let mut failed = report.violations.iter().map(|failure| failure.seed);
    match failed.next() {
        _ if options.runner == Runner::Madsim => None,
        None => {
            let end = options.seeds.end;
            Some(format!(
                "{program} simulate {name}{set} --seeds {end}..{}",
                end.saturating_add(1_000)
            ))
        }
        Some(seed) => {
            let others: Vec<_> = failed.by_ref().take(9).map(|seed| seed.to_string()).collect();
            let others = match (&others[..], failed.count()) {
                ([], _) => String::new(),
                (some, 0) => format!("  # or {}", some.join(", ")),
                (some, more) => format!("  # or {} and {more} more", some.join(", ")),
            };
            let command = format!("{program} replay {name}{set} --seed {seed}");
            let length = "  next: ".len() + layout::length(&command) + others.len();
            let fits = layout::terminal_width().is_none_or(|width| length <= width);
            Some(if fits { command + &others } else { command })
        }
    }
}
