//! Records what a program does to files: each change is logged, or else reported as uncovered.
//!
//! Paths are the tracer's. A method that takes `execute` calls it once, to make the change.
//! `execute` returns the result of the system call, which is negative if the call has failed.

mod cache;

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::{fs, io};

use seedbed_support::small::SmallMap;

use super::contents::{Edit, Undo};
use super::copy::Copier;
use super::file_system::FileSystem;
use super::image::Image;
use super::inode::{Identity, Inode};
use super::log::{BYTES_MAX, Log, Scope, Serial};
use super::names::{DirectoryOperation, Place};
use super::pages::{LostPages, MappedFile};
use super::report::{Origin, Originals, PowerLoss, Revived, Uncovered};
use crate::point::{CallKind, DiskError, Point};
use crate::time::Time;

/// The directories whose contents are on no disk.
const VOLATILE: [&str; 3] = ["/dev", "/proc", "/sys"];
/// The directory of POSIX shared memory. It is on no disk, but its files outlast a simulated power
/// loss, and so are reported as uncovered.
const SHARED_MEMORY: &str = "/dev/shm";

/// Why a change is not logged.
enum Unlogged {
    /// The change would not survive a power loss on a real machine either.
    Volatile,
    /// The edit overwrites too much for the undo log, so this file is written back at once.
    TooLarge(Identity),
    /// A power loss can't undo the change, and the disk reports that.
    Uncovered(Uncovered),
}

impl From<io::Error> for Unlogged {
    fn from(_: io::Error) -> Self {
        Self::Uncovered(Uncovered::Unrecorded)
    }
}

/// What waits for a sync.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Syncer {
    /// The thread with this real id.
    Thread(i32),
    /// The request of asynchronous I/O with this number.
    Request(u64),
}

/// A sync that has begun, and has not ended.
struct Sync {
    scope: Scope,
    /// The serial number of the first operation after the sync began, which it does not cover.
    end: Serial,
    /// The value that the system call returns when the sync ends.
    result: i64,
}

/// The errors of writeback that no sync of their file, or no `syncfs`, has reported yet.
#[derive(Default)]
pub(crate) struct UnseenErrors {
    pub of_files: BTreeMap<Identity, DiskError>,
    pub of_file_systems: BTreeMap<FileSystem, DiskError>,
}

/// The state of a `Disk`: its undo log, its running syncs, and the writes that it can't undo.
#[derive(Default)]
pub(crate) struct Recorder {
    /// The path of the disk's directory on the host. If it is `None`, the disk only delays calls
    /// such as `fsync`, and records no write.
    directory: Option<PathBuf>,
    /// The paths of the further directories that are on the disk.
    further_directories: Vec<PathBuf>,
    log: Log,
    /// The running syncs, by what waits for each.
    syncs: SmallMap<Syncer, Sync>,
    uncovered: BTreeSet<Uncovered>,
    /// Selects the paths outside the disk whose writes are not reported.
    pub is_unreported: Option<fn(&Path) -> bool>,
    /// Whether there has been a shared mapping of a file that `mprotect` could make writable.
    pub may_unprotect: bool,
    /// What makes the next operation.
    origin: Origin,
    /// The number of points at files so far.
    points: usize,
    /// Whether a failed sync loses all its pages.
    pub has_total_sync_failures: bool,
    /// Whether writes through shared mappings are logged. Otherwise they are reported as uncovered.
    pub watches_mappings: bool,
    /// The files that are watched for writes through a shared mapping.
    mapped: BTreeMap<Identity, MappedFile>,
    /// The pages that failed syncs have lost, by their files.
    lost_pages: BTreeMap<Identity, LostPages>,
    /// The errors that later syncs have to report; `None` until a sync has failed to write a file.
    pub unseen_errors: Option<UnseenErrors>,
}

impl Recorder {
    pub fn new(directory: Option<PathBuf>) -> Self {
        Self { directory, ..Self::default() }
    }

    pub fn add_directory(&mut self, directory: PathBuf) {
        self.further_directories.push(directory);
    }

    pub fn add_separate_tmp(&mut self, directory: PathBuf) {
        self.log.inodes.separate_tmp = Some(directory.clone());
        self.add_directory(directory);
    }

    pub fn is_recording(&self) -> bool {
        self.directory.is_some()
    }

    pub fn journal_names(&mut self) {
        self.log.model = self.log.model.with_journal();
    }

    pub fn write_back_sectors(&mut self) {
        self.log.model = self.log.model.with_sectors();
    }

