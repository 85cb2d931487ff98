//! `seedbed merge`: the report of all shards of a command.
//!
//! A shard is *stale* if it follows another revision of seedbed's rules. Its work is done again.
//! If this program lacks a scenario of it, the old results are reported, but count as undecided.

use std::ops::Range;
use std::slice;

use seedbed_support::plural::counted;
use serde::Deserialize;
use serde_json::json;

use crate::report::guarantees::Guarantee;
use crate::report::matrix::Row;
use crate::run::Agreement;
use crate::scenario::{AnyScenario, named};
use crate::simulate::shard::RULES_REVISION;

use super::args::{
    BatchArgs, Focus, Merge, Output, Page, Run, Sampling, SeedRange, Shard, Sharding, Simulate,
    TimeLimit,
};
use super::names::chosen;
use super::run::Extras;
use super::shards::{self, Job, Part, Results, Stored};
use super::{Status, UsageError, interrupted, may_write, run, simulate};

/// Reports what the command would have reported without shards. `named` also has `NAME@MODEL`.
pub fn merge(
    (catalogue, named): (&[AnyScenario], &[AnyScenario]),
    extras: Extras<'_>,
    options: Merge,
) -> Status {
    let Merge { files, out, threads, save, verbosity, json } = options;
    let output = Output { json };
    match shards::all(catalogue, &files)? {
        (Job::Simulate(_), _) if out.is_some() => {
            Err(UsageError("`--out` is for the shards of `run`".to_owned()))
        }
        (Job::Simulate(job), parts) => {
            let sampling = Sampling { scheduler: job.scheduler_of_shard, size: None };
            let options = Simulate {
                job,
                time: TimeLimit::default(),
                keep_going: false,
                sampling,
                threads,
                fail_fast: false,
                keep: false,
                save: save.map(Some),
                page: Page::default(),
                focus: Focus::default(),
                sharding: Sharding::default(),
                out,
                verbosity,
                output,
            };
            merge_seeds(named, &options, parts)
        }
        (Job::Run { .. }, _) if save.is_some() => {
            Err(UsageError("`--save` is for the shards of `simulate`".to_owned()))
        }
        (Job::Run { globs, seeds, cell_seeds, thorough }, parts) => {
            let many = BatchArgs { globs, out, threads, output };
            let options =
                Run { many, range: SeedRange { seeds }, cell_seeds, thorough, ..Run::default() };
            merge_scenarios(catalogue, extras, &options, parts)
        }
    }
}

fn merge_seeds(catalogue: &[AnyScenario], options: &Simulate, parts: Vec<Part>) -> Status {
    let is_stale = |part: &Part| matches!(part.results, Stored::Stale { .. });
    let scenarios = match chosen(catalogue, slice::from_ref(&options.job.scenario)) {
        Err(_) if parts.iter().all(is_stale) => return report_old_seeds(options, &parts),
        scenarios => scenarios?,
    };
    let count = parts.len();
    let results = renewed(parts, |shard| simulate::shard_results(&scenarios, options, shard))?;
    if results.len() < count {
        return interrupted(results.len(), count, "shard", NOT_MERGED);
    }
    simulate::merged(catalogue, options, results.into_iter().map(|it| it.tallies).collect())
}

fn merge_scenarios(
    catalogue: &[AnyScenario],
    extras: Extras<'_>,
    options: &Run,
    parts: Vec<Part>,
) -> Status {
    options.many.folder().as_deref().map_or(Ok(()), may_write)?;
    let mut globs = options.many.globs.clone();
    globs.retain(|glob| chosen(catalogue, slice::from_ref(glob)).is_ok());
    let lacks_all = globs.is_empty() && !options.many.globs.is_empty();
    let scenarios = if lacks_all { Vec::new() } else { chosen(catalogue, &globs)? };
    let old_lines = lines_of_missing_scenarios(catalogue, &parts)?;
    let has_old_lines = !old_lines.is_empty();
    // The lines of all shards are printed together, so this work prints none.
    let mut quiet = options.clone();
    quiet.many.output.json = true;
    let count = parts.len();
    let results = renewed(parts, |shard| run::shard_results(&scenarios, &quiet, shard))?;
    if results.len() < count {
        return interrupted(results.len(), count, "shard", NOT_MERGED);
    }
    let lines = results.into_iter().map(|it| it.lines).collect();
    match run::merged((catalogue, &scenarios), extras, options, lines, old_lines)? {
        0 if has_old_lines => Ok(Agreement::Undecided.status()),
        status => Ok(status),
    }
}

