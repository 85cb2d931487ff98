//! `seedbed run`: checks and simulates every scenario, also with one kind of fault at a time, and
//! writes what each guarantees.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use seedbed_support::in_order::{self, in_order};
use seedbed_support::plural::counted_as;
use serde_json::json;

use crate::check::CheckOptions;
use crate::process::{self, Progress};
use crate::protocol::NamedFault;
use crate::report::document::Section;
use crate::report::fault_matrix::{Fault, FaultMatrixOptions};
use crate::report::guarantees::{FIRST_SEEDS, Guarantee, Guarantees};
use crate::report::known::Known;
use crate::report::known_bugs::{KnownBugs, TestedBug, correct_version};
use crate::report::matrix::{Cell, Row};
use crate::report::on_madsim::OnMadsim;
use crate::report::{self, page};
use crate::run::{Agreement, Report, Runner, SimulationReport};
use crate::scenario::{AnyScenario, CALLS_RETURN, named};
use crate::simulate::SimulateOptions;

use super::args::{BatchArgs, Bugs, Run, Shard, Threads};
use super::names::chosen;
use super::shards::{self, Job, Results};
use super::{Status, UsageError, campaign, interrupted, layout, may_write, models, worst, write};

/// The name of the report's files.
const REPORT: &str = "guarantees";

/// The maximum number of states that `run` generates for a world.
const STATES_MAX: usize = 20_000_000;

/// The number of logs of each scenario that are tested for refinement. The test costs more than the
/// run.
const REFINED: u64 = 100;

/// The width that rows in aligned columns need.
const ROW_WIDTH: usize = 160;

/// The width of the column of names in a row.
const NAME_WIDTH: usize = 37;

/// What a program gives the reports besides its scenarios.
#[derive(Clone, Copy)]
pub struct Extras<'a> {
    /// The known bugs that tests reproduce.
    pub tested: &'a [TestedBug],
    /// The sections of `guarantees.md`.
    pub sections: &'a [Section<'a>],
}

/// The budgets of `run` for the work beyond each scenario's own check and seeds.
struct Effort {
    /// The largest world that stateright searches, too, in states.
    compared_states: usize,
    /// The maximum number of states of a world with one kind of fault.
    cell_states: usize,
    /// The maximum number of seeds on madsim.
    madsim_seeds: u64,
}

impl Effort {
    fn of(options: &Run) -> Effort {
        if options.thorough {
            let all = STATES_MAX;
            Effort { compared_states: all, cell_states: all, madsim_seeds: 2_000 }
        } else {
            Effort { compared_states: 100_000, cell_states: 500_000, madsim_seeds: 100 }
        }
    }
}

/// Checks and simulates the scenarios, and writes `guarantees.json`, `.md` and `.html`. The default
/// folder is `reports` for all scenarios, and none for a selection.
pub fn run(catalogue: &[AnyScenario], extras: Extras<'_>, options: &Run) -> Status {
    let scenarios = chosen(catalogue, &options.many.globs)?;
    if let Some(shard) = options.sharding.shard {
        let Run { many, range, cell_seeds, thorough, .. } = options.clone();
        let job = Job::Run { globs: many.globs, seeds: range.seeds, cell_seeds, thorough };
        let place = (shard, many.out.as_deref(), many.output.json);
        return shards::write(catalogue, place, job, || shard_results(&scenarios, options, shard));
    }
    options.many.folder().as_deref().map_or(Ok(()), may_write)?;
    let results = all(&scenarios, options)?;
    let campaigns = campaign::of_run(&scenarios, options)?;
    reported((catalogue, &scenarios), extras, options, results, &campaigns)
}

/// Does the work of one shard of these scenarios. `None` after Ctrl-C.
pub fn shard_results(
    scenarios: &[&AnyScenario],
    options: &Run,
    shard: Shard,
) -> Result<Option<Results>, UsageError> {
    let own = Vec::from_iter(scenarios.iter().copied().skip(shard.index).step_by(shard.of));
    let results = Results { lines: all(&own, options)?, ..Results::default() };
    Ok((!process::interrupted()).then_some(results))
}

