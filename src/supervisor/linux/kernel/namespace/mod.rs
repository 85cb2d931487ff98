//! What a [`Namespace`] makes of system calls. This file translates their paths by the mounts.
//!
//! With private files, `resolution` finds the real file for a path. `overlays` lays the machine's
//! `/tmp` over the host's, and `generated` has `/proc` and `/sys`, whose texts are in
//! `machine_files` and `process_texts`. `metadata` and `directories` answer the calls that look at
//! files. `copies`, `placeholders`, `copy_paths` and `copy_calls` give each file of an overlay one
//! identity. `outside_links` guards the workspace against other paths to its files, `moved_in`
//! restores the host's files, and `space` notices when `TMPDIR` is full. `lookups` records the
//! paths on which a run depends.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

mod copies;
mod copy_calls;
mod copy_paths;
mod directories;
mod executables;
mod generated;
mod links;
mod lookups;
mod machine_files;
mod metadata;
mod moved_in;
mod outside_links;
mod overlays;
mod placeholders;
mod process_texts;
mod report_file;
mod resolution;
mod space;

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;

use super::Kernel;
use super::path_requests::{Access, own_link};
use super::thread::{Action, Syscall};
use crate::linux::arch::libc::*;
use crate::linux::tracee::{Tracee, checked};
use crate::linux::tracer_error::TracerResult;
use crate::linux::vdso_layout::SHARED_SIZE;
use crate::namespace::{Namespace, PrivateFiles};
pub(super) use copy_calls::CopyHandler;
pub(super) use machine_files::{random_uuid, uptime};

const PATH_SIZE: usize = PATH_MAX as usize;
/// The entries of `/proc/self` that a namespace without private files does not hide.
const OWN_FILES: [&str; 6] = ["cwd", "exe", "fd", "maps", "root", "cmdline"];
/// The size of each field of a `utsname`. The second field is the name of the host.
const NAME_SIZE: usize = 65;

/// How a namespace handles a system call: it translates its paths, or answers it.
#[derive(Clone, Copy)]
pub(super) enum NamespaceCall {
    /// The arguments with these indices are paths, which the namespace translates.
    Paths(&'static [usize]),
    /// The namespace answers the call with this handler.
    Own(fn(&mut Kernel, &mut Syscall) -> Result<Action>),
}

fn is_hidden(path: &Path) -> bool {
    let is_own = |name: &OsStr| OWN_FILES.iter().any(|own| name == *own);
    match path.strip_prefix("/proc/self").or_else(|_| path.strip_prefix("/proc/thread-self")) {
        Ok(rest) => !rest.iter().next().is_none_or(is_own),
        Err(_) => path.starts_with("/sys") || path.starts_with("/proc") && path != "/proc",
    }
}

/// Joins `base` and `rest`, without the trailing slash that `Path::join` adds if `rest` is empty.
fn joined(base: &Path, rest: &Path) -> PathBuf {
    if rest.as_os_str().is_empty() { base.to_owned() } else { base.join(rest) }
}

impl Namespace {
    /// The real path for the program's `path`; `None` if no mount contains it.
    pub(super) fn resolve(&self, path: &Path) -> Option<PathBuf> {
        let mut mounts = self.mounts.iter();
        mounts.find_map(|mount| Some(joined(&mount.source, path.strip_prefix(&mount.point).ok()?)))
    }

    /// The real path from which the program reads when it opens the absolute `path`.
    fn readable(&self, path: &Path) -> PathBuf {
        let in_tmp = self.private.as_ref().and_then(|it| it.locate(path, Access::Read));
        in_tmp.or_else(|| self.resolve(path)).unwrap_or(path.to_owned())
    }

    /// The path under which the program sees the real path `real`.
    fn shown(&self, real: PathBuf) -> PathBuf {
        let mounts = self.mounts.iter().filter(|mount| real.starts_with(&mount.source));
        let nearest = mounts.max_by_key(|mount| mount.source.as_os_str().len());
        let within = nearest.and_then(|it| Some((it, real.strip_prefix(&it.source).ok()?)));
        within.map_or_else(|| real.clone(), |(mount, rest)| joined(&mount.point, rest))
    }

    /// Adds the executable that the process of `tracee` has just loaded to the inputs.
    pub(super) fn note_executable(&self, tracee: Tracee) {
        self.inputs.borrow_mut().extend(own_link(tracee, "exe".as_ref()));
    }
}

/// Whether the absolute path `shown` is in `/proc` or `/sys`.
fn is_generated(shown: &Path) -> bool {
    shown.starts_with("/proc") || shown.starts_with("/sys")
}

impl Kernel {
    /// The namespace of a program that has one.
    pub(super) fn namespace(&self) -> &Namespace {
        self.devices.namespace.as_ref().expect("only a namespace traps the call")
    }

    pub(super) fn private_files(&self) -> Option<&PrivateFiles> {
        self.devices.namespace.as_ref()?.private.as_deref()
    }

    /// Copies `bytes` to the process of `call`, for a replaced argument, and returns their address.
    /// `slot` selects one of two buffers, which are valid until the thread goes on.
    pub(super) fn lend(&self, call: &Syscall, slot: usize, bytes: &[u8]) -> Result<u64> {
        // Without the shim, a process maps too little of the shared memory.
        if !self.behaviours.has_shim {
            return Err(Errno::ENOSYS);
        }
        // The shim's log is there, and is empty while a call is handled, unless that is guarded.
        let shared = self.tasks.processes[&call.process].image.shared;
        let address = shared + (SHARED_SIZE - (slot + 1) * PATH_SIZE) as u64;
        if bytes.len() > PATH_SIZE {
            return Err(Errno::ENAMETOOLONG);
        }
        call.tracee.write(address, bytes).map(|()| address)
    }

