//! Limits of seedbed itself that a step can reach. A run ends there as it does at a panic, but the
//! result is undecided: a limit is never a violation.

use super::violation::{Violation, WELL_FORMED};

/// What the message of a limit begins with.
pub(crate) const LIMIT: &str = "a limit of seedbed is reached: ";

/// The limit of a search that watches for clients that retry: see `crate::check::passes::retries`.
#[doc(hidden)]
pub const MANY_RETRIES: &str = "a client keeps abandoning and retrying requests";

/// The limit of a search that reuses identifiers: see `crate::check::space::retired`.
pub(crate) const KEEPS_IDENTIFIERS: &str = "the service stores or compares request identifiers";

/// Ends the running step, and its run.
#[cold]
#[doc(hidden)]
pub fn reach_limit(limit: &str) -> ! {
    panic!("{LIMIT}{limit}")
}

impl Violation {
    /// The message of the limit, if a limit has ended the run, and no violation.
    pub(crate) fn limit(&self) -> Option<&str> {
        let begin = self.reason.find(LIMIT).filter(|_| self.property == WELL_FORMED)?;
        Some(&self.reason[begin..])
    }
}
