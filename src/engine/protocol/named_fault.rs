//! Named faults: faults with budgets of their own, such as a failed `fsync`.

/// A kind of fault that has a name and a budget of its own.
///
/// `Scenario::fault_budget` sets the budget, and so does
/// `--set NAME=2`. The fault happens in a step that asks
/// [`Context::fails`](super::Context::fails), or as a
/// fault timer (`Scenario::fault_timers`). Each occurrence emits a mark with the
/// fault's name.
#[doc(alias("failpoint", "buggify", "custom fault"))]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NamedFault {
    /// The name of its budget, such as `fsync_failures`.
    pub name: &'static str,
    /// One occurrence as a noun phrase, such as `a failed fsync`.
    pub description: &'static str,
}

impl NamedFault {
    /// Defines a fault.
    ///
    /// # Panics
    /// Unless the name consists of lower-case letters, digits and underscores.
    pub const fn new(name: &'static str, description: &'static str) -> NamedFault {
        assert!(is_valid_name(name), "a fault's name has lower-case letters, digits and `_`");
        NamedFault { name, description }
    }
}

/// Whether a text can be the name of a fault, on the command line and in a trace.
#[doc(hidden)]
pub const fn is_valid_name(name: &str) -> bool {
    let mut rest = name.as_bytes();
    while let [b'a'..=b'z' | b'0'..=b'9' | b'_', later @ ..] = rest {
        rest = later;
    }
    rest.is_empty() && !name.is_empty()
}

/// The index of a named fault among those of its scenario.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
#[doc(hidden)]
pub struct FaultId(pub u32);

impl FaultId {
    pub(crate) fn index(self) -> usize {
        self.0 as usize
    }
}

/// An opportunity for a named fault within a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
#[doc(hidden)]
pub struct FaultPoint {
    pub fault: FaultId,
    /// How many opportunities for the same fault the step had before this one, plus
    /// `SECOND_SERIES` if it is of that series. Each series is counted by itself.
    pub ordinal: u16,
}

/// The first ordinal of the opportunities that earlier releases did not have. Stored traces name
/// the others by their ordinals, so these must not shift.
pub(crate) const SECOND_SERIES: u16 = 10_000;

/// Added to the ordinal of a planned fault, which counts the opportunities of both series. A seed
/// does not know which ones its next step has.
pub(crate) const ANY_SERIES: u16 = 30_000;
