//! The revisions of the rules by which a test runs, and their behaviours.

use seedbed_supervisor::Rules;
use serde::{Deserialize, Serialize};

/// A revision of the rules by which a test runs. New runs have the latest revision, which is the
/// default, and a stored trace keeps its own. Only [`Revision::behaviours`] compares revisions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Revision {
    /// The revision of seedbed 0.3.0, whose traces name none.
    First,
    /// The revision of seedbed 0.4.0.
    #[default]
    FileIdentity,
}

/// How a test runs under one revision.
#[derive(Clone, Copy)]
pub struct Behaviours {
    /// The rules of the supervisor.
    pub supervisor: Rules,
    /// The test has the user's `TMPDIR`, and not always `/tmp`.
    pub has_users_tmpdir: bool,
    /// A run that is blocked for ever ends at the time of its last activity.
    pub blocked_run_ends_at_last_activity: bool,
    /// The machine observes the readings of its clocks, and the seed moves addresses.
    pub has_test_settings: bool,
    /// No file of the workspace is newer than the date.
    pub clamps_file_times: bool,
}

impl Revision {
    /// The revision of a trace that names none.
    pub fn first() -> Revision {
        Revision::First
    }

    /// The behaviours of this revision.
    pub fn behaviours(self) -> Behaviours {
        Behaviours {
            supervisor: match self {
                Revision::First => Rules::V5,
                Revision::FileIdentity => Rules::V6,
            },
            has_users_tmpdir: self >= Revision::FileIdentity,
            blocked_run_ends_at_last_activity: self >= Revision::FileIdentity,
            has_test_settings: self >= Revision::FileIdentity,
            clamps_file_times: self >= Revision::FileIdentity,
        }
    }
}
