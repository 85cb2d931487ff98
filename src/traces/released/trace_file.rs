//! Version 1 of the trace file, and its reader.
//!
//! That version has no fields for the optional settings, the selected property, the seed and
//! shrinking. They are parts of its sentence `from`, as in
//! `simulate, seed 5 --set crash_stop=[n0] --property "safe"; shrunk from 80 steps`.

use std::path::Path;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};

use crate::file::Source;
use crate::world::verify::Violation;
use crate::world::{BadParam, Clocks, Finding, Params, SettingRow, Settings};
use crate::{BadTrace, Trace};

/// The version of the file format that a [`TraceFile`] has. A [`Trace`] has the current one.
pub const VERSION: u32 = 1;

/// Precedes each setting of the schedule. The text of a setting has no spaces.
const SETTING: &str = " --set ";

/// Precedes the name of a property, as a JSON string. It follows all settings.
const ONLY_PROPERTY: &str = " --property ";

/// A saved run, usually a counterexample, in version 1 of the file format. [`Trace`] is the
/// current form, and each converts to the other.
#[doc(alias = "counterexample")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TraceFile {
    /// The version of the file format: see [`VERSION`].
    pub version: u32,
    /// The name of the scenario.
    pub scenario: String,
    /// The origin of the run: `check`, or `simulate` with the seed. Each setting of the run's
    /// schedule follows as `--set KEY=VALUE`, and `--property "NAME"` if only one was checked.
    pub from: String,
    /// The violation, if there is one.
    pub violation: Option<Violation>,
    /// The name of a variant that satisfies the violated property when it follows the trace as far
    /// as it can.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept_by: Option<String>,
    /// The settings of the world of which the trace is a path.
    pub params: Params,
    /// The scenario's own settings, if the trace is a log of the runtime. Such a trace is a path of
    /// an asynchronous world, so `params` does not have the configured drift, delays and budgets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hosted: Option<Params>,
    /// The actions as text, beginning with the start.
    pub trace: Vec<String>,
    /// The length of the stem, if the trace is a lasso: the number of steps before its cycle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cycle: Option<usize>,
}

/// The keys of a file of version 1.
#[derive(Deserialize)]
#[serde(remote = "TraceFile", deny_unknown_fields)]
struct Version1 {
    version: u32,
    scenario: String,
    from: String,
    violation: Option<Violation>,
    #[serde(default)]
    kept_by: Option<String>,
    #[serde(alias = "numbers")]
    params: Params,
    #[serde(default)]
    hosted: Option<Params>,
    trace: Vec<String>,
    #[serde(default)]
    cycle: Option<usize>,
}

/// Reads version 1 of the file format, and also the current version, which seedbed's commands
/// write.
impl<'de> Deserialize<'de> for TraceFile {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = serde_json::Value::deserialize(deserializer)?;
        let file = match value.get("settings") {
            Some(_) => Trace::deserialize(value).map(TraceFile::from),
            None => Version1::deserialize(value),
        };
        file.map_err(D::Error::custom)
    }
}

impl TraceFile {
    /// Reads a trace file.
    ///
    /// # Errors
    /// If the file can't be read, is malformed, or has an unsupported version.
    #[inline]
    pub fn read(path: &Path) -> Result<TraceFile, BadTrace> {
        let source = Source::read(path)?;
        let trace = source.trace()?;
        // A file of this version keeps its sentence as it is.
        if source.version == Some(1) { TraceFile::parse(&source) } else { Ok(trace.into()) }
    }

    fn parse(source: &Source) -> Result<TraceFile, BadTrace> {
        let file = Version1::deserialize(&mut serde_json::Deserializer::from_str(&source.text));
        let mut file = file.map_err(|error| source.malformed(&error))?;
        // Older releases took a horizon where there are no clocks, and there it means nothing.
        if file.params.clocks == Clocks::Asynchronous {
            file.params.horizon = 0;
        }
        Ok(file)
    }

