//! `seedbed check`: model-checks the small worlds of scenarios, in one process or in several.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use crate::check::reduce::Reduce;
use crate::check::scale::Scale;
use crate::check::{CheckOptions, CheckOutcome, Engine, Search, Stop};
use crate::process;
use crate::run::{Agreement, Novelty, NoveltySummary, Report};
use crate::scenario::{AnyScenario, named};
use crate::trace::Trace;
use crate::world::{SettingRow, Settings, digest_of};

use super::args::{Check, cores};
use super::campaign::TimeShares;
use super::processes::Processes;
use super::remedies::Remedies;
use super::{
    Status, UNCHECKED, UsageError, chosen, export, focus, interrupted, may_save, print_json,
    print_report, program, repeated, save, shards, worst,
};

/// The maximum number of states in the check of each other property after an unexpected violation.
const OTHER_STATES_MAX: usize = 500_000;

/// The time of `--novelty` without another limit.
const NOVELTY_TIME: Duration = Duration::from_secs(60);

const MEGABYTE: f64 = (1 << 20) as f64;

pub fn check(catalogue: &[AnyScenario], options: &Check) -> Status {
    let status = all(catalogue, options);
    if options.scale.started { status.or(Ok(2)) } else { status }
}

fn all(catalogue: &[AnyScenario], options: &Check) -> Status {
    let scenarios = chosen(catalogue, &options.scenarios)?;
    if let (Some(seeds), [first, ..]) = (&options.seeds, &scenarios[..]) {
        let plain = || format!("{} simulate {}", program(), first.name);
        return Err(UsageError(format!(
            "`check` explores every interleaving, and has no `--seeds`; to run seeds, use `{} \
             --seeds {seeds}`",
            simulation(first, options).unwrap_or_else(plain)
        )));
    }
    let from = options.from.as_deref().map(Trace::read).transpose()?;
    let focused = focus::scenarios(&scenarios, options.focus.property.as_deref())?;

    let mut scenarios = Vec::from_iter(&focused);
    let alone = scenarios.len() == 1;
    let is_first = options.scale.process.unwrap_or(0) == 0;
    if is_first {
        may_save("--save", options.save.as_deref(), alone)?;
        may_save("--html", options.page.html.as_deref(), alone)?;
    }
    refuse_options_of_other_engines(options)?;
    scenarios.retain(|scenario| alone || scenario.checkable());
    if let Some(file) = &from {
        scenarios.iter().try_for_each(|scenario| scenario.accepts_origin(catalogue, file))?;
    }
    let processes = joined(&scenarios, from.as_ref(), options)?;
    let scale = processes.as_ref().map(|it| &it.scale);
    let failure = || scale.and_then(Scale::failure);
    let stops = || match scale {
        Some(scale) => scale.all(process::interrupted()).contains(&true) || failure().is_some(),
        None => process::interrupted(),
    };
    let mut reports: Vec<Report> = Vec::new();
    let mut shares = options.time.budget.map(|budget| TimeShares::new(budget, scenarios.len()));
    for scenario in scenarios.iter().take_while(|_| !stops()) {
        let search = |time| one(scenario, from.as_ref(), (options, time), scale);
        let report = match &mut shares {
            Some(shares) => shares.spend(|share| search(Some(share)))?,
            None => search(None)?,
        };
        reports.push(if is_first { finished(scenario, report, options)? } else { report });
    }
    scale.map_or(Ok(()), |scale| tell_failure(scale, reports.last(), options))?;
    let is_whole = reports.len() == scenarios.len();
    let status = if is_whole { worst(reports.iter().map(|report| report.agreement)) } else { 3 };
    if !is_first {
        return Ok(status);
    }
    if options.output.json {
        print_json(&reports);
    } else {
        for (scenario, report) in scenarios.iter().zip(&reports) {
            let text = if options.brevity.quiet {
                report.to_string()
            } else {
                scenario.shown_check(report)
            };
            print_report(&text, report.agreement, options.brevity.quiet);
        }
    }
    if !is_whole && failure().is_none() {
        return interrupted(reports.len(), scenarios.len(), "scenario", UNCHECKED);
    }
    if let ([report], false) = (&reports[..], options.output.json || options.brevity.quiet)
        && let Some(next) = next_after_check(catalogue, report, options)
    {
        verbatim!("  next: {next}");
    }
    Ok(status)
}

fn refuse_options_of_other_engines(options: &Check) -> Result<(), UsageError> {
    let is_symbolic = options.engine.engine() == Engine::Symbolic;
    let is_compact = options.engine.search() == Search::Compact && !is_symbolic;
    let is_reduced = !matches!(how(options).reduce, Reduce::None | Reduce::Dead);
    let refused = [
        (is_reduced && !is_compact, "this `--reduce`"),
        (is_symbolic && options.max_depth.is_some(), "`--max-depth`"),
        (is_symbolic && options.fingerprints, "`--fingerprints`"),
    ];
    match refused.into_iter().find(|it| it.0) {
        Some((_, flag)) => Err(UsageError(format!(
            "only the compact engine supports {flag}: leave out `--engine`"
        ))),
        None => Ok(()),
    }
}

