//! Violations of properties.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::limit::Limit;
use super::property::CALLS_RETURN;

/// The property that a deadlock violates. A call that hangs has one name in every engine, so this
/// is [`CALLS_RETURN`].
#[doc(hidden)]
pub const NO_DEADLOCK: &str = CALLS_RETURN;

/// How the reason begins if a history is not linearizable. The contradicting calls follow.
#[doc(hidden)]
pub const NO_ORDER: &str = "no order explains";

/// The name of the built-in property that the code of a scenario and of its protocol is
/// well-formed.
///
/// The code must not panic, must send messages and calls only to nodes that exist, and must reply
/// to each call at most once. A node must not exit in every boot. In a timed world, time must also
/// be able to advance.
pub const WELL_FORMED: &str = "well-formed steps";

/// A violated property, with the cause for programs and the reason for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[doc(alias("violation", "counterexample"))]
#[non_exhaustive]
pub struct Finding {
    /// The name of the violated property.
    pub property: String,
    /// How the property is violated, as a sentence. It may contain any text of the user's code.
    pub reason: String,
    /// The kind of violation.
    #[serde(default)]
    pub cause: Cause,
}

/// The kinds of violation that the engines tell apart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Cause {
    /// The property's own condition is false: in a state, for a monitor, or in a history.
    #[default]
    Condition,
    /// The property is false in the quiescent state.
    AtQuiescence,
    /// The world changes for ever, so it has no quiescent state.
    NeverQuiescent,
    /// One run never does what it should: it is a lasso, or a call hangs in it.
    NoProgress,
    /// A call is open, and only faults are enabled.
    Deadlock,
    /// No run without faults answers an open call.
    Unanswered,
    /// Time can never pass again.
    Timelock,
    /// A message or a call goes to a node that does not exist.
    NoSuchNode,
    /// A message goes over a link that the topology does not have.
    NoSuchLink,
    /// A node answers a call that was never made.
    NoSuchCall,
    /// A node answers a call for the second time.
    SecondReply,
    /// A workload makes a choice where it must not.
    WorkloadChoice,
    /// The user's code has panicked.
    Panic {
        /// The file and line, if they are known.
        place: Option<String>,
        /// The words of the panic's message before the first value. One place may panic for several
        /// reasons, and a shrunk run must keep its own.
        headline: String,
    },
    /// A library's node has had two outcomes after the same inputs. The text shows both.
    Nondeterminism(String),
    /// The run has reached a limit of seedbed. Reports have this as *incomplete* or *undecided*.
    Limit(Limit),
    /// A node exits in every boot, so it never starts again.
    NeverStarts,
    /// A run misses a goal in many repetitions of a cycle of the scenario's views. It is assumed to
    /// do so for ever.
    RepeatedView,
}

#[doc(hidden)]
impl Finding {
    pub fn new(property: &str, cause: Cause, reason: impl Into<String>) -> Self {
        Finding { property: property.to_owned(), cause, reason: reason.into() }
    }

    /// A violation of [`WELL_FORMED`].
    pub fn ill_formed(cause: Cause, reason: impl Into<String>) -> Self {
        Finding::new(WELL_FORMED, cause, reason)
    }

    /// This violation for a lasso with a stem and a cycle of these lengths.
    #[must_use]
    pub fn with_cycle(self, stem: usize, length: usize) -> Self {
        let reason = match self.cause {
            Cause::NeverQuiescent => {
                format!("a fair run never becomes quiescent: {}", repeated(stem, length))
            }
            // This reason states an assumption, and no number of a step.
            Cause::RepeatedView => return self,
            _ => repeated(stem, length),
        };
        Finding { reason, ..self }
    }

    /// Whether a search has shown that no run without faults answers an open call.
    pub fn is_unanswered(&self) -> bool {
        self.cause == Cause::Unanswered
    }

    /// Whether no run without faults ends an open call.
    pub fn is_deadlock(&self) -> bool {
        matches!(self.cause, Cause::Deadlock | Cause::Unanswered)
    }

    /// The limit that has ended the run, if this is no violation.
    pub fn limit(&self) -> Option<Limit> {
        if let Cause::Limit(limit) = self.cause { Some(limit) } else { None }
    }
}

impl Cause {
    /// A panic of which nothing but a sentence is known.
    pub(crate) const SOME_PANIC: Cause = Cause::Panic { place: None, headline: String::new() };
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.reason)
    }
}

/// Describes how a run violates a liveness property: after step `begin`, the next `length` steps
/// are repeated for ever.
#[doc(hidden)]
pub fn repeated(begin: usize, length: usize) -> String {
    match length {
        0 => "after the last step only faults are enabled".to_owned(),
        1 => format!("after step {begin} the next is repeated for ever"),
        _ => format!("after step {begin} the next {length} are repeated for ever"),
    }
}

/// The violation in a world in which time stands still.
#[doc(hidden)]
pub fn timelock() -> Finding {
    Finding::ill_formed(Cause::Timelock, "no time passes any more: what is due at once never ends")
}
