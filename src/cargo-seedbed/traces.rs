//! Reads the trace that a user names, and the folders of regression traces.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedbed_programs::harness::driver::KeptTrace;
use seedbed_programs::harness::regressions::{damaged, files};
use seedbed_programs::harness::store::Saved;
use seedbed_support::corpus::{RESTORE, is_trace};

use crate::kind::Test;
use crate::paths::for_user;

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
