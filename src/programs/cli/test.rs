//! `seedbed test`: replays the regression traces and runs seeds, and shrinks, explains, saves and
//! keeps a failure.

use std::path::Path;

use seedbed::cli::extension::warn;
use seedbed_support::interrupt::interrupted;
use seedbed_support::output::FAILURES;
use seedbed_support::plural::counted;
use seedbed_support::progress::Progress;
use serde_json::{Value, json};

use super::keeping::Keeping;
use super::kinds::Kind;
use super::options::TestOptions;
use super::regressions::{Findings, Folder};
use super::{output, signals};
use crate::harness::campaign;
use crate::harness::keep_going::{Failures, Group};
use crate::harness::regressions::file_name;
use crate::harness::replays::Replays;
use crate::harness::report::Report;
use crate::harness::schedules::Replayer;
use crate::harness::shard::{Part, Shard};
use crate::harness::show::{Files, Selection, Text, explanation};
use crate::harness::shrink::Budget;
use crate::harness::test::Trace;
use crate::harness::verdict::Verdict;

/// A test that is running.
struct Tester<'a, T: Kind> {
    replayer: Replayer<'a, T>,
    options: &'a TestOptions,
    folder: Folder,
    regressions: Replays,
    /// The file of `--save`, until the first trace takes it.
    save: Option<&'a Path>,
    /// The file of `--html`, until the first trace takes it.
    page: Option<&'a Path>,
}

/// Runs a test, or one shard of it, and returns the exit status.
pub fn run<T: Kind>(test: &T, options: &TestOptions) -> Result<u8, String> {
    let TestOptions { repeat, jobs, json, .. } = *options;
    let (save, page) = (options.save.as_deref(), options.html.as_deref());
    let all = options.seeds(test.is_deterministic());
    let part = options.shard.map(|(index, of)| Part { seeds: all.clone(), index, of });
    let shards = options.out.as_deref().unwrap_or(Path::new("."));
    let shard = Vec::from_iter(part.iter().map(|part| shards.join(part.file_name())));
    let mut folder = Folder::of(test, options)?;
    output::may_save(save, page, &[test.named_files(), shard, folder.files.clone()].concat())?;
    let (seeds, budget) = match &part {
        Some(part) => (part.own_seeds().ok_or("`--shard` needs `--seeds` with an end")?, None),
        None => (all, options.budget(test.settings())),
    };
    let seeds = campaign::Options { seeds, budget, repeat, jobs };
    if part.as_ref().is_some_and(|part| part.index > 0) && !folder.files.is_empty() {
        warn(format_args!("only shard 0 replays the regression traces"));
        folder.files.clear();
    }
    signals::watch();
    let programs = &test.find_programs()?;
    let replayer = Replayer { test, programs, jobs };
    let Findings { replays: regressions, violation } = folder.replay(&replayer)?;
    let mut tester = Tester { replayer, options, folder, regressions, save, page };
    if let Some(trace) = violation {
        let (status, is_last) = (trace.verdict.status(), part.is_none() && !options.keep_going);
        tester.show_regression(trace, &seeds, is_last)?;
        if is_last {
            return Ok(status);
        }
    }
    let mut report = if options.keep_going {
        let (failures, reports) = tester.find_all_failures(&seeds)?;
        match failures.rest {
            Some(rest) if failures.groups.is_empty() => rest,
            _ => return Ok(tester.print_failures(&failures, &reports, &seeds)),
        }
    } else {
        let progress = Progress::start("seeds", budget.is_none().then(|| seeds.count()), !json);
        Report::of_seeds(test, programs, &seeds, &progress)?
    };
    if !json {
        output::print_verdict(&report.campaign.summary, &tester.regressions);
    }
    report.shrink(tester.budget(&output::shrinking_progress(json)));
    let (value, written) = tester.conclude(&mut report);
    if json {
        tester.print_json(value, &report.verdict());
    }
    written?;
    match part {
        Some(part) if !interrupted() => tester.write_shard(part, report, shards),
        _ => Ok(tester.regressions.verdict(&report.verdict()).status()),
    }
}

