//! Trace files. `docs/reference/json.md` describes their format.

use std::path::Path;

use seedbed_support::text::without_bom;
use serde::{Deserialize, Serialize};

use crate::world::{Clocks, Finding, Settings};

/// The version of the files that seedbed writes.
const VERSION: u32 = 2;

/// A saved run, usually a counterexample.
#[doc(alias = "counterexample")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Trace {
    pub(crate) version: u32,
    /// The name of the scenario.
    pub scenario: String,
    /// How the run was found, for people. No result depends on this text.
    #[serde(default)]
    pub from: String,
    /// The seed, if a simulation has found the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// Whether the run has been shrunk.
    #[serde(default)]
    pub shrunk: bool,
    /// The only property that was checked, if one was selected. The run may then pass through
    /// states that violate other properties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub property: Option<String>,
    /// The violation, if there is one.
    pub violation: Option<Finding>,
    /// The name of a variant that satisfies the violated property when it follows the trace as far
    /// as it can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_by: Option<String>,
    /// The settings of the world of which the trace is a path.
    pub settings: Settings,
    /// The scenario's own settings, if the trace is a run on madsim that is no path of the
    /// scenario's own world. Its `settings` may then lack the configured clocks and budgets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hosted: Option<Settings>,
    /// The test whose failure the trace is, if a test has found it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[doc(hidden)]
    pub test: Option<Owner>,
    /// The steps as text, beginning with the start.
    pub trace: Vec<String>,
    /// The length of the stem, if the trace is a lasso: the number of steps before its cycle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cycle: Option<usize>,
}

/// The test that a trace belongs to, and how to recognise the trace's scenario in that test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    #[serde(flatten)]
    pub id: TestId,
    /// How many other scenarios, or lists of them, the test runs before this one.
    pub position: usize,
    /// The settings of the scenario's small world.
    pub small: Settings,
    /// The settings of the scenario's large world.
    pub large: Settings,
    /// The names of the other scenarios of this protocol in the list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub siblings: Vec<String>,
    /// The replay that the user has accepted as one without the trace's bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted: Option<Snapshot>,
}

/// The replay of a regression trace that has no violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// Whether the replay decides the property that the trace violates.
    #[serde(rename = "judged")]
    pub is_judged: bool,
    /// The steps as text, beginning with the start.
    pub trace: Vec<String>,
}

/// A `#[test]` function.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TestId {
    pub package: String,
    /// The test program, such as `token` for `tests/token.rs`.
    pub target: String,
    /// The path of the function within the program, as `cargo test` prints it.
    pub name: String,
}

impl Trace {
    /// A finite run without a violation.
    #[doc(hidden)]
    pub fn new(scenario: &str, from: &str, settings: &Settings, trace: Vec<String>) -> Self {
        Trace {
            version: VERSION,
            scenario: scenario.to_owned(),
            from: from.to_owned(),
            seed: None,
            shrunk: false,
            property: None,
            violation: None,
            kept_by: None,
            settings: settings.clone(),
            hosted: None,
            test: None,
            trace,
            cycle: None,
        }
    }

    /// This trace with some changes. Other packages can't use the struct update syntax.
    #[doc(hidden)]
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut Trace)) -> Trace {
        change(&mut self);
        self
    }

    /// Reads a trace file of any version.
    ///
    /// # Errors
    /// If the file can't be read, is malformed, or has an unsupported version.
    pub fn read(path: &Path) -> Result<Trace, BadTrace> {
        Source::read(path)?.trace()
    }

    /// How the run was found, and its selected property, for people.
    #[doc(hidden)]
    pub fn origin(&self) -> String {
        match &self.property {
            Some(name) => format!("{}; only \"{name}\" is checked", self.from),
            None => self.from.clone(),
        }
    }

    /// Returns whether the trace comes from a simulation and shrinking has not been tried on it.
    pub fn is_long(&self) -> bool {
        self.seed.is_some() && !self.shrunk
    }

    /// Whether the trace is a run on madsim of a timed scenario, in a world without clocks.
    #[doc(hidden)]
    pub fn lacks_clocks(&self) -> bool {
        let is_timed = |settings: &Settings| settings.clocks != Clocks::Asynchronous;
        self.hosted.as_ref().is_some_and(is_timed) && !is_timed(&self.settings)
    }

    /// Writes the trace to a file, atomically.
    ///
    /// # Errors
    /// If the folder or the file can't be written.
    pub fn write(&self, path: &Path) -> std::io::Result<()> {
        let json = serde_json::to_string_pretty(self).expect("a trace is plain data");
        crate::process::replace_file(path, &(json + "\n"))
    }
}

