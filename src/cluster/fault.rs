//! The kinds of fault, and how many servers one hits.

use seedbed_programs::harness::settings::{self, Nemesis};

/// A kind of fault. The faults of the network hit all links, and the others hit servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// Some links lose all packets. TCP retransmits them, so a connection stalls.
    Partition,
    /// The links lose a quarter of their packets.
    Loss,
    /// The links deliver a quarter of their packets twice. TCP hides that, and UDP does not.
    Duplication,
    /// A server's process does not run. Its machine still accepts connections and data.
    Pause,
    /// A server's process is killed, and later starts again. All that it has written survives.
    /// Some crashes and power losses strike right before a system call, also in the first boot.
    Crash,
    /// A server's machine goes silent, and loses some of what was not synced.
    PowerLoss,
    /// A write or a sync of a server fails, once or for a while. The server may then refuse, exit
    /// or panic, but must not acknowledge what it loses. The fault ends with a crash and a restart.
    DiskError,
    /// The wall clocks of the servers are off by up to a second.
    ClockSkew,
    /// The wall clock of a server jumps, and later jumps back.
    ClockJump,
}

impl Fault {
    pub(crate) fn nemesis(self) -> Nemesis {
        match self {
            Fault::Partition => Nemesis::Partition,
            Fault::Loss => Nemesis::Loss,
            Fault::Duplication => Nemesis::Duplication,
            Fault::Pause => Nemesis::Pause,
            Fault::Crash => Nemesis::Crash,
            Fault::PowerLoss => Nemesis::PowerLoss,
            Fault::DiskError => Nemesis::DiskError,
            Fault::ClockSkew => Nemesis::ClockSkew,
            Fault::ClockJump => Nemesis::ClockJump,
        }
    }
}

/// The servers that a pause, a crash or a power loss hits together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Target {
    /// One server.
    One,
    /// The largest minority of the servers.
    Minority,
    /// The smallest majority of the servers.
    Majority,
    /// All servers.
    All,
}

impl Target {
    pub(crate) fn of_settings(self) -> settings::Target {
        match self {
            Target::One => settings::Target::One,
            Target::Minority => settings::Target::Minority,
            Target::Majority => settings::Target::Majority,
            Target::All => settings::Target::All,
        }
    }
}
