//! The results as text, as JSON and as JUnit XML.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use clap::builder::styling::AnsiColor;
use seedbed_programs::harness::junit::{self, Problem, TestCase};
use seedbed_programs::harness::text::{excerpt, shell_line};
use seedbed_programs::harness::time;
use seedbed_supervisor::local::{CoreFile, Moment, Resource};
use seedbed_support::label::Label;
use seedbed_support::plural::counted;
use serde_json::{Value, json};

use crate::case::{Id, TOGETHER};
use crate::examination::symptom::{Cause, Symptom};
use crate::kind::{self, COLUMNS_MAX};
use crate::options::{CommandLine, Options};
use crate::outcome::{Failure, Outcome, Status};
use crate::simulation::plan;
use crate::together;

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
fn extent(Outcome { tally, replays, native, status, .. }: &Outcome) -> String {
    let seeds = counted(tally.seeds(), "seed");
    let simulated = match (tally.failures, replays) {
        (1, _) => format!("1 of {seeds} fails"),
        (2.., _) => format!("{} of {seeds} fail", tally.failures),
        (0, 0) => seeds,
        (0, _) if tally.seeds() == 0 => counted(replays, "trace"),
        (0, _) => format!("{}, {seeds}", counted(replays, "trace")),
    };
    if *status == Status::Passed && native.passes > 0 {
        return format!("{simulated}, {}", counted(native.passes, "native run"));
    }
    simulated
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

/// The number of single tests with each status, or else of the binaries whose tests ran `together`.
fn counts(outcomes: &[Outcome], together: bool) -> BTreeMap<Status, usize> {
    let mut counts = BTreeMap::new();
    for outcome in outcomes.iter().filter(|outcome| outcome.id.is_together == together) {
        *counts.entry(outcome.status).or_default() += 1;
    }
    counts
}

/// The `counts` in words, such as `3 tests: 2 passed, 1 flaky`; `None` if there are none.
fn in_words(counts: &BTreeMap<Status, usize>, subject: &dyn Fn(usize) -> String) -> Option<String> {
    let parts = Vec::from_iter(counts.iter().map(|(it, count)| format!("{count} {}", it.words())));
    let total = Some(counts.values().sum()).filter(|total| *total > 0)?;
    Some(format!("{}: {}", subject(total), parts.join(", ")))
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

fn shared_json(resource: &Resource) -> Value {
    match resource {
        Resource::File(path) => json!({ "file": path.to_string_lossy() }),
        Resource::Port(port) => json!({ "port": port }),
    }
}

/// What the report on a test depends on, besides its outcome.
pub struct Report<'a> {
    pub options: &'a Options,
    line: &'a CommandLine,
    /// The first test that was printed with each status and cause.
    causes: Mutex<BTreeMap<(Status, Cause), Id>>,
}

impl<'a> Report<'a> {
    pub fn new(options: &'a Options, line: &'a CommandLine) -> Report<'a> {
        Report { options, line, causes: Mutex::default() }
    }

    fn is_full(&self) -> bool {
        self.options.verbose
    }

    /// What all runs together have tried.
    fn tried(&self, outcomes: &[Outcome]) -> String {
        let sum = |count: fn(&Outcome) -> u64| outcomes.iter().map(count).sum::<u64>();
        format!(
            "{} with {} and {} of up to {}, and {}",
            counted(sum(|it| it.tally.seeds()), "seed"),
            counted(sum(|it| it.tally.preemptions as u64), "preemption"),
            counted(sum(|it| it.tally.delays as u64), "delay"),
            time::in_unit(self.options.variation().max_delay),
            counted(sum(|it| u64::from(it.native.passes + it.native.failures)), "native run"),
        )
    }

    /// The last lines of a report: what was tried, the counts, and again each test that has not
    /// passed.
    pub fn summary(&self, outcomes: &[Outcome], time: Duration) -> Vec<String> {
        let mut lines = Vec::new();
        if self.options.replay.is_none() {
            lines.push(heading("Tried", Status::Passed, &self.tried(outcomes)));
        }
        let tests = in_words(&counts(outcomes, false), &|total| counted(total, "test"));
        let groups = in_words(&counts(outcomes, true), &|total| match total {
            1 => "the tests of 1 binary together".to_owned(),
            _ => format!("the tests of {total} binaries together"),
        });
        let counts = Vec::from_iter(tests.into_iter().chain(groups)).join("; ");
        let text = format!("[{:7.2}s] {counts}", time.as_secs_f64());
        lines.push(heading("Summary", overall(outcomes), &text));
        if outcomes.len() > 1 {
            lines
                .extend(outcomes.iter().filter(|it| it.status > Status::Interrupted).map(headline));
        }
        lines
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
        lines.extend(failure.iter().flat_map(|failure| together::lines(&failure.trace)));
        if !status.is_of_trace()
            && (*status > Status::NotSimulated
                || native.has_run() && *status == Status::NotSimulated)
        {
            lines.push(native.to_string());
        }
        lines.extend(outcome.cause.iter().map(ToString::to_string));
        let is_plain = |Failure { trace, .. }: &Failure| {
            trace.run.preemptions.is_empty()
                && trace.plan.faults.is_empty()
                && trace.plan.calls.len() < 2
        };
        if *status == Status::Flaky && failure.iter().any(is_plain) {
            let cause = "it needs no preemption or delay, only an order of its threads, a time on \
                         the clock, an address, or random bytes such as those of a `HashMap`";
            lines.push(cause.to_owned());
            if native.passes > 0 && native.failures == 0 {
                let doubt = "computing takes no simulated time, so a test that counts on slow work \
                             may fail only here";
                lines.push(doubt.to_owned());
            }
        }
        if let Some(Failure { trace, listing, .. }) = failure {
            let reasons = trace.verdict.violation().into_iter().flat_map(|it| &it.reasons);
            lines.extend(reasons.map(|reason| format!("{}: {reason}", trace.from)));
            lines.extend_from_slice(listing);
        } else {
            lines.extend(kind::output("native output", &native.output.join("\n"), self.is_full()));
        }
        lines.extend(kind::threads(&outcome.waiting, self.is_full()));
        let commands = failure.iter().flat_map(|failure| self.commands(failure, *status));
        lines.iter().map(|line| excerpt(line, COLUMNS_MAX)).chain(commands).collect()
    }

    /// Has the lines on a test printed. If an earlier test has failed for the same cause, they
    /// refer to that one.
    pub fn print(&self, outcome: &Outcome, print: fn(&[String])) {
        let mut causes = self.causes.lock().unwrap_or_else(PoisonError::into_inner);
        let mut details = self.details(outcome);
        if let Some(failure) =
            outcome.failure.as_ref().filter(|_| !self.is_full() && !outcome.id.is_together)
            && let symptom = Symptom::of(&failure.trace)
            && let Some(cause) = symptom.cause()
            && let first =
                causes.entry((outcome.status, cause.clone())).or_insert(outcome.id.clone())
            && *first != outcome.id
        {
            details.clone_from(&outcome.notes);
            details.push(excerpt(
                &format!("{}: {symptom}", cause.comparison_with(first)),
                COLUMNS_MAX,
            ));
            details.extend(self.replay(failure, &[]).map(|command| Label::Replay.line(&command)));
            details.extend(failure.kept.iter().flat_map(|kept| kept.lines(quoted_path)));
        }
        let details = details.into_iter().map(|line| format!("    {line}"));
        print(&Vec::from_iter([headline(outcome)].into_iter().chain(details)));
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
                "tests": plan::tests_of(&failure.trace.plan),
                "shared": Vec::from_iter(failure.trace.run.shared.iter().map(shared_json)),
            })
        });
        let written = Vec::from_iter(tally.outside_writes.iter().map(|it| it.to_string_lossy()));
        json!({
            "binary": id.binary, "name": id.name, "verdict": status,
            "seeds": tally.seeds(), "failed_seeds": tally.failures, "replayed_traces": replays,
            "preemptions": tally.preemptions, "delays": tally.delays, "native": native,
            "failure": failure,
            "cause": cause, "outside_writes": written, "notes": notes,
            "seconds": outcome.time.as_secs_f64(), "report": self.details(outcome),
            "seconds_to_failure": outcome.time_to_failure.map(|time| time.as_secs_f64()),
        })
    }

    pub fn json(&self, outcomes: &[Outcome], ignored: usize, notes: &[String]) -> Value {
        let [tests, together] = [false, true].map(|together| {
            let selected = outcomes.iter().filter(|outcome| outcome.id.is_together == together);
            Vec::from_iter(selected.map(|outcome| self.json_of(outcome)))
        });
        json!({
            "verdict": overall(outcomes), "counts": counts(outcomes, false), "ignored": ignored,
            "notes": notes, "tests": tests, "together": together,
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
            let unnamed = if id.is_together { TOGETHER } else { &id.binary };
            let name = id.name.as_deref().unwrap_or(unnamed).to_owned();
            TestCase { suite: id.binary.clone(), name, time: *time, problem }
        };
        junit::document(&Vec::from_iter(outcomes.iter().map(case)))
    }
}
