//! How a check ends, and why it stops early. Code decides by these types, and only people read
//! their text.

use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};

use crate::process::Shortage;
use crate::world::{Finding, Limit};

/// The verdict of a model-checking run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CheckOutcome {
    /// Every reachable state was checked, and no property is violated.
    Holds,
    /// A property is violated.
    Violated(Finding),
    /// The search found no violation, but it stopped early or could not decide a property.
    Incomplete {
        /// Why the search is incomplete.
        reason: Stop,
    },
    /// No property is violated, but only because a property was never put to the test.
    #[doc(alias = "vacuity")]
    Vacuous {
        /// Why the result is vacuous.
        reason: String,
    },
}

impl CheckOutcome {
    /// Returns the name of the verdict, as in JSON: `holds`, `violated`, `incomplete` or `vacuous`.
    pub fn word(&self) -> &'static str {
        match self {
            CheckOutcome::Holds => "holds",
            CheckOutcome::Violated(_) => "violated",
            CheckOutcome::Incomplete { .. } => "incomplete",
            CheckOutcome::Vacuous { .. } => "vacuous",
        }
    }

    /// Returns the violation, if there is one.
    pub fn violation(&self) -> Option<&Finding> {
        if let CheckOutcome::Violated(violation) = self { Some(violation) } else { None }
    }

    /// Returns why the check is incomplete, if it is. This is never [`Stop::Explained`].
    pub fn stop(&self) -> Option<&Stop> {
        if let CheckOutcome::Incomplete { reason } = self { Some(reason.cause()) } else { None }
    }

    /// Returns the reason of any outcome but *holds*, as text.
    pub fn reason(&self) -> Option<String> {
        match self {
            CheckOutcome::Holds => None,
            CheckOutcome::Violated(Finding { reason, .. }) | CheckOutcome::Vacuous { reason } => {
                Some(reason.clone())
            }
            CheckOutcome::Incomplete { reason } => Some(reason.to_string()),
        }
    }
}

/// Why a check is incomplete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum Stop {
    /// Memory or time has run out, or Ctrl-C was pressed.
    #[error(transparent)]
    Shortage(#[from] Shortage),
    /// The search has taken as many transitions as its options allow.
    #[error("the search stopped at {}", counted(.0, "transition"))]
    MaxStates(usize),
    /// The search has reached its depth bound.
    #[error("the search stopped at depth {0}")]
    MaxDepth(usize),
    /// The visited set has no further ids.
    #[error("the search stopped because its state tables are full")]
    TablesFull,
    /// A run has reached a limit of seedbed.
    #[error("{0}")]
    Limit(Limit),
    /// The disk, a checkpoint or another process has failed.
    #[error("{0}")]
    Io(String),
    /// A repeated step had another outcome.
    #[error("a handler is not pure: {0}")]
    NotPure(String),
    /// A step had another outcome in another process.
    #[error(
        "a handler is not pure, or a `Hash` differs between processes: a step had a different \
         outcome in another process"
    )]
    DiffersBetweenProcesses,
    /// A library's node had two outcomes after the same inputs.
    #[error("the library is not deterministic: {0}")]
    NondeterministicLibrary(String),
    /// The `Eq`, `Ord` and `Hash` of one of the protocol's types contradict each other.
    #[error("{0}")]
    InconsistentTraits(String),
    /// A renamed state behaves differently.
    #[error("the declared symmetry does not hold: {0}")]
    NotSymmetric(String),
    /// A node retransmits on a FIFO link, in a search that watches for that.
    #[error("a node retransmits on a FIFO link")]
    EndlessQueue,
    /// A FIFO queue is long, in a search that watches for that.
    #[error("a FIFO link has many equal messages")]
    LongQueue,
    /// Ever more messages are in flight on a link, in a search that brings each of its states to
    /// quiescence.
    #[error(
        "the messages in flight from n{from} to n{to} grow without bound, so the search has no \
         end: bound the retransmissions and the replies to replies"
    )]
    UnboundedMessages {
        /// The number of the sender.
        from: u8,
        /// The number of the receiver.
        to: u8,
    },
    /// The search has not entered the states with more repeatable messages than this.
    #[error(
        "some states have too many repeatable messages: more than {0}, or many copies of messages \
         that are sent together"
    )]
    TooManyRepeatable(usize),
    /// A proof-only reduction has met a violation, whose run would not be a shortest one.
    #[error("a property may be violated, and this reduction gives no counterexamples")]
    NoCounterexample,
    /// An abstraction has a counterexample that no run confirms.
    #[error("{0}")]
    Unconfirmed(String),
    /// This search can't decide some property.
    #[error("{0}")]
    Undecided(String),
    /// Another reason, with more about it for people.
    #[error("{before}{cause}{after}")]
    Explained {
        /// The text before that of the cause.
        before: String,
        /// Why the search has stopped.
        cause: Box<Stop>,
        /// The text after that of the cause.
        after: String,
    },
    /// A search by novelty has expanded every state that it has reached.
    #[error("a search by novelty proves nothing, but it has run out of states: try a plain check")]
    NoNewStates,
    /// The caller has ended the search between two levels.
    #[error("the search was ended, because another one has found a violation")]
    Superseded,
}

impl Stop {
    /// Returns this reason without its explanations.
    pub fn cause(&self) -> &Stop {
        if let Stop::Explained { cause, .. } = self { cause.cause() } else { self }
    }

    /// Wraps this reason, so that its text is shown between `before` and `after`.
    #[doc(hidden)]
    #[must_use]
    pub fn explained(self, before: &str, after: &str) -> Stop {
        Stop::Explained {
            before: before.to_owned(),
            cause: Box::new(self),
            after: after.to_owned(),
        }
    }

    /// Whether a step has had two outcomes.
    #[doc(hidden)]
    pub fn is_impurity(&self) -> bool {
        matches!(self, Stop::NotPure(_) | Stop::DiffersBetweenProcesses)
    }
}
