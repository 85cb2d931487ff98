//! Backward compatibility: items that programs for earlier versions use, and the models do not.
//!
//! The lease lock had a renaming of its own, and scenarios now use `.alike(2..)`. The lock server
//! had a setting for the clock by which a lease expires, and scenarios now name the bug, as in
//! `.with_bug(Bug::OwnClock)`.

use crate::{lease_lock, lock_server};

models_parts::interchange!(lease_lock::LeaseLock);

/// How a client of the lock server detects that its lease has expired. Scenarios now name the bug.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Expiry {
    #[default]
    Timer,
    OwnClock,
    ServersClock,
}

impl Expiry {
    /// The bugs that correspond to this setting.
    pub(crate) fn iter(self) -> impl Iterator<Item = &'static lock_server::Bug> {
        let bug = match self {
            Expiry::Timer => None,
            Expiry::OwnClock => Some(&lock_server::Bug::OwnClock),
            Expiry::ServersClock => Some(&lock_server::Bug::ServersClock),
        };
        bug.into_iter()
    }
}
