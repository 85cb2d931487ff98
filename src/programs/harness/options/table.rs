//! The options that decide what a seed does, and the limits of a process.
//!
//! A row gives an option of the command line, a key of a cluster file's `[options]`, its name in
//! messages, and its defaults.

use seedbed_support::parse::{parse_duration, parse_size};

use super::values::{self, Choice, choice, choices, list, plain, seconds};
use crate::harness::front_end::FrontEnd;
use crate::harness::limits::Limits;
use crate::harness::settings::{Distribution, Nemesis, PartitionShape, Settings, Target, Workload};
use crate::harness::topology::Topology;

/// All that the rows set.
#[derive(Clone, Default)]
pub struct Values {
    pub settings: Settings,
    pub limits: Limits,
}

/// The form of an option's value.
#[derive(Clone, Copy)]
pub enum Type {
    /// A number, a time or a size.
    Quantity,
    /// `true` or `false`. The option alone means `true`.
    Flag,
    /// Any names, with commas.
    Names,
    Choice(fn() -> Vec<Choice>),
    /// Several choices, with commas.
    Choices(fn() -> Vec<Choice>),
}

/// One option.
pub struct Row {
    /// The name on a command line, without its hyphens, and in `[options]`.
    pub name: &'static str,
    /// Maelstrom's name, if that is another. It works too, and traces have it.
    pub old_name: Option<&'static str>,
    pub short: Option<char>,
    /// The method of the builder `Cluster`.
    method: &'static str,
    /// Why a cluster refuses the option, if only a Maelstrom program has it.
    pub refusal: Option<&'static str>,
    pub value_type: Type,
    pub value_name: &'static str,
    /// The default of the command line, as the help shows it.
    pub default: Option<&'static str>,
    /// The default of the builder, if that is another.
    builder_default: Option<&'static str>,
    /// The help. `-h` shows only its first paragraph.
    pub help: &'static str,
    set: fn(&mut Values, &str) -> Result<(), String>,
}

const ROW: Row = Row {
    name: "",
    old_name: None,
    short: None,
    method: "",
    refusal: None,
    value_type: Type::Quantity,
    value_name: "N",
    default: None,
    builder_default: None,
    help: "",
    set: |_, _| Ok(()),
};

/// The rows that set [`Settings`].
pub const SETTINGS: [&Row; 18] = [
    &WORKLOAD,
    &NODE_COUNT,
    &CONCURRENCY,
    &DURATION,
    &RATE,
    &LATENCY,
    &LATENCY_DIST,
    &FAULTS,
    &FAULT_INTERVAL,
    &LONG_FAULTS,
    &FAULT_TARGETS,
    &PARTITION_KINDS,
    &TOPOLOGY,
    &AVAILABILITY,
    &CONSISTENCY_MODELS,
    &KEY_COUNT,
    &MAX_TXN_LENGTH,
    &MAX_WRITES_PER_KEY,
];

/// The rows that set [`Limits`].
pub const LIMITS: [&Row; 2] = [&CPU_LIMIT, &MEMORY];

const WORKLOAD: Row = Row {
    name: "workload",
    short: Some('w'),
    refusal: Some("the file has `object`"),
    value_type: Type::Choice(choices::<Workload>),
    value_name: "WORKLOAD",
    default: Some("lin-kv"),
    help: "The requests that clients make, and what must hold\n\n\
           A pass reports the outcomes of the requests, and the latencies of the successful \
           ones. Its mean number of messages per request counts all messages to nodes and to \
           Maelstrom's services, but none to clients. For `broadcast` and `g-set`, it adds the \
           stable latency: the time from the acknowledgement of an element to the last read \
           that lacks the element.",
    set: |it, text| choice(text).map(|value| it.settings.workload = value),
    ..ROW
};

pub const NODE_COUNT: Row = Row {
    name: "node-count",
    refusal: Some("the file lists the servers"),
    default: Some("5"),
    help: "The number of nodes, which are then named n0, n1 and so on",
    set: |it, text| plain(text).map(|value| it.settings.node_count = value),
    ..ROW
};

pub const CONCURRENCY: Row = Row {
    name: "concurrency",
    refusal: Some("the file lists the clients"),
    default: Some("1n"),
    help: "The number of clients, or with an `n` the number for each node",
    set: |it, text| values::concurrency(text).map(|value| it.settings.concurrency = value),
    ..ROW
};

