//! The files of traces, and the version that every stored file has.
//!
//! A trace's file has the test and the plan, by which the run is repeated, and the record of the
//! run, by which it is shown without running anything.

use std::collections::BTreeMap;
use std::path::Path;

use seedbed_support::output::{replace_file, unwritable};
use seedbed_support::text::without_bom;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use super::failure_rate::FailureRate;
use super::local_paths::with_local_paths;
use super::preemptions::{PlannedPreemption, PreemptionPoints};
use super::test::{Test, Trace};
use super::text::excerpt;

/// A format of JSON files. A file is recognised by the field that holds the format's version.
pub struct Format {
    /// The name of the field with the version. No other format has this field.
    pub key: &'static str,
    /// The version that is written. All earlier versions are read, too.
    pub version: u32,
}

impl Format {
    /// The text of the file at `path`, if it can be read and mentions this format's version field.
    pub fn read(&self, path: &Path) -> Option<String> {
        // A pipe can be read only once, and may have the trace of a scenario.
        let text = path.is_file().then(|| std::fs::read_to_string(path))?.ok()?;
        text.contains(&format!("\"{}\"", self.key)).then_some(text)
    }

    /// Parses a file of this format.
    ///
    /// # Errors
    /// What is wrong, as the rest of a sentence about the file.
    pub fn parse<F: DeserializeOwned>(&self, text: &str) -> Result<F, String> {
        let (text, damaged) = (without_bom(text), |error| format!("is damaged: {error}"));
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text).map_err(damaged)?;
        let found = fields.get(self.key).map_or("null", |version| version.get());
        if !found.parse().is_ok_and(|found| (1..=self.version).contains(&found)) {
            let known = match self.version {
                1 => "version 1".to_owned(),
                latest => format!("versions 1 to {latest}"),
            };
            return Err(format!(
                "has version {}, but this seedbed reads {known}",
                excerpt(found, 20)
            ));
        }
        serde_json::from_str(text).map_err(damaged)
    }
}

/// How a kind of test writes and reads the files of its traces.
pub trait Store: Test {
    /// The format of a trace's file.
    const FORMAT: Format;

    /// The contents of a trace's file, as they are deserialized.
    type File: DeserializeOwned;
    /// What a file records of the programs, so that a replay can tell whether they have changed.
    type Build;

    /// The text of a trace's file, which has placeholders for the paths of this machine. Only a
    /// regression trace has a `failure_rate`.
    fn store(
        &self,
        programs: &Self::Programs,
        trace: &Trace<Self>,
        failure_rate: Option<FailureRate>,
    ) -> serde_json::Result<String>;

    /// Rebuilds the test and the trace of a file, and checks that they fit. This runs nothing.
    fn load(file: Self::File) -> Result<Saved<Self>, String>;

    /// The words by which a command line names the system under test.
    fn command(&self) -> Vec<String>;

    /// The test of a saved trace, but for the system under test that `command` names.
    fn with_command(saved: &Saved<Self>, command: &[String]) -> Result<Self, String>;

    /// A note on each way in which this test and its programs differ from those of a saved trace.
    /// `repeated` is this test's run of the saved plan.
    fn changes(
        &self,
        programs: &Self::Programs,
        repeated: &Trace<Self>,
        saved: &Saved<Self>,
    ) -> Vec<String>;

    /// The preemptions of `plan`, which a replay may move to other instructions.
    fn preemptions(plan: &mut Self::Plan) -> &mut [PlannedPreemption];

    /// The preemption points of the program of `node`, if a coverage run finds them.
    fn points_of<'a>(
        &self,
        programs: &'a Self::Programs,
        node: usize,
    ) -> Option<&'a PreemptionPoints>;

    /// Whether each call of a run has ended as it may without any fault.
    fn are_calls_served(run: &Self::Run) -> bool;
}

/// A trace from a file, with the test that has recorded it.
pub struct Saved<T: Store> {
    pub test: T,
    /// What the file records of the programs, by which a replay tells whether they have changed.
    pub build: T::Build,
    pub trace: Trace<T>,
    /// For a regression trace, under how many other schedules it has failed when it was kept.
    pub failure_rate: Option<FailureRate>,
}

impl<T: Store> Saved<T> {
    /// Reads a file; `None` if it is no trace of this kind of test.
    pub fn read(path: &Path) -> Option<Result<Saved<T>, String>> {
        let file = T::FORMAT.parse(&with_local_paths(&T::FORMAT.read(path)?, path));
        let saved = file.map_err(|wrong| format!("the trace {wrong}")).and_then(T::load);
        Some(saved.map_err(|reason| format!("{}: {reason}", path.display())))
    }
}

/// Writes a file and the folder for it. The error is a message that names the file.
pub fn write(path: &Path, text: &str) -> Result<(), String> {
    replace_file(path, text).map_err(|error| unwritable(path, &error))
}
