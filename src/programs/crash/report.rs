//! The result of a crash test, as text and as JSON.

use std::collections::BTreeMap;
use std::path::PathBuf;

use seedbed_supervisor::disk::Uncovered;
use seedbed_support::plural::counted;
use serde::Serialize;
use serde_json::{Value, json};

use super::failure::Failure;
use super::{Severity, Test};
use crate::harness::text::{excerpt, quoted};
use crate::harness::verdict::Verdict;

/// The most failures that are listed in full, and saved.
pub const SHOWN_MAX: usize = 10;
/// The most calls, lost operations and lines of the check's output that a listing has.
const LINES_MAX: usize = 8;

/// Why a search has ended before its last state.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EarlyEnd {
    SlowChecks,
    FirstFailure,
    Interrupt,
}

/// What a search has tried besides the points of the command.
#[derive(Default, Serialize)]
pub struct Coverage {
    /// The number of runs with a disk error.
    pub disk_errors: usize,
    /// The number of runs with a disk error, and of crashed recoveries, that have met a limit.
    pub limited_runs: usize,
    /// The number of those runs for each clause that names a limit.
    #[serde(skip)]
    limits: BTreeMap<String, usize>,
    /// The number of states in which the recovery was crashed.
    pub recoveries: usize,
    /// The number of states from which those were chosen.
    pub recovery_candidates: usize,
    /// The number of points of the crashed recoveries.
    pub recovery_points: usize,
    pub tried_recovery_points: usize,
}

impl Coverage {
    /// Counts a run of `subject` that has met a `limit`, if it has.
    pub(super) fn add_limit(&mut self, subject: &str, limit: Option<String>) {
        if let Some(limit) = limit {
            self.limited_runs += 1;
            *self.limits.entry(format!("{subject} {limit}")).or_default() += 1;
        }
    }

    /// The clauses that say which faults of `test` have not happened.
    pub fn caveats(&self, test: &Test) -> Vec<String> {
        let mut caveats = Vec::new();
        for (clause, runs) in self.limits.iter() {
            caveats.push(format!("in {} {clause}", counted(*runs, "run")));
        }
        let no_recovery = "no recovery is crashed, since the check changes no file where it passes";
        if test.recoveries > 0 && self.recoveries == 0 {
            caveats.push(no_recovery.to_owned());
        }
        caveats
    }

    fn note(&self) -> Option<String> {
        let Coverage { recoveries, tried_recovery_points: tried, .. } = self;
        let states = counted(self.recovery_candidates, "state");
        let points = counted(self.recovery_points, "point");
        let note = format!(
            "the recovery is crashed in {recoveries} of {states} of the command, at {tried} of \
             {points}"
        );
        (*recoveries > 0).then_some(note)
    }
}

/// What a crash test has shown.
pub struct Report {
    pub name: String,
    pub verdict: Verdict,
    /// The harshest kind of fault that was tried.
    pub harshest: Severity,
    pub has_disk_errors: bool,
    /// The number of the command's points.
    pub points: usize,
    /// The number of points that were to be tried.
    pub tried_points: usize,
    /// The number of distinct states that were checked.
    pub states: usize,
    pub promises: usize,
    pub early_end: Option<EarlyEnd>,
    /// What a search without an early end has tried.
    pub coverage: Option<Coverage>,
    /// The switch that would crash the recovery, if the test lacks it.
    pub missing_switch: Option<&'static str>,
    /// The clauses that weaken a pass.
    pub caveats: Vec<String>,
    /// The writes that no fault undoes.
    pub uncovered: Vec<Uncovered>,
    pub failures: Vec<Failure>,
    /// The path of the page, if there is a failure.
    pub page: Option<PathBuf>,
    /// The error for the first saved state or page that can't be written.
    pub unwritten: Option<String>,
}

