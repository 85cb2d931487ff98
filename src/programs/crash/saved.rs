//! The saved states of failures, and the check that runs in one again.
//!
//! A state such as `failure-1` is a copy of the test's folder. Beside it, `failure-1.promises` has
//! the promises, and `failure-1.tmp` has what was written to `/tmp`, if anything was.
//! Symbolic links have the targets that the command has given them, so a state can be moved.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use seedbed_supervisor::disk::copy_with_targets;
use seedbed_support::output::unwritable;

use super::Test;
use super::checker::{Checker, Checks};
use super::machine::{FOLDER, SupervisorFailure, TMP, shown_paths, supervised};
use super::run::uncopied;
use super::states::State;
use crate::harness::one_shot::Ending;
use crate::harness::scratch;
use crate::harness::text::excerpt;

const PROMISES: &str = "promises";

/// The variables that make a failing program print its stacks.
const BACKTRACES: [(&str, &str); 3] =
    [("RUST_BACKTRACE", "1"), ("GOTRACEBACK", "all"), ("PYTHONFAULTHANDLER", "1")];

/// Saves `state` in the folder `path`, and beside it.
pub fn save(test: &Test, state: &State, path: &Path) -> Result<(), String> {
    let targets = shown_paths(test, &state.root);
    let write = || -> io::Result<()> {
        copy_with_targets(&state.root.join(FOLDER), path, &targets)?;
        if state.root.join(TMP).read_dir()?.next().is_some() {
            copy_with_targets(&state.root.join(TMP), &path.with_extension(TMP), &targets)?;
        }
        let promises = String::from_iter(state.promises.iter().flat_map(|line| [line, "\n"]));
        fs::write(path.with_extension(PROMISES), promises)
    };
    write().map_err(|error| unwritable(path, &error))
}

/// Copies the state that is saved at `path` to a machine's folder `root`, and returns its promises.
fn load(test: &Test, path: &Path, root: &Path) -> io::Result<Vec<String>> {
    let targets = shown_paths(test, root).map(|[real, shown]| [shown, real]);
    let path = path.canonicalize()?;
    let promises = fs::read_to_string(path.with_extension(PROMISES))?;
    fs::create_dir(root)?;
    copy_with_targets(&path, &root.join(FOLDER), &targets)?;
    if path.with_extension(TMP).is_dir() {
        copy_with_targets(&path.with_extension(TMP), &root.join(TMP), &targets)?;
    }
    Ok(promises.lines().map(str::to_owned).collect())
}

/// The result of the check in a saved state.
pub struct Recheck {
    pub ending: Ending,
    /// The lines of the report: all that the check prints, and then how it ends.
    pub lines: Vec<String>,
}

impl Test {
    /// Runs only the check, with backtraces, in a copy of the state that is saved at `path`.
    ///
    /// # Errors
    /// If there is no such state, or the check can't be run.
    pub fn recheck(mut self, path: &Path) -> Result<Recheck, String> {
        for (name, value) in BACKTRACES {
            let given = std::env::var(name).ok().filter(|given| !matches!(&**given, "" | "0"));
            self.environment.insert(name.to_owned(), given.unwrap_or(value.to_owned()));
        }
        let scratch = scratch::folder().map_err(uncopied)?;
        scratch::set_mode(scratch.path(), 0o711).map_err(uncopied)?;
        let root = scratch.path().join("saved");
        let name = path.display();
        let promises = load(&self, path, &root).map_err(|error| {
            format!("{name} is no saved state, with a file `.{PROMISES}` beside it: {error}")
        })?;
        let supervisor_failure = &SupervisorFailure::new();
        let uncovered = &BTreeSet::new();
        let checks = Checks { test: &self, supervisor_failure, uncovered };
        let ending =
            supervised(|tracer| Checker::new(&checks, tracer).check(&root, &promises))?.ending;
        let result = if ending.is_success() { "passes".to_owned() } else { ending.clause() };
        let last = format!("{name}: the check {result}");
        let lines = ending.log.lines().chain([&*last]).map(|line| excerpt(line, usize::MAX));
        Ok(Recheck { lines: lines.collect(), ending })
    }
}
