//! The files of failures, and the folders in which they are kept as regression traces.
//!
//! A file names its test, and has the plan and the output of its run. It has no variables, and
//! nothing in it is executed.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use seedbed_programs::harness::failure_rate::FailureRate;
use seedbed_programs::harness::local_paths::{with_local_paths, without_local_paths};
use seedbed_programs::harness::regressions::{damaged, files};
use seedbed_programs::harness::store::{Format, write};
use seedbed_support::corpus::is_trace;
use seedbed_support::digest::digest_of;
use seedbed_support::plural::counted;
use serde::Deserialize;
use serde_json::json;

use crate::case::{Case, Id};
use crate::native;
use crate::simulation::Trace;

const FORMAT: Format = Format { key: "test_trace_version", version: 2 };
/// The most characters of a test's name in the name of a file.
const NAME_MAX: usize = 100;
/// The most files that a note names.
const NAMED_FILES_MAX: usize = 5;

/// A trace from a file.
#[derive(Deserialize)]
pub struct Saved {
    #[serde(skip)]
    pub path: PathBuf,
    pub test: Id,
    /// For a regression trace, under how many other schedules it has failed when it was kept.
    #[serde(rename = "share")]
    pub failure_rate: Option<FailureRate>,
    pub trace: Trace,
}

impl Saved {
    /// Reads a trace. The error is the rest of a sentence about the file.
    pub fn read(path: &Path) -> Result<Saved, String> {
        let text = fs::read_to_string(path).map_err(|error| format!("can't be read: {error}"))?;
        if !text.contains(&format!("\"{}\"", FORMAT.key)) {
            return Err("is no trace of `cargo seedbed test` or `seedbed stress`".to_owned());
        }
        let saved = FORMAT.parse(&with_local_paths(&text, path))?;
        Ok(Saved { path: for_user(path), ..saved })
    }
}

/// The regression traces in `folders`. A JSON file that is no trace of any kind is an error.
pub fn regressions(folders: &BTreeSet<PathBuf>) -> Result<Vec<Saved>, String> {
    let is_json = |path: &Path| path.extension().is_some_and(|it| it.eq_ignore_ascii_case("json"));
    let all = folders.iter().flat_map(|folder| files(folder));
    let traces = all.filter(|path| {
        is_json(path) && !is_trace(path) || !path.is_file() || FORMAT.read(path).is_some()
    });
    traces.map(|path| Saved::read(&path).map_err(|wrong| damaged(&path, &wrong))).collect()
}

/// `path` from the working directory, if it is below that.
pub fn for_user(path: &Path) -> PathBuf {
    let here = std::env::current_dir().unwrap_or_default();
    if path == here {
        return ".".into();
    }
    path.strip_prefix(here).unwrap_or(path).to_owned()
}

/// The number of `files`, and the first of their paths.
pub fn named(files: &BTreeSet<PathBuf>) -> String {
    let paths = files.iter().take(NAMED_FILES_MAX).map(|it| for_user(it).display().to_string());
    let count = counted(files.len(), "file");
    format!("{count} of your machine ({})", Vec::from_iter(paths).join(", "))
}

/// The name of the file of a trace: its test, and a digest of its plan.
pub fn file_name(test: &Id, trace: &Trace) -> String {
    let title = test.to_string();
    let words = title.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    let name = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
    let digest = digest_of(&(&title, trace.identity(json!(trace.plan).to_string()))) as u32;
    format!("{}-{digest:08x}.json", &name[..name.len().min(NAME_MAX)])
}

/// Saves a failure of `case`, and returns its path. A regression trace has a `failure_rate`.
pub fn save(
    case: &Case,
    trace: &Trace,
    failure_rate: Option<FailureRate>,
) -> Result<PathBuf, String> {
    let folder = if failure_rate.is_some() { &case.regressions } else { &case.failures };
    let path = for_user(&folder.join(file_name(&case.id, trace)));
    let file = json!({
        FORMAT.key: FORMAT.version, "test": case.id, "share": failure_rate, "trace": trace,
    });
    let text = without_local_paths(&format!("{file:#}\n"), &case.invocation.folder);
    // The new file must not seem to be the work of a native run.
    let _turn = native::turn();
    write(&path, &text).map(|()| path)
}
