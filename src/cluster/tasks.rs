//! The builders of the search for the leader, and of faults that a test defines.

use std::time::Duration;

use seedbed_programs::clusters::file::{self, Command, UserFault};

/// How the leader is found, for [`Cluster::leader`](crate::Cluster::leader).
#[derive(Clone, Debug)]
#[must_use = "a leader does nothing until it is given to a cluster"]
pub struct Leader(pub(crate) file::Leader);

impl Leader {
    /// The leader is the server that was the last to log this `text`, which may have
    /// [placeholders](crate#placeholders).
    pub fn log(text: impl Into<String>) -> Leader {
        Leader(file::Leader { log: Some(text.into()), ..Default::default() })
    }

    /// The leader is the server whose name or address an [outside command](crate::Program::command)
    /// prints. That runs on a machine of its own, before each fault at the leader.
    pub fn command(line: impl Into<String>) -> Leader {
        Leader(file::Leader { command: Some(Command::Line(line.into())), ..Default::default() })
    }

    /// Sets the time that the command may take. The default is a minute.
    pub fn timeout(self, time: Duration) -> Leader {
        Leader(file::Leader { timeout: Some(time.as_secs_f64()), ..self.0 })
    }

    /// Sets the share of the faults that are aimed at the leader, up to 1. The default is 0.5.
    pub fn share(self, share: f64) -> Leader {
        Leader(file::Leader { share: Some(share), ..self.0 })
    }
}

/// A fault that hits one server, for [`Cluster::custom_fault`](crate::Cluster::custom_fault).
///
/// A server that exits cleanly during the fault starts again when it ends. The fault's commands run
/// on a machine with its `name`. Besides the usual [placeholders](crate#placeholders), they may
/// have `{target}`, `{target.address}` and `{target.number}` for the server.
#[derive(Clone, Debug)]
#[must_use = "a fault does nothing until it is added to a cluster"]
pub struct CustomFault(pub(crate) UserFault);

impl CustomFault {
    /// A fault that sends a `signal`, such as `SIGHUP`.
    pub fn signal(name: impl Into<String>, signal: impl Into<String>) -> CustomFault {
        let signal = Some(signal.into());
        CustomFault(UserFault { name: name.into(), signal, ..Default::default() })
    }

    /// A fault that runs an [outside command](crate::Program::command), which must exit with 0.
    pub fn command(name: impl Into<String>, line: impl Into<String>) -> CustomFault {
        let command = Some(Command::Line(line.into()));
        CustomFault(UserFault { name: name.into(), command, ..Default::default() })
    }

    /// Sets a command that ends the fault. It is repeated each second until it exits with 0.
    pub fn undo(self, line: impl Into<String>) -> CustomFault {
        CustomFault(UserFault { undo: Some(Command::Line(line.into())), ..self.0 })
    }

    /// Sets the time that each command may take. The default is a minute.
    pub fn timeout(self, time: Duration) -> CustomFault {
        CustomFault(UserFault { timeout: Some(time.as_secs_f64()), ..self.0 })
    }
}
