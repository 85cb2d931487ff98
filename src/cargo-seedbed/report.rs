//! The results as text, as JSON and as JUnit XML.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use clap::builder::styling::AnsiColor;
use seedbed_programs::harness::junit::{self, Problem, TestCase};
use seedbed_programs::harness::text::{excerpt, shell_line};
use seedbed_supervisor::local::{CoreFile, Moment};
use seedbed_support::label::Label;
use seedbed_support::plural::counted;
use serde_json::{Value, json};

use crate::kind::{self, COLUMNS_MAX};
use crate::options::{CommandLine, Options};
use crate::outcome::{Failure, Outcome, Status};

/// A line in the style of cargo's, whose `label` has the colour of `status`.
pub fn heading(label: &str, status: Status, text: &str) -> String {
    let colour = match status.exit_status() {
        0 => AnsiColor::Green,
        1 => AnsiColor::Red,
        _ => AnsiColor::Yellow,
    };
    let style = colour.on_default().bold();
    format!("{style}{label:>13}{style:#} {}", excerpt(text, COLUMNS_MAX))
}

fn quoted_path(path: &Path) -> String {
    shell_line(&[path.display().to_string()])
}

/// The evidence for a verdict in a few words.
fn extent(Outcome { tally, replays, .. }: &Outcome) -> String {
    let seeds = counted(tally.seeds(), "seed");
    match (tally.failures, replays) {
        (1, _) => format!("1 of {seeds} fails"),
        (2.., _) => format!("{} of {seeds} fail", tally.failures),
        (0, 0) => seeds,
        (0, _) if tally.seeds() == 0 => counted(replays, "trace"),
        (0, _) => format!("{}, {seeds}", counted(replays, "trace")),
    }
}

fn headline(outcome: &Outcome) -> String {
    let seconds = outcome.time.as_secs_f64();
    let status = outcome.status;
    let omission = outcome.native.omission.map(|it| format!("; {it}")).unwrap_or_default();
    heading(
        status.label(),
        status,
        &format!("[{seconds:7.2}s] {} ({}{omission})", outcome.id, extent(outcome)),
    )
}

/// The verdict on all tests together.
pub fn overall(outcomes: &[Outcome]) -> Status {
    outcomes.iter().map(|outcome| outcome.status).max().unwrap_or(Status::Interrupted)
}

fn counts(outcomes: &[Outcome]) -> BTreeMap<Status, usize> {
    let mut counts = BTreeMap::new();
    outcomes.iter().for_each(|outcome| *counts.entry(outcome.status).or_default() += 1);
    counts
}

/// The last lines of a report: the counts, and again each test that has not passed.
pub fn summary(outcomes: &[Outcome], time: Duration) -> Vec<String> {
    let counts = counts(outcomes).into_iter().map(|(it, count)| format!("{count} {}", it.words()));
    let tests = counted(outcomes.len(), "test");
    let counts = Vec::from_iter(counts).join(", ");
    let text = format!("[{:7.2}s] {tests}: {counts}", time.as_secs_f64());
    let failed = outcomes.iter().filter(|it| it.status > Status::Interrupted && outcomes.len() > 1);
    [heading("Summary", overall(outcomes), &text)].into_iter().chain(failed.map(headline)).collect()
}

fn core_line(index: usize, CoreFile { moment, path, executable }: &CoreFile) -> String {
    let moment = match moment {
        Moment::Exit => "exit with a failure",
        Moment::Signal => "fatal signal",
        Moment::Panic => "panic",
        Moment::Hang => "hang",
    };
    let which = if index == 0 { "" } else { "last " };
    Label::Debug.line(&match executable {
        Ok(program) => {
            format!("gdb {} {}  # at the {which}{moment}", quoted_path(program), quoted_path(path))
        }
        Err(reason) => format!("{} can't be written: {reason}", quoted_path(path)),
    })
}

/// What the report on a test depends on, besides its outcome.
pub struct Report<'a> {
    pub options: &'a Options,
    pub line: &'a CommandLine,
}

