//! The calls that read and set the metadata of files, on a machine with private files.
//!
//! Linux runs each call, and then all that differs between runs is replaced. A regular file of the
//! host keeps its time of modification, because caches such as Python's compare it. Only the
//! workspace of a test has its times clamped, so that its files are not from the future.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use nix::Result;
use nix::sys::stat::makedev;

use crate::identity::Identity;
use crate::linux::abi::{Statfs, Statx, Timespec};
use crate::linux::arch::libc::*;
use crate::linux::arch::{LinkCount, Stat};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::{WORKING_DIRECTORY, described_file, path};
use crate::linux::kernel::thread::{Action, Syscall};
use crate::linux::tracee::checked;
use crate::namespace::{Ownership, PrivateFiles, Times};
use crate::time::{MICROSECOND, NANOSECOND, SECOND, Time};

/// The device `/dev/pts/0`, which glibc takes for a terminal without asking it.
const TERMINAL: u64 = makedev(136, 0);
const BLOCK: u64 = 4096;
/// The bytes of the file system, of which half are free.
const DISK_SIZE: u64 = 256 << 30;
pub(super) const FREE_SPACE: u64 = DISK_SIZE / 2;
const INODES: u64 = 1 << 24;

/// The device of the host's `/proc`.
static PROC_DEVICE: LazyLock<Option<u64>> =
    LazyLock::new(|| Identity::at("/proc".as_ref()).map(|it| it.0));

/// The time in a file's `timespec` or `timeval`, whose fraction counts `unit`s. It may be negative.
fn time_of(time: Timespec, unit: Time) -> Time {
    SECOND.times(time.seconds).saturating_add(unit.times(time.fraction))
}

fn timespec(time: Time) -> Timespec {
    let (nanos, second) = (time.nanos(), SECOND.nanos());
    Timespec { seconds: nanos.div_euclid(second), fraction: nanos.rem_euclid(second) }
}

/// The times that a machine sees of a file of the host, which has this `mode` and was really
/// `modified` then.
pub(super) fn times_of_host_file(mode: u32, modified: Timespec) -> Times {
    if mode & S_IFMT == S_IFREG { Times::all(time_of(modified, NANOSECOND)) } else { Times::OLD }
}

impl PrivateFiles {
    /// The `times` of a file of the host, clamped to the latest time if its `path` is in the
    /// workspace. Python's sources keep their times, or else each run would compile them again.
    pub(super) fn clamped(&self, times: Times, path: &dyn Fn() -> Option<PathBuf>) -> Times {
        let is_clamped = |path: PathBuf| {
            self.workspace.iter().any(|folder| path.starts_with(folder))
                && path.extension().is_none_or(|extension| extension != "py")
        };
        match self.latest_time.get() {
            Some(latest) if times.modified > latest && path().is_some_and(is_clamped) => {
                Times::all(latest)
            }
            _ => times,
        }
    }
}

/// The fields of a file's status that a machine does not see as they are.
struct Status {
    number: u64,
    links: u64,
    size: u64,
    times: Times,
}

impl Status {
    /// The number of sectors of 512 bytes that the file takes, if it has no holes.
    fn sectors(&self) -> u64 {
        self.size.div_ceil(BLOCK) * (BLOCK / 512)
    }
}

impl Kernel {
    /// The virtual inode number of `file`, on a machine with private files.
    pub(super) fn inode_number(&self, file: Identity) -> u64 {
        self.private_files().map_or(file.1, |private| private.inodes.borrow_mut().number(file))
    }

    fn ownership_of(&self, file: Identity) -> Option<Ownership> {
        self.private_files()?.inodes.borrow().ownership(file)
    }

    /// The times of `file`, which Linux has at `path` with this `mode` and time of modification.
    fn times_of(
        &self,
        file: Identity,
        path: &dyn Fn() -> Option<PathBuf>,
        mode: u32,
        modified: Timespec,
    ) -> Times {
        self.inputs.iter().for_each(|inputs| inputs.note_status(file));
        let of_host = times_of_host_file(mode, modified);
        let Some(private) = self.private_files() else { return of_host };
        let known = private.inodes.borrow().times(file);
        known.unwrap_or_else(|| private.clamped(of_host, path))
    }

