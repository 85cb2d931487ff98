//! The verdict on a run or a test, and the properties that every kind of test has.

use std::fmt::{self, Display};
use std::io;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::front_end::FrontEnd;
use super::options::table;
use super::settings::Settings;

/// The property that no node exits by itself.
pub const STAYS_UP: &str = "nodes keep running";
/// The property that no node exceeds its limits of CPU time, memory and output.
pub const WITHIN_LIMITS: &str = "nodes stay within their limits";
/// The property that the share of calls which `--availability` asks for succeeds.
pub const AVAILABILITY: &str = "availability";

/// The exit status of a command that has no verdict.
pub const NO_VERDICT: u8 = 3;

/// How a client's call has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    Ok,
    /// The call has had no effect.
    Failed,
    /// The call may have had an effect, or may still have one.
    Unknown,
}

/// How a run violates a property.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// The name of the violated property or consistency model.
    pub property: String,
    /// The explanation, line by line.
    pub reasons: Vec<String>,
    /// The calls that contradict each other, by their indices in the run.
    pub calls: Vec<usize>,
    /// Whether nothing that happens later can undo the violation, as for a safety property.
    pub is_irrevocable: bool,
    /// The most specific name of an anomaly of transactions, such as `write-skew` or `G1a`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub anomaly: Option<String>,
}

impl Violation {
    /// A violation that a longer run might undo. It cites the call with the index `call`, if any.
    pub fn new(property: &str, reason: String, call: Option<usize>) -> Violation {
        let property = property.to_owned();
        let calls = Vec::from_iter(call);
        Violation { property, reasons: vec![reason], calls, is_irrevocable: false, anomaly: None }
    }

    /// A violation of a safety property. It cites the call with the index `call`, if any.
    pub fn irrevocable(property: &str, reason: String, call: Option<usize>) -> Violation {
        Violation { is_irrevocable: true, ..Violation::new(property, reason, call) }
    }
}

/// Why a run has ended before its plan did.
pub enum Stop {
    /// A node has violated a property during the run, for example by exiting.
    Violated(Violation),
    /// A node has stopped answering. All calls of the plan have ended, so they can be judged too.
    Silent(Violation),
    /// The run has no verdict, for this reason.
    Incomplete(String),
    /// The run has no verdict, because its record has grown too large, as this reason says.
    TooLarge(String),
    /// The programs can't be run, for this reason.
    Unusable(String),
}

impl Stop {
    /// The end of a run whose node `name` can't be started. If that is due to the supervisor, the
    /// run is incomplete.
    pub fn of_start(name: &str, error: &io::Error) -> Stop {
        let reason = format!("{name} can't be started: {error}");
        match error.kind() {
            io::ErrorKind::Unsupported => Stop::Incomplete(reason),
            _ => Stop::Unusable(reason),
        }
    }
}

/// The ways in which a run or a test lacks the evidence for a pass.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Skip {
    NoRequestSucceeds,
    OneIdOnly,
    NoWriteSucceeds,
    NoFinalReadSucceeds,
    FinalReadFails,
    NoReadSucceeds,
    /// The history lacks what its judge needs. An old trace that records no kind also has this one.
    #[default]
    NotApplicable,
    /// One of the workload's operations never succeeds.
    TypeNeverSucceeds,
    /// A fault that was asked for does not happen, or no call could show its effect.
    FaultNeverHappens,
    /// An assertion that the test requires is never reached, or its condition is never true.
    AssertionNeverHolds,
    /// The test has threads, but none has been preempted where it should have been.
    NoPreemption,
    /// The process has exited with 0, but its harness has not run the test to its end.
    TestDoesNotEnd,
}

