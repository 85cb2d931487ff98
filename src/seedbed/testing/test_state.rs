//! What the test of this thread has done with trace files so far.
//!
//! A test may run several scenarios, one after another, so only at its end is it known that none of
//! them has replayed a trace. This state is dropped then, with the test's thread. It writes its
//! warnings directly to standard error, because libtest hides what a passing test prints.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use seedbed_libtest::warning::say;

use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::world::Settings;

/// The files that some test of this process has replayed, or has warned of.
static HANDLED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// What an assignment adds to its message if it has accepted the trace's replay, before the doubt.
const ACCEPTED: &str = "its replay is accepted, and stands in the file under `accepted`, although";

thread_local! {
    static STATE: RefCell<TestState> = RefCell::default();
}

#[derive(Default)]
struct TestState {
    /// The distinct scenarios and lists that the test has run, in order.
    lists: Vec<Vec<Identity>>,
    /// The files that a scenario has replayed, each with the position of the first list that did.
    replayed: BTreeMap<PathBuf, usize>,
    /// The warning for each file, in case no scenario replays it.
    warnings: BTreeMap<PathBuf, String>,
    assignment: Option<Assignment>,
    said: BTreeSet<String>,
}

/// What distinguishes the scenarios of one test.
#[derive(PartialEq)]
struct Identity {
    name: String,
    small: Settings,
    large: Settings,
}

/// How well a scenario fits a trace that is to be assigned to it, from the worst to the best.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) enum Fit {
    Steps,
    Name,
    NameAndSettings,
}

/// A trace file that is written with a new scenario and test when the test ends.
pub(super) struct Assignment {
    pub fit: Fit,
    /// The file that the user has named.
    pub source: PathBuf,
    pub destination: PathBuf,
    pub trace: Trace,
    /// Why the trace might pass with its bug, if its replay is accepted all the same.
    pub doubt: Option<String>,
}

/// Records that the test runs some scenarios. Returns how many other lists it has run before it ran
/// this one for the first time. A single scenario is a list of one.
pub(super) fn position_of(scenarios: &[AnyScenario]) -> usize {
    let identity = |it: &AnyScenario| Identity {
        name: it.name.clone(),
        small: it.small_settings(),
        large: it.large_settings(),
    };
    let list = Vec::from_iter(scenarios.iter().map(identity));
    STATE.with_borrow_mut(|state| {
        state.lists.iter().position(|known| *known == list).unwrap_or_else(|| {
            state.lists.push(list);
            state.lists.len() - 1
        })
    })
}

/// Records that the list at a position has replayed a file, or has failed because of it.
pub(super) fn note_replayed(path: &Path, position: usize) {
    mark_handled(path);
    STATE.with_borrow_mut(|state| _ = state.replayed.entry(path.to_owned()).or_insert(position));
}

/// Records that the list at a position has replayed a file, but perhaps in vain. The warning is
/// printed when the test ends, unless another scenario has replayed the file without a doubt.
pub(super) fn note_doubtful(path: &Path, position: usize, warning: String) {
    STATE.with_borrow_mut(|state| {
        state.replayed.entry(path.to_owned()).or_insert(position);
        state.warnings.insert(path.to_owned(), warning);
    });
}

/// Whether a list of this test other than that at `position` has replayed a file.
pub(super) fn is_replayed_elsewhere(path: &Path, position: usize) -> bool {
    STATE.with_borrow(|state| state.replayed.get(path).is_some_and(|other| *other != position))
}

/// Prints a warning when the test ends, unless some test of this process has replayed the file.
pub(super) fn warn_unless_replayed(path: &Path, warning: String) {
    STATE.with_borrow_mut(|state| {
        if !state.replayed.contains_key(path) {
            state.warnings.insert(path.to_owned(), warning);
        }
    });
}

/// Prints a text now, unless this test has printed it before.
pub(super) fn say_once(text: &str) {
    if STATE.with_borrow_mut(|state| state.said.insert(text.to_owned())) {
        say(text);
    }
}

/// Proposes a scenario for a trace. The first proposal with the best fit is carried out.
pub(super) fn propose(assignment: Assignment) {
    STATE.with_borrow_mut(|state| {
        if state.assignment.as_ref().is_none_or(|best| best.fit < assignment.fit) {
            state.assignment = Some(assignment);
        }
    });
}

/// Returns whether the file was not handled before.
fn mark_handled(path: &Path) -> bool {
    HANDLED.lock().unwrap_or_else(PoisonError::into_inner).insert(path.to_owned())
}

impl Drop for TestState {
    fn drop(&mut self) {
        let mut lines = Vec::new();
        if let Some(Assignment { source, destination, trace, doubt, .. }) = &self.assignment {
            self.warnings.remove(source);
            let (file, scenario) = (destination.display(), &trace.scenario);
            let test = trace.test.as_ref().map(|it| format!(" in the test `{}`", it.id.name));
            let test = test.unwrap_or_default();
            let accepted = doubt.as_ref().map(|doubt| format!("\n  {ACCEPTED} {doubt}"));
            let accepted = accepted.unwrap_or_default();
            lines.push(match trace.write(destination) {
                Ok(()) => {
                    format!("{file} is now a regression trace of `{scenario}`{test}{accepted}")
                }
                Err(error) => format!("{file} can't be written: {error}"),
            });
        }
        let unhandled = self.warnings.iter().filter(|(path, _)| mark_handled(path));
        lines.extend(unhandled.map(|(_, warning)| warning.clone()));
        lines.iter().for_each(|line| say(line));
    }
}