    fn status(
        &self,
        call: &Syscall,
        file: Identity,
        mode: u32,
        [links, size]: [u64; 2],
        mtime: Timespec,
    ) -> Status {
        let links = self.private_files().map_or(links, |it| it.shown_links(file, links));
        // Linux has made these files at the real time.
        let is_recent = links == 0 || Some(file.0) == *PROC_DEVICE;
        let mtime = if is_recent { timespec(Times::OLD.modified) } else { mtime };
        // A directory with one link has an unknown number of subdirectories, as on Btrfs.
        let [links, size] =
            if mode & S_IFMT == S_IFDIR { [links.min(1), BLOCK] } else { [links, size] };
        Status {
            number: self.inode_number(file),
            links,
            size,
            times: self.times_of(file, &|| described_file(call), mode, mtime),
        }
    }

    /// Whether `call` asks about a descriptor of `file`, and that is to look like a terminal.
    fn is_fstat_of_terminal(&self, call: &Syscall, file: Identity) -> bool {
        let is_fstat = call.number() == SYS_fstat
            || call.number() == SYS_newfstatat && call.arguments()[3] as i32 & AT_EMPTY_PATH != 0;
        let namespace = self.namespace();
        let is_report = namespace.report_file.as_ref().is_some_and(|it| it.identity == file);
        is_fstat && (is_report || namespace.has_terminal && file == self.streams.pipes()[1])
    }

    /// Handles `stat`, `lstat`, `fstat` and `newfstatat`.
    pub(in crate::linux::kernel) fn stat(&mut self, call: &mut Syscall) -> Result<Action> {
        let address = call.arguments()[if call.number() == SYS_newfstatat { 2 } else { 1 }];
        checked(call.execute(call.number(), &[])?)?;
        let real: Stat = call.tracee.read_value(address)?;
        let file = Identity(real.dev, real.ino);
        let status = self.status(
            call,
            file,
            real.mode,
            [LinkCount::into(real.nlink), real.size],
            real.mtime,
        );
        let [major, minor] = self.described_file_system(call).device();
        let mut shown = Stat {
            dev: makedev(major.into(), minor.into()),
            ino: status.number,
            nlink: status.links as LinkCount,
            size: status.size,
            blksize: BLOCK as u32,
            blocks: status.sectors(),
            atime: timespec(status.times.accessed),
            mtime: timespec(status.times.modified),
            ctime: timespec(status.times.changed),
            ..real
        };
        if let Some(Ownership { user, group, mode }) = self.ownership_of(file) {
            shown = Stat { uid: user, gid: group, mode, ..shown };
        }
        if self.is_fstat_of_terminal(call, file) {
            shown.mode = (real.mode & !S_IFMT) | S_IFCHR;
            shown.rdev = TERMINAL;
        }
        call.tracee.write_value(address, &shown).map(|()| Action::Executed(0))
    }

    pub(in crate::linux::kernel) fn statx(&mut self, call: &mut Syscall) -> Result<Action> {
        let [.., mask, address, _] = call.arguments();
        call.replace_argument(3, mask | u64::from(STATX_BASIC_STATS));
        checked(call.execute(call.number(), &[])?)?;
        let real: Statx = call.tracee.read_value(address)?;
        let file = Identity(makedev(real.dev[0].into(), real.dev[1].into()), real.ino);
        let sizes = [real.nlink.into(), real.size];
        let status = self.status(call, file, real.mode.into(), sizes, real.mtime);
        let file_system = self.described_file_system(call);
        let mut shown = Statx {
            mask: real.mask | STATX_BTIME,
            dev: file_system.device(),
            ino: status.number,
            nlink: status.links as u32,
            size: status.size,
            blksize: BLOCK as u32,
            blocks: status.sectors(),
            atime: timespec(status.times.accessed),
            mtime: timespec(status.times.modified),
            ctime: timespec(status.times.changed),
            btime: timespec(status.times.born),
            mnt_id: file_system.id(),
            ..real
        };
        if let Some(Ownership { user, group, mode }) = self.ownership_of(file) {
            shown = Statx { uid: user, gid: group, mode: mode as u16, ..shown };
        }
        call.tracee.write_value(address, &shown).map(|()| Action::Executed(0))
    }

