//! The syntax of a cluster file.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use serde::Deserialize;
use toml::Value;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct File {
    pub object: String,
    pub model: Option<String>,
    pub operations: Option<Vec<String>>,
    /// The seconds from the end of the load to the final reads.
    pub recovery: Option<f64>,
    #[serde(default)]
    pub file_system: FileSystem,
    /// Defaults for the options of `test`.
    #[serde(default)]
    pub options: BTreeMap<String, Value>,
    #[serde(default)]
    pub parameters: BTreeMap<String, Value>,
    #[serde(default)]
    pub environment: BTreeMap<String, Value>,
    #[serde(default)]
    pub faults: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    pub server: Vec<Group>,
    #[serde(default)]
    pub client: Vec<Group>,
}

/// What a loss of power may undo.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FileSystem {
    /// Any operation that was not synced.
    #[default]
    Posix,
    /// Only the latest operations, and `fsync` of a file also syncs its creation.
    Journaled,
}

/// Nodes that run the same command.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Group {
    pub names: Vec<String>,
    pub command: Command,
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    #[serde(default)]
    pub environment: BTreeMap<String, Value>,
    pub addresses: Option<Vec<Ipv4Addr>>,
    pub beside: Option<Vec<String>>,
    pub ready: Option<Ready>,
    pub after: Option<Vec<String>>,
    pub on_exit: Option<OnExit>,
    pub own_history: Option<bool>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "a command must be a string, or a list of strings")]
pub enum Command {
    Line(String),
    Words(Vec<String>),
}

/// When a server is ready. All that is given must hold.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { port = 6379 }")]
pub struct Ready {
    pub port: Option<u16>,
    /// A text that it has logged.
    pub log: Option<String>,
    /// The seconds that it may take.
    pub timeout: Option<f64>,
}

/// What follows if a server exits by itself.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnExit {
    #[default]
    Fail,
    Restart,
    StayDown,
}

impl File {
    pub fn parse(text: &str) -> Result<File, String> {
        // The strings of a file from Windows must not give a server other line ends.
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        toml::from_str(&text).map_err(|error| match error.span().filter(|span| span.end > 0) {
            Some(span) => {
                let line = 1 + text.bytes().take(span.start).filter(|byte| *byte == b'\n').count();
                format!("line {line}: {}", error.message().trim_end())
            }
            None => error.message().trim_end().to_owned(),
        })
    }
}

/// A value as a command line would have it. The items of a list are separated by commas.
pub fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(plain)).join(","),
        other => other.to_string(),
    }
}