impl Report {
    /// The report of a `test` that has not checked any state.
    pub(super) fn new(test: &Test, verdict: Verdict) -> Report {
        let switch = if test.has_closures { ".crash_recovery(..)" } else { "--crash-recovery" };
        Report {
            name: test.name.clone(),
            verdict,
            harshest: test.harshest,
            has_disk_errors: test.has_disk_errors,
            missing_switch: if test.recoveries == 0 { Some(switch) } else { None },
            points: 0,
            tried_points: 0,
            states: 0,
            promises: 0,
            early_end: None,
            coverage: None,
            caveats: Vec::new(),
            uncovered: Vec::new(),
            failures: Vec::new(),
            page: None,
            unwritten: None,
        }
    }

    /// The first line of the report.
    pub fn heading(&self) -> String {
        let states = counted(self.states, "state");
        let points = counted(self.points, "point");
        let extent = if self.tried_points < self.points {
            format!("{states} at {} of {points}", self.tried_points)
        } else {
            format!("{states} at {points}")
        };
        let mut caveats = Vec::from_iter(self.caveats.iter().map(String::as_str));
        if !self.uncovered.is_empty() {
            caveats.push("faults do not cover all writes");
        }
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
        excerpt(&format!("{}: {result} ({})", self.name, self.faults()), usize::MAX)
    }

    /// The kinds of fault that were tried, and for a pass the one that was not.
    fn faults(&self) -> String {
        let errors = match &self.coverage {
            Some(Coverage { disk_errors: 0, .. }) => None,
            Some(coverage) => Some(counted(coverage.disk_errors, "disk error")),
            None if self.has_disk_errors => Some("disk errors".to_owned()),
            None => None,
        };
        let tried = match (self.harshest, errors) {
            (Severity::Crash, None) => "only crashes".to_owned(),
            (Severity::Crash, Some(errors)) => format!("crashes and {errors}"),
            (Severity::PowerLoss, None) => "crashes, and power losses under `journaled`".to_owned(),
            (Severity::PowerLoss, Some(errors)) => {
                format!("crashes, {errors}, and power losses under `journaled`")
            }
            (Severity::PosixPowerLoss, None) => "crashes and power losses".to_owned(),
            (Severity::PosixPowerLoss, Some(errors)) => {
                format!("crashes, {errors} and power losses")
            }
        };
        if let Some(switch) = self.missing_switch
            && self.verdict == Verdict::Holds
        {
            format!("{tried}; none in the recovery without `{switch}`")
        } else {
            tried
        }
    }

    /// The notes below the first line.
    pub fn notes(&self) -> Vec<String> {
        let uncovered = self.uncovered.iter().map(|way| match way {
            Uncovered::OutsideFolder(path) => {
                format!("all runs and checks share {}, which is outside the folder", path.display())
            }
            way => format!("no fault undoes {way}"),
        });
        let mut notes = Vec::from_iter(uncovered);
        if let Some(early_end) = self.early_end
            && !self.failures.is_empty()
        {
            let why = match early_end {
                EarlyEnd::SlowChecks => "because several checks hang or exceed a limit",
                EarlyEnd::FirstFailure => "at its first failure",
                EarlyEnd::Interrupt => "because it was interrupted",
            };
            notes.push(format!(
                "the search has ended early, {why}: it may lack failures, and milder causes"
            ));
        }
        notes.extend(self.coverage.as_ref().and_then(Coverage::note));
        notes.extend(self.unwritten.clone());
        notes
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
        let mut lines = Vec::from_iter(lines.iter().map(|line| excerpt(line, 300)));
        if let Some(page) = &self.page {
            lines.extend([
                String::new(),
                format!("view:    {}", quoted(&[page.display().to_string()])),
            ]);
        }
        if let Some(command) = self.failures.iter().find_map(|failure| failure.recheck.as_ref()) {
            // A check may be a script of several lines.
            let text = format!("recheck: {command}");
            lines.extend(text.split('\n').map(|line| excerpt(line, usize::MAX)));
        }
        lines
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
        report["failures"] = self.failures.iter().map(Failure::json).collect();
        report["coverage"] = json!(self.coverage);
        report["early_end"] = json!(self.early_end);
        report["page"] = json!(self.page.as_ref().map(|page| page.to_string_lossy()));
        report
    }
}
