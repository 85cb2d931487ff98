//! The files of traces, and the version that every stored file has.
//!
//! A trace's file has the test and the plan, by which the run is repeated, and the record of the
//! run, by which it is shown without running anything.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use seedbed_support::digest::digest_of;
use seedbed_support::output::{replace_file, unwritable};
use seedbed_support::text::without_bom;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use super::digests::Digests;
use super::failure_rate::FailureRate;
use super::incompatibility::Incompatibility;
use super::local_paths::with_local_paths;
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
        if !path.is_file() {
            return None;
        }
        let text = std::fs::read_to_string(path).ok()?;
        if text.contains(&format!("\"{}\"", self.key)) { Some(text) } else { None }
    }

    /// Parses a file of this format.
    ///
    /// # Errors
    /// What is wrong, as the rest of a sentence about the file.
    pub fn parse<F: DeserializeOwned>(&self, text: &str) -> Result<F, String> {
        let text = without_bom(text);
        let damaged = |error| format!("is damaged: {error}");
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

/// How a kind of test stores its traces, and which saved ones it can replay.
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

    /// The name of the file of a trace: its test, and a digest of its plan.
    fn file_name(&self, trace: &Trace<Self>) -> String;

    /// Writes one of the files of a trace.
    fn write(path: &Path, text: &str) -> Result<(), String> {
        write(path, text)
    }

    /// The words by which a command line names the system under test.
    fn command(&self) -> Vec<String>;

    /// The test of a saved trace, ready to run. A `command` names another system under test.
    fn with_command(saved: &Saved<Self>, command: Option<&[String]>) -> Result<Self, String>;

    /// The files that the test's commands name, unless they are on seedbed's own command line.
    fn named_files(&self) -> Vec<PathBuf> {
        Vec::new()
    }

    /// The digests of the executables and other files from which a trace was recorded.
    fn digests(&self, _: &Self::Programs, _: &Trace<Self>) -> Digests {
        Digests::new()
    }

    /// A note on each way in which this test and its programs differ from those of a saved trace.
    /// `_repeated` is this test's run of the saved plan.
    fn changes(&self, _: &Self::Programs, _repeated: &Trace<Self>, _: &Saved<Self>) -> Vec<String> {
        Vec::new()
    }

    /// Why this test can't execute the plan of a saved trace, or lacks one of its faults.
    fn incompatibility(&self, _: &Saved<Self>) -> Option<Incompatibility> {
        None
    }

    /// Whether an edit has caused this incompatibility of a saved trace, so that no option mends
    /// it.
    fn is_outdated(&self, _: &Saved<Self>, _: &Incompatibility) -> bool {
        false
    }

    /// The fault of a saved trace that this test could execute, but whose targets or shape it
    /// excludes. A system that tolerates less need not survive the plan. The trace has no other
    /// incompatibility.
    fn excluded_fault(&self, _: &Saved<Self>) -> Option<Incompatibility> {
        None
    }
}

/// The name of the file of a trace of the test `name`, which may be in the test program `target`.
pub fn file_name<T: Test>(name: &str, target: Option<&str>, trace: &Trace<T>) -> String {
    const NAME_MAX: usize = 160;
    let plan = serde_json::to_string(&trace.stored_plan()).expect("a plan is plain data");
    let digest = digest_of(&(name, target, trace.identity(plan))) as u32;
    let visible = name[..name.floor_char_boundary(NAME_MAX)].trim_start_matches('.');
    format!("{visible}-{digest:08x}.json")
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