/// Reports a failure of the disk or of another process, if there was one.
fn tell_failure(scale: &Scale, last: Option<&Report>, options: &Check) -> Result<(), UsageError> {
    let Some(failure) = scale.failure() else { return Ok(()) };
    // The reason of a search that this failure has stopped also names the last complete level.
    let told = match last.and_then(|report| report.verdict.stop()) {
        Some(Stop::Io(reason)) => reason,
        _ => failure,
    };
    match scale.lost_process() {
        None => return Err(UsageError(told.clone())),
        // The processes that process 0 has started share its terminal, and leave this to it.
        Some(lost) if options.scale.started && lost != 0 => (),
        Some(_) => warn!("seedbed: {told}"),
    }
    Ok(())
}

/// Writes the files of a counterexample, and prepares the report for printing.
fn finished(
    scenario: &AnyScenario,
    mut report: Report,
    options: &Check,
) -> Result<Report, UsageError> {
    let file = report.counterexample();
    report.in_time = file.as_ref().and_then(|file| scenario.feasibility_with_clocks(file));
    let shown = file.clone().or_else(|| report.skipping_trace());
    if let Some((path, shown)) = options.save.as_ref().zip(shown.as_ref()) {
        save(path, shown)?;
    }
    export::html(options.page.html.as_deref(), scenario, shown.as_ref())?;
    if options.output.json
        && let Some(file) = file
    {
        report.notes.extend(scenario.also_violated(&file));
    }
    if options.from.is_none() {
        let states_max = options.limit.max_states.unwrap_or(usize::MAX).min(OTHER_STATES_MAX);
        let others = scenario.other_properties(&report, states_max);
        if !others.is_empty() {
            report.notes.extend(others);
            report.notes.push("`--property NAME` checks one".to_owned());
        }
    }
    if report.novelty.is_none()
        && let Some(seed) = options.seed
    {
        let simulate = simulation(scenario, options);
        let simulate = simulate.unwrap_or(format!("{} simulate {}", program(), scenario.name));
        report.notes.push(format!(
            "`--seed {seed}` had no effect: in `check`, only the search by novelty has a seed; to \
             run that seed, use `{simulate} --seed {seed}`"
        ));
    }
    report.notes.extend(Remedies::of(scenario, &report, options).notes());
    Ok(report)
}

/// All cores, unless the result may depend on the threads, or something else needs the cores.
fn default_threads(options: &Check) -> usize {
    let is_limited = options.bytes_max().is_some() || process::threads_max() < usize::MAX;
    let shares_cores = options.time.budget.is_some() || options.scale.processes > 1;
    if options.engine.search() != Search::Compact || is_limited || shares_cores {
        1
    } else {
        cores()
    }
}

fn how(options: &Check) -> CheckOptions {
    CheckOptions {
        search: options.engine.search(),
        threads: options.threads.jobs.unwrap_or_else(|| default_threads(options)),
        states_max: options.limit.max_states,
        depth_max: options.max_depth,
        bytes_max: options.bytes_max(),
        fingerprints: options.fingerprints,
        reduce: options.reduce.unwrap_or_default(),
        progress: !options.output.json && options.scale.process.unwrap_or(0) == 0,
        ..CheckOptions::default()
    }
}

/// Starts or joins the processes of the search, if an option for large searches is given.
fn joined(
    scenarios: &[&AnyScenario],
    from: Option<&Trace>,
    options: &Check,
) -> Result<Option<Processes>, UsageError> {
    let scale = &options.scale;
    let flags = [
        (scale.checkpoint.is_some(), "--checkpoint"),
        (scale.resume.is_some(), "--resume"),
        (scale.processes > 1 || scale.hosts.is_some(), "--processes"),
        (scale.spill.is_some(), "--spill"),
        (scale.collapse, "--collapse"),
    ];
    if !scale.place_by.is_empty() && !flags[2].0 {
        return Err(UsageError("`--place-by` needs `--processes`".to_owned()));
    }
    let Some((_, flag)) = flags.into_iter().find(|it| it.0) else { return Ok(None) };
    let refused = match options.engine.engine() {
        Engine::Symbolic => Some("the symbolic search"),
        _ => how(options).refuses_scale(),
    };
    if let Some(refused) = refused {
        return Err(UsageError(format!("{refused} does not work with `{flag}`")));
    } else if scenarios.len() > 1 && (flags[0].0 || flags[1].0) {
        return Err(UsageError(format!("`{flag}` needs a single scenario: name one variant")));
    }
    let search = in_words(scenarios, from, options)?;
    let mut limits = String::new();
    if let Some(most) = options.limit.max_states {
        limits += &format!(", up to {most} transitions");
    }
    if let Some(most) = options.max_depth {
        limits += &format!(", up to {most} levels");
    }
    // With collapsed states, process 0 searches again for a lasso, so all processes must agree.
    if scale.collapse {
        limits += ", collapsed";
    }
    if !scale.place_by.is_empty() {
        limits += &format!(", placed by {:?}", BTreeSet::from_iter(&scale.place_by));
    }
    Processes::join(scale, &search, &limits).map(Some)
}

