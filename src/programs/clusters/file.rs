//! The definition of a cluster. A cluster file is parsed into it, and the builder of
//! `seedbed-cluster` fills it directly.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};
use toml::Value;

use super::units;
use crate::harness::settings::SECONDS_MAX;
use crate::harness::time::{self, Time};

/// The name of the machine of `[before-load]`.
pub const BEFORE_LOAD: &str = "before-load";

/// The contents of a cluster file, as they are written.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct File {
    /// The type of object that the cluster implements, as `seedbed judge --object` names it.
    /// Without one, the clients take steps, and check the results themselves.
    pub object: Option<String>,
    /// The consistency models that the histories must satisfy, separated by commas.
    pub model: Option<String>,
    /// The operations that clients make during the load; `None` for all of the object's.
    pub operations: Option<Vec<String>>,
    /// The seconds from the end of the load and of all faults to the final calls.
    #[serde(default, deserialize_with = "units::seconds")]
    pub recovery: Option<f64>,
    /// Whether a run in which the final calls are not served is vacuous, and no violation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_stay_unavailable: bool,
    /// Whether each client's final writes must be served, and not only those of one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub each_takes_writes: bool,
    /// Whether some disk errors end without a restart, after which the server must serve again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub survives_disk_errors: bool,
    /// The number of servers that may stay down for good, while all clients must still be served.
    pub may_stay_down: Option<u16>,
    /// The date of the nodes' wall clocks when a run begins.
    pub date: Option<Value>,
    /// The seconds for which a final call is repeated, and in which a step must end.
    #[serde(default, deserialize_with = "units::seconds")]
    pub step_timeout: Option<f64>,
    /// Whether nodes see several processors, and the threads of servers are preempted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub preemptions: bool,
    /// The seconds for which a preempted thread may stand still.
    #[serde(default, deserialize_with = "units::seconds")]
    pub starvation: Option<f64>,
    /// The seconds by which a slow machine may delay a thread.
    #[serde(default, deserialize_with = "units::seconds")]
    pub max_delay: Option<f64>,
    /// The mean latencies in milliseconds, of which each seed takes one unless `--latency` is
    /// given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "units::milliseconds")]
    pub latencies: Vec<u16>,
    /// The messages of the assertions that must each hold in some run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub required_assertions: Vec<String>,
    #[serde(default)]
    pub file_system: FileSystem,
    /// Whether a node's `/tmp` is on the file system of its folder, and not on one of its own.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub one_file_system: bool,
    /// Defaults for the options of `test`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<String, Value>,
    /// The file's own placeholders with their values, which `--set` may change.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: BTreeMap<String, Value>,
    /// The environment variables of all nodes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub environment: BTreeMap<String, Value>,
    /// The settings that choose the nodes and links which faults may hit, such as `spared-nodes`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub faults: BTreeMap<String, Vec<String>>,
    /// The tables `[[server]]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub server: Vec<Group>,
    /// The tables `[[client]]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub client: Vec<Group>,
    /// The command that runs when all servers are ready, and before the load.
    pub before_load: Option<BeforeLoad>,
    pub leader: Option<Leader>,
    /// The tables `[[fault]]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fault: Vec<UserFault>,
}

/// The table `[before-load]`.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { command = \"./join\" }")]
pub struct BeforeLoad {
    pub command: Command,
    /// The seconds that the command may take.
    #[serde(default, deserialize_with = "units::seconds")]
    pub timeout: Option<f64>,
}

/// The table `[leader]`: how the leader is found, and how many faults are aimed at it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { log = \"became leader\" }")]
pub struct Leader {
    /// A text that a server logs when it becomes the leader.
    pub log: Option<String>,
    /// A command that prints the leader's name or address.
    pub command: Option<Command>,
    /// The seconds that the command may take.
    #[serde(default, deserialize_with = "units::seconds")]
    pub timeout: Option<f64>,
    /// The share of the faults that are aimed at the leader, from 0 to 1.
    pub share: Option<f64>,
}

/// A table `[[fault]]`: a fault that the user defines, and that hits one server.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserFault {
    pub name: String,
    /// The signal that the server gets when the fault begins, such as `SIGTERM`.
    pub signal: Option<String>,
    /// The command that runs when the fault begins.
    pub command: Option<Command>,
    /// The command that runs when the fault ends.
    pub undo: Option<Command>,
    /// The seconds that each of the commands may take.
    #[serde(default, deserialize_with = "units::seconds")]
    pub timeout: Option<f64>,
}

/// The model of a file system, which decides what a power loss may undo.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum FileSystem {
    /// A power loss may undo any operation that was not synced.
    #[default]
    Posix,
    /// As on ext4: a power loss may undo any unsynced data, but names keep their order.
    Journaled,
}

