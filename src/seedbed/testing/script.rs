//! Snapshot tests for scenarios: text files of commands, each followed by its expected output.
//!
//! ```text
//! # Without the fence a late write lands.
//! check lease-lock/unfenced
//! ----
//! violates "writes land in grant order" in 11 steps
//!   p0#0 calls Acquire at n2
//!   ...
//! ```
//!
//! A command is `check SCENARIO` or `simulate SCENARIO seeds=A..B`, followed by settings as
//! `key=value`. `simulate` also accepts `refine` and `runner=madsim`. A blank line ends a block.
//! With `UPDATE=1` in the environment, the expected output is rewritten; review the changes before
//! you commit them.

use std::fmt::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};

use seedbed_support::plural::counted;
use seedbed_support::sorting::CompactSort;

use crate::check::CheckOptions;
use crate::run::{Report, Runner, SimulationReport};
use crate::scenario::{AnyScenario, named};
use crate::simulate::{Effort, SimulateOptions, Statistics};
use crate::world::Finding;

/// An error in a scenario file, with its location.
#[derive(Debug, thiserror::Error)]
#[error("{file}:{line}: {reason}")]
pub struct BadScript {
    /// The path of the file.
    pub file: String,
    /// The line number, from 1.
    pub line: usize,
    /// The description of the error.
    pub reason: String,
}

/// One block of a file.
#[derive(Debug)]
struct Block {
    comments: String,
    command: String,
    line: usize,
    expected: String,
}

/// The `*.txt` files in a folder and its subfolders, sorted by path.
///
/// # Panics
/// If a folder can't be listed.
pub fn scenario_files(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder)
        .unwrap_or_else(|error| panic!("{}: {error}", folder.display()))
        .map(|entry| entry.expect("the folder can be listed").path());
    let (folders, mut files): (Vec<_>, Vec<_>) = entries.partition(|path| path.is_dir());
    files.retain(|path| path.extension().is_some_and(|ending| ending == "txt"));
    files.extend(folders.iter().flat_map(|folder| scenario_files(folder)));
    files.compact_sort();
    files
}

/// The commands of a scenario file without their settings, for example `check abd/crashes`.
///
/// # Panics
/// If the file can't be read, or is malformed.
pub fn commands(file: &Path) -> Vec<String> {
    let command = |block: Block| {
        let words = block.command.split_whitespace().take(2);
        words.collect::<Vec<_>>().join(" ")
    };
    read(file).into_iter().map(command).collect()
}

/// Runs the commands of a scenario file, and compares their output with the expected output. With
/// `UPDATE=1` in the environment, rewrites the expected output instead.
///
/// # Panics
/// If an output differs from the expected one, or if the file is malformed.
#[doc(alias("snapshot test", "golden file"))]
pub fn test_file(catalogue: &[AnyScenario], file: &Path) {
    let (mut rewritten, mut differences) = (String::new(), String::new());
    let update = std::env::var_os("UPDATE").is_some();
    for block in read(file) {
        let found = run(catalogue, file, &block).unwrap_or_else(|bad| panic!("{bad}"));
        if found != block.expected && (update || !differs_in_plurals(&found, &block.expected)) {
            let place = format!("{}:{}: {}", file.display(), block.line, block.command);
            let expected = &block.expected;
            let _ = write!(differences, "{place}\nexpected:\n{expected}found:\n{found}\n");
        }
        let gap = if rewritten.is_empty() { "" } else { "\n" };
        let _ = write!(rewritten, "{gap}{}{}\n----\n{found}", block.comments, block.command);
    }
    if update && !differences.is_empty() {
        crate::process::replace_file(file, &rewritten).expect("the file can be written");
    }
    assert!(update || differences.is_empty(), "{differences}\nrun with UPDATE=1 to rewrite\n");
}

/// Whether `expected` is `found` as earlier versions wrote it, with a plural after the count 1. The
/// files of these versions must still pass.
fn differs_in_plurals(found: &str, expected: &str) -> bool {
    let singular = |text: &str| {
        let nouns = ["step", "state", "transition", "run"];
        nouns.iter().fold(text.to_owned(), |text, noun| {
            text.replace(&format!(" 1 {noun}s"), &format!(" 1 {noun}"))
        })
    };
    singular(found) == singular(expected)
}

