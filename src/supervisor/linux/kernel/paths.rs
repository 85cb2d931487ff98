//! Translates the paths in system calls by the mounts of a [`Namespace`].
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;
use nix::libc::*;
use seccompiler::{SeccompCmpOp, SeccompRule};

use super::Kernel;
use super::thread::{Action, Call};
use crate::linux::loader::rule;
use crate::linux::shared::Shared;
use crate::linux::tracee::{Tracee, checked};
use crate::namespace::Namespace;

const PATH_SIZE: usize = PATH_MAX as usize;
/// Linux copies the path of an executable to the new stack. So that the addresses there don't
/// depend on where a mount is, the path is padded with slashes to this length.
const EXECUTABLE_LENGTH: usize = 512;
/// What is not hidden of `/proc/self`.
const OWN_FILES: [&str; 6] = ["cwd", "exe", "fd", "maps", "root", "cmdline"];
/// The size of each field of a `utsname`. The second is the name of the host.
const NAME_SIZE: usize = 65;

/// The arguments of a call that are paths.
fn path_arguments(number: i64) -> &'static [usize] {
    match number {
        SYS_open | SYS_creat | SYS_stat | SYS_lstat | SYS_access | SYS_execve | SYS_truncate
        | SYS_chdir | SYS_mkdir | SYS_rmdir | SYS_unlink | SYS_readlink | SYS_chmod | SYS_chown
        | SYS_lchown | SYS_utime | SYS_utimes | SYS_mknod | SYS_statfs | SYS_getxattr
        | SYS_lgetxattr | SYS_setxattr | SYS_lsetxattr | SYS_listxattr | SYS_llistxattr
        | SYS_removexattr | SYS_lremovexattr => &[0],
        SYS_openat
        | SYS_openat2
        | SYS_newfstatat
        | SYS_statx
        | SYS_faccessat
        | SYS_faccessat2
        | SYS_execveat
        | SYS_mkdirat
        | SYS_unlinkat
        | SYS_readlinkat
        | SYS_fchmodat
        | SYS_fchmodat2
        | SYS_fchownat
        | SYS_futimesat
        | SYS_utimensat
        | SYS_mknodat
        | SYS_inotify_add_watch => &[1],
        SYS_rename | SYS_link | SYS_symlink => &[0, 1],
        SYS_symlinkat => &[0, 2],
        SYS_renameat | SYS_renameat2 | SYS_linkat => &[1, 3],
        _ => &[],
    }
}

/// The calls that stop a thread that has a namespace. Where a call has rules, one must match.
pub(super) fn trapped() -> BTreeMap<i64, Vec<SeccompRule>> {
    let numbers = (0..512).filter(|number| !path_arguments(*number).is_empty());
    let mut all =
        BTreeMap::from_iter(numbers.chain([SYS_getcwd, SYS_uname]).map(|it| (it, vec![])));
    // With this flag, the C library makes the call for `fstat`.
    all.insert(SYS_newfstatat, vec![rule(3, SeccompCmpOp::MaskedEq(AT_EMPTY_PATH as u64), 0)]);
    all
}

fn is_hidden(path: &Path) -> bool {
    let is_own = |name: &OsStr| OWN_FILES.iter().any(|own| name == *own);
    match path.strip_prefix("/proc/self").or_else(|_| path.strip_prefix("/proc/thread-self")) {
        Ok(rest) => !rest.iter().next().is_none_or(is_own),
        Err(_) => path.starts_with("/sys") || path.starts_with("/proc") && path != "/proc",
    }
}

/// `Path::join` would add a slash before nothing.
fn joined(base: &Path, rest: &Path) -> PathBuf {
    if rest.as_os_str().is_empty() { base.to_owned() } else { base.join(rest) }
}

impl Namespace {
    /// The real path, if a mount has this one.
    pub(super) fn resolve(&self, path: &Path) -> Option<PathBuf> {
        let mut mounts = self.mounts.iter();
        mounts.find_map(|mount| Some(joined(&mount.source, path.strip_prefix(&mount.point).ok()?)))
    }

    /// The path under which the program sees a real one.
    fn shown(&self, real: PathBuf) -> PathBuf {
        let mounts = self.mounts.iter().filter(|mount| real.starts_with(&mount.source));
        let nearest = mounts.max_by_key(|mount| mount.source.as_os_str().len());
        let within = nearest.and_then(|it| Some((it, real.strip_prefix(&it.source).ok()?)));
        within.map_or_else(|| real.clone(), |(mount, rest)| joined(&mount.point, rest))
    }

