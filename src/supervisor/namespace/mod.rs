//! What a program sees of its host, as in a container: its own name, and paths that lead elsewhere.
#![cfg_attr(not(supervised), allow(dead_code))]

mod copies;
mod inodes;
mod stored_times;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
#[cfg(unix)]
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Mutex, PoisonError};

pub(crate) use copies::Copies;
pub(crate) use inodes::{Inodes, Times};
pub use stored_times::{backdate_directory, times_in_directory};
#[cfg(supervised)]
pub(crate) use {copies::Anchored, copies::MovedIn, inodes::Ownership};

use seedbed_support::small::{SmallSet, by_insertion};

use crate::disk::{Disk, PowerLoss};
use crate::identity::Identity;
use crate::time::{SECOND, Time};

/// The directory in which a machine with private files sees the host's files and its own.
pub(crate) const TMP: &str = "/tmp";

/// A directory of private files whose name begins like this is in no listing of a machine that has
/// its own directory beside it.
pub const UNLISTED_PREFIX: &str = "seedbed-run-";

/// A file or a directory that a program sees under another path.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Mount {
    /// The absolute path that the program uses.
    pub point: PathBuf,
    /// The real path on the host, without symbolic links.
    pub source: PathBuf,
    /// Whether the files that the program opens under this mount count as its
    /// [inputs](Namespace::inputs).
    pub has_inputs: bool,
    /// Whether the host has files at `point`, which must stay hidden even from a path that leads
    /// there through a symbolic link. This needs private files, and costs time.
    pub hides_original: bool,
}

impl Mount {
    /// A mount that shows `source` at `point`, and whose files don't count as inputs.
    pub fn new(point: impl Into<PathBuf>, source: impl Into<PathBuf>) -> Self {
        Self {
            point: point.into(),
            source: source.into(),
            has_inputs: false,
            hides_original: false,
        }
    }
}

/// A kind of object of System V's interprocess communication (IPC).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IpcKind {
    Segment,
    Semaphores,
    Queue,
}

/// An object of System V's IPC. Dropping this value removes the object.
#[derive(Debug)]
pub(crate) struct IpcObject {
    pub kind: IpcKind,
    /// The key by which the program has created the object. To Linux, the object is private.
    pub key: i32,
    /// The id by which the program knows the object.
    pub id: i32,
    /// The id that Linux has given the object.
    pub real_id: i32,
}

/// The function that removes the object with a given kind and real id.
type RemoveIpc = fn(IpcKind, i32);

/// The objects of all machines, which would outlive this process.
static IPC_OBJECTS: Mutex<Vec<(IpcKind, i32, RemoveIpc)>> = Mutex::new(Vec::new());

/// Removes the objects that `is_due` selects by their kind and real id.
fn remove_ipc_objects(is_due: &dyn Fn(IpcKind, i32) -> bool) {
    let mut all = IPC_OBJECTS.lock().unwrap_or_else(PoisonError::into_inner);
    let due = all.extract_if(.., |(kind, id, _)| is_due(*kind, *id));
    due.for_each(|(kind, id, remove)| remove(kind, id));
}

/// Removes the shared memory, the semaphores and the message queues of all machines. This is for a
/// process that exits without dropping its namespaces.
pub fn abandon_ipc_objects() {
    remove_ipc_objects(&|_, _| true);
}

impl IpcObject {
    pub fn new(kind: IpcKind, key: i32, id: i32, real_id: i32, remove: RemoveIpc) -> Self {
        IPC_OBJECTS.lock().unwrap_or_else(PoisonError::into_inner).push((kind, real_id, remove));
        Self { kind, key, id, real_id }
    }
}

impl Drop for IpcObject {
    fn drop(&mut self) {
        remove_ipc_objects(&|kind, id| (kind, id) == (self.kind, self.real_id));
    }
}

/// The objects of System V's IPC that a machine has.
#[derive(Debug, Default)]
pub(crate) struct Ipc {
    pub objects: Vec<IpcObject>,
    /// The number of objects that have been created since the boot.
    pub created: i32,
}