    /// Handles `statfs` and `fstatfs`.
    pub(in crate::linux::kernel) fn statfs(&mut self, call: &mut Syscall) -> Result<Action> {
        let (address, blocks) = (call.arguments()[1], DISK_SIZE / BLOCK);
        checked(call.execute(call.number(), &[])?)?;
        let shown = Statfs {
            bsize: BLOCK,
            frsize: BLOCK,
            blocks,
            bfree: FREE_SPACE / BLOCK,
            bavail: FREE_SPACE / BLOCK,
            files: INODES,
            ffree: INODES / 2,
            fsid: self.described_file_system(call).id(),
            ..call.tracee.read_value(address)?
        };
        call.tracee.write_value(address, &shown).map(|()| Action::Executed(0))
    }

    /// Handles `utime`, `utimes`, `futimesat` and `utimensat`.
    pub(in crate::linux::kernel) fn set_times(&mut self, call: &mut Syscall) -> Result<Action> {
        let (named, address, flags) = match (call.number(), call.arguments()) {
            (SYS_utime | SYS_utimes, [name, times, ..]) => ((WORKING_DIRECTORY, name), times, 0),
            (SYS_futimesat, [start, name, times, ..]) => ((start, name), times, 0),
            (_, [start, name, times, flags, ..]) => ((start, name), times, flags as i32),
        };
        let file = match named {
            (fd, 0) => {
                self.protect_host_file(call)?;
                call.tracee.descriptor_path(fd as i32)
            }
            named => path(call, named)?,
        };
        let follows = flags & AT_SYMLINK_NOFOLLOW == 0;
        let before = if follows { file.metadata() } else { file.symlink_metadata() };
        checked(call.execute(call.number(), &[])?)?;
        let (Ok(before), Some(private)) = (before, self.private_files()) else {
            return Ok(Action::Executed(0));
        };
        let (file, now) = (Identity::of(&before), self.clock.read(CLOCK_REALTIME));
        let modified = Timespec { seconds: before.mtime(), fraction: before.mtime_nsec() };
        let old = self.times_of(file, &|| None, before.mode(), modified);
        let [accessed, modified] = match call.number() {
            _ if address == 0 => [now; 2],
            SYS_utime => call.tracee.read_value::<[i64; 2]>(address)?.map(|it| SECOND.times(it)),
            SYS_utimensat => {
                let [accessed, modified] = call.tracee.read_value::<[Timespec; 2]>(address)?;
                [(accessed, old.accessed), (modified, old.modified)].map(|(new, old)| {
                    match new.fraction {
                        UTIME_NOW => now,
                        UTIME_OMIT => old,
                        _ => time_of(new, NANOSECOND),
                    }
                })
            }
            _ => {
                call.tracee.read_value::<[Timespec; 2]>(address)?.map(|it| time_of(it, MICROSECOND))
            }
        };
        private
            .inodes
            .borrow_mut()
            .set_times(file, Times { accessed, modified, changed: now, ..old });
        Ok(Action::Executed(0))
    }

    /// The target `real` of the link that `call` reads, with a virtual inode number, if the target
    /// is a name such as `socket:[1234]`.
    pub(super) fn anonymous_target(&self, call: &Syscall, real: &Path) -> Option<PathBuf> {
        self.private_files()?;
        let (kind, number) = real.to_str()?.strip_suffix(']')?.split_once(":[")?;
        let named = match (call.number(), call.arguments()) {
            (SYS_readlink, [name, ..]) => (WORKING_DIRECTORY, name),
            (_, [start, name, ..]) => (start, name),
        };
        let file = Identity::of(&path(call, named).ok()?.metadata().ok()?);
        (number.parse() == Ok(file.1))
            .then(|| format!("{kind}:[{}]", self.inode_number(file)).into())
    }
}
