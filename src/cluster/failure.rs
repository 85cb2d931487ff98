//! The message of a test that fails. Its run is shrunk and saved, and perhaps kept.

use seedbed_libtest::commands::{TestCommand, quoted_path};
use seedbed_libtest::variables::{self, Keep};
use seedbed_libtest::warning::warn;
use seedbed_programs::clusters::Trace;
use seedbed_programs::harness::regressions::file_name;
use seedbed_programs::harness::show::{Files, Selection, Show, explanation};
use seedbed_programs::harness::shrink::{Budget, shrink};
use seedbed_programs::harness::text::excerpt;
use seedbed_support::label::Label;
use seedbed_support::progress::Progress;

use crate::regressions;
use crate::simulation::{CORE_VARIABLE, Finding, Simulation, Source, jobs};

/// The steps that all runs of shrinking may take together, which are about a hundred runs.
const SHRINKING_STEPS: u64 = 300_000;

/// The most steps of a regression trace that is not shrunk again.
const SMALL: usize = 10;

/// The lines of a report: its first one, its notes, and lines that are laid out already.
pub(crate) fn text(heading: &str, notes: &[String], listing: &[String]) -> String {
    let notes = notes.iter().map(|note| format!("  {}", excerpt(note, 2_000)));
    let lines = [excerpt(heading, 2_000)].into_iter().chain(notes).chain(listing.iter().cloned());
    Vec::from_iter(lines).join("\n")
}

/// The first line of a violation. That of a panic has its message and its place.
fn heading(simulation: &Simulation, trace: &Trace, source: &Source) -> Option<String> {
    let cluster = &simulation.test.cluster;
    let run = match source {
        Source::Seed(seed) => format!("with seed {seed}"),
        Source::Kept(path) => format!("in the regression trace {}", path.display()),
        Source::Replay(path) => format!("in {}", path.display()),
    };
    let what = match trace.run.panic() {
        Some((node, panic)) => format!("{} {panic}", cluster.name_of(node)),
        None => format!("\"{}\" is violated", trace.property()?),
    };
    Some(format!("{what} ({}, {run})", cluster.source.name()))
}

/// Saves `trace`, and returns the lines with its files and with the commands that take it.
fn save(simulation: &Simulation, trace: &Trace, test: &TestCommand) -> Result<Vec<String>, String> {
    let name = file_name(&simulation.test, trace);
    let path = simulation.package.failures().join(name);
    let files = Files::save(&simulation.test, &simulation.commands, trace, &path, None)?;
    let replay = format!("SEEDBED_REPLAY={} {test}", quoted_path(&path));
    let node = simulation.test.cluster.name_of(trace.run.failed_node.unwrap_or(0));
    let mut lines = files.lines(quoted_path);
    lines.push(Label::Replay.line(&replay));
    lines.push(Label::Debug.line(&format!("RUST_BACKTRACE=1 {CORE_VARIABLE}={node} {replay}")));
    Ok(lines)
}

/// The message of a test that fails with `finding`.
pub(crate) fn message(simulation: &Simulation, finding: Finding) -> String {
    let Finding { verdict, heading: summary, mut notes, trace, source } = finding;
    let Some(mut trace) = trace.filter(|_| verdict.status() != 0) else {
        return text(&summary, &notes, &[]);
    };
    let (is_violated, is_replay) =
        (verdict.violation().is_some(), matches!(source, Source::Replay(_)));
    let is_small = matches!(source, Source::Kept(_)) && trace.plan.calls.len() <= SMALL;
    let original = (is_violated && !is_replay && !is_small).then(|| trace.plan.clone());
    if original.is_some() {
        // A timeout of CI may end the test before its report.
        let (name, from, verdict) = (&simulation.origin.name, &trace.from, verdict.clause(""));
        warn(&format!("`{name}` fails, and its run is being shrunk ({from}: {verdict})"));
        let budget = Budget { steps: SHRINKING_STEPS, jobs: jobs(), progress: &Progress::hidden() };
        notes.push(match shrink(&simulation.test, &simulation.commands, &mut trace, budget) {
            Ok(shrinking) => shrinking.to_string(),
            Err(why) => format!("the run is not shrunk, because {why}"),
        });
    }
    trace.add_stacks(&simulation.test, &simulation.commands);
    match trace.run.panic() {
        Some(_) => notes.extend(trace.run.obstacles(&simulation.test.cluster)),
        None => notes.extend(explanation(&simulation.test, &trace)),
    }
    let test = Some(simulation.origin.name.clone());
    let command = TestCommand { package: simulation.package.clone(), test, is_exact: true };
    let mut advice = save(simulation, &trace, &command).unwrap_or_else(|reason| vec![reason]);
    if is_violated && !matches!(source, Source::Kept(_)) {
        advice.extend(match variables::keep() {
            Keep::Failures => {
                let folder = regressions::folder(&simulation.package);
                match simulation.replayer().keep(&trace, original.as_ref(), &folder) {
                    Ok(kept) => kept.lines(quoted_path),
                    Err(reason) => vec![format!("the trace is not kept: {reason}")],
                }
            }
            _ => {
                vec![Label::KeepIt.line(&format!("{}SEEDBED_KEEP=1 {command}", source.variables()))]
            }
        });
    }
    let mut lines = simulation.test.listing(&trace, &Selection::all(is_replay));
    lines.extend(advice.iter().map(|line| format!("  {line}")));
    let heading = heading(simulation, &trace, &source).filter(|_| is_violated);
    text(&heading.unwrap_or(summary), &notes, &lines)
}
