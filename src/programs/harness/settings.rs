//! The settings that decide what a seed does. Their defaults and stored names are Maelstrom's.

use std::fmt::{self, Display};
use std::num::NonZeroU16;

use serde::{Deserialize, Serialize};

use super::front_end::FrontEnd;
use super::time::{MILLISECOND, SECOND, Time};
use super::topology::Topology;

pub const NODES_MAX: usize = 64;
pub const CLIENTS_MAX: usize = 1_000;
pub const SECONDS_MAX: f64 = 3_600.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    Echo,
    UniqueIds,
    Broadcast,
    GSet,
    GCounter,
    PnCounter,
    LinKv,
    Kafka,
    TxnRwRegister,
    TxnListAppend,
}

impl Workload {
    /// Whether a run ends with a time to recover, and with final reads.
    pub fn has_final_phase(self) -> bool {
        use Workload::*;
        matches!(self, Broadcast | GSet | GCounter | PnCounter | Kafka)
    }
}

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Nemesis {
    Partition,
    Loss,
    Duplication,
    Pause,
    #[serde(alias = "kill")]
    Crash,
    ClockSkew,
    ClockJump,
    PowerLoss,
    // The faults that the tables `[[fault]]` of a cluster file define.
    Command,
    DiskError,
    Reset,
    SlowLink,
}

impl Nemesis {
    pub const ALL: [Nemesis; 12] = [
        Nemesis::Partition,
        Nemesis::Loss,
        Nemesis::Duplication,
        Nemesis::Pause,
        Nemesis::Crash,
        Nemesis::ClockSkew,
        Nemesis::ClockJump,
        Nemesis::PowerLoss,
        Nemesis::Command,
        Nemesis::DiskError,
        Nemesis::Reset,
        Nemesis::SlowLink,
    ];

    /// The name of this kind of fault in a report.
    pub fn name(self, front_end: FrontEnd) -> String {
        match self {
            Nemesis::Command => front_end.spell(name_of(&self), "stop-or-custom".to_owned()),
            _ => name_of(&self),
        }
    }

    /// What a user of `front_end` writes to ask for this kind of fault, in backticks.
    pub fn request(self, front_end: FrontEnd) -> String {
        let of_builder = match self {
            Nemesis::Command => "`Fault::Stop` or `custom_fault`".to_owned(),
            _ => format!("`Fault::{self:?}`"),
        };
        front_end.spell(format!("`--faults {}`", name_of(&self)), of_builder)
    }

    /// Whether the fault kills a node's process when it begins.
    pub fn kills(self) -> bool {
        matches!(self, Nemesis::Crash | Nemesis::PowerLoss)
    }

    /// Whether a request can wait for the end of a fault of this kind.
    pub fn is_outage(self) -> bool {
        self.kills() || matches!(self, Nemesis::Partition | Nemesis::Pause | Nemesis::Command)
    }

    /// Whether the fault hits links, and not a node.
    pub fn is_of_network(self) -> bool {
        matches!(self, Nemesis::Partition | Nemesis::Loss | Nemesis::Duplication)
            || self.needs_packets()
    }

    /// Whether only the network of a cluster has this fault.
    pub fn needs_packets(self) -> bool {
        matches!(self, Nemesis::Reset | Nemesis::SlowLink)
    }
}

/// The shape of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionShape {
    Isolate,
    Split,
    Ring,
    MinorityThird,
    Bridge,
    OneWay,
}

/// The kinds of partition that Maelstrom makes.
const USUAL_PARTITIONS: &[PartitionShape] = &[
    PartitionShape::Isolate,
    PartitionShape::Split,
    PartitionShape::Ring,
    PartitionShape::MinorityThird,
];

/// The nodes that a crash, a power loss or a pause hits together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Target {
    One,
    MinorityThird,
    Minority,
    Majority,
    All,
}

impl Target {
    pub const ALL: [Target; 5] =
        [Target::One, Target::MinorityThird, Target::Minority, Target::Majority, Target::All];

    /// The number of nodes that are hit in a cluster of `nodes` nodes. A minority may be empty.
    pub fn size(self, nodes: usize) -> usize {
        match self {
            Target::One => 1,
            Target::MinorityThird => (nodes - 1) / 3,
            Target::Minority => (nodes - 1) / 2,
            Target::Majority => nodes / 2 + 1,
            Target::All => nodes,
        }
    }
}

/// A marker in stored settings, which helps to tell the revision of a program's trace before
/// version 6. New settings have it too, because a shard's identity is a digest of their JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RulesMarker {
    /// The settings are from before seedbed 0.2.0, and have no marker.
    #[default]
    Lenient,
    /// The settings are from seedbed 0.2.0 or later.
    Current,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Distribution {
    Constant,
    Uniform,
    Exponential,
}

/// The number of clients, as `--concurrency` gives it: in total, or for each node.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Concurrency {
    Total(u16),
    PerNode(u16),
}

/// The names of the nodes, by their numbers. An empty list stands for `n0`, `n1` and so on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Names(pub Vec<String>);

