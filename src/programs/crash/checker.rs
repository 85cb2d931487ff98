//! Runs the check in a state, with the shortcuts that `docs/reference/crash-tests.md` describes.
//!
//! # Cloned starts
//!
//! If two runs of the check begin alike, the supervisor copies the second, with all its processes
//! and threads, near the end of their common part. A later check starts as a clone of this paused
//! *zygote* if all that the zygote has read is the same in its state. If cloning fails, the check
//! starts from its beginning.
//!
//! The manual lists what must not precede a zygote. A mutex does not count as a lock there. A TCP
//! or UDP socket counts even once it is closed, but a Unix socket that the check has only tried to
//! connect, and has then closed, does not.
//!
//! # Skipped checks
//!
//! A check is skipped if an earlier one has passed, and the two states agree in all of these:
//!
//! - the promises;
//! - the names, links, sizes, modes, owners and extended attributes of all files;
//! - the modification time of each file whose metadata the earlier check has asked for;
//! - each byte that the earlier check has read before it overwrote that byte. The supervisor can't
//!   see which bytes of a mapping are read, so a mapped file counts as read in full.
//!
//! A failure is never reused. Nor is the pass of a check that has read something that the
//! supervisor does not record: holes by `SEEK_HOLE`, an `ioctl` of the file system, or a file that
//! does not fit into the 32 MiB that are copied of a state.
//!
//! # When the shortcuts end
//!
//! Both shortcuts assume that the host's files don't change. They are off for the rest of a test
//! once a check writes such a file, or reads one that the command changes. A device such as
//! `/dev/null` does not count, nor does a change of a mode, an owner or a time. They also end if
//! one of the skippable checks that run as a sample fails.

mod shortcuts;
#[cfg(all(test, target_os = "linux"))]
mod tests;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedbed_supervisor::local::{Devices, OutsideFiles, Tracer, Zygotes};

use super::Test;
use super::machine::{Machine, Role, SupervisorFailure};
use crate::harness::one_shot::{Ending, GO_ON};
use crate::harness::scratch;
use shortcuts::Method;
pub use shortcuts::Shortcuts;

/// What all checks of a test share.
pub struct Checks<'a> {
    pub test: &'a Test,
    pub supervisor_failure: &'a SupervisorFailure,
    /// The host's files that the command changes, and that no fault covers. Usually there are none.
    pub uncovered: &'a BTreeSet<PathBuf>,
}

/// The result of the check in one state.
pub struct Checked {
    /// How the check has ended. A skipped check succeeds, and has an empty log.
    pub ending: Ending,
    /// Those of [`Checks::uncovered`] that the check has read.
    pub uncovered_reads: BTreeSet<PathBuf>,
}

/// The means by which one thread runs checks.
pub struct Checker<'a> {
    checks: &'a Checks<'a>,
    tracer: &'a Tracer,
    zygotes: Zygotes,
    shortcuts: Shortcuts,
}

impl<'a> Checker<'a> {
    pub fn new(checks: &'a Checks<'a>, tracer: &'a Tracer) -> Checker<'a> {
        Checker { checks, tracer, zygotes: Zygotes::default(), shortcuts: Shortcuts::default() }
    }

    /// Lets this checker learn from all others that have these `shortcuts`.
    pub fn sharing(self, shortcuts: &Shortcuts) -> Checker<'a> {
        Checker { shortcuts: shortcuts.clone(), ..self }
    }

    /// Runs the check in the folder `root` with these `promises`, and removes that folder. Fails if
    /// the check ends at a limit of the supervisor, and so shows nothing.
    pub fn check(&mut self, root: &Path, promises: &[String]) -> Result<Checked, String> {
        let outside = OutsideFiles::new(root).watching(self.checks.uncovered);
        let method = self.shortcuts.method(root, promises);
        let ending = self.run(&method, (root, promises), &outside);
        // Once the folder is removed, a watched file can get the inode of one that was read in it.
        let uncovered_reads = outside.watched_reads();
        scratch::remove(root);
        let ending = ending?;
        if ending.failure.as_ref().is_some_and(|failure| failure.is_supervisor_limit()) {
            return Err(format!("the check {}", ending.explanation()));
        }
        // The shortcuts take the host's files to be constant.
        if uncovered_reads.is_empty() && outside.written().is_empty() {
            self.shortcuts.note_result(&method, ending.is_success());
        } else {
            self.shortcuts.disable();
        }
        Ok(Checked { ending, uncovered_reads })
    }

    fn run(
        &mut self,
        method: &Method,
        (root, promises): (&Path, &[String]),
        outside: &OutsideFiles,
    ) -> Result<Ending, String> {
        let Checks { test, supervisor_failure, .. } = *self.checks;
        let devices = Devices { outside: Some(outside.clone()), ..Devices::default() };
        let machine = || Machine::new((test, supervisor_failure), self.tracer, root);
        match method {
            Method::Skip => Ok(Ending::success(Role::Check.run_limit())),
            Method::Record(inputs) => {
                machine()?.run_recorded_check(inputs, &mut self.zygotes, devices)
            }
            Method::Sample | Method::Full => {
                machine()?.run((Role::Check, promises), devices, &mut |_| GO_ON)
            }
        }
    }
}