const NOT_MERGED: &str = "nothing was merged";

/// The results of all shards, where `work` replaces those of each stale one; fewer after Ctrl-C.
fn renewed(
    parts: Vec<Part>,
    work: impl Fn(Shard) -> Result<Option<Results>, UsageError>,
) -> Result<Vec<Results>, UsageError> {
    let mut all = Vec::new();
    for Part { shard, path, results } in parts {
        match results {
            Stored::Current(results) => all.push(results),
            Stored::Stale { rules, .. } => {
                let (path, reason) = (path.display(), other_rules(rules));
                warn!("seedbed: {path} is stale, so its work is done again: {reason}");
                let Some(results) = work(shard)? else { break };
                all.push(results);
            }
        }
    }
    Ok(all)
}

fn other_rules(rules: u32) -> String {
    format!(
        "it follows revision {rules} of seedbed's rules, and this program has revision \
         {RULES_REVISION}"
    )
}

/// Says that stale results are reported as they are.
fn missing_scenario(name: &str) -> String {
    format!(
        "this program has no scenario `{name}` to run again, so its stale results are merged as \
         they are, and give no verdict under the current rules"
    )
}

/// The results in stale shards of `run` whose scenarios are not in the catalogue.
fn lines_of_missing_scenarios(
    catalogue: &[AnyScenario],
    parts: &[Part],
) -> Result<Vec<(Guarantee, Row)>, UsageError> {
    let mut lines = Vec::new();
    for part in parts {
        let Stored::Stale { results, .. } = &part.results else { continue };
        for line in results["lines"].as_array().into_iter().flatten() {
            let name = line[0]["scenario"].as_str().unwrap_or_default();
            if named(catalogue, name).is_none() {
                lines.push(shards::parsed(&part.path, line)?);
                warn!("seedbed: {}: {}", part.path.display(), missing_scenario(name));
            }
        }
    }
    Ok(lines)
}

/// What the tallies of every revision have.
#[derive(Deserialize)]
struct OldTally {
    seeds: Range<u64>,
    failed: Vec<u64>,
}

/// Sums up stale shards of `simulate` whose scenario this program does not have. A shard holds no
/// logs, so only the numbers of the failing seeds are known.
fn report_old_seeds(options: &Simulate, parts: &[Part]) -> Status {
    let mut tallies: Vec<OldTally> = Vec::new();
    for part in parts {
        let Stored::Stale { rules, results } = &part.results else { continue };
        warn!("seedbed: {} is stale: {}", part.path.display(), other_rules(*rules));
        tallies.extend(shards::parsed::<Vec<OldTally>>(&part.path, &results["tallies"])?);
    }
    let runs: usize = tallies.iter().map(|tally| tally.seeds.size_hint().0).sum();
    let failed: Vec<u64> = tallies.into_iter().flat_map(|tally| tally.failed).collect();
    let name = &options.job.scenario;
    let seeds = format!("{}..{}", options.job.seeds.start, options.job.seeds.end);
    let note = missing_scenario(name);
    if options.output.json {
        let report = json!({
            "scenario": name, "seeds": seeds, "runs": runs, "failed_seeds": failed,
            "agreement": Agreement::Undecided, "notes": [note],
        });
        verbatim!("{report}");
    } else {
        say!("{name}: {} of {} failed (seeds {seeds})", failed.len(), counted(runs, "run"));
        if let Some(first) = failed.iter().min() {
            say!("  the first failing seed is {first}");
        }
        say!("  {note}");
    }
    Ok(Agreement::Undecided.status())
}
