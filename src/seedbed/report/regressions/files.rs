//! The files of the regression corpus: where they are, and which names new ones get.

use std::hash::Hasher;
use std::path::{Path, PathBuf};

use seedbed_support::corpus::contents;

use crate::trace::Trace;
use crate::world::Digest;

/// The folder of the corpus, below the folder of the reports.
pub const FOLDER: &str = "regressions";

/// The longest part of a file's name that comes from other names, in bytes. File systems allow 255.
const STEM_MAX: usize = 160;

/// The trace files of a folder and its subfolders, sorted; none if the folder does not exist.
///
/// A folder that can't be listed is in the result, so that reading it as a trace reports the error.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    contents(folder).traces
}

/// The name of a scenario's trace file.
pub fn file_name(scenario: &str) -> String {
    format!("{}.json", scenario.replace('/', "-"))
}

/// A path for a trace in a folder, at which there is no other trace. The name is `stem`, with a
/// number if that is taken.
pub(crate) fn free_path(folder: &Path, stem: &str, trace: &Trace) -> PathBuf {
    let stem = portable(stem);
    let numbered = (2u32..).map(|number| format!("{stem}-{number}"));
    let names = std::iter::once(stem.clone()).chain(numbered);
    let mut paths = names.map(|name| folder.join(name + ".json"));
    let is_free = |path: &PathBuf| !path.exists() || Trace::read(path).is_ok_and(|it| it == *trace);
    paths.find(is_free).expect("a folder has fewer files than there are numbers")
}

/// A name for the file of a trace, without its ending: the scenario, the property, and a digest of
/// the run. So two traces have different names also if they are kept on different branches.
pub(crate) fn stem_with_digest(trace: &Trace) -> String {
    let property = trace.violation.as_ref().map_or("", |violation| &violation.property);
    let test = trace.test.as_ref().map(|owner| (&owner.id.name, owner.position));
    let run = (&trace.scenario, property, test, &trace.settings, &trace.trace);
    let mut digest = Digest::default();
    digest.write(&serde_json::to_vec(&run).expect("a trace is plain data"));
    let mut names = portable(&format!("{}-{property}", trace.scenario));
    names.truncate(names.floor_char_boundary(STEM_MAX - 9));
    format!("{names}-{:08x}", digest.finish() >> 32)
}

/// A text as the name of a file on any system.
pub(crate) fn portable(text: &str) -> String {
    let mut name = text.replace(|letter: char| !letter.is_alphanumeric(), "-");
    name.truncate(name.floor_char_boundary(STEM_MAX));
    name
}
