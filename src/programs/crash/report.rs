//! The result of a crash test, as text and as JSON.

use std::path::PathBuf;

use seedbed_supervisor::disk::Uncovered;
use seedbed_supervisor::point::Point;
use seedbed_support::plural::counted;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::Fault;
use crate::harness::text::{excerpt, quoted};
use crate::harness::verdict::Verdict;

/// The most failures that are listed in full, and saved.
pub const SHOWN_MAX: usize = 10;
/// The most lost operations, and the most lines of the check's output, that a listing has.
const LINES_MAX: usize = 8;

/// One way in which the check fails, with the mildest state in which it does.
#[derive(Serialize)]
pub struct Failure {
    /// The mildest kind of fault after which the check fails in this way.
    pub fault: Fault,
    /// The number of the point at which the fault strikes, from 1. The exit follows the last point.
    pub point: usize,
    /// The call before which the fault strikes; `None` if the command has exited.
    pub call: Option<Point>,
    /// The last calls before the fault.
    pub calls_before: Vec<Point>,
    /// The operations that the fault has lost or torn, in words.
    pub lost: Vec<String>,
    /// The number of promises before the fault.
    pub promises: usize,
    pub last_promise: Option<String>,
    /// What the check does, such as `exits with status 1`.
    pub ending: String,
    /// What the check prints.
    pub output: String,
    /// The number of states in which the check fails in this way.
    pub states: usize,
    /// Where the state is saved, if it is. The promises are in a file beside that folder.
    #[serde(serialize_with = "lossy")]
    pub folder: Option<PathBuf>,
}

/// A path need not be Unicode, but a string of JSON must be.
fn lossy<S: Serializer>(path: &Option<PathBuf>, serializer: S) -> Result<S::Ok, S::Error> {
    path.as_ref().map(|path| path.to_string_lossy()).serialize(serializer)
}

/// The last `most` of `lines`, after a line that counts the others.
fn last_lines(lines: Vec<String>, most: usize) -> Vec<String> {
    let omitted = lines.len().saturating_sub(most);
    let count = (omitted > 0).then(|| format!("... {} more", omitted));
    count.into_iter().chain(lines.into_iter().skip(omitted)).collect()
}

impl Failure {
    /// The kind of fault that the failure needs, and what the check does.
    pub fn headline(&self) -> String {
        let when = match self.fault {
            Fault::Crash => "after a crash",
            Fault::PowerLoss => "only after a power loss",
            Fault::PosixPowerLoss => "only under `posix`, after a power loss",
        };
        format!("{when}, the check {} ({})", self.ending, counted(self.states, "state"))
    }

    /// The parts of the failure's description, each with its label. No list has more than `most`
    /// lines.
    pub fn parts(&self, most: usize) -> Vec<(&'static str, Vec<String>)> {
        let numbers = self.point - self.calls_before.len()..;
        let calls =
            numbers.zip(&self.calls_before).map(|(number, call)| format!("{number} {call}"));
        let fault = match &self.call {
            _ if self.fault == Fault::Crash && !self.lost.is_empty() => {
                format!("during call {}", self.point - 1)
            }
            Some(call) => format!("before {} {call}", self.point),
            None => "after the command's exit".to_owned(),
        };
        let promised = match &self.last_promise {
            Some(last) => format!("{}, up to: {last}", counted(self.promises, "line")),
            None => "nothing".to_owned(),
        };
        let saved = self.folder.iter().map(|folder| quoted(&[folder.display().to_string()]));
        let parts = [
            ("calls", calls.collect()),
            ("fault", vec![fault]),
            ("lost", last_lines(self.lost.clone(), most)),
            ("promised", vec![promised]),
            ("check", last_lines(self.output.lines().map(str::to_owned).collect(), most)),
            ("saved", saved.collect()),
        ];
        parts.into_iter().filter(|(_, lines)| !lines.is_empty()).collect()
    }
}

/// What a crash test has shown.
pub struct Report {
    pub name: String,
    pub verdict: Verdict,
    /// The harshest kind of fault that was tried.
    pub harshest: Fault,
    /// The number of the command's points.
    pub points: usize,
    /// The number of points that were to be tried.
    pub tried_points: usize,
    /// The number of distinct states that were checked.
    pub states: usize,
    pub promises: usize,
    /// Whether the search has ended early, because several checks have taken long.
    pub is_cut_short: bool,
    /// The clauses that weaken a pass.
    pub caveats: Vec<String>,
    /// The writes that no fault undoes.
    pub uncovered: Vec<Uncovered>,
    pub failures: Vec<Failure>,
    /// The path of the page, if there is a failure.
    pub page: Option<PathBuf>,
}