pub const DURATION: Row = Row {
    name: "duration",
    old_name: Some("time-limit"),
    method: "duration",
    value_name: "TIME",
    default: Some("60s"),
    builder_default: Some("5s"),
    help: "The simulated time for which clients make requests in each run\n\n\
           A number alone counts seconds.",
    set: |it, text| seconds(text).map(|value| it.settings.time_limit = value),
    ..ROW
};

pub const RATE: Row = Row {
    name: "rate",
    method: "rate",
    value_name: "RATE",
    default: Some("5"),
    builder_default: Some("10"),
    help: "The requests per second of all clients together",
    set: |it, text| plain(text).map(|value| it.settings.rate = value),
    ..ROW
};

const LATENCY: Row = Row {
    name: "latency",
    value_name: "TIME",
    default: Some("0ms"),
    help: "The mean latency of a message between nodes\n\n\
           A number alone counts milliseconds. Each message takes 0.2 to 0.4 ms more.",
    set: |it, text| values::milliseconds(text).map(|value| it.settings.latency = value),
    ..ROW
};

const LATENCY_DIST: Row = Row {
    name: "latency-dist",
    value_type: Type::Choice(choices::<Distribution>),
    value_name: "KIND",
    default: Some("constant"),
    builder_default: Some("exponential"),
    help: "The distribution of latencies. Only `constant` keeps the order of a link's messages",
    set: |it, text| choice(text).map(|value| it.settings.latency_dist = value),
    ..ROW
};

pub const FAULTS: Row = Row {
    name: "faults",
    old_name: Some("nemesis"),
    method: "faults",
    value_type: Type::Choices(choices::<Nemesis>),
    value_name: "FAULTS",
    help: "The faults to inject; by default none",
    set: |it, text| list(text).map(|value| it.settings.nemesis = value),
    ..ROW
};

pub const FAULT_INTERVAL: Row = Row {
    name: "fault-interval",
    old_name: Some("nemesis-interval"),
    method: "fault_interval",
    value_name: "TIME",
    default: Some("10s"),
    builder_default: Some("1s"),
    help: "The mean duration of a fault, and the mean time between two of one kind\n\n\
           A number alone counts seconds.",
    set: |it, text| seconds(text).map(|value| it.settings.nemesis_interval = value),
    ..ROW
};

pub const LONG_FAULTS: Row = Row {
    name: "long-faults",
    method: "long_faults",
    value_type: Type::Flag,
    value_name: "BOOL",
    default: Some("false"),
    help: "In one seed in four, lets one fault last from 10 seconds to 2 minutes\n\n\
           The run gets that much longer, and has few requests in the further time.",
    set: |it, text| plain(text).map(|value| it.settings.long_faults = value),
    ..ROW
};

pub const FAULT_TARGETS: Row = Row {
    name: "fault-targets",
    old_name: Some("nemesis-targets"),
    method: "fault_targets",
    value_type: Type::Choices(choices::<Target>),
    value_name: "TARGETS",
    help: "The nodes that a crash, a power loss or a pause hits together. `minority` is the \
           largest minority, and `majority` the smallest majority [default: any of these]",
    set: |it, text| list(text).map(|value| it.settings.nemesis_targets = value),
    ..ROW
};

pub const PARTITION_KINDS: Row = Row {
    name: "partition-kinds",
    method: "partition_kinds",
    value_type: Type::Choices(choices::<PartitionShape>),
    value_name: "KINDS",
    help: "The kinds of partition; docs/reference/faults.md describes them \
           [default: the first four]",
    set: |it, text| list(text).map(|value| it.settings.partition_kinds = value),
    ..ROW
};

const TOPOLOGY: Row = Row {
    name: "topology",
    refusal: Some("the servers have their own configuration"),
    value_type: Type::Choice(choices::<Topology>),
    value_name: "TOPOLOGY",
    default: Some("grid"),
    help: "The topology that `broadcast` suggests to the nodes",
    set: |it, text| choice(text).map(|value| it.settings.topology = value),
    ..ROW
};

pub const AVAILABILITY: Row = Row {
    name: "availability",
    method: "availability",
    value_name: "SHARE",
    default: Some("0"),
    help: "The share of requests that must succeed in each run: from 0 to 1, or `total`",
    set: |it, text| values::availability(text).map(|value| it.settings.availability = value),
    ..ROW
};

const CONSISTENCY_MODELS: Row = Row {
    name: "consistency-models",
    refusal: Some("the file has `model`"),
    value_type: Type::Names,
    value_name: "MODELS",
    default: Some("strict-serializable"),
    help: "The isolation levels that transactions must have",
    set: |it, text| {
        it.settings.consistency_models = text.split(',').map(str::to_owned).collect();
        Ok(())
    },
    ..ROW
};