    /// Handles a call of this `kind` for the namespace, or only replaces its paths. `None` leaves
    /// the call to its usual handler.
    pub(super) fn namespace_call(
        &mut self,
        call: &mut Syscall,
        kind: Option<NamespaceCall>,
    ) -> Result<Option<Action>> {
        let paths = match kind.filter(|_| self.devices.namespace.is_some()) {
            None => return self.change_report_file(call),
            Some(NamespaceCall::Paths(_)) if call.has_own_root => return Ok(None),
            Some(NamespaceCall::Paths(indices)) => indices,
            Some(NamespaceCall::Own(handler)) => return handler(self, call).map(Some),
        };
        for (slot, &index) in paths.iter().enumerate() {
            let Ok(bytes) = call.tracee.read_path(call.arguments()[index]) else { continue };
            let path = Path::new(OsStr::from_bytes(&bytes));
            let real = match self.private_files() {
                Some(_) => self.translate_argument(call, index, path)?,
                None => self.translate_by_mounts(call, path)?,
            };
            let Some(real) = real else { continue };
            if matches!(call.number(), SYS_execve | SYS_execveat) {
                return self.replace_executable(call, index, &real).map(|()| None);
            }
            let end: &[u8] = if bytes.ends_with(b"/") { b"/\0" } else { b"\0" };
            let address = self.lend(call, slot, &[real.as_os_str().as_bytes(), end].concat());
            call.replace_argument(index, address.of_tracer("translating a path")?);
            if let Some(action) = self.protect_report_file(call, &real)? {
                return Ok(Some(action));
            }
        }
        match call.number() {
            SYS_readlink | SYS_readlinkat => self.read_link(call).map(Some),
            _ => Ok(None),
        }
    }

    /// The real path for `path` in a namespace without private files; `None` if that is `path`.
    fn translate_by_mounts(&self, call: &Syscall, path: &Path) -> Result<Option<PathBuf>> {
        if is_hidden(path) {
            return Err(Errno::ENOENT);
        }
        // `/proc/self` looks like a directory and not a link, to hide the real id.
        if path == "/proc/self" && matches!(call.number(), SYS_readlink | SYS_readlinkat) {
            return Err(Errno::EINVAL);
        }
        Ok(self.namespace().resolve(path).inspect(|real| self.note_input(call, path, real)))
    }

    /// Adds the file `real`, which the program sees as `shown`, to the inputs, if `call` opens it
    /// under a mount that has inputs.
    fn note_input(&self, call: &Syscall, shown: &Path, real: &Path) {
        let namespace = self.namespace();
        let mount = namespace.mounts.iter().find(|mount| shown.starts_with(&mount.point));
        let is_input = matches!(call.number(), SYS_execve | SYS_execveat | SYS_open | SYS_openat);
        if is_input && mount.is_some_and(|mount| mount.has_inputs) && real.is_file() {
            namespace.inputs.borrow_mut().insert(real.to_owned());
        }
    }

    /// Handles `readlink` and `readlinkat`, and translates the link's target to the path that the
    /// program sees.
    fn read_link(&self, call: &mut Syscall) -> Result<Action> {
        self.note_lookup(call);
        let index = if call.number() == SYS_readlink { 1 } else { 2 };
        let (address, size) = (call.arguments()[index], call.arguments()[index + 1] as u32);
        let buffer = self.lend(call, 1, &[])?;
        call.replace_argument(index, buffer);
        call.replace_argument(index + 1, PATH_SIZE as u64);
        let length = checked(call.execute(call.number(), &[])?)?;
        let real = call.tracee.read(buffer, length as usize)?;
        let real = Path::new(OsStr::from_bytes(&real));
        let target = self.anonymous_target(call, real).unwrap_or_else(|| self.shown_path(real));
        let bytes = target.as_os_str().as_bytes();
        let bytes = &bytes[..bytes.len().min(size as usize)];
        call.tracee.write(address, bytes).map(|()| Action::Executed(bytes.len() as i64))
    }

    /// Handles `getcwd`, which returns the path under which the program sees its working directory.
    pub(super) fn getcwd(&mut self, call: &mut Syscall) -> Result<Action> {
        if call.has_own_root {
            return Ok(Action::Pass);
        }
        let [address, size, ..] = call.arguments();
        let real = own_link(call.tracee, "cwd".as_ref())?;
        if self.private_files().is_some() && !real.exists() {
            return Err(Errno::ENOENT);
        }
        let bytes = [self.shown_path(&real).as_os_str().as_bytes(), &[0]].concat();
        if bytes.len() as u64 > size {
            return Err(Errno::ERANGE);
        }
        call.tracee.write(address, &bytes).map(|()| Action::Return(bytes.len() as i64))
    }

    /// Handles `uname`, which returns the host name of the namespace.
    pub(super) fn uname(&mut self, call: &mut Syscall) -> Result<Action> {
        let result = call.execute(SYS_uname, &[])?;
        if checked(result).is_ok() {
            let mut name = self.namespace().hostname.clone().into_bytes();
            name.truncate(NAME_SIZE - 1);
            name.resize(NAME_SIZE, 0);
            call.tracee.write(call.arguments()[0] + NAME_SIZE as u64, &name)?;
        }
        Ok(Action::Executed(result))
    }
}