    /// Whether the disk follows `docs/reference/disk.md`. That of an older trace keeps its points,
    /// its errors and its reports.
    pub fn follows_linux(&self) -> bool {
        self.log.model.has_sectors()
    }

    pub fn has_overflowed(&self) -> bool {
        self.log.has_overflowed
    }

    pub fn operations(&self) -> u64 {
        self.log.next_serial()
    }

    pub fn images_of_cut_write(&mut self) -> Vec<Image> {
        self.log_mapped_writes(Scope::All);
        self.log.images_of_cut_write()
    }

    pub fn uncovered(&self) -> Vec<Uncovered> {
        let mut all = self.uncovered.clone();
        if self.log.has_overflowed && self.follows_linux() {
            all.insert(Uncovered::Overflow);
        }
        all.into_iter().collect()
    }

    /// Sets the time of the next operations, or of the next power loss.
    pub fn set_time(&mut self, now: Time) {
        self.log.now = now.unsigned_nanos();
    }

    /// Notes the point of the system call that is handled next, if that is at one.
    pub fn note_point(&mut self, point: Option<Arc<Point>>) {
        let point = point.filter(|point| point.kind != CallKind::Send);
        self.points += usize::from(point.is_some());
        let number = self.points;
        self.origin = point.map_or(Origin::Unknown, |point| Origin::Call { number, point });
    }

    pub fn lose_power(&mut self, seed: u64) -> io::Result<(PowerLoss, Revived)> {
        self.syncs.clear();
        self.evict_lost_pages()?;
        let Some(directory) = &self.directory else { return Ok(Default::default()) };
        let (mut loss, revived) = self.log.lose_power(directory, seed)?;
        loss.files.iter_mut().for_each(|file| file.path = self.shown(&file.path));
        Ok((loss, revived))
    }

    pub fn image(&mut self, seed: u64) -> Image {
        self.log_mapped_writes(Scope::All);
        self.log.image(seed)
    }

    pub fn crash_image(&mut self) -> Image {
        self.log_mapped_writes(Scope::All);
        if self.uncovered.iter().any(|way| !matches!(way, Uncovered::OutsideFolder(_))) {
            self.log.count_unlogged();
        }
        self.log.crash_image()
    }

    pub fn images_to_try(&mut self, seed: u64) -> Vec<Image> {
        self.log_mapped_writes(Scope::All);
        self.log.images_to_try(seed)
    }

    pub fn write_image(&self, image: &Image, to: &Path) -> io::Result<Originals> {
        let directory = self.directory.as_deref().ok_or(io::ErrorKind::Unsupported)?;
        let mut copier = Copier::new(directory.parent().unwrap_or(directory), to);
        for directory in self.directory.iter().chain(&self.further_directories) {
            copier.copy_tree(
                directory,
                &to.join(directory.file_name().unwrap_or_default()),
                &[],
            )?;
        }
        for pages in image.evicted.chunk_by(|one, next| one.0 == next.0) {
            let lost = &self.lost_pages[&pages[0].0];
            let starts = Vec::from_iter(pages.iter().map(|(_, start)| *start));
            lost.evict_in(&*copier.copy_of(&lost.inode)?, &starts)?;
        }
        let revived = self.log.rewrite(to, &image.outcomes, Some(&mut copier))?;
        let of_revived =
            revived.iter().filter_map(|(old, new)| Some((*new, *copier.originals.get(old)?)));
        let of_revived = Vec::from_iter(of_revived);
        copier.originals.extend(of_revived);
        Ok(copier.originals)
    }

    pub fn mapped_files(&self) -> Vec<String> {
        let files = SmallMap::from_iter(self.mapped.values().map(|it| (it.number, &*it.name)));
        files.into_values().map(str::to_owned).collect()
    }

    pub fn begin_sync(&mut self, syncer: Syncer, mut scope: Scope, result: i64) {
        if let Scope::Pages { file, .. } = scope
            && !self.watches_mappings
        {
            scope = Scope::File(file);
        }
        self.log_mapped_writes(scope);
        self.syncs.insert(syncer, Sync { scope, end: self.log.next_serial(), result });
    }

    /// Ends the sync of `syncer`, if there is one, and returns the result of its system call.
    /// Without `has_waited`, the sync is that of a dead thread with the same id, and is discarded.
    pub fn end_sync(&mut self, syncer: Syncer, has_waited: bool) -> Option<i64> {
        let Sync { scope, end, result } = self.syncs.remove(&syncer).filter(|_| has_waited)?;
        self.log.sync(scope, end);
        Some(result)
    }

