//! The folders of regression traces, and the paths of files for the user.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedbed_programs::harness::driver::KeptTrace;
use seedbed_programs::harness::regressions::{damaged, files};
use seedbed_programs::harness::store::Saved;
use seedbed_support::corpus::{RESTORE, is_trace};
use seedbed_support::plural::counted;

use crate::kind::Test;

/// The most files that a note names.
const NAMED_FILES_MAX: usize = 5;

/// What a file is, if it has no trace of this kind.
const NO_TRACE: &str = "is no trace of `cargo seedbed test` or `seedbed stress`";

pub type Kept = KeptTrace<Test>;

/// Reads the trace that `--replay` names.
pub fn given(path: &Path) -> Result<Kept, String> {
    std::fs::File::open(path)
        .map_err(|error| format!("{} can't be read: {error}", path.display()))?;
    let saved = Saved::read(path).ok_or_else(|| format!("{} {NO_TRACE}", path.display()))??;
    Ok(Kept::own(for_user(path), saved))
}

/// The regression traces in `folders`. A JSON file that is no trace of any kind is an error.
pub fn regressions(folders: &BTreeSet<PathBuf>) -> Result<Vec<Kept>, String> {
    let mut traces = Vec::new();
    for path in folders.iter().flat_map(|folder| files(folder)) {
        let is_json = path.extension().is_some_and(|it| it.eq_ignore_ascii_case("json"));
        match Saved::read(&path) {
            Some(Ok(saved)) => traces.push(Kept::own(for_user(&path), saved)),
            Some(Err(reason)) => return Err(format!("{reason}: {RESTORE}")),
            None if !path.is_file() => return Err(damaged(&path, "can't be read")),
            None if is_json && !is_trace(&path) => return Err(damaged(&path, NO_TRACE)),
            None => {}
        }
    }
    Ok(traces)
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
