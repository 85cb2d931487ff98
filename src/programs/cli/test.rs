//! `seedbed test`: runs seeds, and shrinks, explains and saves a failure.

use std::path::Path;

use seedbed::cli::extension::warn;
use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use super::kinds::Kind;
use super::options::TestOptions;
use super::{output, signals};
use crate::harness::campaign;
use crate::harness::report::Report;
use crate::harness::shard::{Part, Shard};
use crate::harness::shrink::Budget;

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
    let progress = Progress::start("seeds", budget.is_none().then(|| seeds.count()), !json);
    let mut report = Report::of_seeds(test, &programs, &seeds, &progress)?;
    drop(progress);
    if !json {
        output::print_heading(&report.campaign.summary.heading(), &report.verdict());
    }
    report.shrink(Budget { steps: max_steps, jobs, progress: &output::shrinking_progress(json) });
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
