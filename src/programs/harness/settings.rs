//! The settings that decide what a seed does. Their defaults and stored names are Maelstrom's.

use std::fmt::{self, Display};
use std::num::NonZeroU16;
use std::ops::RangeInclusive;

use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};

use super::front_end::{FrontEnd, Setting};
use super::points::Pattern;
use super::time::{MILLISECOND, SECOND, Time};
use super::topology::Topology;

pub const NODES_MAX: usize = 64;
pub const CLIENTS_MAX: usize = 1_000;
pub const SECONDS_MAX: f64 = 3_600.0;
const CALLS_MAX: f64 = 500_000.0;

/// The options that Maelstrom names differently, each with that name. Both names work.
const RENAMED: [(&str, &str); 4] = [
    ("duration", "time-limit"),
    ("faults", "nemesis"),
    ("fault-interval", "nemesis-interval"),
    ("fault-targets", "nemesis-targets"),
];

/// The name that help and messages have for an `option`, which is without its hyphens.
pub fn current_name(option: &str) -> &str {
    RENAMED.iter().find(|(_, stored)| *stored == option).map_or(option, |(current, _)| current)
}

/// The name that traces have for an `option`. With underscores, it is a field of [`Settings`].
pub fn stored_name(option: &str) -> &str {
    RENAMED.iter().find(|(current, _)| *current == option).map_or(option, |(_, stored)| stored)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum Nemesis {
    Partition,
    Loss,
    Duplication,
    Pause,
    #[cfg_attr(feature = "cli", value(alias = "kill"))]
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
        match (front_end, self) {
            (FrontEnd::Builder, Nemesis::Command) => "stop-or-custom".to_owned(),
            _ => name_of(&self),
        }
    }

    /// What a user of `front_end` writes to ask for this kind of fault, in backticks.
    pub fn request(self, front_end: FrontEnd) -> String {
        match (front_end, self) {
            (FrontEnd::CommandLine, _) => format!("`--faults {}`", name_of(&self)),
            (FrontEnd::Builder, Nemesis::Command) => "`Fault::Stop` or `custom_fault`".into(),
            (FrontEnd::Builder, _) => format!("`Fault::{self:?}`"),
        }
    }

    /// Whether the fault kills a node's process when it begins.
    pub fn kills(self) -> bool {
        matches!(self, Nemesis::Crash | Nemesis::PowerLoss)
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
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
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
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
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
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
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

#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::Args))]
pub struct Settings {
    /// The requests that clients make, and what must hold
    #[cfg_attr(feature = "cli", arg(short, long, value_enum, default_value = "lin-kv"))]
    pub workload: Workload,
    /// The number of nodes, which are then named n0, n1 and so on
    #[cfg_attr(feature = "cli", arg(long, value_name = "N", default_value = "5"))]
    pub node_count: usize,
    #[cfg_attr(feature = "cli", arg(skip))]
    #[serde(default, skip_serializing_if = "Names::is_empty")]
    pub node_names: Names,
    /// The number of clients, or with an `n` the number for each node
    #[cfg_attr(feature = "cli", arg(long, value_name = "N", default_value = "1n"))]
    #[cfg_attr(feature = "cli", arg(value_parser = concurrency))]
    pub concurrency: Concurrency,
    /// For how many simulated seconds clients make requests in each run
    #[cfg_attr(feature = "cli", arg(long = "duration", alias = "time-limit"))]
    #[cfg_attr(feature = "cli", arg(value_name = "SECONDS", default_value = "60"))]
    pub time_limit: f64,
    /// The requests per second of all clients together
    #[cfg_attr(feature = "cli", arg(long, default_value = "5"))]
    pub rate: f64,
    /// The mean latency of a message between nodes
    ///
    /// Each message takes 0.2 to 0.4 ms more than its latency.
    #[cfg_attr(feature = "cli", arg(long, value_name = "MILLISECONDS", default_value = "0"))]
    pub latency: u16,
    /// The distribution of latencies. Only `constant` keeps the order of a link's messages
    #[cfg_attr(feature = "cli", arg(long, value_enum, value_name = "KIND"))]
    #[cfg_attr(feature = "cli", arg(default_value = "constant"))]
    pub latency_dist: Distribution,
    /// The faults to inject; by default none
    #[cfg_attr(feature = "cli", arg(long = "faults", alias = "nemesis"))]
    #[cfg_attr(feature = "cli", arg(value_enum, value_name = "FAULTS", value_delimiter = ','))]
    pub nemesis: Vec<Nemesis>,
    /// The mean duration of a fault, and the mean time between two of one kind
    #[cfg_attr(feature = "cli", arg(long = "fault-interval", alias = "nemesis-interval"))]
    #[cfg_attr(feature = "cli", arg(value_name = "SECONDS", default_value = "10"))]
    pub nemesis_interval: f64,
    /// In one seed in four, lets one fault last from 10 seconds to 2 minutes
    ///
    /// The run gets that much longer, and has few requests in the further time.
    #[cfg_attr(feature = "cli", arg(long, value_name = "BOOL", action = clap::ArgAction::Set))]
    #[cfg_attr(feature = "cli", arg(num_args = 0..=1, require_equals = true))]
    #[cfg_attr(feature = "cli", arg(default_value = "false", default_missing_value = "true"))]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub long_faults: bool,
    /// The nodes that a crash, a power loss or a pause hits together. `minority` is the largest
    /// minority, and `majority` the smallest majority [default: any of these]
    #[cfg_attr(feature = "cli", arg(long = "fault-targets", alias = "nemesis-targets"))]
    #[cfg_attr(feature = "cli", arg(value_enum, value_name = "TARGETS", value_delimiter = ','))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nemesis_targets: Vec<Target>,
    /// The points of a program at which no fault strikes. A cluster has them among its targets.
    #[cfg_attr(feature = "cli", arg(skip))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spared_points: Vec<String>,
    /// The kinds of partition; docs/cli-test.md describes them [default: the first four]
    #[cfg_attr(
        feature = "cli",
        arg(long, value_enum, value_name = "KINDS", value_delimiter = ',')
    )]
    pub partition_kinds: Vec<PartitionShape>,
    /// The topology that `broadcast` suggests to the nodes
    #[cfg_attr(feature = "cli", arg(long, value_enum, default_value = "grid"))]
    pub topology: Topology,
    /// The share of requests that must succeed in each run: from 0 to 1, or `total`
    #[cfg_attr(feature = "cli", arg(long, value_name = "SHARE", default_value = "0"))]
    #[cfg_attr(feature = "cli", arg(value_parser = availability))]
    pub availability: f64,
    /// The isolation levels that transactions must have
    #[cfg_attr(feature = "cli", arg(long, value_name = "MODELS", value_delimiter = ','))]
    #[cfg_attr(feature = "cli", arg(default_value = "strict-serializable"))]
    pub consistency_models: Vec<String>,
    /// The number of keys that are in use at a time
    #[cfg_attr(feature = "cli", arg(long, value_name = "N", default_value = "3"))]
    pub key_count: NonZeroU16,
    /// The maximum number of reads and writes in a transaction
    #[cfg_attr(feature = "cli", arg(long, value_name = "N", default_value = "4"))]
    pub max_txn_length: NonZeroU16,
    /// The number of writes after which a new key replaces a key
    #[cfg_attr(feature = "cli", arg(long, value_name = "N", default_value = "16"))]
    pub max_writes_per_key: NonZeroU16,
    #[cfg_attr(feature = "cli", arg(skip = RulesMarker::Current))]
    #[serde(default)]
    pub rules: RulesMarker,
    /// Where the settings were given, which decides how messages name them.
    #[cfg_attr(feature = "cli", arg(skip))]
    #[serde(skip)]
    pub front_end: FrontEnd,
}