/// Describes the search, for processes and checkpoints to compare. Equal worlds have equal
/// descriptions, whichever settings produced them.
fn in_words(
    scenarios: &[&AnyScenario],
    from: Option<&Trace>,
    options: &Check,
) -> Result<String, UsageError> {
    let world = |it: &&AnyScenario| {
        let (settings, _) = it.checked_with(
            from.map_or(&it.small_settings(), |file| &file.settings),
            &options.assignments.set,
        )?;
        match options.scale.place_by.iter().find(|node| **node >= settings.nodes as usize) {
            Some(node) => Err(UsageError(format!("`--place-by`: {} has no node n{node}", it.name))),
            None => Ok(settings),
        }
    };
    let worlds = scenarios.iter().map(world).collect::<Result<Vec<_>, UsageError>>()?;
    let world = match (scenarios, &worlds[..]) {
        ([scenario], [world]) => format!("{} ({})", scenario.name, world.stored_text()),
        _ => format!("{}{}", options.scenarios.join(" "), repeated(&options.assignments.set)),
    };
    let world = world + &focus::repeated(options.focus.property.as_deref());
    let from = from.map(|file| format!(" --from the trace {:08x}", digest_of(&file.trace) >> 32));
    let is_full = scenarios.iter().all(|scenario| scenario.in_full);
    let reduce = options.reduce.unwrap_or(if is_full { Reduce::None } else { Reduce::default() });
    let reduce = format!("{reduce:?}").to_lowercase();
    let version = shards::version(scenarios.iter().copied());
    Ok(format!("{world}{} --reduce {reduce} in version {version}", from.unwrap_or_default()))
}

/// Checks one scenario, within its share of the time if there is a budget.
fn one(
    scenario: &AnyScenario,
    from: Option<&Trace>,
    (options, time): (&Check, Option<Duration>),
    scale: Option<&Scale>,
) -> Result<Report, UsageError> {
    let mut scenario = scenario.with_engine(options.engine.engine());
    if options.reduce.is_some() {
        scenario = scenario.without_own_reduction();
    }
    let world = &from.map_or_else(|| scenario.small_settings(), |file| file.settings.clone());
    let (settings, mut left_out) = scenario.checked_with(world, &options.assignments.set)?;
    let mut steps = None;
    let mut kept = None;
    if let Some(file) = from {
        // The command selects the settings and the property.
        let file = file.clone().with(|it| {
            it.property = None;
            it.settings = settings.clone();
            it.hosted = None;
        });
        let run = scenario.read(&file)?;
        steps = Some(run.file(&file).trace);
        kept = Some(run.kept);
        left_out.extend(run.change.map(|change| change.to_string()));
    }
    let steps = steps.as_deref();
    let mut report = if options.novelty {
        let is_counted = options.limit.max_states.is_some();
        let time = if is_counted { time } else { time.or(Some(NOVELTY_TIME)) };
        let threads = if is_counted { 1 } else { cores() };
        let budget = Novelty { time, ..novelty(options, threads) };
        scenario.search_by_novelty_from((&settings, steps.unwrap_or_default()), budget)?
    } else {
        searched(&scenario, (&settings, steps), (options, time), scale)?
    };
    if let Some(kept) =
        kept.filter(|kept| kept.is_little() && report.verdict == CheckOutcome::Holds)
    {
        report.verdict = CheckOutcome::Vacuous { reason: kept.to_string() };
        report.agreement = Agreement::Undecided;
    }
    report.notes.extend(left_out);
    report.notes.extend(scenario.idle_nodes(world, &settings));
    Ok(report)
}

