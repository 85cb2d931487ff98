//! `seedbed shrink`: shrinks a failing trace, or every broken variant's first failure for the
//! regression corpus.

use std::path::Path;

use seedbed_support::in_order;
use seedbed_support::output::shrunk_path;
use seedbed_support::plural::counted;
use serde_json::json;

use crate::process::{self, Progress};
use crate::report::regressions::{self, Evidence};
use crate::run::clockless::WITHOUT_CLOCKS;
use crate::run::{Agreement, ShrunkTrace};
use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::trace::shrink::ShrinkOptions;

use super::args::Shrink;
use super::names::chosen;
use super::{Status, UsageError, export, interrupted, may_save, save};

/// Shrinks a file, or the first failures of broken variants.
pub fn shrink(catalogue: &[AnyScenario], options: &Shrink) -> Status {
    let states_max = options.limit.max_states.unwrap_or(ShrinkOptions::default().states_max);
    let how = ShrinkOptions { steps_max: options.max_steps, states_max };
    match &options.what[..] {
        [file] if file.ends_with(".json") => one(catalogue, Path::new(file), options, how),
        _ if options.html.is_some() => {
            Err(UsageError("`--html` needs a trace file, and not a list of variants".to_owned()))
        }
        globs => every(catalogue, globs, options, how),
    }
}

fn one(catalogue: &[AnyScenario], path: &Path, options: &Shrink, how: ShrinkOptions) -> Status {
    let file = Trace::read(path)?;
    let scenario = super::of_saved_trace(catalogue, &file)?;
    may_save("--html", options.html.as_deref(), true)?;
    let shrinking = scenario.shrink_trace(&file, how)?;
    if file.lacks_clocks() {
        warn!("nothing was shrunk: {WITHOUT_CLOCKS}");
    }
    // A second file in the regression corpus would be a second test.
    let is_kept = path.ancestors().skip(1).any(|folder| folder.ends_with(regressions::FOLDER));
    let default = if is_kept { path.to_owned() } else { shrunk_path(path) };
    let out = options.out.clone().unwrap_or(default);
    if process::interrupted() {
        warn!("seedbed: interrupted, so {} was not written", out.display());
        return Ok(Agreement::Undecided.status());
    }
    save(&out, shrinking.best())?;
    export::html(options.html.as_deref(), &scenario, Some(shrinking.best()))?;
    if options.json {
        verbatim!("{}", in_json(&file.scenario, &shrinking));
    } else {
        say!("{}", scenario.shown_steps(shrinking.best())?.trim_end());
        say!("{}", in_words(&file.scenario, &shrinking));
        let program = super::program();
        say!("written to {}", out.display());
        verbatim!("next: {program} replay {}", out.display());
    }
    Ok(0)
}

fn every(
    catalogue: &[AnyScenario],
    globs: &[String],
    options: &Shrink,
    how: ShrinkOptions,
) -> Status {
    let folder = options.out.clone().unwrap_or_else(|| "reports".into());
    let scenarios = chosen(catalogue, globs)?;
    let work = |n: usize| regressions::counterexamples(catalogue, scenarios[n], options.seeds, how);
    let mut lines = Vec::new();
    let count = scenarios.len();
    let progress = Progress::start("scenarios", Some(count as u64), !options.json);
    let found = in_order::all_with_progress(options.jobs, count, &progress, work);
    drop(progress);
    if found.len() < count {
        return interrupted(found.len(), count, "scenario", "no trace was written");
    }
    for evidence in found {
        lines.extend(evidence?);
    }
    for line in &lines {
        let path = folder.join(regressions::FOLDER).join(regressions::file_name(&line.scenario));
        save(&path, line.best())?;
        if !options.json {
            say!("{}", in_words(&line.scenario, &line.shrinking));
        }
    }
    if options.json {
        let all = lines.iter().map(|line| in_json(&line.scenario, &line.shrinking));
        verbatim!("{}", json!({ "shrunk": all.collect::<Vec<_>>() }));
    }
    // The table covers all broken variants, so a selection does not write it.
    if !globs.is_empty() {
        let named = globs.join(" ");
        return match lines.is_empty() {
            true => {
                Err(UsageError(format!("{named} violates nothing, so there is nothing to shrink")))
            }
            false => Ok(0),
        };
    }
    let lines = Vec::from_iter(lines.into_iter().map(Evidence::from));
    export::write(&folder.join("shrinking.md"), &regressions::table(&lines))?;
    Ok(0)
}

fn in_words(scenario: &str, shrinking: &ShrunkTrace) -> String {
    let ShrunkTrace { before, after, shortest, tried, gave_up, .. } = shrinking;
    let shortest = match shortest {
        Some(file) => format!("; shortest: {}", counted(file.trace.len() - 1, "step")),
        None => String::new(),
    };
    let gave_up = if *gave_up { ", and the budget ran out" } else { "" };
    let pairs = [
        ("step", before.steps, after.steps),
        ("fault", before.faults, after.faults),
        ("call", before.calls, after.calls),
        ("node", before.nodes as usize, after.nodes as usize),
    ];
    let pairs = pairs.map(|(what, before, after)| format!("{} to {after}", counted(before, what)));
    let tried = counted(tried, "run");
    format!("{scenario}: {}; tried {tried}{gave_up}{shortest}", pairs.join(", "))
}

fn in_json(scenario: &str, shrinking: &ShrunkTrace) -> serde_json::Value {
    let ShrunkTrace { before, after, shortest, tried, gave_up, .. } = shrinking;
    json!({
        "scenario": scenario, "before": before, "after": after, "tried": tried,
        "gave_up": gave_up, "shortest": shortest.as_ref().map(|file| file.trace.len() - 1),
        "trace": shrinking.best().trace, "settings": shrinking.best().settings,
    })
}

/// Adds the shrunk trace of a failure to the corpus, and returns its file.
pub fn keep(
    catalogue: &[AnyScenario],
    scenario: &AnyScenario,
    file: &Trace,
    seed: u64,
) -> Result<std::path::PathBuf, UsageError> {
    if file.lacks_clocks() {
        return Err(UsageError(format!("seed {seed} is not kept: {WITHOUT_CLOCKS}")));
    }
    let mut file = file.clone();
    if let Some(violation) = &file.violation {
        let twin = regressions::twin(catalogue, scenario, &violation.property);
        file.kept_by = twin.map(|twin| twin.name.to_owned());
    }
    let shrinking = scenario.shrink_trace(&file, ShrinkOptions::default())?;
    let (folder, name) = (regressions::default_folder(), format!("{}-seed-{seed}", scenario.name));
    let path = regressions::free_path(&folder, &name, shrinking.best());
    save(&path, shrinking.best())?;
    Ok(path)
}