/// Reports the results of all shards of some scenarios of a catalogue. `others` are further
/// results, of scenarios that the catalogue does not have.
pub fn merged(
    (catalogue, scenarios): (&[AnyScenario], &[&AnyScenario]),
    extras: Extras<'_>,
    options: &Run,
    shards: Vec<Vec<(Guarantee, Row)>>,
    others: Vec<(Guarantee, Row)>,
) -> Status {
    let of = shards.len();
    let mut shards = Vec::from_iter(shards.into_iter().map(Vec::into_iter));
    let next = |(n, scenario): (usize, &&AnyScenario)| {
        let lacks = || UsageError(format!("shard {} lacks {}", n % of, scenario.name));
        shards[n % of].next().filter(|it| it.0.scenario == scenario.name).ok_or_else(lacks)
    };
    let mut results = scenarios.iter().enumerate().map(next).collect::<Result<Vec<_>, _>>()?;
    results.extend(others);
    if !options.many.output.json {
        results.iter().for_each(|(line, _)| verbatim!("{}", row(line)));
    }
    reported((catalogue, scenarios), extras, options, results, &[])
}

/// Measures the memories, and writes the reports.
fn reported(
    (catalogue, scenarios): (&[AnyScenario], &[&AnyScenario]),
    Extras { tested, sections }: Extras<'_>,
    options: &Run,
    results: Vec<(Guarantee, Row)>,
    campaigns: &[SimulationReport],
) -> Status {
    let out = options.many.folder();
    let (lines, rows): (Vec<Guarantee>, Vec<Row>) = results.into_iter().unzip();
    let split = |row: Row| {
        let scenario = named(catalogue, &row.scenario);
        row.split(scenario)
    };
    let rows = rows.into_iter().flat_map(split).collect();
    let claiming = if options.many.globs.is_empty() { scenarios } else { &[] };
    let models = models::measured(claiming, &options.many)?;
    if lines.len() < scenarios.len() || process::interrupted() {
        return interrupted(lines.len(), scenarios.len(), "scenario", "no report was written");
    }
    let thorough = options.thorough;
    let found = Guarantees { version: 1, thorough, scenarios: lines, matrix: rows };
    let lines = &found.scenarios;
    if let Some(out) = &out {
        let json = report::json(&found.with_settings(catalogue));
        let markdown = found.markdown_with_settings(catalogue, sections);
        let html = page::page(catalogue, &found);
        write(out, REPORT, &[("json", &json), ("md", &markdown), ("html", &html)])?;
        if options.many.globs.is_empty() {
            let seeds = count(&options.range.seeds);
            write_bugs(
                out,
                catalogue,
                &KnownBugs::new(catalogue, scenarios, tested, &found, seeds),
            )?;
        }
        if !models.memories.is_empty() {
            write(out, "models", &[("json", &report::json(&models)), ("md", &models.markdown())])?;
        }
    }
    if options.many.output.json {
        let mut report = json!(found.with_settings(catalogue));
        if !campaigns.is_empty() {
            report["campaigns"] = json!(campaigns);
        }
        verbatim!("{report}");
    } else {
        let more = out.map(|out| {
            format!("; details are in {}", out.join(REPORT).with_extension("json").display())
        });
        let more = more.unwrap_or_default();
        say!("{}{more}", tally(lines.iter()));
        if !campaigns.is_empty() {
            let good = campaigns.iter().filter(|it| it.agreement == Agreement::AsExpected).count();
            let all = counted_as(campaigns.len(), "campaign is", "campaigns are");
            say!("{good} of {all} as expected");
        }
    }
    let wrong_claims = if models.are_as_claimed() { None } else { Some(Agreement::Otherwise) };
    let of_campaigns = campaigns.iter().map(|report| report.agreement);
    Ok(worst(lines.iter().map(|line| line.agreement).chain(wrong_claims).chain(of_campaigns)))
}

/// Says how many scenarios are as expected.
pub fn tally<'a>(lines: impl ExactSizeIterator<Item = &'a Guarantee>) -> String {
    let all = counted_as(lines.len(), "scenario is", "scenarios are");
    let good = lines.filter(|line| line.agreement == Agreement::AsExpected).count();
    format!("{good} of {all} as expected")
}

/// The row of a scenario: in aligned columns if the output is wide enough, or else wrapped.
pub fn row(line: &Guarantee) -> String {
    match layout::known_width() {
        Some(width) if width < ROW_WIDTH => {
            layout::labelled(&line.scenario, &line.results(), NAME_WIDTH, width)
        }
        width => layout::fitted(&line.to_string(), width),
    }
}

