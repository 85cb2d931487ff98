//! The runs of a crash test's command, and the states that faults leave at its points.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fs, io};

use seedbed_supervisor::disk::{Disk, Image, Uncovered, copy_directory};
use seedbed_supervisor::local::{Namespace, Tracer};
use seedbed_supervisor::point::Point;
use seedbed_support::digest::digest_of;

use super::folder::Size;
use super::machine::{FOLDER, Machine, Role, SupervisorFailure, TMP};
use super::{Fault, Test};
use crate::harness::points::{Context, Stage};
use crate::harness::random::Random;
use crate::harness::scratch;

/// The most points of a command.
const POINTS_LIMIT: usize = 50_000;
/// The most promises of a command.
const PROMISES_LIMIT: usize = 100_000;
/// The number of points after which the size of the folder is measured again.
const MEASURED_EVERY: usize = 256;

/// A moment at which the command stands still: at one of its points, or after its exit.
pub struct Moment<'a> {
    /// The number of earlier points.
    pub index: usize,
    /// The call that the command is about to make; `None` after its exit.
    pub call: Option<&'a Point>,
    /// The promises so far.
    pub promises: &'a [String],
    disk: &'a Disk,
    namespace: &'a Namespace,
}

/// What the command does in each of its runs.
#[derive(Default)]
pub struct Recording {
    /// The call at each point.
    pub calls: Vec<Point>,
    pub promises: Vec<String>,
    /// Whether there are several promises, and none precedes the last point.
    has_buffered_promises: bool,
    /// Whether a promise was begun before a point, and ended after it.
    has_split_promise: bool,
    /// Whether the command has left a process behind at its exit.
    leaves_process: bool,
    /// The files that the command has mapped for writing.
    mapped: Vec<String>,
    /// The writes that no fault can undo.
    pub uncovered: Vec<Uncovered>,
    /// Whether a limit of the disk has made an unsynced operation durable.
    pub has_overflowed: bool,
}

/// The identity of a state within a test.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct StateId {
    pub fault: Fault,
    /// The index of the state's moment.
    pub moment: usize,
    /// The position of the state's image among those of its moment and its fault.
    pub image: usize,
}

/// The command of a test, with the folder from which each of its runs starts.
pub struct Workload<'a> {
    pub test: &'a Test,
    pub supervisor_failure: &'a SupervisorFailure,
    /// The test's temporary folder.
    pub scratch: &'a Path,
    /// The folder with the files that the setup has left, as a machine has them.
    pub prepared: &'a Path,
}

pub fn uncopied(error: io::Error) -> String {
    format!("a state of the folder can't be copied: {error}")
}

