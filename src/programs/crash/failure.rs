//! A failure of the check, with the faults that lead to it.

use std::collections::BTreeMap;
use std::path::PathBuf;

use seedbed_supervisor::disk::{Image, LostOperation, Origin};
use seedbed_support::plural::counted;
use serde::Serialize;
use serde_json::{Value, json};

use super::Severity;
use super::calls::Call;
use super::run::Moment;
use crate::harness::text::quoted;

/// The most calls before a fault that are kept for the page, besides lost and failed ones.
const CALLS_MAX: usize = 200;
/// The number of calls that the JSON lists before a fault.
const CALLS_IN_JSON: usize = 8;

/// What a failure needs, from the mildest cause on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    Crash,
    PowerLoss,
    /// A write or a sync fails, and a crash or a power loss may follow.
    DiskError,
    /// A second fault interrupts the recovery from the first one.
    RecoveryCrash,
    PosixPowerLoss,
}

/// A labelled list in the description of a failure.
pub type Part = (&'static str, Vec<String>);

/// A crash or a power loss, with what the run has done before.
#[derive(Clone)]
pub struct Outage {
    pub fault: Severity,
    /// The number of the point at which the fault strikes, from 1. The exit follows the last point.
    point: usize,
    /// The call before which the fault strikes; `None` if the run has ended.
    call: Option<Call>,
    /// What the run does at its end, unless it exits with 0.
    ending: Option<String>,
    /// The last calls before the fault, and the earlier ones that are lost or have failed.
    pub calls: Vec<Call>,
    pub lost: Vec<LostOperation>,
}

fn number_of(operation: &LostOperation) -> Option<usize> {
    if let Origin::Call { number, .. } = operation.origin { Some(number) } else { None }
}

/// The last `most` of `lines`, after a line that counts the others.
fn last_lines(lines: Vec<String>, most: usize) -> Vec<String> {
    let omitted = lines.len().saturating_sub(most);
    let mut last = Vec::new();
    if omitted > 0 {
        last.push(format!("... {omitted} more"));
    }
    last.extend(lines.into_iter().skip(omitted));
    last
}

impl Outage {
    /// The `fault` that leaves `image` at `moment`.
    pub fn new(fault: Severity, moment: &Moment<'_>, image: &Image) -> Outage {
        // One call may be several operations of the disk.
        let mut by_origin = BTreeMap::new();
        for operation in &image.lost {
            by_origin.entry(&operation.origin).or_insert(operation.clone()).is_torn |=
                operation.is_torn;
        }
        let lost = Vec::from_iter(by_origin.into_values());
        let numbers = Vec::from_iter(lost.iter().filter_map(number_of));
        let is_kept = |call: &&Call| {
            call.number + CALLS_MAX > moment.calls.len()
                || call.disk_error.is_some()
                || numbers.binary_search(&call.number).is_ok()
        };
        let ending = moment.ending.filter(|ending| !ending.is_success());
        Outage {
            fault,
            point: moment.calls.len() + 1,
            call: moment.call.cloned(),
            ending: ending.map(|it| it.failure.as_ref().map_or("hangs".into(), |_| it.clause())),
            calls: moment.calls.iter().filter(is_kept).cloned().collect(),
            lost,
        }
    }

    /// How the fault has lost `call`, if it has.
    pub fn loss_of(&self, call: &Call) -> Option<&LostOperation> {
        self.lost.iter().find(|operation| number_of(operation) == Some(call.number))
    }

    fn last_calls(&self, most: usize) -> &[Call] {
        &self.calls[self.calls.len().saturating_sub(most)..]
    }

    fn failed_calls(&self) -> impl Iterator<Item = &Call> {
        self.calls.iter().filter(|call| call.disk_error.is_some())
    }

    fn words_for(&self, operation: &LostOperation) -> String {
        let call = self.calls.iter().find(|call| Some(call.number) == number_of(operation));
        let words = match (call, &operation.origin) {
            (Some(call), _) => call.to_string(),
            (_, origin @ Origin::Mapping { offset, .. }) => format!("{origin}, at {offset}"),
            (_, origin) => origin.to_string(),
        };
        match operation {
            LostOperation { leaves_zeros: true, .. } => words + " (zeros)",
            LostOperation { is_torn: true, .. } => words + " (torn)",
            _ => words,
        }
    }

    /// The errors, the fault and the losses of a run of `program`, with at most `most` losses.
    pub fn parts(&self, program: &str, most: usize) -> [Part; 3] {
        let errors = Vec::from_iter(self.failed_calls().map(Call::to_string));
        let kind = if self.fault == Severity::Crash { "a crash" } else { "a power loss" };
        let fault = match (&self.call, self.ending.as_deref().unwrap_or("exits")) {
            _ if self.fault == Severity::Crash && !self.lost.is_empty() => {
                format!("a crash during call {}", self.point - 1)
            }
            (Some(call), _) => format!("{kind} before {call}"),
            (None, ends) if self.fault == Severity::Crash && !errors.is_empty() => {
                format!("only the disk error, and then the {program} {ends}")
            }
            (None, ends) if self.fault == Severity::Crash => format!("none: the {program} {ends}"),
            (None, ends) => format!("{kind} after the {program} {ends}"),
        };
        let lost = self.lost.iter().map(|operation| self.words_for(operation)).collect();
        [("error", errors), ("fault", vec![fault]), ("lost", last_lines(lost, most))]
    }

    fn json(&self) -> Value {
        let lost_call =
            |call| Some(json!({ "call": call, "is_torn": self.loss_of(call)?.is_torn }));
        json!({
            "point": self.point,
            "call": self.call,
            "calls_before": self.last_calls(CALLS_IN_JSON),
            "failed_calls": Vec::from_iter(self.failed_calls()),
            "loses_power": self.fault != Severity::Crash,
            "lost": Vec::from_iter(self.lost.iter().map(LostOperation::to_string)),
            "lost_calls": Vec::from_iter(self.calls.iter().filter_map(lost_call)),
        })
    }
}

/// One way in which the check fails, with the mildest state in which it does.
pub struct Failure {
    pub cause: Cause,
    /// The fault that ends the command.
    pub outage: Outage,
    /// The fault that ends the first run of the check, if there is one.
    pub recovery: Option<Outage>,
    /// The promises before the fault.
    pub promises: Vec<String>,
    /// What the check does, such as `exits with status 1`.
    pub ending: String,
    /// What the check prints.
    pub output: String,
    /// The number of states in which the check fails in this way.
    pub states: usize,
    /// Where the state is saved, if it is.
    pub folder: Option<PathBuf>,
    /// The shell command that runs the check again in the saved state.
    pub recheck: Option<String>,
}

impl Failure {
    /// The kind of fault that the failure needs, and what the check does.
    pub fn headline(&self) -> String {
        let loses_power = self.recovery.as_ref().unwrap_or(&self.outage).fault != Severity::Crash;
        let when = match self.cause {
            Cause::Crash => "after a crash",
            Cause::PowerLoss => "only after a power loss",
            Cause::DiskError if loses_power => "only after a disk error and a power loss",
            Cause::DiskError => "only after a disk error",
            Cause::RecoveryCrash if loses_power => "only after a power loss in the recovery",
            Cause::RecoveryCrash => "only after a crash in the recovery",
            Cause::PosixPowerLoss => "only under `posix`, after a power loss",
        };
        format!("{when}, the check {} ({})", self.ending, counted(self.states, "state"))
    }

    /// Each fault, with the label of its calls and the program that has made them.
    pub fn outages(&self) -> impl Iterator<Item = (&'static str, &'static str, &Outage)> {
        let recovery = self.recovery.iter().map(|outage| ("recovery", "check", outage));
        [("calls", "command", &self.outage)].into_iter().chain(recovery)
    }

    /// The promises, the last `most` lines of the check, and the saved state.
    pub fn results(&self, most: usize) -> [Part; 3] {
        let promised = match self.promises.last() {
            Some(last) => format!("{}, up to: {last}", counted(self.promises.len(), "line")),
            None => "nothing".to_owned(),
        };
        let saved = self.folder.iter().map(|folder| quoted(&[folder.display().to_string()]));
        [
            ("promised", vec![promised]),
            (
                "check",
                last_lines(
                    self.output.trim_start_matches('\n').lines().map(str::to_owned).collect(),
                    most,
                ),
            ),
            ("saved", saved.collect()),
        ]
    }

    /// All parts of the failure's description. A list has at most `most` entries.
    pub fn parts(&self, most: usize) -> Vec<Part> {
        let mut parts = Vec::new();
        for (label, program, outage) in self.outages() {
            let calls = outage.last_calls(most);
            let omitted = outage.point - 1 - calls.len();
            let mut lines = Vec::new();
            if omitted > 0 {
                lines.push(format!("... {}", counted(omitted, "earlier call")));
            }
            lines.extend(calls.iter().map(Call::to_string));
            parts.push((label, lines));
            parts.extend(outage.parts(program, most));
        }
        parts.into_iter().chain(self.results(most)).collect()
    }

    pub fn json(&self) -> Value {
        let mut failure = self.outage.json();
        failure["fault"] = json!(self.cause);
        failure["recovery"] = json!(self.recovery.as_ref().map(Outage::json));
        failure["promises"] = json!(self.promises.len());
        failure["last_promise"] = json!(self.promises.last());
        failure["ending"] = json!(self.ending);
        failure["output"] = json!(self.output);
        failure["states"] = json!(self.states);
        // A path need not be Unicode, but a string of JSON must be.
        failure["folder"] = json!(self.folder.as_ref().map(|path| path.to_string_lossy()));
        failure["recheck"] = json!(self.recheck);
        failure
    }
}
