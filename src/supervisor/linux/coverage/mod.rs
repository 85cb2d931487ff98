//! Finds the preemption points of a program, and observes how its threads pass them.
//!
//! `code` finds the instructions. Each possible point gets a breakpoint, which stands for as long
//! as its passes are worth their cost, and `sharing` compares these passes. A shell and the command
//! that it starts have their code at the same addresses, so each `executable` is covered apart.

mod code;
mod executable;
mod jump_tables;
mod optimisation;
mod sharing;

use std::collections::BTreeSet;
use std::ffi::OsString;

use super::breakpoints::Breakpoints;
use super::callers::Unwinder;
use super::mappings::FilePosition;
use super::tracee::Tracee;
use crate::Site;
use crate::preemption::SyncPoint;
pub(super) use executable::Executable;
use seedbed_support::small::by_insertion;
use sharing::History;

/// The instructions that the processes of one program have executed, and how threads pass them.
#[derive(Clone, Default)]
pub(crate) struct Coverage {
    /// Whether the warm-up is over, during which nothing is recorded.
    pub has_begun: bool,
    /// Whether the program's first thread is not followed.
    pub skips_first_thread: bool,
    /// Whether a second thread of a program has run since the warm-up. No race is possible before.
    pub(super) has_second_thread: bool,
    /// The number of stops after which coverage finds no further code of an executable.
    pub stops_max: u32,
    executables: Vec<(Option<FileKey>, Executable)>,
}

/// What tells executables apart. Their paths may lead into the temporary folder of a run.
#[derive(Clone, PartialEq)]
struct FileKey {
    name: OsString,
    length: u64,
}

impl FileKey {
    fn of(tracee: Tracee) -> Option<FileKey> {
        let link = tracee.proc_path("exe");
        let name = link.read_link().ok()?.file_name()?.to_owned();
        Some(FileKey { name, length: link.metadata().ok()?.len() })
    }
}

/// The state that coverage keeps for one process.
#[derive(Default)]
pub(super) struct Progress {
    /// The index of the process's executable in the coverage, once it has been looked up.
    executable: Option<usize>,
    /// How many entries of `Code::wanted` the process has been offered.
    offered: usize,
    /// The value of `Executable::renewals` when the process was last offered breakpoints.
    renewals: u32,
    pub history: History,
}

/// The last system call in which a thread has waited, or may have woken another one.
#[derive(Clone, Copy, Default)]
pub(super) struct Handover {
    /// The address of the instruction after the call.
    pub next: u64,
    pub has_waited: bool,
}

/// A stopped thread, with the breakpoints and the coverage state of its process.
pub(super) struct Target<'a> {
    pub tracee: Tracee,
    pub handover: Handover,
    pub breakpoints: &'a mut Breakpoints,
    pub unwinder: &'a mut Unwinder,
    pub progress: &'a mut Progress,
}

impl Target<'_> {
    fn locate(&mut self, address: u64) -> Option<FilePosition> {
        self.unwinder.mappings.locate(self.tracee, address)
    }
}

impl Coverage {
    fn all(&self) -> impl Iterator<Item = &Executable> {
        self.executables.iter().map(|(_, executable)| executable)
    }

    /// The coverage of the executable that the process of `target` runs.
    pub(super) fn of(&mut self, target: &mut Target<'_>) -> &mut Executable {
        let index = *target.progress.executable.get_or_insert_with(|| {
            let key = FileKey::of(target.tracee);
            self.executables.iter().position(|(own, _)| *own == key).unwrap_or_else(|| {
                self.executables.push((key, Executable::new(self.stops_max)));
                self.executables.len() - 1
            })
        });
        &mut self.executables[index].1
    }

    pub fn stops(&self) -> u32 {
        self.all().map(|executable| executable.stops).sum()
    }

    pub fn is_exhausted(&self) -> bool {
        self.all().any(Executable::is_exhausted)
    }

    pub fn begin_round(&mut self) {
        self.has_begun = true;
        self.executables.iter_mut().for_each(|(_, executable)| executable.begin_round());
    }

    pub fn sites(&self) -> Vec<Site> {
        self.all().filter(|_| self.has_second_thread).flat_map(Executable::sites).collect()
    }

    pub fn sync_points(&self) -> Vec<SyncPoint> {
        let mut points = Vec::new();
        for executable in self.all().filter(|_| self.has_second_thread) {
            let first = points.len();
            let shifted =
                |all: BTreeSet<usize>| by_insertion(all.iter().map(|index| first + index));
            points.extend(executable.sync_points().into_iter().map(|point| SyncPoint {
                conflicts: shifted(point.conflicts),
                neighbours: shifted(point.neighbours),
                ..point
            }));
        }
        points
    }
}
