//! The note that a search is slow because the engine is not optimised.

use std::io::{Write, stderr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use seedbed_support::progress::Progress;

/// The time after which a search counts as slow.
const SLOW: Duration = Duration::from_secs(5);

const NOTE: &str = "\
    seedbed: this search is slow because the build is not optimised. Run cargo with\n\
    `--profile search` if the workspace's Cargo.toml has it, or else with `--release`.";

/// Whether this process may still print the note.
static IS_DUE: AtomicBool = AtomicBool::new(true);

/// Prints the note if the search of this progress line is slow, but only once in a process. The
/// note goes past the output capture of a test, so that it is seen while the search runs.
pub fn note_if_slow(progress: &Progress) {
    let is_unoptimised = option_env!("SEEDBED_ENGINE_OPT_LEVEL") == Some("0");
    if is_unoptimised && progress.elapsed() >= SLOW && IS_DUE.swap(false, Ordering::Relaxed) {
        progress.clear();
        let _ = writeln!(stderr(), "{NOTE}");
    }
}

/// Suppresses the note, for a program that is meant to run unoptimised.
pub fn suppress_note() {
    IS_DUE.store(false, Ordering::Relaxed);
}
