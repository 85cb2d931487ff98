//! `seedbed test`: gives the driver its request, and prints the outcome.

use std::path::Path;
use std::time::Instant;

use seedbed::cli::extension::warn;
use seedbed::trace::shrink::ShrinkOptions;
use seedbed_support::interrupt::interrupted;
use seedbed_support::output::FAILURES;
use seedbed_support::plural::counted;
use seedbed_support::sorting::CompactSort;
use serde_json::{Value, json};

use super::options::TestOptions;
use super::output::Terminal;
use super::ownership::Claim;
use super::regressions::{Contents, Folder};
use super::{keeping, output, signals};
use crate::harness::campaign::Seeds;
use crate::harness::driver::{
    Driver, Error, Failures, Group, Outcome, Paths, Request, Source, Task,
};
use crate::harness::junit::{self, Problem, TestCase};
use crate::harness::replays::Replays;
use crate::harness::shard::{Part, Shard};
use crate::harness::show::Show;
use crate::harness::store::{Format, write};
use crate::harness::verdict::Verdict;

/// How a test writes a shard.
pub struct Sharding {
    pub format: Format,
    /// What defines the test, besides its settings and the contents of its programs.
    pub definition: Vec<Value>,
}

/// Prints the outcomes of a test that is running.
struct Reporter<'a, T: Show> {
    driver: &'a Driver<'a, T>,
    options: &'a TestOptions,
    /// The files of `--save` and `--html`, until the first trace takes them.
    paths: Paths<'a>,
    /// The results so far, and when the time of the next one has begun.
    cases: Vec<TestCase>,
    since: Instant,
}

/// Runs a test, or one shard of it, and returns the exit status.
pub fn run<T: Show>(
    test: &T,
    claim: &Claim<T>,
    sharding: Sharding,
    options: &TestOptions,
) -> Result<u8, String> {
    let shared = &options.shared;
    let mut seeds = options.seeds(test.settings(), test.is_deterministic());
    let part = shared.shard.map(|(index, of)| Part { seeds: seeds.range.clone(), index, of });
    let shards = options.out.as_deref().unwrap_or(Path::new("."));
    let mut folder = Folder::of(claim, shared)?;
    let paths =
        Paths { trace: options.save.as_deref(), page: options.html.as_deref(), default_name: None };
    let mut other_files = [test.named_files(), folder.files.clone()].concat();
    other_files.extend(part.iter().map(|part| shards.join(part.file_name())));
    other_files.extend(shared.junit.clone());
    output::may_save(paths.trace, paths.page, &other_files)?;
    shared.junit.as_deref().map(junit::check).transpose()?;
    if let Some(part) = &part {
        seeds.range = part.own_seeds().ok_or("`--shard` needs `--seeds` with an end")?;
        seeds.budget = None;
        if part.index > 0 && !folder.files.is_empty() {
            warn(format_args!("only shard 0 replays the regression traces"));
            folder.files.clear();
        }
    }
    signals::watch();
    let programs = &test.find_programs()?;
    let contents = folder.read(test, claim)?;
    let request = &Request {
        options: shared.clone(),
        shrinking_steps: ShrinkOptions::default().steps_max,
        regressions: folder.destination,
        failures: FAILURES.into(),
    };
    let driver = &Driver { test, programs, request, observer: &Terminal(shared) };
    let mut reporter =
        Reporter { driver, options, paths, cases: Vec::new(), since: Instant::now() };
    let outcome = reporter.run(contents, &seeds).map_err(|it| it.message(test.front_end()))?;
    if let Some(path) = &shared.junit {
        write(path, &junit::document(&reporter.cases))?;
    }
    let Some(part) = part else { return Ok(outcome.verdict().status()) };
    if interrupted() {
        return Ok(outcome.verdict().status());
    }
    // Only `merge` gives a verdict.
    let digests = outcome.digests(test, programs);
    let mut shard = Shard::new(sharding.definition, part, outcome.summary);
    shard.trace = outcome.files.map(|files| files.trace);
    shard.digests = digests;
    shard.regressions = outcome.regressions;
    let path = shard.write(&sharding.format, shards)?;
    warn(format_args!("the shard was saved as {}", path.display()));
    Ok(0)
}

