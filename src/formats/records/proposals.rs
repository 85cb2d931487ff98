//! The reader's advice on `--fields` as data, from which its messages take their options.

use std::fmt::{self, Display};
use std::sync::{Mutex, MutexGuard};

pub use super::roles::Role;

/// What makes the reader give advice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Cause {
    /// A record lacks a role that it needs.
    AbsentField,
    /// The field of a role has a value of the wrong form.
    UnreadableField,
    /// A field has no role.
    UnusedField,
    /// No read has a result, but another field looks like one.
    AbsentResult,
    /// The `value` of a read is ignored.
    IgnoredValue,
    /// A read returns a word such as `None` or `timeout`.
    ResultOfRead,
    /// A write returns something that may be a status.
    ResultOfWrite,
    /// An acquire returns a number.
    ResultOfAcquire,
    /// A field has errors.
    Error,
    /// A field has flags that are not understood.
    Flag,
    /// A field has statuses that are not understood.
    Status,
    /// Some records have a return time, and others only a duration.
    IgnoredDuration,
    /// A time or a duration lacks its unit.
    AbsentUnit,
    /// No record names its client.
    AbsentClient,
}

impl Cause {
    /// All causes, in their order.
    pub const ALL: [Cause; 14] = [
        Cause::AbsentField,
        Cause::UnreadableField,
        Cause::UnusedField,
        Cause::AbsentResult,
        Cause::IgnoredValue,
        Cause::ResultOfRead,
        Cause::ResultOfWrite,
        Cause::ResultOfAcquire,
        Cause::Error,
        Cause::Flag,
        Cause::Status,
        Cause::IgnoredDuration,
        Cause::AbsentUnit,
        Cause::AbsentClient,
    ];
}

/// What follows the name of the field in a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Detail {
    /// Nothing: the whole field gets the role.
    None,
    /// The values with which the field has the role.
    Values(Vec<String>),
    /// Values that the user has to supply.
    OpenValues,
    /// A unit that the user has to supply. The text has `ms` as an example.
    OpenUnit,
}

/// One proposed `ROLE=NAME`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Proposal {
    pub role: Role,
    pub path: String,
    pub detail: Detail,
}

impl Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.role.name(), self.path)?;
        match &self.detail {
            Detail::None => Ok(()),
            Detail::Values(values) => write!(f, ":{}", values.join("/")),
            Detail::OpenValues => f.write_str(":VALUE"),
            Detail::OpenUnit => f.write_str(":ms"),
        }
    }
}

/// Proposals that are to be added to `--fields` together.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Advice {
    pub cause: Cause,
    pub proposals: Vec<Proposal>,
}

/// The distinct advice in the notes or the error of a reading.
#[derive(Debug, Default)]
pub(crate) struct AdviceLog(Mutex<Vec<Advice>>);

impl AdviceLog {
    pub fn entries(&self) -> MutexGuard<'_, Vec<Advice>> {
        self.0.lock().expect("nobody panics with the lock")
    }

    pub fn add(&self, advice: Advice) {
        let mut entries = self.entries();
        if !entries.contains(&advice) {
            entries.push(advice);
        }
    }
}