impl Report<'_> {
    fn is_full(&self) -> bool {
        self.options.replay.is_some()
    }

    /// The command that replays `failure` with these further `options`.
    fn replay(&self, failure: &Failure, options: &[&str]) -> Option<String> {
        let path = failure.path.as_ref()?.to_string_lossy();
        Some(self.line.with(&[&["--replay", &path], options].concat()))
    }

    fn commands(&self, failure: &Failure, status: Status) -> Vec<String> {
        let line =
            |label: Label, options: &[&str]| Some(label.line(&self.replay(failure, options)?));
        let mut lines = Vec::from_iter(line(Label::Replay, &[]));
        if !self.options.debug {
            lines.extend(line(Label::Debug, &["--debug"]));
        }
        lines.extend(failure.core_files.iter().enumerate().map(|(index, it)| core_line(index, it)));
        if let Some(kept) = &failure.kept {
            lines.extend(kept.lines(quoted_path));
        } else if !failure.is_regression && (status == Status::Flaky || status.is_of_trace()) {
            lines.extend(line(Label::KeepIt, &["--keep"]));
        }
        lines
    }

    /// All that is said of a test below its headline.
    fn details(&self, outcome: &Outcome) -> Vec<String> {
        let Outcome { status, native, failure, .. } = outcome;
        let mut lines = outcome.notes.clone();
        if !status.is_of_trace()
            && (*status > Status::NotSimulated
                || native.has_run() && *status == Status::NotSimulated)
        {
            lines.push(native.to_string());
        }
        lines.extend(outcome.cause.iter().map(ToString::to_string));
        if *status == Status::Flaky && failure.iter().any(|it| it.trace.run.preemptions.is_empty())
        {
            let cause = "it needs no preemption, only an order of its threads, a time on the \
                         clock, or random bytes such as those that order a `HashMap`";
            lines.push(cause.to_owned());
        }
        if let Some(Failure { trace, listing, .. }) = failure {
            let reasons = trace.verdict.violation().into_iter().flat_map(|it| &it.reasons);
            lines.extend(reasons.map(|reason| format!("{}: {reason}", trace.from)));
            lines.extend_from_slice(listing);
        } else {
            lines.extend(kind::output("native output", &native.output.join("\n"), self.is_full()));
        }
        lines.extend(outcome.waiting.threads_of(0, self.is_full()));
        let commands = failure.iter().flat_map(|failure| self.commands(failure, *status));
        lines.iter().map(|line| excerpt(line, COLUMNS_MAX)).chain(commands).collect()
    }

    pub fn lines(&self, outcome: &Outcome) -> Vec<String> {
        let details = self.details(outcome).into_iter().map(|line| format!("    {line}"));
        [headline(outcome)].into_iter().chain(details).collect()
    }

    fn json_of(&self, outcome: &Outcome) -> Value {
        let Outcome { id, status, tally, native, replays, cause, notes, .. } = outcome;
        let failure = outcome.failure.as_ref().map(|failure| {
            let core_files = failure.core_files.iter().map(|it| it.path.to_string_lossy());
            json!({
                "violation": failure.trace.verdict.json()["violation"],
                "run": failure.trace.run,
                "trace": failure.path.as_deref().map(Path::to_string_lossy),
                "replay": self.replay(failure, &[]),
                "kept": failure.kept.as_ref().map(|kept| kept.path.to_string_lossy()),
                "core_files": Vec::from_iter(core_files),
            })
        });
        let written = Vec::from_iter(tally.outside_writes.iter().map(|it| it.to_string_lossy()));
        json!({
            "binary": id.binary, "name": id.name, "verdict": status,
            "seeds": tally.seeds(), "failed_seeds": tally.failures, "replayed_traces": replays,
            "preemptions": tally.preemptions, "native": native, "failure": failure,
            "cause": cause, "outside_writes": written, "notes": notes,
            "seconds": outcome.time.as_secs_f64(), "report": self.details(outcome),
            "seconds_to_failure": outcome.time_to_failure.map(|time| time.as_secs_f64()),
        })
    }

    pub fn json(&self, outcomes: &[Outcome], ignored: usize, notes: &[String]) -> Value {
        let tests = Vec::from_iter(outcomes.iter().map(|outcome| self.json_of(outcome)));
        json!({
            "verdict": overall(outcomes), "counts": counts(outcomes), "ignored": ignored,
            "notes": notes, "tests": tests,
        })
    }

    pub fn junit(&self, outcomes: &[Outcome]) -> String {
        let case = |outcome: &Outcome| {
            let Outcome { id, status, time, .. } = outcome;
            let mut problem = None;
            if *status != Status::Passed {
                let kind = status.label();
                let text =
                    format!("{kind} ({})\n{}", extent(outcome), self.details(outcome).join("\n"));
                problem = Some(Problem { is_failure: status.is_failure(), kind, text });
            }
            let name = id.name.clone().unwrap_or(id.binary.clone());
            TestCase { suite: id.binary.clone(), name, time: *time, problem }
        };
        junit::document(&Vec::from_iter(outcomes.iter().map(case)))
    }
}
