//! A run of the command, or of a check that is crashed, which stops at each of its points.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, io};

use seedbed_supervisor::disk::{Disk, Image, Uncovered, copy_directory};
use seedbed_supervisor::local::{Devices, Namespace, OutsideFiles, Tracer};
use seedbed_supervisor::point::CallKind;
use seedbed_support::small::by_insertion;
use seedbed_support::sorting::CompactSort;

use super::calls::{self, Call, CallLog, Injection};
use super::folder::Size;
use super::machine::{FOLDER, Machine, Role, SHM, SupervisorFailure, TMP, supervised};
use super::promises::Promises;
use super::{Severity, Test};
use crate::harness::one_shot::{Ending, Flow, GO_ON};
use crate::harness::random::Random;
use crate::harness::scratch;

/// The most points of a command.
const POINTS_LIMIT: usize = 50_000;
/// The most promises of a command.
const PROMISES_LIMIT: usize = 100_000;
/// The number of points after which the size of the folder is measured again.
const MEASURED_EVERY: usize = 256;
/// The number of waits in a row after a disk error at which a run is ended.
const WAITS_AFTER_ERROR: usize = 2_000;

/// A moment at which a run stands still: at one of its points, or at its end.
#[derive(Clone, Copy)]
pub struct Moment<'a> {
    /// The calls so far. Their number is the index of the moment.
    pub calls: &'a [Call],
    /// The call that is about to be made; `None` at the end.
    pub call: Option<&'a Call>,
    /// How the run has ended, if it has.
    pub ending: Option<&'a Ending>,
    /// The promises so far.
    pub promises: &'a [String],
    pub disk: &'a Disk,
    pub namespace: &'a Namespace,
}

/// What runs.
#[derive(Clone, Copy)]
pub enum Program<'a> {
    /// The command, in what the setup has left, and perhaps with a disk error.
    Command(Option<Injection>),
    /// The command, whose C library flushes each line of its standard output.
    LineBuffered,
    /// The check, in a copy of the machine's folder `state`.
    Recovery { state: &'a Path, promises: &'a [String] },
}

/// What a run has done.
pub struct Recording {
    pub ending: Ending,
    pub calls: Vec<Call>,
    pub promises: Promises,
    /// Whether a process is left behind at the exit.
    pub leaves_process: bool,
    /// Whether a file is left in `/dev/shm`.
    pub uses_shared_memory: bool,
    /// The files that were mapped for writing.
    pub mapped: Vec<String>,
    /// The writes that no fault can undo.
    pub uncovered: Vec<Uncovered>,
    /// The host's files that the run has changed, or has removed from its view of `/tmp`.
    pub changed_on_host: BTreeSet<PathBuf>,
    /// Whether a limit of the disk has made an unsynced operation durable.
    pub has_overflowed: bool,
    /// The limit at which the run was ended, if it was.
    pub excess: Option<String>,
}

/// The command of a test, with the folder from which each of its runs starts.
pub struct Workload<'a> {
    pub test: &'a Test,
    pub supervisor_failure: &'a SupervisorFailure,
    /// The test's temporary folder.
    pub scratch: &'a Path,
    /// The folder with the files that the setup has left, as a machine has them.
    pub prepared: &'a Path,
    /// The number of folders that have been named in `scratch`.
    pub roots: AtomicU64,
    /// Whether the C library flushes each line in all runs of the command.
    pub is_line_buffered: bool,
}

pub fn uncopied(error: io::Error) -> String {
    format!("a state of the folder can't be copied: {error}")
}

/// The disk of the machine in `root`. It is journaled unless the `fault` needs POSIX.
fn disk_of(test: &Test, root: &Path, fault: Severity) -> Result<Disk, String> {
    let with_tmp =
        if test.has_one_file_system { Disk::with_directory } else { Disk::with_separate_tmp };
    let disk = Disk::new(&root.join(FOLDER)).and_then(|it| with_tmp(it, &root.join(TMP)));
    let disk = disk.map_err(uncopied)?.with_mapped_pages().with_sector_writeback();
    let disk = disk.with_total_sync_failures();
    // What is beside the folder is in memory, such as `/dev/shm`.
    let disk = disk.with_files_in_memory(|path| path.starts_with(".."));
    Ok(if fault == Severity::PosixPowerLoss { disk } else { disk.with_journaled_names() })
}