    /// Makes `edit` to the regular file at `file` by calling `execute`, and logs it. A write is
    /// logged with the length that `execute` returns.
    pub fn edit(
        &mut self,
        file: &Path,
        edit: Edit,
        execute: impl FnOnce() -> nix::Result<i64>,
    ) -> nix::Result<i64> {
        let prepared = self.prepare_edit(file, edit);
        let result = execute()?;
        match prepared {
            _ if result < 0 => {}
            Ok(Some((inode, mut undo))) => {
                if let Edit::Write(bytes) = &mut undo.edit {
                    bytes.end = bytes.start + result as u64;
                }
                if !matches!(&undo.edit, Edit::Write(bytes) if bytes.is_empty()) {
                    self.log_edit(inode, undo, self.origin.clone());
                }
            }
            Ok(None) => {}
            Err(reason) => self.skip(reason),
        }
        Ok(result)
    }

    fn prepare_edit(
        &mut self,
        file: &Path,
        edit: Edit,
    ) -> Result<Option<(Rc<Inode>, Undo)>, Unlogged> {
        let metadata = file.metadata()?;
        if !edit.changes_file_of(metadata.len()) {
            return Ok(None);
        }
        let inode = match self.log.inodes.get(Identity::of(&metadata)) {
            Some(inode) => inode,
            None => self.admit(Inode::at(file)?)?,
        };
        self.log_mapped_writes_under(inode.identity, &edit, metadata.len());
        match Undo::prepare(&inode, metadata.len(), edit, BYTES_MAX) {
            Err(error) if error.kind() == io::ErrorKind::FileTooLarge => {
                Err(Unlogged::TooLarge(inode.identity))
            }
            undo => Ok(Some((inode, undo?))),
        }
    }

    /// Logs that a file, a directory or a link has been created at `path`.
    pub fn created(&mut self, path: &Path) {
        let change = self.place(path).and_then(|to| {
            let file = self.entry(&to)?;
            Ok(DirectoryOperation {
                creates_file: file.is_directory || file.metadata()?.nlink() == 1,
                file,
                from: None,
                to: Some(to),
                displaced: None,
                is_exchange: false,
            })
        });
        self.add_directory_operation(change);
    }

    pub fn remove(
        &mut self,
        path: &Path,
        execute: impl FnOnce() -> nix::Result<i64>,
    ) -> nix::Result<i64> {
        let change = self.place(path).and_then(|from| {
            let file = self.entry(&from)?;
            Ok(DirectoryOperation {
                file,
                from: Some(from),
                to: None,
                creates_file: false,
                displaced: None,
                is_exchange: false,
            })
        });
        let result = execute()?;
        if result >= 0 {
            self.add_directory_operation(change);
        }
        Ok(result)
    }

