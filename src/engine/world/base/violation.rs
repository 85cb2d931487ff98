//! Violations of properties.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::property::CALLS_RETURN;

/// The property that a deadlock violates. A call that hangs has one name in every engine, so this
/// is [`CALLS_RETURN`].
#[doc(hidden)]
pub const NO_DEADLOCK: &str = CALLS_RETURN;

/// The reasons why a state violates [`CALLS_RETURN`].
pub(crate) const DEADLOCK: &str = "a call is open, and only faults are enabled";

pub(crate) const UNANSWERED: &str = "after the last step, no run without faults answers";

/// How the reason begins if a monitor finds a violation at quiescence.
pub(crate) const AT_THE_END: &str = "at the end of the run";

/// The reason why a world that changes for ever violates a property of the quiescent state.
pub(crate) const NEVER_QUIESCENT: &str = "the world never comes to rest";

/// How the reason begins if a history is not linearizable. The contradicting calls follow.
#[doc(hidden)]
pub const NO_ORDER: &str = "no order explains";

/// The name of the built-in property that the code of a scenario and of its protocol is
/// well-formed.
///
/// The code must not panic, must send messages and calls only to nodes that exist, and must reply
/// to each call at most once. In a timed world, time must also be able to advance.
pub const WELL_FORMED: &str = "well-formed steps";

/// A violated property, and the reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[doc(alias = "counterexample")]
pub struct Violation {
    /// The name of the violated property.
    pub property: String,
    /// How the property is violated.
    pub reason: String,
}

impl Violation {
    /// Creates a violation of the named property.
    pub fn new(property: &str, reason: impl Into<String>) -> Self {
        Violation { property: property.to_owned(), reason: reason.into() }
    }

    /// The user's code panicked: [`caught`] gives the reason.
    #[doc(hidden)]
    pub fn panicked(reason: String) -> Self {
        Violation::new(WELL_FORMED, reason)
    }

    /// Whether a search has shown that no run without faults answers an open call. Other
    /// violations of [`CALLS_RETURN`] show one run in which a call does not return.
    #[doc(hidden)]
    pub fn is_unanswered(&self) -> bool {
        self.property == CALLS_RETURN && self.reason.starts_with(UNANSWERED)
    }

    /// Whether no run without faults ends an open call: see [`Violation::is_unanswered`], and
    /// [`World::is_deadlock`].
    #[doc(hidden)]
    pub fn is_deadlock(&self) -> bool {
        self.is_unanswered() || self.property == CALLS_RETURN && self.reason == DEADLOCK
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.reason)
    }
}

/// How a run violates a liveness property: after so many steps, the next ones come again and again.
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
pub fn stands_still() -> Violation {
    Violation::new(WELL_FORMED, "no time passes any more: what is due at once never ends")
}