#[cfg(feature = "cli")]
fn concurrency(text: &str) -> Result<Concurrency, &'static str> {
    let parsed = match text.strip_suffix('n') {
        Some(factor) => factor.parse().map(Concurrency::PerNode),
        None => text.parse().map(Concurrency::Total),
    };
    parsed.map_err(|_| "write a number of clients, such as 10, or 2n for two at each node")
}

#[cfg(feature = "cli")]
fn availability(text: &str) -> Result<f64, &'static str> {
    if text == "total" { Ok(1.0) } else { text.parse().map_err(|_| "write a number, or `total`") }
}

/// The name of an enum's variant without fields, such as `Nemesis::PowerLoss`, as files and the
/// command line spell it.
pub fn name_of(variant: &impl Serialize) -> String {
    serde_json::json!(variant).as_str().expect("the variant has no fields").to_owned()
}

fn require<T: PartialOrd + Display>(
    what: &str,
    value: T,
    range: RangeInclusive<T>,
) -> Result<(), String> {
    if range.contains(&value) {
        return Ok(());
    }
    Err(format!("{what} must be from {} to {}, but is {value}", range.start(), range.end()))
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
            front_end: FrontEnd::CommandLine,
        }
    }
}

impl Settings {
    /// Refuses values beyond their limits, and options without an effect.
    pub fn validate(&self) -> Result<(), String> {
        require("`--node-count`", self.node_count, 1..=NODES_MAX)?;
        require("`--concurrency`", self.clients(), 1..=CLIENTS_MAX)?;
        let name = |setting| format!("`{}`", self.front_end.name(setting));
        let (rate, duration) = (name(Setting::Rate), name(Setting::Duration));
        require(&duration, self.time_limit, 0.001..=SECONDS_MAX)?;
        require(&rate, self.rate, 0.0..=100_000.0)?;
        require(&format!("{rate} times {duration}"), self.rate * self.time_limit, 0.0..=CALLS_MAX)?;
        require(&name(Setting::FaultInterval), self.nemesis_interval, 0.01..=SECONDS_MAX)?;
        require(&name(Setting::Availability), self.availability, 0.0..=1.0)?;
        if !self.partition_kinds.is_empty() && !self.nemesis.contains(&Nemesis::Partition) {
            let (kinds, fault) =
                (name(Setting::PartitionKinds), Nemesis::Partition.request(self.front_end));
            return Err(format!("{kinds} has no effect without {fault}"));
        }
        if self.long_faults && !self.can_have_long_faults() {
            let long = name(Setting::LongFaults);
            return Err(format!("{long} has no effect without a fault that can last long"));
        }
        self.validate_targets()?;
        Pattern::parse_all(&self.spared_points, self.front_end)?;
        #[cfg(feature = "judge")]
        self.validate_models()?;
        Ok(())
    }