/// The results of all scenarios, in order; fewer after Ctrl-C.
fn all(scenarios: &[&AnyScenario], options: &Run) -> Result<Vec<(Guarantee, Row)>, UsageError> {
    let count = scenarios.len();
    // With fewer scenarios than threads, each scenario gets several threads.
    let threads = Threads::exactly(options.many.threads.count().div_ceil(count.max(1)));
    let each = Run { many: BatchArgs { threads, ..options.many.clone() }, ..options.clone() };
    let work = |n: usize| with_cells(scenarios[n], count == 1, &each);
    let line = |(line, _): &(Guarantee, Row)| row(line);
    each_with_a_line(count, &options.many, work, line)
}

/// Does the work for each scenario, and prints a line for each as soon as it and all before it are
/// known. The first error ends it.
fn each_with_a_line<T: Send>(
    count: usize,
    many: &BatchArgs,
    work: impl Fn(usize) -> Result<T, UsageError> + Sync,
    line: impl Fn(&T) -> String,
) -> Result<Vec<T>, UsageError> {
    let progress = Progress::start("scenarios", Some(count as u64), !many.output.json && count > 1);
    let mut found: Vec<Result<T, UsageError>> = Vec::with_capacity(count);
    in_order(many.threads.count(), count, &progress, work, |result| {
        if let (Ok(result), false) = (&result, many.output.json) {
            progress.clear();
            verbatim!("{}", line(result));
        }
        found.push(result);
        found.last().is_some_and(Result::is_ok)
    });
    found.into_iter().collect()
}

/// The results of a scenario, by itself and with one kind of fault at a time.
fn with_cells(
    scenario: &AnyScenario,
    progress: bool,
    options: &Run,
) -> Result<(Guarantee, Row), UsageError> {
    let mut line = one(scenario, progress && !options.many.output.json, options)?;
    let cells = cells(scenario, &line, options);
    let seeds = Effort::of(options).madsim_seeds;
    let simulated = (line.simulated.failed, &*line.simulated.seeds);
    line.on_madsim = OnMadsim::new(scenario, simulated, seeds, options.many.threads.count())?;
    Ok((line, Row::new(scenario, cells)))
}

/// The number of seeds in a range.
fn count(seeds: &Range<u64>) -> u64 {
    seeds.end - seeds.start
}

fn write_bugs(out: &Path, catalogue: &[AnyScenario], known: &KnownBugs) -> Result<(), UsageError> {
    let (json, markdown) = (report::json(&known.json_in(catalogue)), known.markdown_in(catalogue));
    write(out, "bugs", &[("json", &json), ("md", &markdown)])
}

/// Prints the list of known bugs, and writes it like the main report.
pub fn bugs(catalogue: &[AnyScenario], tested: &[TestedBug], options: Bugs) -> Status {
    let Bugs { many, range } = options;
    let out = many.folder();
    let shown = chosen(catalogue, &many.globs)?;
    let known = shown.iter().copied().filter(|scenario| !scenario.known_bugs.is_empty());
    let both = known.flat_map(|bug| [Some(bug), correct_version(catalogue, bug)]);
    let names: BTreeSet<&str> = both.flatten().map(|scenario| &*scenario.name).collect();
    let options = Run { many, range, cell_seeds: 0, ..Run::default() };
    let needed: Vec<_> =
        catalogue.iter().filter(|scenario| names.contains(&*scenario.name)).collect();
    let threads = Threads::exactly(1);
    let each = Run { many: BatchArgs { threads, ..options.many.clone() }, ..options.clone() };
    let work = |n: usize| one(needed[n], false, &each);
    let progress =
        Progress::start("scenarios", Some(needed.len() as u64), !options.many.output.json);
    let lines =
        in_order::all_with_progress(options.many.threads.count(), needed.len(), &progress, work);
    drop(progress);
    let scenarios: Vec<_> = lines.into_iter().collect::<Result<_, _>>()?;
    if scenarios.len() < needed.len() {
        return interrupted(scenarios.len(), needed.len(), "scenario", "no list was written");
    }
    let found = Guarantees { version: 1, thorough: false, scenarios, matrix: vec![] };
    // The globs select scenarios.
    let tested = if options.many.globs.is_empty() { tested } else { &[] };
    let known = KnownBugs::new(catalogue, &shown, tested, &found, count(&options.range.seeds));
    if known.bugs.is_empty() {
        return Err(UsageError("none of these scenarios reproduces a known bug".to_owned()));
    }
    if let Some(out) = out {
        write_bugs(&out, catalogue, &known)?;
    }
    if options.many.output.json {
        verbatim!("{}", known.json_in(catalogue));
    } else {
        for bug in &known.bugs {
            let results = bug.results(catalogue);
            let text = match layout::known_width() {
                Some(width) => layout::labelled(&bug.bug, &results, NAME_WIDTH, width),
                None => format!("{:<36} {results}", bug.bug),
            };
            verbatim!("{}", layout::fitted(&text, layout::known_width()));
        }
    }
    Ok(worst(found.scenarios.iter().map(|line| line.agreement)))
}