/// A table `[[server]]` or `[[client]]`: nodes that run the same command.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Group {
    pub names: Vec<String>,
    pub command: Command,
    /// A command that runs once in each node's folder, before all runs, which start from its
    /// result.
    pub setup: Option<Command>,
    /// The text of each file that a node's folder has at the start, by its path in that folder.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub environment: BTreeMap<String, Value>,
    /// For each of `names`, the node's address. By default, addresses count from 10.0.0.1.
    pub addresses: Option<Vec<Ipv4Addr>>,
    /// For each of `names`, the node on whose side it is in every partition.
    pub beside: Option<Vec<String>>,
    pub ready: Option<Ready>,
    /// The servers that must be ready before the servers of this group first start.
    pub after: Option<Vec<String>>,
    pub on_exit: Option<OnExit>,
    /// The seconds after the beginning of the load at which the servers of this group first start.
    #[serde(default, deserialize_with = "units::seconds")]
    pub joins_at: Option<f64>,
    /// The command with which a server restarts once the load has begun.
    pub upgrade: Option<Command>,
    /// Whether the clients of this group choose their own calls, and print their history.
    pub own_history: Option<bool>,
    /// Whether the closure of this client is the script of its test.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub script: bool,
    /// Whether the command runs a closure. Only the traces of older releases have this key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub closure: bool,
}

/// The command of a node: a line that is split as a shell would, or a list of words.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged, expecting = "a command must be a string, or a list of strings")]
pub enum Command {
    Line(String),
    Words(Vec<String>),
    /// The words that start a test program, and the variables that make it run one of its closures.
    Closure {
        closure: Vec<String>,
        environment: BTreeMap<String, String>,
    },
}

impl Default for Command {
    fn default() -> Command {
        Command::Words(Vec::new())
    }
}

/// The conditions under which a server is ready. All that are given must hold.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { port = 6379 }")]
pub struct Ready {
    /// A port at which the server listens, or 0 for a worker that listens at none.
    pub port: Option<u16>,
    /// A text that a line of the server's log must contain. Only its first start must log it.
    pub log: Option<String>,
    /// The seconds that the server may take to get ready.
    #[serde(default, deserialize_with = "units::seconds")]
    pub timeout: Option<f64>,
}

/// What follows if a server exits by itself.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnExit {
    #[default]
    Fail,
    Restart,
    StayDown,
}

impl Command {
    /// The words of the command, with their placeholders.
    pub fn words(&self) -> Result<Vec<String>, &'static str> {
        let words = match self {
            Command::Line(line) => shlex::split(line).ok_or("a quote in the command never ends")?,
            Command::Words(words) | Command::Closure { closure: words, .. } => words.clone(),
        };
        if words.is_empty() { Err("the command is empty") } else { Ok(words) }
    }
}

impl File {
    /// The text of a cluster file with this definition.
    pub fn text(&self) -> String {
        toml::to_string(self).expect("a definition is plain data")
    }

    pub fn parse(text: &str) -> Result<File, String> {
        // The strings of a file from Windows must not give a server other line ends.
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        toml::from_str(&text).map_err(|error| match error.span().filter(|span| span.end > 0) {
            Some(span) => {
                let line = 1 + text.bytes().take(span.start).filter(|byte| *byte == b'\n').count();
                let advice = brackets(text.lines().nth(line - 1).unwrap_or_default());
                format!("line {line}: {}", advice.as_deref().unwrap_or(error.message().trim_end()))
            }
            None => error.message().trim_end().to_owned(),
        })
    }
}

/// What is wrong with `line`, if it is the header of a table with the wrong number of brackets.
fn brackets(line: &str) -> Option<String> {
    let header = line.split('#').next()?.replace([' ', '\t'], "");
    let lists = ["[[server]]", "[[client]]", "[[fault]]"];
    let single =
        ["[options]", "[parameters]", "[environment]", "[faults]", "[before-load]", "[leader]"];
    let name = |header: &str| header.trim_matches(['[', ']']).to_owned();
    let right = lists.into_iter().chain(single).find(|it| name(it) == name(&header))?;
    (header != right).then(|| format!("write `{right}`, not `{header}`"))
}

/// A TOML value as a command line would have it. The items of a list are separated by commas.
pub fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(plain)).join(","),
        other => other.to_string(),
    }
}

/// The value `seconds` of the key `key` as a time. Fails if it is negative, or too long.
pub fn duration(key: &str, seconds: f64) -> Result<Time, String> {
    if (0.0..=SECONDS_MAX).contains(&seconds) {
        Ok(time::from_seconds(seconds))
    } else {
        Err(format!("`{key}` must be from 0 to {SECONDS_MAX} seconds, but is {seconds}"))
    }
}
