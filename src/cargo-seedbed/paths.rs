//! The paths of files, as a report shows them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedbed_support::plural::counted;

/// The most files that a note names.
const NAMED_FILES_MAX: usize = 5;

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
