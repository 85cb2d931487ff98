//! `seedbed test`: runs seeds, and shrinks, explains and saves a failure.

use std::path::Path;

use seedbed::cli::extension::warn;
use seedbed_support::interrupt::interrupted;
use seedbed_support::plural::counted;
use seedbed_support::progress::Progress;
use serde_json::json;

use super::kinds::Kind;
use super::options::TestOptions;
use super::{output, signals};
use crate::harness::campaign;
use crate::harness::keep_going::{Failures, Group};
use crate::harness::report::Report;
use crate::harness::shard::{Part, Shard};
use crate::harness::shrink::Budget;
use crate::harness::verdict::Verdict;

/// Runs a test, or one shard of it, and returns the exit status.
pub fn run<T: Kind>(test: &T, options: &TestOptions) -> Result<u8, String> {
    let TestOptions { repeat, jobs, max_steps, json, .. } = *options;
    let (save, page) = (options.save.as_deref(), options.html.as_deref());
    let all = options.seeds(test.is_deterministic());
    let part = options.shard.map(|(index, of)| Part { seeds: all.clone(), index, of });
    let shards = options.out.as_deref().unwrap_or(Path::new("."));
    let shard = part.iter().map(|part| shards.join(part.file_name()));
    output::may_save(save, page, &Vec::from_iter(test.named_files().into_iter().chain(shard)))?;
    let (seeds, budget) = match &part {
        Some(part) => (part.own_seeds().ok_or("`--shard` needs `--seeds` with an end")?, None),
        None => (all, options.budget(test.settings())),
    };
    let seeds = campaign::Options { seeds, budget, repeat, jobs };
    signals::watch();
    let programs = test.find_programs()?;
    let mut report = if options.keep_going {
        let failures = find_all_failures(test, &programs, (&seeds, options))?;
        match failures.rest {
            Some(rest) if failures.groups.is_empty() => rest,
            _ => return Ok(print_failures(&failures, &seeds, json)),
        }
    } else {
        let progress = Progress::start("seeds", budget.is_none().then(|| seeds.count()), !json);
        Report::of_seeds(test, &programs, &seeds, &progress)?
    };
    if !json {
        output::print_heading(&report.campaign.summary.heading(), &report.verdict());
    }
    report.shrink(Budget { steps: max_steps, jobs, progress: &output::shrinking_progress(json) });
    report.add_stacks();
    // A failure is worth printing even if it can't be saved.
    let saved = report.save(save, page);
    if json {
        output::print_json(&report.json());
    } else {
        output::print_text(&report.text(options.full));
        report.files.iter().for_each(|files| output::print_files(test, files));
    }
    saved?;
    match part {
        Some(part) if !interrupted() => write_shard(test, part, report, shards),
        _ => Ok(report.verdict().status()),
    }
}

/// Runs all seeds, and saves and prints each kind of failure as soon as it is found. `--save` and
/// `--html` name the files of the first.
fn find_all_failures<'a, T: Kind>(
    test: &'a T,
    programs: &'a T::Programs,
    (seeds, options): (&campaign::Options, &TestOptions),
) -> Result<Failures<'a, T>, String> {
    let (mut save, mut page) = (options.save.as_deref(), options.html.as_deref());
    let progress = &Progress::hidden();
    let budget = Budget { steps: options.max_steps, jobs: options.jobs, progress };
    Failures::of_seeds((test, programs), seeds, budget, &mut |report| {
        report.add_stacks();
        let saved = report.save(save.take(), page.take());
        if !options.json {
            output::print_heading(&report.campaign.summary.heading(), &report.verdict());
            output::print_text(&report.text(options.full));
            report.files.iter().for_each(|files| output::print_files(test, files));
            output::print_lines(&[String::new()]);
        }
        saved
    })
}

/// Prints the groups of `failures`, of which there is at least one, and returns the exit status.
fn print_failures<T: Kind>(
    Failures { groups, rest, end }: &Failures<'_, T>,
    options: &campaign::Options,
    is_json: bool,
) -> u8 {
    let (seeds, first) = (format!("{:?}", options.seeds.start..*end), &groups[0].report);
    let is_incomplete =
        |rest: &&Report<'_, T>| matches!(rest.verdict(), Verdict::Incomplete { .. });
    let early_end = rest.as_ref().filter(is_incomplete).map(|it| it.campaign.summary.heading());
    if is_json {
        let of_group = |group: &Group<'_, T>| {
            let Group { fault, seeds, report, .. } = group;
            json!({ "fault": fault, "seeds": seeds, "report": report.json() })
        };
        let mut report = first.json();
        report["failures"] = groups.iter().map(of_group).collect();
        (report["all_seeds"], report["early_end"]) = (json!(seeds), json!(early_end));
        output::print_json(&report);
        return first.verdict().status();
    }
    let (name, kinds) =
        (T::name(&first.campaign.summary), counted(groups.len(), "distinct failure"));
    output::print_heading(&format!("{name}: {kinds} in the seeds {seeds}"), &first.verdict());
    let line = |Group { property, fault, seeds, .. }: &Group<'_, T>| {
        let cause = fault.as_ref().map(|fault| format!("when {}", fault.sentence("a node")));
        let cause = cause.unwrap_or_else(|| "without an aimed fault".to_owned());
        format!("\"{property}\", {cause}: {}, first {}", counted(seeds.len(), "seed"), seeds[0])
    };
    output::print_details(&Vec::from_iter(groups.iter().map(line).chain(early_end)));
    first.verdict().status()
}

/// Saves a shard in `folder`. Only `merge` gives a verdict.
fn write_shard<T: Kind>(
    test: &T,
    part: Part,
    report: Report<'_, T>,
    folder: &Path,
) -> Result<u8, String> {
    let digests = report.digests();
    let mut shard = Shard::new(test, part, report.campaign.summary);
    (shard.trace, shard.digests) = (report.files.map(|files| files.trace), digests);
    let path = shard.write(folder)?;
    warn(format_args!("the shard was saved as {}", path.display()));
    Ok(0)
}
