//! Backward compatibility: a setting that programs for earlier versions use, and the models do not.
//!
//! The lock server had a setting for the clock by which a lease expires. Scenarios now name the
//! bug, as in `.with_bug(Bug::OwnClock)`. Each value of the setting other than the default injects
//! the bug of the same name.

use super::Bug;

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
    pub(crate) fn iter(self) -> impl Iterator<Item = &'static Bug> {
        let bug = match self {
            Expiry::Timer => None,
            Expiry::OwnClock => Some(&Bug::OwnClock),
            Expiry::ServersClock => Some(&Bug::ServersClock),
        };
        bug.into_iter()
    }
}