    pub fn rename(
        &mut self,
        [from, to]: [&Path; 2],
        is_exchange: bool,
        execute: impl FnOnce() -> nix::Result<i64>,
    ) -> nix::Result<i64> {
        let (from, to) = (self.place(from), self.place(to));
        let crossing = self.crossing(&from, &to);
        let crosses_border = from.is_ok() != to.is_ok();
        let change = from.and_then(|from| {
            let to = to?;
            let displaced = match self.entry(&to) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => None,
                displaced => Some(displaced?),
            };
            let file = self.entry(&from)?;
            Ok(DirectoryOperation {
                file,
                from: Some(from),
                to: Some(to),
                displaced,
                is_exchange,
                creates_file: false,
            })
        });
        let result = execute()?;
        if result >= 0 {
            crossing.into_iter().for_each(|way| way.add_to(&mut self.uncovered));
            if crosses_border {
                self.log.count_unlogged();
                self.write_back_all();
            }
            self.add_directory_operation(change);
        }
        Ok(result)
    }

    /// Notes that the file at the real path `from` has got the further name `to`.
    pub fn linked(&mut self, from: &Path, to: &Path) {
        if self.follows_linux() {
            let (from, to) = (self.place(from), self.place(to));
            self.crossing(&from, &to).into_iter().for_each(|way| way.add_to(&mut self.uncovered));
        }
    }

    /// The report of a rename or a link of which only one place is on the disk. The log knows
    /// neither what was synced outside, nor what is written there later.
    fn crossing(
        &self,
        from: &Result<Place, Unlogged>,
        to: &Result<Place, Unlogged>,
    ) -> Option<Uncovered> {
        let inside = from.as_ref().ok().xor(to.as_ref().ok()).filter(|_| self.follows_linux())?;
        let directory = fs::read_link(inside.directory.path()).unwrap_or_default();
        Some(Uncovered::CrossesBorder(self.shown(&directory.join(&inside.name))))
    }

    fn add_directory_operation(&mut self, change: Result<DirectoryOperation, Unlogged>) {
        match change {
            // A rename to another name of the same file does nothing.
            Ok(DirectoryOperation { file, displaced: Some(other), .. })
                if file.identity == other.identity => {}
            Ok(change) => self.log.add_directory_operation(change, self.origin.clone()),
            Err(reason) => self.skip(reason),
        }
    }

    fn place(&mut self, path: &Path) -> Result<Place, Unlogged> {
        let (directory, name) = path.parent().zip(path.file_name()).ok_or(Unlogged::Volatile)?;
        let directory = Inode::at(directory)?;
        let real = fs::read_link(directory.path())?;
        if !self.contains(&real) {
            return Err(self.outside(&real.join(name)));
        }
        Ok(Place { directory: self.log.inodes.share(directory), name: name.into() })
    }

    fn entry(&mut self, place: &Place) -> io::Result<Rc<Inode>> {
        Ok(self.log.inodes.share(Inode::of_entry(&place.path())?))
    }

    /// Returns the log's handle of `inode`, if the file is in the disk's directory, or has no name
    /// and may yet get one there.
    fn admit(&mut self, inode: Inode) -> Result<Rc<Inode>, Unlogged> {
        let real = fs::read_link(inode.path())?;
        if !self.contains(&real) {
            if inode.has_name() {
                return Err(self.outside(&real));
            }
            let device = self.directory.as_ref().ok_or(Unlogged::Volatile)?.metadata()?.dev();
            if inode.metadata()?.dev() != device {
                return Err(Unlogged::Volatile);
            }
        }
        Ok(self.log.inodes.share(inode))
    }

    fn contains(&self, real: &Path) -> bool {
        self.directory.iter().chain(&self.further_directories).any(|it| real.starts_with(it))
    }

    /// Whether the file that `/proc` shows as `real` is on another file system than the disk,
    /// because it is in memory. So are pipes, and a machine's directories beside the disk's.
    pub fn is_in_memory(&self, real: &Path) -> bool {
        let is_beside = self.shown(real).strip_prefix("..").is_ok_and(|it| it != Path::new(""));
        let is_volatile = !real.is_absolute() || VOLATILE.iter().any(|it| real.starts_with(it));
        self.is_recording() && !self.contains(real) && (is_beside || is_volatile)
    }

    fn outside(&self, real: &Path) -> Unlogged {
        match VOLATILE.iter().any(|it| real.starts_with(it)) && !real.starts_with(SHARED_MEMORY) {
            true => Unlogged::Volatile,
            false => Unlogged::Uncovered(Uncovered::OutsideFolder(self.shown(real))),
        }
    }

    /// The path under which `real` is reported. It leaves out what differs between runs: the
    /// location of the disk's directory, and the inode number by which `/proc` shows a file from
    /// `O_TMPFILE`.
    fn shown(&self, real: &Path) -> PathBuf {
        let within = |directory: &Path| real.strip_prefix(directory).ok();
        let directory = self.directory.as_deref();
        let parent = directory.and_then(Path::parent).filter(|parent| parent.parent().is_some());
        let path = match (directory.and_then(within), parent.and_then(within)) {
            (Some(inside), _) => inside.into(),
            (_, Some(beside)) => Path::new("..").join(beside),
            _ => real.into(),
        };
        // JSON has no place for other bytes than UTF-8.
        let text = path.to_string_lossy();
        let path = Path::new(&*text);
        if text.ends_with(" (deleted)") { path.with_file_name("(unnamed)") } else { path.into() }
    }

    /// Handles a change that is not logged because of `reason`. Earlier changes that a power loss
    /// could undo underneath it are written back.
    fn skip(&mut self, reason: Unlogged) {
        match reason {
            Unlogged::Volatile => {}
            Unlogged::TooLarge(file) => {
                self.log.has_overflowed = true;
                self.log.count_unlogged();
                self.lost_pages.remove(&file);
                self.take_mapped_writes(file, &(0..u64::MAX));
                self.log.sync(Scope::File(file), self.log.next_serial());
            }
            Unlogged::Uncovered(Uncovered::OutsideFolder(path))
                if self.is_unreported.is_some_and(|selects| selects(&path)) => {}
            Unlogged::Uncovered(way) => {
                if way == Uncovered::Unrecorded {
                    self.write_back_all();
                }
                way.add_to(&mut self.uncovered);
            }
        }
    }

    fn write_back_all(&mut self) {
        self.log.sync(Scope::All, self.log.next_serial());
    }
}