    /// Notes the executable that a process has just loaded.
    pub(super) fn note_executable(&self, tracee: Tracee) {
        self.inputs.borrow_mut().extend(own_link(tracee, "exe".as_ref()));
    }
}

/// Reads a symbolic link of a thread's `/proc/self`.
pub(super) fn own_link(tracee: Tracee, name: &Path) -> Result<PathBuf> {
    nix::fcntl::readlink(&Path::new(&format!("/proc/{}", tracee.0)).join(name)).map(PathBuf::from)
}

impl Kernel {
    /// Copies the bytes of a replaced argument to the process, and returns their address. There is
    /// room for two, until the thread goes on.
    pub(super) fn lend(&self, call: &Call, slot: usize, bytes: &[u8]) -> Result<u64> {
        // The shim's log is there, and is empty while a call is handled.
        let shared = self.processes[&call.process].image.shims.first().ok_or(Errno::ENOSYS)?;
        let address = shared + (Shared::SIZE - (slot + 1) * PATH_SIZE) as u64;
        if bytes.len() > PATH_SIZE {
            return Err(Errno::ENAMETOOLONG);
        }
        call.tracee.write(address, bytes).map(|()| address)
    }

    /// Replaces the paths of a call. Returns an action if that is all there is to do.
    pub(super) fn translate_paths(&self, call: &mut Call) -> Result<Option<Action>> {
        let Some(namespace) = &self.devices.namespace else { return Ok(None) };
        match call.number() {
            SYS_getcwd => return working_directory(namespace, call).map(Some),
            SYS_uname => return names(namespace, call).map(Some),
            _ => {}
        }
        for (slot, &index) in path_arguments(call.number()).iter().enumerate() {
            let Ok(bytes) = call.tracee.read_path(call.arguments()[index]) else { continue };
            let path = Path::new(OsStr::from_bytes(&bytes));
            if is_hidden(path) {
                return Err(Errno::ENOENT);
            }
            if let Ok(name) = path.strip_prefix("/proc/self")
                && matches!(call.number(), SYS_readlink | SYS_readlinkat)
            {
                return read_own_link(namespace, call, name, index).map(Some);
            }
            let Some(real) = namespace.resolve(path) else { continue };
            let mut replaced = real.as_os_str().as_bytes().to_vec();
            if bytes.ends_with(b"/") {
                replaced.push(b'/');
            }
            let is_executed = matches!(call.number(), SYS_execve | SYS_execveat);
            if is_executed {
                replaced.splice(..0, vec![b'/'; EXECUTABLE_LENGTH.saturating_sub(replaced.len())]);
            }
            let mount = namespace.mounts.iter().find(|mount| path.starts_with(&mount.point));
            if mount.is_some_and(|mount| mount.has_inputs)
                && (is_executed || matches!(call.number(), SYS_open | SYS_openat))
                && real.is_file()
            {
                namespace.inputs.borrow_mut().insert(real);
            }
            replaced.push(0);
            let address = self.lend(call, slot, &replaced)?;
            call.replace_argument(index, address);
        }
        Ok(None)
    }
}

fn working_directory(namespace: &Namespace, call: &Call) -> Result<Action> {
    let [address, size, ..] = call.arguments();
    let folder = namespace.shown(own_link(call.tracee, "cwd".as_ref())?);
    let bytes = [folder.as_os_str().as_bytes(), &[0]].concat();
    if bytes.len() as u64 > size {
        return Err(Errno::ERANGE);
    }
    call.tracee.write(address, &bytes).map(|()| Action::Return(bytes.len() as i64))
}

fn names(namespace: &Namespace, call: &Call) -> Result<Action> {
    let result = call.execute(SYS_uname, &[])?;
    if checked(result).is_ok() {
        let mut name = namespace.hostname.clone().into_bytes();
        name.truncate(NAME_SIZE - 1);
        name.resize(NAME_SIZE, 0);
        call.tracee.write(call.arguments()[0] + NAME_SIZE as u64, &name)?;
    }
    Ok(Action::Executed(result))
}

/// `readlink` in `/proc/self`, which itself looks like a folder, to hide the real id.
fn read_own_link(namespace: &Namespace, call: &Call, name: &Path, index: usize) -> Result<Action> {
    let (address, size) = (call.arguments()[index + 1], call.arguments()[index + 2] as u32);
    let target = namespace.shown(own_link(call.tracee, name)?);
    let bytes = target.as_os_str().as_bytes();
    let bytes = &bytes[..bytes.len().min(size as usize)];
    call.tracee.write(address, bytes).map(|()| Action::Return(bytes.len() as i64))
}
