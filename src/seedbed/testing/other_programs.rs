//! The traces that the other test programs of this run of `cargo test` have replayed.
//!
//! A trace whose test has moved names no test that exists, so only the test that replays it knows
//! that it is in use. That test leaves a file with the name of the run in the target folder.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use seedbed_libtest::package::Package;
use seedbed_libtest::run_of;

use crate::process::replace_file;
use crate::world::digest_of;

static RUN: LazyLock<String> = LazyLock::new(run_of::name);

/// Tells later test programs that a trace was replayed. If that fails, they warn of the trace.
pub(super) fn note_replayed(package: &Package, trace: &Path) {
    if let Some(marker) = marker(package, trace) {
        let _ = replace_file(&marker, &RUN);
    }
}

/// Whether a test of this run has replayed a trace that does not name it.
pub(super) fn have_replayed(package: &Package, trace: &Path) -> bool {
    let run = marker(package, trace).and_then(|marker| std::fs::read_to_string(marker).ok());
    run.is_some_and(|run| run == *RUN)
}

/// The file that names the last run which has replayed a trace. Only cargo has such runs: the
/// programs that one shell starts by hand would all seem to be of the same one.
fn marker(package: &Package, trace: &Path) -> Option<PathBuf> {
    static HAS_CARGO: LazyLock<bool> = LazyLock::new(|| !run_of::cargo_arguments().is_empty());
    let digest = digest_of(&trace.canonicalize().ok().filter(|_| *HAS_CARGO)?);
    Some(package.failures().with_file_name("seedbed-replayed").join(format!("{digest:016x}")))
}