impl Display for Skip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Skip::NoRequestSucceeds => "no request succeeds",
            Skip::OneIdOnly => "only one id is returned",
            Skip::NoWriteSucceeds => "no write succeeds",
            Skip::NoFinalReadSucceeds => "no final read succeeds",
            Skip::FinalReadFails => "a final read fails",
            Skip::NoReadSucceeds => "no read succeeds",
            Skip::NotApplicable => "the history lacks what its judge needs",
            Skip::TypeNeverSucceeds => "a type of request never succeeds",
            Skip::FaultNeverHappens => "a fault never happens",
            Skip::AssertionNeverHolds => "a required assertion never holds",
            Skip::NoPreemption => "no thread is preempted",
            Skip::TestDoesNotEnd => "the test does not run to its end",
        })
    }
}

/// The verdict of one run, or of all runs of a test together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Holds,
    Violated(Violation),
    /// Nothing is violated, but the evidence for a pass is missing.
    Vacuous {
        reason: String,
        #[serde(default)]
        kind: Skip,
    },
    /// A limit or an interrupt has ended the work.
    Incomplete {
        reason: String,
    },
}

impl Verdict {
    pub fn vacuous(kind: Skip, reason: impl Into<String>) -> Verdict {
        Verdict::Vacuous { reason: reason.into(), kind }
    }

    pub fn incomplete(reason: impl Into<String>) -> Verdict {
        Verdict::Incomplete { reason: reason.into() }
    }

    pub fn violation(&self) -> Option<&Violation> {
        if let Verdict::Violated(violation) = self { Some(violation) } else { None }
    }

    pub fn word(&self) -> &'static str {
        match self {
            Verdict::Holds => "holds",
            Verdict::Violated(_) => "violated",
            Verdict::Vacuous { .. } => "vacuous",
            Verdict::Incomplete { .. } => "incomplete",
        }
    }

    /// The exit status of a test with this verdict.
    pub fn status(&self) -> u8 {
        match self {
            Verdict::Holds => 0,
            Verdict::Violated(_) => 1,
            Verdict::Vacuous { .. } | Verdict::Incomplete { .. } => NO_VERDICT,
        }
    }

    /// The verdict on one run, as a clause. If the verdict is *holds* or *violated*, the clause
    /// ends with `extent`, such as ` in 3 steps`.
    pub fn clause(&self, extent: &str) -> String {
        match self {
            Verdict::Holds => format!("no property is violated{extent}"),
            Verdict::Violated(it) => format!("\"{}\" is violated{extent}", it.property),
            // The judge's own reason says whether the check is vacuous or lacks data.
            Verdict::Vacuous { reason, kind: Skip::NotApplicable } => {
                format!("the run has no verdict: {reason}")
            }
            Verdict::Vacuous { reason, .. } => format!("the run is vacuous: {reason}"),
            Verdict::Incomplete { reason } => format!("the run is incomplete: {reason}"),
        }
    }

    /// The fields `verdict`, `reason`, `kind` and `violation` of a report in JSON.
    pub fn json(&self) -> Value {
        let (reason, kind) = match self {
            Verdict::Holds | Verdict::Violated(_) => (None, None),
            Verdict::Vacuous { reason, kind } => (Some(reason), Some(kind)),
            Verdict::Incomplete { reason } => (Some(reason), None),
        };
        let violation = self.violation().map(|violation| {
            json!({ "property": violation.property, "reason": violation.reasons.join(" ") })
        });
        json!({ "verdict": self.word(), "reason": reason, "kind": kind, "violation": violation })
    }
}

/// The violation of [`AVAILABILITY`], if fewer outcomes are `Ok` than `settings` require.
/// `noun` is the plural by which the message names the calls.
pub fn unavailability(
    outcomes: &[Outcome],
    settings: &Settings,
    noun: &str,
    front_end: FrontEnd,
) -> Option<Violation> {
    let required = settings.availability;
    let first = outcomes.iter().position(|outcome| *outcome != Outcome::Ok)?;
    let succeeded = outcomes.iter().filter(|outcome| **outcome == Outcome::Ok).count();
    let all = outcomes.len();
    if succeeded as f64 / (all as f64) >= required {
        return None;
    }
    let name = table::AVAILABILITY.spelling(front_end);
    let reason = format!("{succeeded} of {all} {noun} succeed, but `{name}` is {required}.");
    Some(Violation::new(AVAILABILITY, reason, Some(first)))
}