/// The results for one kind of fault at a time: without named faults, and then with each of them.
fn cells(scenario: &AnyScenario, line: &Guarantee, options: &Run) -> Vec<(Fault, Cell)> {
    let small = scenario.instantiate(&scenario.small_settings());
    let of_row = |only: Option<NamedFault>| {
        let mut known = Known::of(scenario, line);
        if only.is_some_and(|fault| small.layers().possible_faults().all(|it| it != fault)) {
            known = Known::default();
        }
        cells_of_row(&scenario.with_only_fault(only), known, options)
    };
    let rows = std::iter::once(None).chain(scenario.named_faults().into_iter().map(Some));
    rows.flat_map(of_row).collect()
}

fn cells_of_row(scenario: &AnyScenario, mut known: Known, options: &Run) -> Vec<(Fault, Cell)> {
    let seeds = options.cell_seeds.min(count(&options.range.seeds));
    let how = FaultMatrixOptions { seeds, states_max: Effort::of(options).cell_states };
    for faults in Known::STAGES {
        let cell = |n: usize| (faults[n], known.cell(scenario, faults[n], how));
        let found = in_order::all(options.many.threads.count(), faults.len(), cell);
        known.learn(scenario, found);
    }
    known.into_cells()
}

fn one(scenario: &AnyScenario, progress: bool, options: &Run) -> Result<Guarantee, UsageError> {
    let mut check = checked(scenario, progress)?;
    let largest = Effort::of(options).compared_states;
    if let Some(found) = check.as_mut().filter(|found| found.states <= largest) {
        // stateright is the oracle: an independent engine searches the same world. It keeps dead
        // messages, which can make that world many times as large.
        let states_max = Some(STATES_MAX.min(10 * largest));
        let how = CheckOptions { states_max, progress, ..CheckOptions::default() };
        let difference = scenario.cross_check(&scenario.small_settings(), found, how)?;
        if let Some(difference) = difference {
            warn!("{}: the engines disagree: {difference}", scenario.name);
            found.agreement = Agreement::Otherwise;
        }
    }
    let how = SimulateOptions {
        seeds: options.range.seeds.clone(),
        jobs: options.many.threads.count(),
        until_failure: false,
        refine: if scenario.checkable() { REFINED } else { 0 },
        check_determinism: false,
        progress,
    };
    let simulate = scenario.run_seeds(&scenario.large_settings(), Runner::Fast, &how)?;
    let quick = SimulateOptions { refine: 0, progress: false, ..how };
    let first = SimulateOptions { seeds: FIRST_SEEDS, ..quick.clone() };
    let begin = scenario.run_seeds(&scenario.large_settings(), Runner::Fast, &first)?.digest;
    let mut line = Guarantee::of(scenario, check.as_ref(), &simulate, begin);
    // Further seeds rarely violate a liveness property, except the one that every call returns.
    let judged = simulate.liveness.iter().all(|property| *property == CALLS_RETURN);
    if !scenario.known_bugs.is_empty() && line.simulated.failed == 0 && judged {
        line.simulated.later_failing_seed = later_failure(scenario, quick)?;
    }
    Ok(line)
}

/// The checker's report of a scenario's small world; `None` if it can only be simulated.
pub fn checked(scenario: &AnyScenario, progress: bool) -> Result<Option<Report>, UsageError> {
    let how = CheckOptions { states_max: Some(STATES_MAX), progress, ..CheckOptions::default() };
    let check = || scenario.model_check(&scenario.small_settings(), how);
    Ok(scenario.checkable().then(check).transpose()?)
}

/// Looks for a known bug in twenty times as many further seeds, and returns the first that fails.
fn later_failure(
    scenario: &AnyScenario,
    options: SimulateOptions,
) -> Result<Option<u64>, UsageError> {
    let Range { start, end } = options.seeds;
    let seeds = end..end + 20 * (end - start);
    let later = SimulateOptions { seeds, until_failure: true, ..options };
    let found = scenario.run_seeds(&scenario.large_settings(), Runner::Fast, &later)?;
    Ok(found.violations.first().map(|failure| failure.seed))
}
