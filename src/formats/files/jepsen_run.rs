//! The folder that Jepsen or Maelstrom leaves after a run. It has the history in several formats,
//! among results, plots and the logs of the nodes.

use std::path::{Path, PathBuf};

/// The files that have the whole history, the most detailed first.
const HISTORIES: [&str; 5] =
    ["history.edn", "history.jsonl", "history.json", "history.txt", "jepsen.log"];

/// Other files by which a run is recognised.
const RESULTS: [&str; 3] = ["results.edn", "test.jepsen", "test.fressian"];

/// The file with the history, if the folder is that of a run. A file with the name of a history is
/// not enough by itself: it may be one client's part.
pub(super) fn history_in(folder: &Path) -> Option<PathBuf> {
    let find = |name: &str| {
        let paths = [folder.join(name), folder.join(format!("{name}.gz"))];
        paths.into_iter().find(|path| path.is_file())
    };
    let mut histories = HISTORIES.into_iter().filter_map(find);
    let history = histories.next()?;
    histories.chain(RESULTS.into_iter().filter_map(find)).next().and(Some(history))
}