/// The name of a Unix socket: the bytes of a `sockaddr_un` after its family.
#[derive(Debug)]
pub(crate) struct SocketName {
    /// The name that the program has given.
    pub shown: Vec<u8>,
    /// The name that Linux has got instead.
    pub real: Vec<u8>,
}

/// An entry of a directory, without its name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    /// The entry's file; `None` if that has yet to be generated.
    pub file: Option<Identity>,
    /// The type of the file, such as `DT_REG`.
    pub kind: u8,
}

/// The entries of a directory in their order, each after the offset that follows it and its name.
pub(crate) type Listing = Rc<[(i64, OsString, Entry)]>;

/// The state of a machine that has its own `/tmp`, `/proc` and `/sys`, and virtual metadata.
#[derive(Debug)]
pub(crate) struct PrivateFiles {
    /// The real directory that has all files of the machine.
    pub directory: PathBuf,
    /// The host's directories whose files the machine copies before it changes them, such as
    /// `/tmp`.
    pub overlays: Vec<PathBuf>,
    /// The entries of the `overlays` that have been copied to the machine. The host's entry is
    /// hidden from then on, even if the copy is removed.
    pub copied: RefCell<BTreeSet<PathBuf>>,
    /// The folders whose real files no run may change. They may lie in the overlay `/tmp`.
    pub workspace: Vec<PathBuf>,
    /// Whether the tracer follows the symbolic links in and into the `overlays`. Otherwise Linux
    /// does, and so a link's target must be copied with all that is in it.
    pub follows_links: bool,
    /// The further state of a machine whose programs hold only copies of the files in the
    /// `overlays`. That needs further overlays, and [`Rules::V6`](crate::Rules::V6).
    pub copies: OnceCell<RefCell<Copies>>,
    /// The directories that a program has begun to list, with their entries at that time.
    pub listings: RefCell<BTreeMap<Identity, Listing>>,
    /// Whether the machine may have changed anything in the `overlays`.
    pub has_changes: Cell<bool>,
    /// The paths in further overlays that the machine may have created, changed or removed.
    pub written: RefCell<BTreeSet<PathBuf>>,
    /// The reading of the wall clock to which later times of the `workspace`'s files are clamped.
    pub latest_time: Cell<Option<Time>>,
    /// The points of the mounts below `/tmp`, which hide both the host's files and the machine's.
    pub mounts_in_tmp: Vec<PathBuf>,
    pub inodes: RefCell<Inodes>,
    pub socket_names: RefCell<Vec<SocketName>>,
    /// The metadata of those directories above `directory` that not all users may enter.
    pub closed_parents: OnceCell<Vec<std::fs::Metadata>>,
}

/// A file whose lines the host reads while the machine runs.
#[derive(Debug)]
pub(crate) struct ReportFile {
    /// The real path.
    pub path: PathBuf,
    pub identity: Identity,
    pub has_been_opened: Cell<bool>,
    /// Whether the last write had many lines at once.
    pub seems_buffered: Cell<bool>,
}

/// The host name, the mounts and the IPC of a machine. Unless a namespace has
/// [private files](Self::with_private_files), it hides `/sys` and most of `/proc`, whose contents
/// differ from run to run.
#[derive(Clone, Debug)]
pub struct Namespace {
    pub(crate) hostname: String,
    pub(crate) mounts: Rc<[Mount]>,
    /// The real paths of the executables that have run, and of the files that were opened under a
    /// mount with `has_inputs`.
    pub(crate) inputs: Rc<RefCell<BTreeSet<PathBuf>>>,
    pub(crate) ipc: Rc<RefCell<Ipc>>,
    pub(crate) private: Option<Rc<PrivateFiles>>,
    pub(crate) report_file: Option<Rc<ReportFile>>,
    /// Whether the standard output has the status of a terminal.
    pub(crate) has_terminal: bool,
    /// Whether `/tmp` is another file system than the machine's other files.
    pub(crate) has_separate_tmp: bool,
}