/// Searches breadth-first, and also with seeds and by novelty if that takes long.
fn searched(
    scenario: &AnyScenario,
    (settings, steps): (&Settings, Option<&[String]>),
    (options, time): (&Check, Option<Duration>),
    scale: Option<&Scale>,
) -> Result<Report, UsageError> {
    let plain = || match (scale, steps) {
        (Some(scale), _) => scenario.model_check_with((settings, steps), how(options), scale),
        (None, Some(steps)) => scenario.model_check_from(settings, steps, how(options)),
        (None, None) => scenario.model_check(settings, how(options)),
    };
    // The other searches would ignore a depth bound. A check with a checkpoint is meant to be
    // resumed instead.
    let has_checkpoint = options.scale.checkpoint.is_some() || options.scale.resume.is_some();
    let is_first = options.scale.process.unwrap_or(0) == 0;
    if options.max_depth.is_some() || has_checkpoint || !is_first {
        return Ok(time.map_or_else(plain, |time| process::within_time(time, plain))?);
    }
    let start = (settings, steps.unwrap_or(&scenario.guide));
    let search = || scenario.model_check_with_tries(start, how(options), scale);
    let begin = Instant::now();
    let budget = novelty(options, cores());
    let report = match time {
        Some(time) => {
            let idle_cores = cores().saturating_sub(how(options).threads * options.scale.processes);
            let beside = budget.threads(budget.threads.min(idle_cores));
            scenario.beside_novelty(search, start, (time, beside))?
        }
        None => search()?,
    };
    let time = time.map(|time| time.saturating_sub(begin.elapsed()));
    Ok(scenario.followed_by_novelty(report, steps, Novelty { time, ..budget }))
}

/// The budget of a search by novelty, without a time limit. The search has `threads` threads unless
/// `options` gives their number.
fn novelty(options: &Check, threads: usize) -> Novelty {
    let CheckOptions { states_max, bytes_max, progress, .. } = how(options);
    Novelty {
        time: None,
        transitions: states_max.map(|count| count as u64),
        seed: options.seed.unwrap_or_default(),
        threads: options.threads.jobs.unwrap_or(threads),
        bytes_max,
        progress,
        yields_memory: false,
    }
}

/// The options that repeat a find by novelty.
fn repeating(found: NoveltySummary, is_guided: bool, options: &Check) -> String {
    // `--novelty` would not follow the scenario's guide.
    if options.novelty || options.from.is_some() || !is_guided {
        return format!(" --novelty --seed {} --max-transitions {}", found.seed, found.transitions);
    }
    let time = options.time.budget.map(|time| format!(" --for {}ms", time.as_millis()));
    let bytes = options.bytes_max().map(|bytes| format!(" --memory {}M", bytes as f64 / MEGABYTE));
    let seed = options.seed.unwrap_or_default();
    format!(" --seed {seed}{}{}", time.unwrap_or_default(), bytes.unwrap_or_default())
}

/// The command that simulates a scenario with the same settings, if its large world accepts them.
fn simulation(scenario: &AnyScenario, options: &Check) -> Option<String> {
    let simulated = |setting: &&String| {
        SettingRow::named(setting).is_none_or(|row| !row.group.is_for_searches())
    };
    let set: Vec<String> = options.assignments.set.iter().filter(simulated).cloned().collect();
    scenario.simulated_with(&set).ok()?;
    let property = focus::repeated(options.focus.property.as_deref());
    Some(format!("{} simulate {}{}{property}", program(), scenario.name, repeated(&set)))
}

/// The command to suggest after a check.
fn next_after_check(catalogue: &[AnyScenario], report: &Report, options: &Check) -> Option<String> {
    let name = &report.scenario;
    let set = repeated(&options.assignments.set);
    let program = program();
    let from = options.from.as_ref().map(|file| format!(" --from {}", file.display()));
    let set = set + &from.unwrap_or_default() + &focus::repeated(options.focus.property.as_deref());
    let is_guided = named(catalogue, name).is_some_and(AnyScenario::is_guided);
    let by_novelty = report.novelty.map(|found| repeating(found, is_guided, options));
    // The limit decides when the last try of a long search is made.
    let is_of_try = report.walk_seed.is_some()
        || report.novelty.is_some() && is_guided && !options.novelty && options.from.is_none();
    let mut by_novelty = by_novelty.unwrap_or_default();
    if is_of_try && let Some(limit) = options.limit.max_states {
        by_novelty += &format!(" --max-transitions {limit}");
    }
    match (&report.verdict, &options.save) {
        (CheckOutcome::Holds, _) => simulation(named(catalogue, name)?, options),
        (CheckOutcome::Violated(_), Some(file)) => {
            Some(format!("{program} replay {}", file.display()))
        }
        (CheckOutcome::Violated(_), None) => Some(format!(
            "{program} check {name}{set}{by_novelty} --save failure.json; {program} replay \
             failure.json"
        )),
        (CheckOutcome::Incomplete { .. }, _) if !process::interrupted() => {
            let scenario = named(catalogue, name)?;
            let again = Remedies::of(scenario, report, options).command();
            again.or_else(|| simulation(scenario, options))
        }
        _ => None,
    }
}
