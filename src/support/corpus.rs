//! The folders of regression traces, which scenarios, clusters and programs share.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::sorting::CompactSort;
use crate::text::without_bom;

/// What to do with a regression trace that can't be read.
pub const RESTORE: &str = "restore it from version control, or delete it";

/// The folder of the regression traces, below the folder of a package.
pub fn default_corpus() -> PathBuf {
    Path::new("reports").join("regressions")
}

/// Whether the file at `path` is a JSON object with one of these `keys`.
fn has_any_key(path: &Path, keys: &[&str]) -> bool {
    // A pipe can be read only once, and might never end.
    let text = path.is_file().then(|| std::fs::read_to_string(path).ok()).flatten();
    let json = without_bom(&text.unwrap_or_default()).parse::<serde_json::Value>();
    json.is_ok_and(|json| keys.iter().any(|key| json.get(key).is_some()))
}

/// Whether a file is the trace of supervised programs, which no scenario replays.
pub fn is_of_program(path: &Path) -> bool {
    has_any_key(path, &["cluster_trace_version", "program_trace_version", "test_trace_version"])
}

/// Whether a file is the trace of any kind of test.
pub fn is_trace(path: &Path) -> bool {
    is_of_program(path) || has_any_key(path, &["scenario"])
}

/// What a folder and its subfolders contain.
pub struct Contents {
    /// The files that end in `.json` and the folders that can't be listed, sorted.
    pub traces: Vec<PathBuf>,
    /// The files with other endings, and the symbolic links that lead to no folder.
    pub others: Vec<PathBuf>,
}

/// Lists a folder and its subfolders. One that does not exist is empty.
pub fn contents(folder: &Path) -> Contents {
    let (mut files, mut others, mut visited) = (Vec::new(), Vec::new(), Vec::new());
    let mut folders = vec![folder.to_owned()];
    while let Some(folder) = folders.pop() {
        // A symbolic link may lead to a folder that has been listed.
        let real = folder.canonicalize().unwrap_or_else(|_| folder.clone());
        if visited.contains(&real) {
            continue;
        }
        visited.push(real);
        let mut paths = match std::fs::read_dir(&folder) {
            Ok(entries) => Vec::from_iter(entries.flatten().map(|entry| entry.path())),
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                files.push(folder);
                continue;
            }
            Err(_) => {
                others.extend(
                    folder
                        .ancestors()
                        .find(|it| it.is_symlink() && !it.exists())
                        .map(Path::to_owned),
                );
                continue;
            }
        };
        paths.compact_sort();
        for path in paths.into_iter().rev().filter(|path| !is_metadata(path)) {
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("json")) {
                files.push(path);
            } else {
                others.push(path);
            }
        }
    }
    files.compact_sort();
    Contents { traces: files, others }
}

/// Whether a file is one that macOS or an editor keeps beside another.
fn is_metadata(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("._") || name.starts_with(".#")
}