impl Namespace {
    /// A namespace with `hostname` and `mounts`. If several mounts contain a path, the first one
    /// applies.
    pub fn new(hostname: &str, mounts: Vec<Mount>) -> Self {
        let (inputs, ipc, private, report_file) = Default::default();
        Self {
            hostname: hostname.to_owned(),
            mounts: mounts.into(),
            inputs,
            ipc,
            private,
            report_file,
            has_terminal: false,
            has_separate_tmp: false,
        }
    }

    /// Gives the machine files of its own, which needs [`Rules::V4`](crate::Rules::V4). They are
    /// kept in the subdirectories `tmp`, `proc` and `sys` of `directory`. That is a path without
    /// symbolic links, and must contain all other directories that belong to the machine alone.
    ///
    /// - What the machine writes to `/tmp` is private, and the host's files there stay readable.
    /// - `/proc` and `/sys` describe a fixed machine, and the processes by their virtual ids.
    /// - The times and inode numbers of files, their order in a directory, and the free space are
    ///   the same in each run.
    /// - Relative paths lead into mounts too, and Unix sockets may have abstract names.
    pub fn with_private_files(self, directory: &Path) -> io::Result<Self> {
        self.with_overlays(directory, &[])
    }

    /// Like [`with_private_files`](Self::with_private_files), but what the machine writes to these
    /// `further` directories of the host is private too. Their paths have no symbolic links. One
    /// that is in a mount or contains one is left out. If any is given, `directory` must be new.
    pub fn with_overlays(mut self, directory: &Path, further: &[PathBuf]) -> io::Result<Self> {
        let mut mounts = self.mounts.to_vec();
        for name in ["tmp", "proc", "sys"] {
            std::fs::create_dir_all(directory.join(name))?;
            // A program may change its user.
            #[cfg(unix)]
            std::fs::set_permissions(
                directory.join(name),
                PermissionsExt::from_mode(if name == "tmp" { 0o1777 } else { 0o755 }),
            )?;
            mounts.push(Mount::new(Path::new("/").join(name), directory.join(name)));
        }
        let mut overlays = vec![PathBuf::from(TMP)];
        for shown in SmallSet::from_iter(further) {
            if !mounts.iter().any(|it| shown.starts_with(&it.point) || it.point.starts_with(shown))
            {
                let own = directory.join(shown.strip_prefix("/").unwrap_or(shown));
                std::fs::create_dir_all(&own)?;
                mounts.push(Mount::new(shown, own));
                overlays.push(shown.clone());
            }
        }
        let (copied, inodes, socket_names, closed_parents) = Default::default();
        let points = self.mounts.iter().map(|mount| mount.point.clone());
        let mounts_in_tmp = points.filter(|point| point.starts_with(TMP)).collect();
        let directory = directory.to_owned();
        let private = PrivateFiles {
            directory,
            overlays,
            copied,
            workspace: further.iter().filter(|it| it.parent().is_some()).cloned().collect(),
            follows_links: !further.is_empty(),
            copies: OnceCell::new(),
            listings: RefCell::default(),
            has_changes: Cell::new(false),
            written: RefCell::default(),
            latest_time: Cell::new(None),
            mounts_in_tmp,
            inodes,
            socket_names,
            closed_parents,
        };
        self.private = Some(Rc::new(private));
        self.mounts = mounts.into();
        self.take_inventory();
        Ok(self)
    }

    /// Names the private file, by its real `path`, whose lines the host reads while the machine
    /// runs. `fstat` describes it as a terminal, so glibc writes each line without an `fflush`.
    pub fn with_report_file(mut self, path: PathBuf) -> io::Result<Self> {
        let identity = Identity::of(&path.metadata()?);
        let (has_been_opened, seems_buffered) = Default::default();
        let file = ReportFile { path, identity, has_been_opened, seems_buffered };
        self.report_file = Some(Rc::new(file));
        Ok(self)
    }

