//! How a native run ends, and when it counts as a hang.

use std::process::ExitStatus;
use std::time::Duration;

#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub enum Ending {
    Exit(ExitStatus),
    Hang,
    Interrupt,
}

/// The times after which a native run counts as a hang.
#[derive(Clone, Copy)]
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub struct RunLimit {
    /// The time for which all its threads may wait without a timeout. A run that has changed files
    /// and has a socket always gets the [longest](Self::LONGEST) time.
    pub blocked: Duration,
    /// For a test that hangs under a seed, the time for which it may poll or spin. This applies
    /// only while the user's files are unchanged.
    pub polling: Option<Duration>,
}

impl RunLimit {
    /// The limit on a run that the simulation tells nothing about. It may wait for a server.
    pub const LONGEST: RunLimit = RunLimit { blocked: Duration::from_secs(600), polling: None };
}