impl Workload<'_> {
    /// Runs the command, on a file system that is journaled unless the `fault` is a power loss
    /// under POSIX. Calls `visit` at each moment.
    pub fn run(
        &self,
        tracer: &Tracer,
        fault: Fault,
        visit: &mut dyn FnMut(Moment<'_>) -> Result<(), String>,
    ) -> Result<Recording, String> {
        let root = self.scratch.join("command");
        scratch::remove(&root);
        copy_directory(self.prepared, &root, &[]).map_err(uncopied)?;
        let disk = Disk::new(&root.join(FOLDER)).and_then(|it| it.with_directory(&root.join(TMP)));
        let disk = disk.map_err(uncopied)?.with_mapped_pages().with_sector_writeback();
        let disk = if fault == Fault::PosixPowerLoss { disk } else { disk.with_journaled_names() };
        let check_size = || match Size::of(&root, &[]).excess() {
            Some(excess) => Err(format!("the command stores {excess}: let it do less")),
            None => Ok(()),
        };
        let (mut recording, mut early_promises) = (Recording::default(), 0);
        let Recording { calls, promises, has_split_promise, leaves_process, .. } = &mut recording;
        let machine = Machine::new((self.test, self.supervisor_failure), tracer, &root)?;
        let namespace = &machine.namespace;
        let ending = machine.run((Role::Command, &[]), Some(&disk), &mut |output| {
            promises.extend(output.stdout.iter().cloned());
            if promises.len() > PROMISES_LIMIT {
                return Err(format!("the command prints more than {PROMISES_LIMIT} promises"));
            }
            *leaves_process = output.has_other_processes;
            let Some(call) = &output.point else { return Ok(()) };
            *has_split_promise |= output.has_unfinished_line && !self.test.has_closures;
            if calls.len() == POINTS_LIMIT {
                return Err(format!(
                    "the command has more than {POINTS_LIMIT} points: let it do less"
                ));
            } else if calls.len().is_power_of_two() || calls.len().is_multiple_of(MEASURED_EVERY) {
                check_size()?;
            }
            visit(Moment {
                index: calls.len(),
                call: Some(call),
                promises,
                disk: &disk,
                namespace,
            })?;
            calls.push(call.clone());
            early_promises = promises.len();
            Ok(())
        })?;
        if !ending.is_success() {
            return Err(format!("without any fault, the command {}", ending.explanation()));
        }
        check_size()?;
        visit(Moment { index: calls.len(), call: None, promises, disk: &disk, namespace })?;
        // A closure's promises are never buffered.
        recording.has_buffered_promises =
            promises.len() > 1 && early_promises == 0 && !self.test.has_closures;
        // What is beside the folder is in memory, such as `/dev/shm`.
        let is_in_memory =
            |it: &Uncovered| matches!(it, Uncovered::OutsideFolder(path) if path.starts_with(".."));
        recording.uncovered = disk.uncovered().into_iter().filter(|it| !is_in_memory(it)).collect();
        recording.has_overflowed = disk.has_overflowed();
        recording.mapped = disk.mapped_files();
        Ok(recording)
    }

    /// Runs the command again as in `recording`, and calls `visit` with each state that a crash
    /// or `fault` leaves at one of the `moments`.
    pub fn visit_states(
        &self,
        (tracer, fault): (&Tracer, Fault),
        (recording, moments): (&Recording, &BTreeSet<usize>),
        visit: &mut dyn FnMut(StateId, &Image, &Moment<'_>) -> Result<(), String>,
    ) -> Result<Recording, String> {
        let mut latest = (0, 0);
        let visit_moment = &mut |moment: Moment<'_>| {
            let now = (moment.disk.operations(), moment.promises.len());
            let (earlier_operations, earlier_promises) = std::mem::replace(&mut latest, now);
            if moment.call != recording.calls.get(moment.index) {
                return Err(format!(
                    "two runs of the command differ at point {}. The usual cause is a file outside \
                     the folder, which the first run has changed",
                    moment.index + 1
                ));
            } else if !moments.contains(&moment.index) {
                return Ok(());
            }
            let id = |fault, image| StateId { fault, moment: moment.index, image };
            visit(id(Fault::Crash, 0), &moment.crash_image(), &moment)?;
            if now.0 > earlier_operations {
                // A kill within the last call precedes the promises after that call.
                let within = Moment { promises: &moment.promises[..earlier_promises], ..moment };
                for (number, image) in (1..).zip(moment.disk.images_of_cut_write()) {
                    visit(id(Fault::Crash, number), &image, &within)?;
                }
            }
            latest.0 = moment.disk.operations();
            let seed = digest_of(&(self.test.seed, moment.index as u64));
            let images = (fault != Fault::Crash).then(|| moment.disk.images_to_try(seed));
            let mut images = images.iter().flatten().enumerate();
            images.try_for_each(|(number, image)| visit(id(fault, number), image, &moment))
        };
        self.run(tracer, fault, visit_moment)
    }
}

impl Moment<'_> {
    pub fn crash_image(&self) -> Image {
        self.disk.crash_image()
    }

    /// Creates the folder `root` with the files of a machine that has this `image`.
    pub fn write(&self, image: &Image, root: &Path) -> Result<(), String> {
        fs::create_dir(root)
            .and_then(|()| self.namespace.write_image(self.disk, image, root))
            .map_err(uncopied)
    }
}

impl Recording {
    /// Why a search without a failure is no pass, if the command keeps some of its promises or
    /// writes from being tested.
    pub fn missing_evidence(&self) -> Option<&'static str> {
        if self.has_buffered_promises {
            Some(
                "all promises follow the last point, as if they were buffered: flush each line, or \
                 print only one",
            )
        } else if self.has_split_promise {
            Some("a promise is not ended at a point: print each one as a whole line")
        } else if self.leaves_process {
            Some("the command leaves a process behind: wait for it, or end it")
        } else {
            None
        }
    }

    /// The clause that says which faults a pass does not cover, if the command maps a file.
    pub fn caveat(&self) -> Option<String> {
        let name = self.mapped.first()?;
        Some(format!("no crash is tried between two stores to a shared mapping, as of {name}"))
    }

    /// The indices of all moments, or of a sample if there are more than `most` points. A sample
    /// has the end and the first visits to each distinct point, and fills up at random.
    pub fn moments(&self, most: usize, seed: u64) -> BTreeSet<usize> {
        let (mut context, mut random) = (Context::default(), Random::new(seed, "sample"));
        let mut visits = BTreeMap::<_, u64>::new();
        let mut ranked = BTreeSet::new();
        for (index, call) in self.calls.iter().enumerate() {
            let earlier = visits.entry(context.point_of(Stage::Running, call).key()).or_default();
            ranked.insert((random.below(*earlier + 1).max((*earlier).min(1)), index));
            *earlier += 1;
        }
        ranked.into_iter().take(most).map(|(_, index)| index).chain([self.calls.len()]).collect()
    }
}
