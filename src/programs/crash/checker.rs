//! Runs the check in a state.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedbed_supervisor::local::{Devices, OutsideFiles, Tracer};

use super::Test;
use super::machine::{Machine, Role, SupervisorFailure};
use crate::harness::one_shot::{Ending, GO_ON};
use crate::harness::scratch;

/// What all checks of a test share.
pub struct Checks<'a> {
    pub test: &'a Test,
    pub supervisor_failure: &'a SupervisorFailure,
    /// The host's files that the command changes, and that no fault covers. Usually there are none.
    pub uncovered: &'a BTreeSet<PathBuf>,
}

/// The result of the check in one state.
pub struct Checked {
    pub ending: Ending,
    /// Those of [`Checks::uncovered`] that the check has read.
    pub uncovered_reads: BTreeSet<PathBuf>,
}

/// The means by which one thread runs checks.
pub struct Checker<'a> {
    checks: &'a Checks<'a>,
    tracer: &'a Tracer,
}

impl<'a> Checker<'a> {
    pub fn new(checks: &'a Checks<'a>, tracer: &'a Tracer) -> Checker<'a> {
        Checker { checks, tracer }
    }

    /// Runs the check in the folder `root` with these `promises`, and removes that folder. Fails if
    /// the check ends at a limit of the supervisor, and so shows nothing.
    pub fn check(&mut self, root: &Path, promises: &[String]) -> Result<Checked, String> {
        let Checks { test, supervisor_failure, uncovered } = *self.checks;
        let outside = (!uncovered.is_empty()).then(|| OutsideFiles::new(root).watching(uncovered));
        let devices = Devices { outside: outside.clone(), ..Devices::default() };
        let machine = Machine::new((test, supervisor_failure), self.tracer, root);
        let ending = machine?.run((Role::Check, promises), devices, &mut |_| GO_ON);
        scratch::remove(root);
        let ending = ending?;
        if ending.failure.as_ref().is_some_and(|failure| failure.is_supervisor_limit()) {
            return Err(format!("the check {}", ending.explanation()));
        }
        let uncovered_reads = outside.map(|outside| outside.watched_reads()).unwrap_or_default();
        Ok(Checked { ending, uncovered_reads })
    }
}