    #[cfg(feature = "judge")]
    fn validate_models(&self) -> Result<(), String> {
        use seedbed_judge::transactions::{MODELS, model_named};
        use seedbed_support::spelling::hint;

        match self.consistency_models.iter().find(|name| model_named(name.trim()).is_none()) {
            Some(name) => {
                let hint = hint(name, "models", MODELS.map(|model| model.name));
                Err(format!("`--consistency-models` has no model `{name}`; {hint}"))
            }
            None => Ok(()),
        }
    }

    fn validate_targets(&self) -> Result<(), String> {
        let name = self.front_end.name(Setting::FaultTargets);
        if !self.nemesis_targets.is_empty() && !self.stops_nodes() {
            let crash = Nemesis::Crash.request(self.front_end);
            return Err(format!("`{name}` has no effect without {crash}, a power loss or a pause"));
        }
        let Some(target) = self.nemesis_targets.iter().find(|it| it.size(self.node_count) == 0)
        else {
            return Ok(());
        };
        let request = match self.front_end {
            FrontEnd::CommandLine => format!("{name} {}", name_of(target)),
            FrontEnd::Builder => format!("Target::{target:?}"),
        };
        let nodes = counted(self.node_count, "node");
        Err(format!("`{request}` hits no node: it needs more than {nodes}"))
    }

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