const KEY_COUNT: Row = Row {
    name: "key-count",
    default: Some("3"),
    help: "The number of keys that are in use at a time",
    set: |it, text| plain(text).map(|value| it.settings.key_count = value),
    ..ROW
};

const MAX_TXN_LENGTH: Row = Row {
    name: "max-txn-length",
    default: Some("4"),
    help: "The maximum number of reads and writes in a transaction",
    set: |it, text| plain(text).map(|value| it.settings.max_txn_length = value),
    ..ROW
};

const MAX_WRITES_PER_KEY: Row = Row {
    name: "max-writes-per-key",
    default: Some("16"),
    help: "The number of writes after which a new key replaces a key",
    set: |it, text| plain(text).map(|value| it.settings.max_writes_per_key = value),
    ..ROW
};

pub const CPU_LIMIT: Row = Row {
    name: "cpu-limit",
    method: "cpu_limit",
    value_name: "DURATION",
    default: Some("5s"),
    help: "The CPU time for which a node may compute without waiting. While it starts, it gets 12 \
           times as much",
    set: |it, text| parse_duration(text).map(|value| it.limits.cpu_max = value),
    ..ROW
};

pub const MEMORY: Row = Row {
    name: "memory",
    method: "memory_limit",
    value_name: "SIZE",
    default: Some("1G"),
    help: "The memory that one node may use\n\n\
           It is sampled every few milliseconds, so a brief peak may go unseen.",
    set: |it, text| parse_size(text).map(|value| it.limits.memory_max = value),
    ..ROW
};

/// All rows.
pub fn all() -> impl Iterator<Item = &'static Row> + Clone {
    SETTINGS.into_iter().chain(LIMITS)
}

/// The rows that a cluster has. They are the keys of its `[options]`.
pub fn of_clusters() -> impl Iterator<Item = &'static Row> + Clone {
    all().filter(|row| row.refusal.is_none())
}

/// The row with this name or old name.
pub fn named(name: &str) -> Option<&'static Row> {
    all().find(|row| row.name == name || row.old_name == Some(name))
}

impl Row {
    /// The name that traces have. With underscores, it is a field of [`Settings`].
    pub fn stored_name(&self) -> &'static str {
        self.old_name.unwrap_or(self.name)
    }

    /// What a user of `front_end` writes for the option.
    pub fn spelling(&self, front_end: FrontEnd) -> String {
        front_end.spell(format!("--{}", self.name), self.method.to_owned())
    }

    /// Gives the option the value `text`. The error says what is wrong with that value.
    pub fn set(&self, values: &mut Values, text: &str) -> Result<(), String> {
        (self.set)(values, text)
    }
}

impl Values {
    /// The defaults of the builder `Cluster`.
    pub fn of_builder() -> Values {
        let mut values = Values::default();
        for row in all() {
            if let Some(default) = row.builder_default {
                row.set(&mut values, default).expect("a default is valid");
            }
        }
        values
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_help_has_the_real_defaults() {
        let mut values = Values::default();
        for row in all() {
            row.default.inspect(|default| row.set(&mut values, default).unwrap());
        }
        assert_eq!(json!(values.settings), json!(Settings::default()));
        assert_eq!(values.limits, Limits::default());
    }

    #[test]
    fn a_time_has_a_unit_or_that_of_its_option() {
        let set = |row: &Row, text| {
            let mut values = Values::default();
            row.set(&mut values, text).map(|()| values.settings)
        };
        for text in ["90", "90s", "1.5m", "90000ms"] {
            assert_eq!(set(&DURATION, text).unwrap().time_limit, 90.0);
            assert_eq!(set(&FAULT_INTERVAL, text).unwrap().nemesis_interval, 90.0);
        }
        for text in ["29", "29ms", "0.029s"] {
            assert_eq!(set(&LATENCY, text).unwrap().latency, 29);
        }
        assert!(set(&LATENCY, "0.5ms").is_err() && set(&LATENCY, "2m").is_err());
    }

    #[test]
    fn a_former_name_of_a_value_works_but_is_not_offered() {
        assert_eq!(list::<Nemesis>("kill,pause"), Ok(vec![Nemesis::Crash, Nemesis::Pause]));
        let offered = choices::<Nemesis>().into_iter().filter(|it| !it.is_alias);
        let offered = Vec::from_iter(offered.map(|it| choice::<Nemesis>(it.name).unwrap()));
        assert_eq!(offered, Nemesis::ALL);
    }
}