impl<'a, T: Kind> Tester<'a, T> {
    fn budget<'p>(&self, progress: &'p Progress) -> Budget<'p> {
        Budget { steps: self.options.shrinking_steps(), jobs: self.options.jobs, progress }
    }

    fn print_json(&self, mut report: Value, of_seeds: &Verdict) {
        self.regressions.add_json(of_seeds, &mut report);
        output::print_json(&report);
    }

    /// Saves and prints the run in which a kept bug is back. If it `is_last`, none of the `seeds`
    /// runs, and no further report follows.
    fn show_regression(
        &mut self,
        mut trace: Trace<T>,
        seeds: &campaign::Options,
        is_last: bool,
    ) -> Result<(), String> {
        let Replayer { test, programs, .. } = self.replayer;
        trace.add_stacks(test, programs);
        let default = Path::new(FAILURES).join(file_name(test, &trace));
        let path = self.save.take().unwrap_or(&default);
        let files = Files::save(test, programs, &trace, path, self.page.take());
        if !self.options.json {
            let heading = self.regressions.heading(&test.name_in_files(), &trace.verdict);
            output::print_heading(&heading.unwrap_or_default(), &trace.verdict);
            let notes = if is_last { self.regressions.notes(&trace.verdict) } else { Vec::new() };
            output::print_text(&Text {
                details: [notes, explanation(test, &trace)].concat(),
                listing: test.listing(&trace, &Selection::all(self.options.full)),
            });
            files.iter().for_each(|files| output::print_files(test, files));
        } else if is_last {
            // A script finds the same keys as after a failing seed.
            let none = campaign::Options { seeds: seeds.seeds.start..seeds.seeds.start, ..*seeds };
            let mut report = Report::of_seeds(test, programs, &none, &Progress::hidden())?;
            report.campaign.shown = Some(trace);
            let mut value = report.json();
            value["files"] = json!(files.as_ref().ok().map(Files::json));
            self.print_json(value, &report.verdict());
        }
        files.map(drop)
    }

    /// Saves and keeps the trace of `report`, and prints the text below its heading. Returns its
    /// JSON and whether its files are written, since a failure is worth printing without them.
    fn conclude(&mut self, report: &mut Report<'_, T>) -> (Value, Result<(), String>) {
        report.add_stacks();
        let saved = report.save(self.save.take(), self.page.take());
        if !self.options.json {
            output::print_text(&report.text(self.options.full));
            report.files.iter().for_each(|files| output::print_files(self.replayer.test, files));
        }
        let keeping = Keeping::of(report, &self.replayer, &self.folder.destination, self.options);
        let mut value = Value::Null;
        if self.options.json {
            value = report.json();
            keeping.iter().for_each(|keeping| keeping.add_json(&mut value));
        } else {
            keeping.iter().for_each(Keeping::print);
        }
        (value, saved.and(keeping.map(drop)))
    }

    /// Runs all seeds, and saves and prints each kind of failure as soon as it is found. Also
    /// returns the JSON of each.
    fn find_all_failures(
        &mut self,
        seeds: &campaign::Options,
    ) -> Result<(Failures<'a, T>, Vec<Value>), String> {
        let Replayer { test, programs, .. } = self.replayer;
        let (progress, mut reports) = (Progress::hidden(), Vec::new());
        let budget = self.budget(&progress);
        let failures = Failures::of_seeds((test, programs), seeds, budget, &mut |report| {
            if !self.options.json {
                output::print_heading(&report.campaign.summary.heading(), &report.verdict());
            }
            let (value, written) = self.conclude(report);
            reports.push(value);
            if !self.options.json {
                output::print_lines(&[String::new()]);
            }
            written
        })?;
        Ok((failures, reports))
    }

    /// Prints the groups of failures, of which there is at least one, and returns the exit status.
    fn print_failures(
        &self,
        Failures { groups, rest, end }: &Failures<'_, T>,
        reports: &[Value],
        options: &campaign::Options,
    ) -> u8 {
        let (seeds, first) = (format!("{:?}", options.seeds.start..*end), &groups[0].report);
        let is_incomplete =
            |rest: &&Report<'_, T>| matches!(rest.verdict(), Verdict::Incomplete { .. });
        let early_end = rest.as_ref().filter(is_incomplete).map(|it| it.campaign.summary.heading());
        if self.options.json {
            let of_group = |(group, report): (&Group<'_, T>, &Value)| {
                let Group { fault, seeds, .. } = group;
                json!({ "fault": fault, "seeds": seeds, "report": report })
            };
            let mut report = reports[0].clone();
            report["failures"] = groups.iter().zip(reports).map(of_group).collect();
            (report["all_seeds"], report["early_end"]) = (json!(seeds), json!(early_end));
            self.print_json(report, &first.verdict());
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
        output::print_details(&self.regressions.notes(&first.verdict()));
        first.verdict().status()
    }

    /// Saves a shard in `folder`. Only `merge` gives a verdict.
    fn write_shard(self, part: Part, report: Report<'_, T>, folder: &Path) -> Result<u8, String> {
        let digests = report.digests();
        let mut shard = Shard::new(self.replayer.test, part, report.campaign.summary);
        (shard.trace, shard.digests) = (report.files.map(|files| files.trace), digests);
        shard.regressions = self.regressions;
        let path = shard.write(folder)?;
        warn(format_args!("the shard was saved as {}", path.display()));
        Ok(0)
    }
}