fn excess_of_size(root: &Path) -> Option<String> {
    Some(format!("stores {}: let it do less", Size::of(root, &[]).excess()?))
}

/// The limit that a run in `root` exceeds at the point with this `index`, if it exceeds one.
fn excess_at_point(root: &Path, index: usize) -> Option<String> {
    if index >= POINTS_LIMIT {
        Some(format!("has more than {POINTS_LIMIT} points: let it do less"))
    } else if index.is_power_of_two() || index.is_multiple_of(MEASURED_EVERY) {
        excess_of_size(root)
    } else {
        None
    }
}

/// The files of the host's `/tmp` that `calls` remove. A state can't keep them out of sight.
fn removed_from_tmp(calls: &[Call]) -> impl Iterator<Item = PathBuf> {
    let removes = |call: &&Call| matches!(call.point.kind, CallKind::Remove | CallKind::Rename);
    let paths = calls.iter().filter(removes).flat_map(|call| &call.point.path).map(PathBuf::from);
    paths.filter(|path| path.is_absolute() && path.is_file())
}

/// Whether a report lists this kind of write. An overflow matters only to power losses.
fn is_listed(way: &Uncovered) -> bool {
    *way != Uncovered::Overflow
}

impl Workload<'_> {
    /// A path at which the folder of a further machine can be created.
    pub fn new_root(&self) -> PathBuf {
        self.scratch.join(format!("machine-{:08}", self.roots.fetch_add(1, Ordering::Relaxed)))
    }

    /// A run in which the C library flushes each line, if that can make a difference, and if the
    /// run is otherwise like `recording`.
    pub fn run_line_buffered(&self, recording: &Recording) -> Result<Option<Recording>, String> {
        if self.test.has_closures || self.is_line_buffered {
            return Ok(None);
        }
        let program = (Program::LineBuffered, Severity::Crash);
        let flushed = supervised(|tracer| self.run(tracer, program, &mut |_| GO_ON))?;
        // A program may behave otherwise at a terminal.
        let is_same =
            flushed.calls == recording.calls && flushed.promises.lines == recording.promises.lines;
        Ok(if is_same { Some(flushed) } else { None })
    }

    /// Runs `program` on the disk that `fault` needs, and calls `visit` at each moment.
    pub fn run(
        &self,
        tracer: &Tracer,
        (program, fault): (Program<'_>, Severity),
        visit: &mut dyn FnMut(Moment<'_>) -> Flow,
    ) -> Result<Recording, String> {
        let (role, start, given, injection) = match program {
            Program::Command(injection) => (Role::Command, self.prepared, None, injection),
            Program::LineBuffered => (Role::Command, self.prepared, None, None),
            Program::Recovery { state, promises } => (Role::Recovery, state, Some(promises), None),
        };
        let root = self.new_root();
        copy_directory(start, &root, &[]).map_err(uncopied)?;
        let disk = &disk_of(self.test, &root, fault)?;
        let log = Rc::new(CallLog::new(injection));
        let outside = OutsideFiles::new(&root);
        let mut devices = Devices { disk: Some(disk.clone()), ..Devices::default() };
        devices.observer = Some(log.clone());
        devices.outside = Some(outside.clone());
        let mut machine = Machine::new((self.test, self.supervisor_failure), tracer, &root)?;
        if matches!(program, Program::LineBuffered) || self.is_line_buffered && given.is_none() {
            machine.namespace = machine.namespace.with_line_buffering();
        }
        let namespace = &machine.namespace;
        let mut printed = Promises::default();
        let mut excess = None;
        let mut waits = 0;
        let mut is_stopped = false;
        let mut leaves_process = false;
        let ending = machine.run((role, given.unwrap_or_default()), devices, &mut |output| {
            let all = log.calls();
            let (calls, next) = all.split_at(all.len() - usize::from(output.point.is_some()));
            printed.add(output, calls);
            leaves_process = output.has_other_processes;
            let is_after_error = injection.is_some_and(|it| it.index < calls.len());
            waits = if next.is_empty() && is_after_error { waits + 1 } else { 0 };
            if printed.lines.len() > PROMISES_LIMIT {
                excess = Some(format!("prints more than {PROMISES_LIMIT} promises"));
            } else if let call @ Some(_) = next.first() {
                excess = excess_at_point(&root, calls.len());
                let promises = given.unwrap_or(&printed.lines);
                let moment = Moment { calls, call, ending: None, promises, disk, namespace };
                is_stopped = excess.is_none() && visit(moment)?.is_break();
            }
            let ends = is_stopped || excess.is_some() || waits == WAITS_AFTER_ERROR;
            Ok(if ends { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        let calls = log.calls().clone();
        let mut excess = excess.or_else(|| excess_of_size(&root));
        if !is_stopped && excess.is_none() {
            let promises = given.unwrap_or(&printed.lines);
            let ending = Some(&ending);
            let _ = visit(Moment { calls: &calls, call: None, ending, promises, disk, namespace })?;
        }
        if waits == WAITS_AFTER_ERROR {
            excess.get_or_insert(format!("waits {WAITS_AFTER_ERROR} times in a row"));
        }
        let uses_shared_memory = root.join(SHM).read_dir().is_ok_and(|mut it| it.next().is_some());
        scratch::remove(&root);
        let on_host = outside.written().into_iter().chain(removed_from_tmp(&calls));
        Ok(Recording {
            changed_on_host: by_insertion(on_host),
            uncovered: by_insertion(disk.uncovered().into_iter().filter(is_listed)),
            has_overflowed: disk.has_overflowed(),
            mapped: disk.mapped_files(),
            promises: printed,
            ending,
            calls,
            leaves_process,
            uses_shared_memory,
            excess,
        })
    }
}

impl Moment<'_> {
    /// Creates the folder `root` with the files of a machine that has this `image`.
    pub fn write(&self, image: &Image, root: &Path) -> Result<(), String> {
        fs::create_dir(root)
            .and_then(|()| self.namespace.write_image(self.disk, image, root))
            .map_err(uncopied)
    }
}

impl Recording {
    /// What the run has done that keeps faults from testing all of it, as the rest of a sentence.
    pub fn limit(&self) -> Option<String> {
        let overflow = "leaves more than 4,096 operations, 64 MiB or 256 files unsynced";
        self.excess.clone().or_else(|| match &self.ending.failure {
            None => Some(self.ending.clause()),
            Some(failure) if failure.is_supervisor_limit() || failure.is_resource_limit() => {
                Some(self.ending.clause())
            }
            _ if self.has_overflowed => Some(overflow.to_owned()),
            _ if self.leaves_process => Some("leaves a process behind".to_owned()),
            _ => None,
        })
    }

    /// The indices of all moments, or of a sample if there are more than `most` points. A sample
    /// has the end and the first visits to each distinct point, and fills up at random.
    pub fn moments(&self, most: usize, seed: u64) -> BTreeSet<usize> {
        let mut visits = BTreeMap::<_, u64>::new();
        let mut random = Random::new(seed, "sample");
        let mut ranked = Vec::new();
        for (index, key) in calls::keys(&self.calls).into_iter().enumerate() {
            let earlier = visits.entry(key).or_default();
            ranked.push((random.below(*earlier + 1).max((*earlier).min(1)), index));
            *earlier += 1;
        }
        ranked.compact_sort();
        by_insertion(
            ranked.into_iter().take(most).map(|(_, index)| index).chain([self.calls.len()]),
        )
    }
}