impl Names {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The names of a run that has only the first `nodes` nodes.
    pub fn first(&self, nodes: usize) -> Names {
        Names(self.0.iter().take(nodes).cloned().collect())
    }
}

/// The stored form of the settings. `options::table` describes each of them, and a shard's identity
/// is a digest of their JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Settings {
    pub workload: Workload,
    pub node_count: usize,
    #[serde(default, skip_serializing_if = "Names::is_empty")]
    pub node_names: Names,
    pub concurrency: Concurrency,
    /// The seconds of the load.
    pub time_limit: f64,
    pub rate: f64,
    /// The mean latency, in milliseconds.
    pub latency: u16,
    pub latency_dist: Distribution,
    pub nemesis: Vec<Nemesis>,
    /// The mean seconds of a fault, and between two of one kind.
    pub nemesis_interval: f64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub long_faults: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nemesis_targets: Vec<Target>,
    /// The points of a program at which no fault strikes. A cluster has them among its targets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spared_points: Vec<String>,
    pub partition_kinds: Vec<PartitionShape>,
    pub topology: Topology,
    pub availability: f64,
    pub consistency_models: Vec<String>,
    pub key_count: NonZeroU16,
    pub max_txn_length: NonZeroU16,
    pub max_writes_per_key: NonZeroU16,
    #[serde(default)]
    pub rules: RulesMarker,
}

/// The name of an enum's variant without fields, such as `Nemesis::PowerLoss`, as files and the
/// command line spell it.
pub fn name_of(variant: &impl Serialize) -> String {
    serde_json::json!(variant).as_str().expect("the variant has no fields").to_owned()
}

/// The defaults of the command line.
impl Default for Settings {
    fn default() -> Settings {
        let positive = |number| NonZeroU16::new(number).expect("it is not 0");
        Settings {
            workload: Workload::LinKv,
            node_count: 5,
            node_names: Names::default(),
            concurrency: Concurrency::PerNode(1),
            time_limit: 60.0,
            rate: 5.0,
            latency: 0,
            latency_dist: Distribution::Constant,
            nemesis: Vec::new(),
            nemesis_interval: 10.0,
            long_faults: false,
            nemesis_targets: Vec::new(),
            spared_points: Vec::new(),
            partition_kinds: Vec::new(),
            topology: Topology::Grid,
            availability: 0.0,
            consistency_models: vec!["strict-serializable".to_owned()],
            key_count: positive(3),
            max_txn_length: positive(4),
            max_writes_per_key: positive(16),
            rules: RulesMarker::Current,
        }
    }
}

impl Settings {
    /// Whether any kind of fault is planned with an end, so that it can be prolonged.
    pub fn can_have_long_faults(&self) -> bool {
        self.nemesis.iter().any(|kind| !matches!(kind, Nemesis::ClockSkew | Nemesis::DiskError))
    }

    /// The kinds of partition that may happen.
    pub fn partition_shapes(&self) -> &[PartitionShape] {
        if self.partition_kinds.is_empty() { USUAL_PARTITIONS } else { &self.partition_kinds }
    }

    /// The largest group of nodes that a crash, a power loss or a pause may hit.
    pub fn most_targets(&self) -> Target {
        self.nemesis_targets.iter().copied().max().unwrap_or(Target::All)
    }

    /// Whether nodes crash, lose power or pause.
    pub fn stops_nodes(&self) -> bool {
        self.nemesis.iter().any(|kind| kind.kills() || *kind == Nemesis::Pause)
    }

    /// Whether a fault may undo what nodes have written, so that their disks must log it.
    pub fn loses_writes(&self) -> bool {
        self.nemesis.iter().any(|kind| matches!(kind, Nemesis::PowerLoss | Nemesis::DiskError))
    }

    pub fn clients(&self) -> usize {
        match self.concurrency {
            Concurrency::Total(clients) => clients.into(),
            Concurrency::PerNode(factor) => usize::from(factor) * self.node_count,
        }
    }

    pub fn mean_latency(&self) -> Time {
        Time::from(self.latency) * MILLISECOND
    }

    /// How long a client waits for a response.
    pub fn client_timeout(&self) -> Time {
        match self.workload {
            Workload::LinKv => SECOND.max(10 * self.mean_latency()),
            _ => 5 * SECOND,
        }
    }
}

/// The main settings, as in the heading of a report.
impl Display for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Settings { node_count, time_limit, rate, latency, .. } = self;
        write!(f, "node-count={node_count} concurrency={} ", self.clients())?;
        write!(f, "duration={time_limit} rate={rate} latency={latency}")?;
        if !self.nemesis.is_empty() {
            write!(f, " faults={}", Vec::from_iter(self.nemesis.iter().map(name_of)).join(","))?;
        }
        if !self.nemesis_targets.is_empty() {
            let targets = Vec::from_iter(self.nemesis_targets.iter().map(name_of));
            write!(f, " fault-targets={}", targets.join(","))?;
        }
        if self.long_faults {
            write!(f, " long-faults")?;
        }
        Ok(())
    }
}