/// Runs a command such as `simulate abd/crashes seeds=0..100`, and summarizes it in one line.
///
/// The line counts the seeds that fail, are undecided or do not refine the model, and ends with a
/// digest of all runs.
///
/// # Errors
/// If the command is malformed.
pub fn seeds_in_a_line(catalogue: &[AnyScenario], command: &str) -> Result<String, String> {
    let (verb, rest) = command.split_once(' ').unwrap_or((command, ""));
    let words = words(catalogue, rest)?;
    if (verb, words.seeds.is_some()) != ("simulate", true) {
        return Err(format!("`{command}` is not `simulate NAME seeds=A..B`"));
    }
    let report = words.simulate()?;
    let mut counts = format!("{} of {} fail", report.violations.len(), report.runs);
    for (count, what) in
        [(report.undecided.len(), "undecided"), (report.unrefined.len(), "unrefined")]
    {
        if count > 0 {
            let _ = write!(counts, ", {count} {what}");
        }
    }
    Ok(format!("{counts}, {}", report.digest))
}

fn read(file: &Path) -> Vec<Block> {
    let text = std::fs::read_to_string(file);
    let text = text.unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    parse(file, &text).unwrap_or_else(|bad| panic!("{bad}"))
}

fn parse(file: &Path, text: &str) -> Result<Vec<Block>, BadScript> {
    let bad = |line: usize, reason: &str| BadScript {
        file: file.display().to_string(),
        line,
        reason: reason.to_owned(),
    };
    let mut blocks = Vec::new();
    let mut lines = text.lines().enumerate().peekable();
    while let Some((n, line)) = lines.next() {
        if line.trim().is_empty() {
            continue;
        }
        let (mut comments, mut command, mut at) = (String::new(), line, n);
        while command.starts_with('#') {
            let _ = writeln!(comments, "{command}");
            (at, command) = lines
                .next()
                .ok_or_else(|| bad(n + 1, "a comment must be followed by a command"))?;
        }
        let Some((_, "----")) = lines.next() else {
            return Err(bad(at + 2, "a command must be followed by a line `----`"));
        };
        let mut expected = String::new();
        while let Some((_, line)) = lines.next_if(|(_, line)| !line.trim().is_empty()) {
            let _ = writeln!(expected, "{line}");
        }
        blocks.push(Block { comments, command: command.to_owned(), line: at + 1, expected });
    }
    Ok(blocks)
}

/// A command's words.
struct Words {
    scenario: AnyScenario,
    settings: Vec<String>,
    seeds: Option<Range<u64>>,
    runner: Runner,
    refine: bool,
}

impl Words {
    /// Runs the seeds.
    fn simulate(&self) -> Result<SimulationReport, String> {
        let seeds = self.seeds.clone().unwrap_or_default();
        let jobs = seedbed_support::parallel::cores();
        let refine = if self.refine { u64::MAX } else { 0 };
        let options = SimulateOptions { jobs, refine, ..SimulateOptions::of(seeds) };
        let settings = self.scenario.settings_with(&self.scenario.large_settings(), &self.settings);
        let settings = settings.map_err(|error| error.to_string())?;
        // A snapshot has the exact number of runs in which faults changed an outcome.
        let effort = Effort { statistics: Statistics::Exact, ..Effort::default() };
        let report = self.scenario.simulate_with_spread(&settings, self.runner, &options, effort);
        report.map(|(report, _)| report).map_err(|error| error.to_string())
    }
}

fn run(catalogue: &[AnyScenario], file: &Path, block: &Block) -> Result<String, BadScript> {
    let bad =
        |reason: String| BadScript { file: file.display().to_string(), line: block.line, reason };
    let (verb, rest) = block.command.split_once(' ').unwrap_or((&block.command, ""));
    let words = words(catalogue, rest).map_err(bad)?;
    match (verb, &words.seeds) {
        ("check", None) => {
            let scenario = words.scenario;
            let settings = scenario.checked_with(&scenario.small_settings(), &words.settings);
            let (settings, _) = settings.map_err(|error| bad(error.to_string()))?;
            let report = scenario.model_check(&settings, CheckOptions::default());
            Ok(checked(&report.map_err(|error| bad(error.to_string()))?))
        }
        ("simulate", Some(_)) => Ok(simulated(&words.simulate().map_err(bad)?, words.refine)),
        _ => Err(bad("expected `check NAME` or `simulate NAME seeds=A..B`".to_owned())),
    }
}