impl<T: Show> Reporter<'_, T> {
    /// Runs the test, prints its reports, and returns the outcome that has its verdict.
    fn run(&mut self, contents: Contents<T>, seeds: &Seeds) -> Result<Outcome<T>, Error> {
        let driver = self.driver;
        let is_json = self.options.shared.json;
        // Such a test runs its seeds even if a regression trace fails.
        let goes_on = self.options.keep_going || self.options.shared.shard.is_some();
        let none = Seeds { range: seeds.range.start..seeds.range.start, ..Seeds::default() };
        let first_seeds = if goes_on { &none } else { seeds };
        let mut outcome = driver.find(Task::Test(&contents.own, first_seeds))?;
        outcome.regressions.0.extend(contents.others);
        outcome.regressions.0.compact_sort_by(|one, other| one.file.cmp(&other.file));
        if goes_on {
            if outcome.failure().is_some() {
                self.report(&mut outcome).1?;
            }
            let regressions = outcome.regressions;
            outcome = match self.find_all(seeds)? {
                (Failures { groups, rest: Some(rest), .. }, _) if groups.is_empty() => rest,
                (mut failures, reports) => {
                    self.print_failures(&failures, &reports, seeds, &regressions);
                    return Ok(failures.groups.remove(0).outcome);
                }
            };
            outcome.regressions = regressions;
        }
        let (mut report, written) = self.report(&mut outcome);
        if is_json {
            outcome.regressions.add_json(&outcome.verdict_of_runs(), &mut report);
            output::print_json(&report);
        }
        written.map(|()| outcome)
    }

    /// Has the driver conclude `outcome`, and prints its text. Returns its JSON and whether its
    /// files are written, since a failure is worth printing without them.
    fn report(&mut self, outcome: &mut Outcome<T>) -> (Value, Result<(), Error>) {
        let Driver { test, programs, .. } = *self.driver;
        let options = self.options;
        let headings = outcome.headings(test);
        // Shrinking may take long, and the verdict is known.
        if !options.shared.json {
            output::print_headings(&headings, &outcome.verdict());
        }
        let name = T::name(&outcome.summary);
        let default_name = match outcome.source {
            Source::Seed(seed) => Some(format!("{name}-seed-{seed}.json")),
            Source::Kept(_) | Source::Given(_) => None,
        };
        let paths =
            Paths { default_name: default_name.as_deref(), ..std::mem::take(&mut self.paths) };
        let written = self.driver.conclude(outcome, paths);
        let text = outcome.text(test, options.full);
        self.add_case(&outcome.verdict(), name, &[&headings, &text.details, &text.listing]);
        let mut report = Value::Null;
        if options.shared.json {
            report = outcome.json(test, programs);
            if options.shared.keep {
                keeping::add_json(test, outcome, &mut report);
            }
        } else {
            output::print_text(&text);
            outcome.files.iter().for_each(|files| output::print_files(test, files));
            keeping::print(test, outcome, options);
        }
        (report, written)
    }

    /// Adds a result to the JUnit file. `parts` has the lines of its report.
    fn add_case(&mut self, verdict: &Verdict, name: String, parts: &[&[String]]) {
        let mut problem = None;
        if *verdict != Verdict::Holds {
            let is_failure = verdict.violation().is_some();
            problem =
                Some(Problem { is_failure, kind: verdict.word(), text: parts.concat().join("\n") });
        }
        let time = std::mem::replace(&mut self.since, Instant::now()).elapsed();
        let numbered = match self.cases.len() {
            0 => name.clone(),
            earlier => format!("{name} ({})", earlier + 1),
        };
        self.cases.push(TestCase { suite: name, name: numbered, time, problem });
    }

    /// Runs the seeds. With `--keep-going`, each kind of failure is saved and printed as soon as it
    /// is found, and the JSON of each is returned too.
    fn find_all(&mut self, seeds: &Seeds) -> Result<(Failures<T>, Vec<Value>), Error> {
        let driver = self.driver;
        let mut reports = Vec::new();
        if !self.options.keep_going {
            let rest = Some(driver.find(Task::Test(&[], seeds))?);
            return Ok((Failures { groups: Vec::new(), rest, end: seeds.range.end }, reports));
        }
        let failures = driver.find_all(seeds, &mut |outcome| {
            let (report, written) = self.report(outcome);
            reports.push(report);
            if !self.options.shared.json {
                output::print_lines(&[String::new()]);
            }
            written
        })?;
        Ok((failures, reports))
    }

    /// Prints the groups of failures, of which there is at least one.
    fn print_failures(
        &self,
        Failures { groups, rest, end }: &Failures<T>,
        reports: &[Value],
        seeds: &Seeds,
        regressions: &Replays,
    ) {
        let seeds = format!("{:?}", seeds.range.start..*end);
        let first = &groups[0].outcome;
        let is_incomplete =
            |rest: &&Outcome<T>| matches!(rest.verdict(), Verdict::Incomplete { .. });
        let early_end = rest.as_ref().filter(is_incomplete).map(|it| it.summary.heading());
        if self.options.shared.json {
            let of_group = |(group, report): (&Group<T>, &Value)| {
                let Group { fault, seeds, .. } = group;
                json!({ "fault": fault, "seeds": seeds, "report": report })
            };
            let mut report = reports[0].clone();
            report["failures"] = groups.iter().zip(reports).map(of_group).collect();
            report["all_seeds"] = json!(seeds);
            report["early_end"] = json!(early_end);
            regressions.add_json(&first.verdict(), &mut report);
            return output::print_json(&report);
        }
        let name = T::name(&first.summary);
        let kinds = counted(groups.len(), "distinct failure");
        output::print_heading(&format!("{name}: {kinds} in the seeds {seeds}"), &first.verdict());
        let line = |Group { property, fault, seeds, .. }: &Group<T>| {
            let cause = fault.as_ref().map(|fault| format!("when {}", fault.sentence("a node")));
            let cause = cause.unwrap_or_else(|| "without an aimed fault".to_owned());
            format!("\"{property}\", {cause}: {}, first {}", counted(seeds.len(), "seed"), seeds[0])
        };
        output::print_details(&Vec::from_iter(groups.iter().map(line).chain(early_end)));
        output::print_details(&regressions.notes(&first.verdict()));
    }
}