impl Report {
    /// The report of a test that has ended without any result, for this `reason`.
    pub(super) fn incomplete(name: &str, harshest: Fault, reason: String) -> Report {
        Report {
            name: name.to_owned(),
            verdict: Verdict::incomplete(reason),
            harshest,
            points: 0,
            tried_points: 0,
            states: 0,
            promises: 0,
            is_cut_short: false,
            caveats: Vec::new(),
            uncovered: Vec::new(),
            failures: Vec::new(),
            page: None,
        }
    }

    /// The first line of the report.
    pub fn heading(&self) -> String {
        let (states, points) = (counted(self.states, "state"), counted(self.points, "point"));
        let extent = match self.tried_points < self.points {
            true => format!("{states} at {} of {points}", self.tried_points),
            false => format!("{states} at {points}"),
        };
        let uncovered = (!self.uncovered.is_empty()).then_some("faults do not cover all writes");
        let caveats = Vec::from_iter(self.caveats.iter().map(String::as_str).chain(uncovered));
        let result = match &self.verdict {
            Verdict::Holds if caveats.is_empty() => format!("no failure in {extent}"),
            Verdict::Holds => format!("no failure in {extent}, but {}", caveats.join(", and ")),
            Verdict::Violated(_) => {
                format!("{} in {extent}", counted(self.failures.len(), "distinct failure"))
            }
            Verdict::Vacuous { reason, .. } => format!("vacuous: {reason}"),
            Verdict::Incomplete { reason } if self.states == 0 => format!("incomplete: {reason}"),
            Verdict::Incomplete { reason } => format!("incomplete after {extent}: {reason}"),
        };
        let faults = match self.harshest {
            Fault::Crash => "only crashes",
            Fault::PowerLoss => "crashes, and power losses under `journaled`",
            Fault::PosixPowerLoss => "crashes and power losses",
        };
        excerpt(&format!("{}: {result} ({faults})", self.name), usize::MAX)
    }

    /// The notes below the first line.
    pub fn notes(&self) -> Vec<String> {
        let uncovered = self.uncovered.iter().map(|way| match way {
            Uncovered::OutsideFolder(path) => {
                format!("all runs and checks share {}, which is outside the folder", path.display())
            }
            way => format!("no fault undoes {way}"),
        });
        let early_end = "the search has ended early, because several checks hang or exceed a limit";
        uncovered.chain(self.is_cut_short.then(|| early_end.to_owned())).collect()
    }

    /// The lines that describe the failures.
    pub fn listing(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (number, failure) in (1..).zip(self.failures.iter().take(SHOWN_MAX)) {
            lines.extend([String::new(), format!("{number}. {}", failure.headline())]);
            for (label, part) in failure.parts(LINES_MAX) {
                let labels =
                    [format!("{label}:")].into_iter().chain(std::iter::repeat(String::new()));
                lines.extend(labels.zip(part).map(|(label, line)| format!("   {label:10}{line}")));
            }
        }
        if let more @ 1.. = self.failures.len().saturating_sub(SHOWN_MAX) {
            lines.extend([
                String::new(),
                format!("The page has {}.", counted(more, "more failure")),
            ]);
        }
        if let Some(page) = &self.page {
            lines.extend([
                String::new(),
                format!("view: {}", quoted(&[page.display().to_string()])),
            ]);
        }
        lines.iter().map(|line| excerpt(line, 300)).collect()
    }

    /// The whole report as one JSON object.
    pub fn json(&self) -> Value {
        let mut report = self.verdict.json();
        report["name"] = json!(self.name);
        report["harshest_fault"] = json!(self.harshest);
        report["points"] = json!(self.points);
        report["tried_points"] = json!(self.tried_points);
        report["states"] = json!(self.states);
        report["promises"] = json!(self.promises);
        report["caveats"] = json!(self.caveats);
        report["uncovered"] = json!(self.uncovered);
        report["notes"] = json!(self.notes());
        report["failures"] = json!(self.failures);
        report["page"] = json!(self.page.as_ref().map(|page| page.to_string_lossy()));
        report
    }
}
