//! The text of a report. For a test that fails, the driver first shrinks, saves and keeps its run.

use seedbed_libtest::commands::{TestCommand, quoted_path};
use seedbed_programs::clusters::{Test, Trace};
use seedbed_programs::harness::driver::{Paths, Source};
use seedbed_programs::harness::front_end::FrontEnd;
use seedbed_programs::harness::replays::Replayed;
use seedbed_programs::harness::show::{Selection, Show, explanation};
use seedbed_programs::harness::text::excerpt;
use seedbed_programs::harness::verdict::Verdict;
use seedbed_support::label::Label;

use crate::simulation::{CORE_VARIABLE, Outcome, Simulation};

/// The lines of a report: its first one, its notes, and lines that are laid out already.
pub(crate) fn text(heading: &str, notes: &[String], listing: &[String]) -> String {
    let notes = notes.iter().map(|note| format!("  {}", excerpt(note, 2_000)));
    let lines = [excerpt(heading, 2_000)].into_iter().chain(notes).chain(listing.iter().cloned());
    Vec::from_iter(lines).join("\n")
}

/// The first line of a report, and its notes. These don't explain a violation.
pub(crate) fn heading_and_notes(test: &Test, outcome: &Outcome) -> (String, Vec<String>) {
    let mut notes = outcome.headings(test);
    let heading = notes.remove(0);
    notes.extend(outcome.all_notes());
    if outcome.failure().is_none() && matches!(outcome.source, Source::Seed(_)) {
        notes.extend(Test::statistics(&outcome.summary));
    }
    (heading, notes)
}

/// The first line of a violation. That of a panic has its message and its place.
fn heading_of_violation(test: &Test, trace: &Trace, source: &Source) -> Option<String> {
    let run = match source {
        Source::Seed(seed) => format!("with seed {seed}"),
        Source::Kept(path) => format!("in the regression trace {}", path.display()),
        Source::Given(path) => format!("in {}", path.display()),
    };
    let property = trace.property()?;
    let what = match trace.run.panic() {
        Some((node, panic)) => format!("{} {panic}", test.cluster.name_of(node)),
        None => format!("\"{property}\" is violated"),
    };
    Some(format!("{what} ({}, {run})", test.cluster.source.name()))
}

/// The lines with the files of `outcome`, and with the commands that take them.
fn commands(simulation: &Simulation, outcome: &Outcome) -> Vec<String> {
    let name = Some(simulation.origin.name.clone());
    let command = TestCommand { package: simulation.package.clone(), test: name, is_exact: true };
    let replay = |path| format!("SEEDBED_REPLAY={} {command}", quoted_path(path));
    let mut lines = Vec::new();
    if let Some((files, trace)) = outcome.files.as_ref().zip(outcome.trace.as_ref()) {
        let node = simulation.test.cluster.name_of(trace.run.failed_node.unwrap_or(0));
        let replay = replay(&files.trace);
        lines = files.lines(quoted_path);
        lines.push(Label::Replay.line(&replay));
        lines.push(Label::Debug.line(&format!("RUST_BACKTRACE=1 {CORE_VARIABLE}={node} {replay}")));
    }
    for entry in &outcome.regressions.0 {
        if let Replayed::Fails(Verdict::Vacuous { .. } | Verdict::Incomplete { .. }) = entry.outcome
        {
            lines.push(Label::Replay.line(&replay(entry.file.as_ref())));
        }
    }
    if let Some(kept) = &outcome.kept {
        lines.extend(kept.lines(quoted_path));
    } else if outcome.can_be_kept(&simulation.test) {
        let variable = match &outcome.source {
            Source::Seed(seed) => format!("SEEDBED_SEED={seed}"),
            Source::Kept(path) | Source::Given(path) => {
                format!("SEEDBED_REPLAY={}", quoted_path(path))
            }
        };
        lines.push(Label::KeepIt.line(&format!("{variable} SEEDBED_KEEP=1 {command}")));
    }
    lines
}

/// The message of a test that fails with `outcome`.
pub(crate) fn message(simulation: &Simulation, mut outcome: Outcome) -> String {
    let test = &simulation.test;
    let written = simulation.driver().conclude(&mut outcome, Paths::default());
    let (mut heading, mut notes) = heading_and_notes(test, &outcome);
    let mut lines = Vec::new();
    if let Some(trace) = &outcome.trace
        && outcome.verdict_of_runs() != Verdict::Holds
    {
        heading = heading_of_violation(test, trace, &outcome.source).unwrap_or(heading);
        notes.extend(outcome.shrinking.iter().map(|it| it.line(FrontEnd::BUILDER)));
        match trace.run.panic() {
            Some(_) => notes.extend(trace.run.obstacles(&test.cluster)),
            None => notes.extend(explanation(test, trace)),
        }
        lines = test.listing(trace, &Selection::all(matches!(outcome.source, Source::Given(_))));
    }
    let error = written.err().map(|error| error.message(FrontEnd::BUILDER));
    lines.extend(commands(simulation, &outcome).iter().chain(&error).map(|it| format!("  {it}")));
    text(&heading, &notes, &lines)
}