    /// Gives the standard output the status of a terminal, so that glibc flushes each line. This
    /// needs private files.
    #[must_use]
    pub fn with_line_buffering(mut self) -> Self {
        self.has_terminal = true;
        self
    }

    /// Makes `/tmp` a file system of its own, so that a rename or a hard link between it and
    /// another place fails with `EXDEV`. This needs private files.
    #[must_use]
    pub fn with_separate_tmp(mut self) -> Self {
        self.has_separate_tmp = true;
        self
    }

    /// Shows no file of the further overlays as newer than these `seconds` since 1970, unless the
    /// machine has changed it. This needs private files.
    #[must_use]
    pub fn with_latest_time(self, seconds: i64) -> Self {
        self.private.iter().for_each(|it| it.latest_time.set(Some(SECOND.times(seconds))));
        self
    }

    /// Whether a program has opened the [report file](Self::with_report_file).
    pub fn has_opened_report_file(&self) -> bool {
        self.report_file.as_ref().is_some_and(|file| file.has_been_opened.get())
    }

    /// Whether the last write to the [report file](Self::with_report_file) seems to come from a
    /// full buffer, in which further lines may be left.
    pub fn seems_to_buffer_reports(&self) -> bool {
        self.report_file.as_ref().is_some_and(|file| file.seems_buffered.get())
    }

    /// The paths in `folder`, which is in an overlay, that the machine has added, removed or opened
    /// for a change. A new directory stands for all that is in it.
    pub fn changes_in(&self, folder: &Path) -> BTreeSet<PathBuf> {
        let Some(private) = &self.private else { return BTreeSet::new() };
        let own = |shown: &Path| private.directory.join(shown.strip_prefix("/").unwrap_or(shown));
        let (copied, mut changes) = (private.copied.borrow(), BTreeSet::new());
        let known = copied.iter().map(PathBuf::as_path).filter(|it| it.starts_with(folder));
        for shown in known.chain([folder]) {
            let Ok(entries) = own(shown).read_dir() else {
                // A file may have been copied only to be read.
                let is_intact = private.copies.get().is_some()
                    && !private.written.borrow().contains(shown)
                    && own(shown).symlink_metadata().is_ok();
                changes.extend((shown != folder && !is_intact).then(|| shown.to_owned()));
                continue;
            };
            let paths = entries.flatten().map(|entry| shown.join(entry.file_name()));
            changes.extend(paths.filter(|path| !copied.contains(path)));
        }
        changes
    }

    /// The paths below the overlay `folder` that the machine may have written at any time.
    pub fn writes_in(&self, folder: &Path) -> BTreeSet<PathBuf> {
        let Some(private) = &self.private else { return BTreeSet::new() };
        by_insertion(private.written.borrow().iter().filter(|it| it.starts_with(folder)).cloned())
    }

    /// Looks at which private files exist, after something other than a program has changed them.
    fn take_inventory(&self) {
        self.private.iter().for_each(|it| it.inodes.borrow_mut().take_inventory(&it.directory));
    }

    /// Simulates a power loss of the machine that has `disk`, as [`Disk::lose_power`] does. That
    /// also removes all objects of System V's IPC. A file that comes back has its old metadata.
    pub fn lose_power(&self, disk: &Disk, seed: u64) -> io::Result<PowerLoss> {
        self.ipc.take();
        let (loss, revived) = disk.recorder().lose_power(seed)?;
        if let Some(private) = &self.private {
            for (old, new) in revived {
                private.inodes.borrow_mut().inherit(new, old, Times::OLD);
            }
        }
        self.take_inventory();
        Ok(loss)
    }

    /// The real paths of the executables that have run, and of the files that were opened under a
    /// mount with `has_inputs`.
    pub fn inputs(&self) -> BTreeSet<PathBuf> {
        self.inputs.borrow().clone()
    }
}
