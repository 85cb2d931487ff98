//! Decodes the calls that describe, create, truncate, rename or remove a file by its path.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::ffi::OsStr;
use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use nix::Result;

use super::thread::Syscall;
use crate::disk::path_of;
use crate::linux::arch::libc::*;
use crate::linux::tracee::Tracee;
use crate::linux::tracer_error::TracerResult;

pub(super) const WORKING_DIRECTORY: u64 = AT_FDCWD as u64;
/// The most symbolic links that Linux follows in one path.
pub(super) const LINKS_MAX: usize = 40;

/// A path argument of a system call: the descriptor of the directory where the path starts, and the
/// path's address.
pub(super) type Named = (u64, u64);

/// What a system call does to the file at a path.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Access {
    Read,
    /// The call may create the file, or change it.
    Change,
    /// The call may remove or move the file, or a directory with all that is in it.
    Remove,
}

impl Access {
    /// Whether this access may change what the host has at `path`.
    pub fn may_change(self, path: &Path) -> bool {
        // Programs create a folder without looking whether it exists.
        self == Access::Remove || self == Access::Change && !path.is_dir()
    }
}

/// Reads the symbolic link `name` in what is `/proc/self` to `tracee`.
pub(super) fn own_link(tracee: Tracee, name: &Path) -> Result<PathBuf> {
    nix::fcntl::readlink(&tracee.proc_path(name))
        .map(PathBuf::from)
        .of_tracer_if("access to /proc", |errno| errno == nix::Error::EACCES)
}

/// A system call that may change a file by its path, with its decoded arguments.
pub(super) enum Request {
    /// An `open` with these flags, which may create or truncate the file.
    Open(Named, i32),
    /// A `truncate` to this length.
    Truncate(Named, u64),
    /// The creation of a directory, a node or a link.
    Create(Named),
    /// The removal of a file or a directory.
    Remove(Named),
    /// A rename from the first path to the second, with the flags of `renameat2`.
    Rename(Named, Named, u32),
}

/// What `call` asks for; `None` if it can change no file.
pub(super) fn request(call: &Syscall) -> Result<Option<Request>> {
    let [a, b, c, d, e, _] = call.arguments();
    let here = |address| (WORKING_DIRECTORY, address);
    let changes = |flags: u64| {
        flags as i32 & (O_CREAT | O_TRUNC) != 0 || flags as i32 & O_TMPFILE == O_TMPFILE
    };
    Ok(Some(match call.number() {
        SYS_open if changes(b) => Request::Open(here(a), b as i32),
        SYS_openat if changes(c) => Request::Open((a, b), c as i32),
        SYS_openat2 => match call.tracee.read_value(c)? {
            flags if changes(flags) => Request::Open((a, b), flags as i32),
            _ => return Ok(None),
        },
        SYS_creat => Request::Open(here(a), O_CREAT | O_TRUNC),
        SYS_truncate => Request::Truncate(here(a), b),
        SYS_mkdir | SYS_mknod => Request::Create(here(a)),
        SYS_mkdirat | SYS_mknodat => Request::Create((a, b)),
        SYS_link | SYS_symlink => Request::Create(here(b)),
        SYS_linkat => Request::Create((c, d)),
        SYS_symlinkat => Request::Create((b, c)),
        SYS_unlink | SYS_rmdir => Request::Remove(here(a)),
        SYS_unlinkat => Request::Remove((a, b)),
        SYS_rename => Request::Rename(here(a), here(b), 0),
        SYS_renameat => Request::Rename((a, b), (c, d), 0),
        SYS_renameat2 => Request::Rename((a, b), (c, d), e as u32),
        _ => return Ok(None),
    }))
}

/// The path by which the tracer reaches the file that the thread of `call` has named.
pub(super) fn path(call: &Syscall, (directory, address): Named) -> Result<PathBuf> {
    let bytes = call.tracee.read_path(address)?;
    let path = Path::new(OsStr::from_bytes(&bytes));
    if let Some(within) = path.strip_prefix("/").ok().filter(|_| call.has_own_root) {
        return Ok(call.tracee.proc_path("root").join(within));
    }
    let directory = call.tracee.descriptor_path(directory as i32);
    Ok(of_tracee(call, path).unwrap_or_else(|| directory.join(path)))
}

/// Translates a `path` such as `/proc/self/fd/1`, which means another file to each process, to the
/// file of the thread of `call`; `None` for any other path.
fn of_tracee(call: &Syscall, path: &Path) -> Option<PathBuf> {
    let own = [("/proc/self", "."), ("/proc/thread-self", "."), ("/dev/fd", "fd")];
    own.into_iter().find_map(|(prefix, directory)| {
        let rest = path.strip_prefix(prefix).ok()?;
        Some(call.tracee.proc_path(directory).join(rest))
    })
}

/// Follows the symbolic links at `path`, and translates a target such as `/proc/self/fd/2`, to
/// which `/dev/stderr` leads. Without such a target, it returns `path`.
pub(super) fn followed(call: &Syscall, path: PathBuf) -> PathBuf {
    let target = |link: &PathBuf| Some(link.parent()?.join(fs::read_link(link).ok()?));
    let mut targets = std::iter::successors(target(&path), target).take(LINKS_MAX);
    targets.find_map(|target| of_tracee(call, &target)).unwrap_or(path)
}

/// The path `path` without symbolic links, except for its last name.
pub(super) fn real_path(path: &Path) -> Option<PathBuf> {
    Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
}

/// The real path of the file to which `path` leads. That is a symbolic link if `path` is the link
/// in `/proc` for a descriptor of one.
pub(super) fn real_file(path: &Path) -> Option<PathBuf> {
    if path.metadata().ok()?.is_symlink() {
        path.read_link().ok().filter(|real| real.is_symlink())
    } else {
        path.canonicalize().ok()
    }
}

/// The real path of the file that a call such as `stat` or `statfs` asks about.
pub(super) fn described_file(call: &Syscall) -> Option<PathBuf> {
    let [first, second, third, fourth, ..] = call.arguments();
    let (named, flags) = match call.number() {
        SYS_fstat | SYS_fstatfs => ((first, 0), 0),
        SYS_newfstatat => ((first, second), fourth as i32),
        SYS_statx => ((first, second), third as i32),
        SYS_lstat => ((WORKING_DIRECTORY, first), AT_SYMLINK_NOFOLLOW),
        _ => ((WORKING_DIRECTORY, first), 0),
    };
    if named.1 == 0 || call.tracee.read_path(named.1).ok()?.is_empty() {
        return fs::read_link(call.tracee.descriptor_path(named.0 as i32)).ok();
    }
    let no_follow = if flags & AT_SYMLINK_NOFOLLOW == 0 { 0 } else { O_NOFOLLOW };
    let mut options = File::options();
    options.read(true).custom_flags(O_PATH | no_follow);
    let file = options.open(path(call, named).ok()?).ok()?;
    fs::read_link(path_of(&file)).ok()
}
