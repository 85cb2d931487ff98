//! The kinds of fault, and what refines them.

use seedbed_programs::harness::settings::{self, Distribution, Nemesis, PartitionShape};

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
    /// A server fails to create, open, read, write, sync or rename a file, once or for a while. It
    /// may then refuse, exit or panic, but must not acknowledge what it loses. The fault ends with
    /// a crash and a restart, unless the cluster
    /// [`survives_disk_errors`](crate::Cluster::survives_disk_errors).
    DiskError,
    /// The wall clocks of the servers are off by up to a second.
    ClockSkew,
    /// The wall clock of a server jumps, and later jumps back.
    ClockJump,
    /// One server gets `SIGTERM`, as in a deployment. It may then exit with 0 or by that signal,
    /// and starts again when the fault ends.
    Stop,
    /// The TCP connections of one node are reset at both ends, as by a firewall: all when the fault
    /// begins, and then at a quarter of their requests and responses.
    Reset,
    /// Each packet to or from one node takes from 50 ms to a second more.
    SlowLink,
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
            Fault::Stop => Nemesis::Command,
            Fault::Reset => Nemesis::Reset,
            Fault::SlowLink => Nemesis::SlowLink,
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
    /// The most servers that are less than a third.
    MinorityThird,
}

impl Target {
    pub(crate) fn of_settings(self) -> settings::Target {
        match self {
            Target::One => settings::Target::One,
            Target::Minority => settings::Target::Minority,
            Target::Majority => settings::Target::Majority,
            Target::All => settings::Target::All,
            Target::MinorityThird => settings::Target::MinorityThird,
        }
    }
}

/// The shape of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PartitionKind {
    /// One node is cut off.
    Isolate,
    /// The nodes form two halves.
    Split,
    /// Each node reaches a majority, and no two reach the same one.
    Ring,
    /// Less than a third of the nodes are cut off.
    MinorityThird,
    /// Two sides reach only one shared node.
    Bridge,
    /// One node can't send, or can't receive.
    OneWay,
}

impl PartitionKind {
    pub(crate) fn of_settings(self) -> PartitionShape {
        match self {
            PartitionKind::Isolate => PartitionShape::Isolate,
            PartitionKind::Split => PartitionShape::Split,
            PartitionKind::Ring => PartitionShape::Ring,
            PartitionKind::MinorityThird => PartitionShape::MinorityThird,
            PartitionKind::Bridge => PartitionShape::Bridge,
            PartitionKind::OneWay => PartitionShape::OneWay,
        }
    }
}

/// The distribution of the latencies of packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LatencyDistribution {
    /// Each packet has the mean latency.
    Constant,
    /// A latency is from 0 to twice the mean.
    Uniform,
    /// Most latencies are below the mean, and a few are far above it.
    Exponential,
}

impl LatencyDistribution {
    pub(crate) fn of_settings(self) -> Distribution {
        match self {
            LatencyDistribution::Constant => Distribution::Constant,
            LatencyDistribution::Uniform => Distribution::Uniform,
            LatencyDistribution::Exponential => Distribution::Exponential,
        }
    }
}

/// The model of a file system, which decides what a power loss may undo.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FileSystem {
    /// As on ext4: names keep their order, but data does not.
    Journaled,
    /// All that POSIX allows: any operation that was not synced may be undone.
    Posix,
}

/// A class of crash points, for [`Cluster::spare_point`](crate::Cluster::spare_point).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CrashPoint {
    /// The system calls of a server's first start.
    FirstBoot,
    /// The system calls of a server that recovers after a restart.
    Recovery,
    /// All system calls. Crashes and power losses then come only at random times.
    All,
}

impl From<CrashPoint> for String {
    fn from(point: CrashPoint) -> String {
        String::from(match point {
            CrashPoint::FirstBoot => "first-boot",
            CrashPoint::Recovery => "recovery",
            CrashPoint::All => "all",
        })
    }
}