/// The text of a trace file.
pub(crate) struct Source {
    file: String,
    pub text: String,
    /// The version of the file's format, if it is known. It is always a supported version.
    pub version: Option<u64>,
}

impl Source {
    pub fn read(path: &Path) -> Result<Source, BadTrace> {
        let file = path.display().to_string();
        let text = std::fs::read_to_string(path);
        let text = text.map_err(|error| BadTrace::Unreadable(file.clone(), error))?;
        // Some editors begin a file with a byte order mark.
        let text = without_bom(&text).to_owned();
        let source = Source { file, text, version: None };
        // The version comes first: a file of another version is not malformed.
        let value: serde_json::Value =
            serde_json::from_str(&source.text).map_err(|error| source.malformed(&error))?;
        match value["version"].as_u64() {
            Some(found) if !(1..=VERSION.into()).contains(&found) => {
                Err(BadTrace::Version { file: source.file, found })
            }
            // The reader of version 1 says best what such a file lacks.
            None if value.get("params").is_some() => Ok(Source { version: Some(1), ..source }),
            None if value.get("test_trace_version").is_some() => {
                let reason = "it is the trace of an existing test: pass it to `cargo seedbed test` \
                              or `seedbed stress` with `--replay`";
                Err(BadTrace::Malformed { file: source.file, line: 1, reason: reason.to_owned() })
            }
            version => Ok(Source { version, ..source }),
        }
    }

    pub fn trace(&self) -> Result<Trace, BadTrace> {
        let trace = match self.version {
            Some(1) => Trace::of_version_1(self)?,
            _ => serde_json::from_str(&self.text).map_err(|error| self.malformed(&error))?,
        };
        for settings in trace.hosted.iter().chain([&trace.settings]) {
            settings.validate().map_err(|reason| self.invalid(reason))?;
        }
        Ok(trace)
    }

    pub fn malformed(&self, error: &serde_json::Error) -> BadTrace {
        let (file, line) = (self.file.clone(), error.line());
        match error.classify() {
            serde_json::error::Category::Eof => BadTrace::CutOff(file, line),
            _ => BadTrace::Malformed { file, line, reason: format!("not a trace file: {error}") },
        }
    }

    pub fn invalid(&self, reason: String) -> BadTrace {
        BadTrace::Params { file: self.file.clone(), reason }
    }
}

/// The error for a trace that can't be read or replayed.
#[derive(Debug, thiserror::Error)]
pub enum BadTrace {
    /// The file can't be read.
    #[error("{0}: {1}")]
    Unreadable(String, std::io::Error),
    /// The file is truncated, at the given line.
    #[error("{}: {}", .0, self.without_file())]
    CutOff(String, usize),
    /// The file is not a trace file.
    #[error("{file}:{line}: {reason}")]
    Malformed {
        /// The path of the file.
        file: String,
        /// The line number, counted from 1.
        line: usize,
        /// What is wrong in that line.
        reason: String,
    },
    /// The file has an unsupported version of the format.
    #[error("{file}: {}", self.without_file())]
    Version {
        /// The path of the file.
        file: String,
        /// The version of the file.
        found: u64,
    },
    /// The settings in the file are not valid.
    #[error("{file}: {}", self.without_file())]
    Params {
        /// The path of the file.
        file: String,
        /// Why the settings are not valid.
        reason: String,
    },
    /// A step of the trace is not enabled.
    #[error(
        "step {step} of the trace, `{action}`, is not possible{}",
        if *step > 1 { ", though the earlier steps are: the protocol or the scenario has changed" }
        else { ": the protocol or the scenario has changed" }
    )]
    Disabled {
        /// The step's index in the trace; the start is 0.
        step: usize,
        /// The text of the step.
        action: String,
    },
    /// The first step, which is given, is not a start of the scenario.
    #[error("the trace must begin with a start of this scenario; it begins with `{0}`")]
    Start(String),
}

impl BadTrace {
    /// The message, for a place that names the file itself.
    #[doc(hidden)]
    pub fn without_file(&self) -> String {
        match self {
            BadTrace::Unreadable(_, error) => error.to_string(),
            BadTrace::CutOff(_, line) => format!("the trace file is truncated at line {line}"),
            BadTrace::Version { found, .. } => format!(
                "the trace has version {found}, but this seedbed reads up to version {VERSION}"
            ),
            BadTrace::Params { reason, .. } => format!("the parameters are not valid: {reason}"),
            BadTrace::Malformed { line, reason, .. } => format!("line {line}: {reason}"),
            BadTrace::Disabled { .. } | BadTrace::Start(_) => self.to_string(),
        }
    }
}