fn words(catalogue: &[AnyScenario], rest: &str) -> Result<Words, String> {
    let mut all = rest.split_whitespace();
    let name = all.next().unwrap_or_default();
    let scenario =
        named(catalogue, name).ok_or_else(|| format!("there is no scenario `{name}`"))?.clone();
    let mut words =
        Words { scenario, settings: Vec::new(), seeds: None, runner: Runner::Fast, refine: false };
    for word in all {
        match word.split_once('=') {
            Some(("seeds", range)) => {
                let ends = range.split_once("..");
                let ends = ends.and_then(|(a, b)| Some(a.parse().ok()?..b.parse().ok()?));
                let malformed = || format!("`{word}` is not a range such as `seeds=0..100`");
                words.seeds = Some(ends.ok_or_else(malformed)?);
            }
            Some(("runner", "madsim")) => words.runner = Runner::Madsim,
            None if word == "refine" => words.refine = true,
            _ => words.settings.push(word.to_owned()),
        }
    }
    Ok(words)
}

fn checked(report: &Report) -> String {
    let mut text = String::new();
    match report.verdict.violation() {
        Some(Finding { property, .. }) => {
            let steps = counted(report.trace.len() - 1, "step");
            let _ = writeln!(text, "violates \"{property}\" in {steps}");
            for (n, step) in report.trace[1..].iter().enumerate() {
                if report.cycle == Some(n) {
                    text += "and from here on, again and again:\n";
                }
                let _ = writeln!(text, "  {step}");
            }
        }
        None => {
            let states = counted(report.states, "state");
            let transitions = counted(report.transitions, "transition");
            let (verdict, depth) = (report.verdict.word(), report.depth);
            let _ = writeln!(text, "{verdict}: {states}, {transitions}, depth {depth}");
            if let Some(reason) = report.verdict.reason() {
                let _ = writeln!(text, "because {reason}");
            }
            if let Some(bound) = &report.bound {
                let _ = writeln!(text, "{bound}");
            }
            if !report.marks.is_empty() {
                let marks = report.marks.iter().copied().collect::<Vec<_>>().join(", ");
                let _ = writeln!(text, "reached: {marks}");
            }
            if !report.missing_marks.is_empty() {
                let _ = writeln!(text, "never reached: {}", report.missing_marks.join(", "));
            }
        }
    }
    text
}

fn simulated(report: &SimulationReport, refine: bool) -> String {
    let mut text = String::new();
    let _ = writeln!(text, "{} of {} fail", report.violations.len(), counted(report.runs, "run"));
    let mut properties: Vec<(&str, usize, u64)> = Vec::new();
    for failure in &report.violations {
        match properties.iter_mut().find(|(name, ..)| *name == failure.violation.property) {
            Some((_, count, _)) => *count += 1,
            None => properties.push((&failure.violation.property, 1, failure.seed)),
        }
    }
    for (property, count, seed) in properties {
        let _ = writeln!(text, "  \"{property}\" in {count}, first seed {seed}");
    }
    for (seed, reason) in &report.undecided {
        let _ = writeln!(text, "  seed {seed} is undecided: {reason}");
    }
    let faults = report.faults.iter().map(|(kind, count)| format!("{count} {kind}"));
    let (faults, changed) = (faults.collect::<Vec<_>>().join(", "), report.changed_by_faults);
    let _ = match report.faulty {
        0 => writeln!(text, "no faults"),
        runs => {
            let runs = counted(runs, "run");
            writeln!(text, "faults in {runs}, changed an outcome in {changed}: {faults}")
        }
    };
    if refine {
        let _ = writeln!(text, "refined: {} of {}", report.refined, report.runs);
        for (seed, reason) in &report.unrefined {
            let _ = writeln!(text, "  seed {seed} does not: {reason}");
        }
    }
    let marks = report.marks.iter().copied().collect::<Vec<_>>().join(", ");
    let _ = writeln!(text, "reached: {marks}");
    let _ = writeln!(text, "digest {}", report.digest);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_plurals_of_earlier_versions_are_accepted() {
        let found = "violates \"a\" in 1 step\n";
        assert!(differs_in_plurals(found, "violates \"a\" in 1 steps\n"));
        assert!(!differs_in_plurals(found, "violates \"a\" in 11 steps\n"));
    }

    #[test]
    fn malformed_files_are_refused_with_their_line() {
        let refused = |text: &str| parse(Path::new("x.txt"), text).unwrap_err().to_string();
        assert!(refused("# only a comment").starts_with("x.txt:1: "));
        assert!(refused("\ncheck a/b\nholds\n").starts_with("x.txt:3: "));
        let block = Block {
            comments: String::new(),
            command: "check no/body".to_owned(),
            line: 7,
            expected: String::new(),
        };
        let unknown = run(&[], Path::new("x.txt"), &block).unwrap_err();
        assert_eq!(unknown.to_string(), "x.txt:7: there is no scenario `no/body`");
    }
}