    /// Returns whether the trace comes from a simulation and shrinking has not been tried on it.
    #[inline]
    pub fn is_long(&self) -> bool {
        self.from.starts_with("simulate") && !self.from.contains(';')
    }

    /// Writes the trace to a file, atomically.
    ///
    /// # Errors
    /// If the folder or the file can't be written.
    #[inline]
    pub fn write(&self, path: &Path) -> std::io::Result<()> {
        let json = serde_json::to_string_pretty(self).expect("a trace is plain data");
        crate::process::replace_file(path, &(json + "\n"))
    }
}

impl Trace {
    pub(crate) fn of_version_1(source: &Source) -> Result<Trace, BadTrace> {
        Trace::try_from(&TraceFile::parse(source)?)
            .map_err(|wrong| source.invalid(wrong.to_string()))
    }
}

/// Takes the selected property out of a sentence.
fn take_property(from: &mut String) -> Option<String> {
    let (before, rest) = from.split_once(ONLY_PROPERTY)?;
    let mut strings = serde_json::Deserializer::from_str(rest).into_iter();
    let name = strings.next()?.ok()?;
    *from = format!("{before}{}", &rest[strings.byte_offset()..]);
    Some(name)
}

/// Takes the first setting out of a sentence, as `name=value`.
fn take_setting(from: &mut String) -> Option<String> {
    let (before, rest) = from.split_once(SETTING)?;
    let (setting, after) = rest.split_at(rest.find([' ', ';']).unwrap_or(rest.len()));
    let setting = setting.to_owned();
    *from = format!("{before}{after}");
    Some(setting)
}

/// Converts a file of version 1 to the current form. The conversion fails if the field `from` has a
/// setting that is not valid.
impl TryFrom<&TraceFile> for Trace {
    type Error = BadParam;

    fn try_from(file: &TraceFile) -> Result<Trace, BadParam> {
        let (mut from, mut stated) = (file.from.clone(), Settings::default());
        // The name of a property may contain any text, so it goes first.
        let property = take_property(&mut from);
        while let Some(setting) = take_setting(&mut from) {
            let (name, value) = setting.split_once('=').ok_or(BadParam::Form(setting.clone()))?;
            if SettingRow::named(name).is_some_and(|row| !row.group.is_optional()) {
                return Err(BadParam::Together(format!(
                    "`{name}` belongs in `params`, not in `from`"
                )));
            }
            stated.assign(name, value)?;
        }
        let complete = |params: &Params| Settings::from(params).with(|it| it.overlay(&stated));
        let seed = from.strip_prefix("simulate, seed ").and_then(|it| it.split([',', ';']).next());
        Ok(Trace {
            seed: seed.and_then(|seed| seed.parse().ok()),
            shrunk: from.contains(';'),
            property,
            violation: file.violation.as_ref().map(Finding::from),
            kept_by: file.kept_by.clone(),
            hosted: file.hosted.as_ref().map(complete),
            cycle: file.cycle,
            ..Trace::new(&file.scenario, &from, &complete(&file.params), file.trace.clone())
        })
    }
}

impl From<Trace> for TraceFile {
    fn from(trace: Trace) -> Self {
        // What a user has written there must not become an option.
        let mut prose = trace.from;
        while prose.contains(" --") {
            prose = prose.replace(" --", " ");
        }
        let (origin, shrinking) = prose.split_at(prose.find(';').unwrap_or(prose.len()));
        let mut from = origin.to_owned();
        from.extend(trace.settings.stated().iter().map(|setting| format!("{SETTING}{setting}")));
        if let Some(name) = trace.property {
            from += &format!("{ONLY_PROPERTY}{}", serde_json::Value::from(name));
        }
        TraceFile {
            version: VERSION,
            scenario: trace.scenario,
            from: from + shrinking,
            violation: trace.violation.map(Violation::from),
            kept_by: trace.kept_by,
            params: Params::from(&trace.settings),
            hosted: trace.hosted.as_ref().map(Params::from),
            trace: trace.trace,
            cycle: trace.cycle,
        }
    }
}
