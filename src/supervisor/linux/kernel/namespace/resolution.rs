//! Finds the real file for a path of a machine with private files.
//!
//! A path is first made absolute as the program sees it, and freed of `..`. Then the mounts decide.
//! Linux follows the symbolic links, whose absolute targets are translated when they are created.
//! The module `links` has the exceptions.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::ffi::OsString;
use std::fs::Metadata;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use nix::Result;
use nix::errno::Errno;

use super::copy_paths::corrected_following;
use super::links::follows_last_link;
use super::{is_generated, joined};
use crate::linux::arch::libc::*;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::{Access, own_link, real_path};
use crate::linux::kernel::thread::Syscall;
use crate::linux::tracee::Tracee;
use crate::linux::tracer_error::TracerError;
use crate::namespace::{Mount, PrivateFiles};

/// The descriptor of the directory where the path in the argument `index` of `call` starts.
fn start_of(call: &Syscall, index: usize) -> i32 {
    match call.number() {
        SYS_openat | SYS_openat2 | SYS_mkdirat | SYS_mknodat | SYS_fchownat | SYS_futimesat
        | SYS_newfstatat | SYS_unlinkat | SYS_renameat | SYS_renameat2 | SYS_linkat
        | SYS_symlinkat | SYS_readlinkat | SYS_fchmodat | SYS_fchmodat2 | SYS_faccessat
        | SYS_faccessat2 | SYS_utimensat | SYS_execveat | SYS_statx => {
            call.arguments()[index - 1] as i32
        }
        _ => AT_FDCWD,
    }
}

/// What `call` does to the file that its argument `index` names.
fn access_of(call: &Syscall, index: usize) -> Result<Access> {
    let next = call.arguments()[index + 1];
    let of_flags = |flags: u64| match flags as i32 & (O_ACCMODE | O_CREAT | O_TRUNC) {
        0 => Access::Read,
        _ => Access::Change,
    };
    Ok(match call.number() {
        SYS_open | SYS_openat => of_flags(next),
        SYS_openat2 => of_flags(call.tracee.read_value(next)?),
        SYS_rmdir | SYS_unlink | SYS_unlinkat | SYS_rename | SYS_renameat | SYS_renameat2 => {
            Access::Remove
        }
        // Like a directory that is renamed, the new root needs private copies of all its files.
        SYS_chroot => Access::Remove,
        SYS_stat
        | SYS_lstat
        | SYS_newfstatat
        | SYS_statx
        | SYS_statfs
        | SYS_access
        | SYS_faccessat
        | SYS_faccessat2
        | SYS_readlink
        | SYS_readlinkat
        | SYS_chdir
        | SYS_execve
        | SYS_execveat
        | SYS_getxattr
        | SYS_lgetxattr
        | SYS_listxattr
        | SYS_llistxattr
        | SYS_inotify_add_watch => Access::Read,
        _ => Access::Change,
    })
}

impl PrivateFiles {
    /// Fails as the tracer's error if `real` is a private file, and `tracee` has become a user who
    /// may not enter the host's directory that has all private files.
    fn check_reach(&self, tracee: Tracee, real: &Path) -> Result<()> {
        let closed = self.closed_parents.get_or_init(|| {
            let parents = self.directory.ancestors().flat_map(Path::metadata);
            parents.filter(|parent| parent.mode() & S_IXOTH == 0).collect()
        });
        if closed.is_empty() || !real.starts_with(&self.directory) {
            return Ok(());
        }
        let owner = tracee.proc_path("").metadata().map_err(|_| Errno::ESRCH)?;
        let admits = |parent: &Metadata| {
            parent.uid() == owner.uid()
                || parent.gid() == owner.gid() && parent.mode() & S_IXGRP != 0
        };
        if owner.uid() == nix::unistd::geteuid().as_raw() || closed.iter().all(admits) {
            return Ok(());
        }
        let remedy =
            "It has changed its user, so set `TMPDIR` to a folder that all users may enter";
        Err(TracerError::record("reaching its private files", Errno::EACCES, Some(remedy)))
    }
}

impl Kernel {
    /// The real path for `path`, which is the argument `index` of `call`; `None` if Linux finds the
    /// same file by `path` itself.
    pub(super) fn translate_argument(
        &mut self,
        call: &Syscall,
        index: usize,
        path: &Path,
    ) -> Result<Option<PathBuf>> {
        let is_target = matches!(call.number(), SYS_symlink | SYS_symlinkat) && index == 0;
        if is_target && self.is_link_on_host(call)? {
            return Ok(None);
        } else if is_target {
            let has_parents = path.components().any(|it| it == Component::ParentDir);
            let private = self.private_files().filter(|it| !has_parents || it.has_copies());
            let real = private.and_then(|it| it.locate_target(path)).or_else(|| {
                (path.is_absolute() && !is_generated(path)).then(|| self.namespace().readable(path))
            });
            return Ok(real.filter(|real| real != path));
        }
        let access = access_of(call, index)?;
        let corrected = self.copying_files().and_then(|_| corrected_following(call, index, path));
        let follows_last = corrected.unwrap_or_else(|| follows_last_link(call, path, access));
        self.translate_following(call, start_of(call, index), path, access, follows_last)
    }

    /// Whether `call` creates a symbolic link among the host's files, and `links` will follow it.
    /// Such a link outlasts the machine, so its target must not be a real path of the machine.
    fn is_link_on_host(&mut self, call: &Syscall) -> Result<bool> {
        let target = PathBuf::from(OsString::from_vec(call.tracee.read_path(call.arguments()[0])?));
        let hides_target = |mount: &Mount| mount.hides_original && target.starts_with(&mount.point);
        if !self.namespace().mounts.iter().any(hides_target) {
            return Ok(false);
        }
        let index = if call.number() == SYS_symlink { 1 } else { 2 };
        let link = OsString::from_vec(call.tracee.read_path(call.arguments()[index])?);
        let start = start_of(call, index);
        let real = self.translate(call, start, link.as_ref(), Access::Change)?;
        let real =
            real_path(&real.unwrap_or_else(|| call.tracee.descriptor_path(start).join(link)));
        Ok(real
            .zip(self.private_files())
            .is_some_and(|(real, own)| !real.starts_with(&own.directory)))
    }

    /// The real path for `path`, which starts at the descriptor `start` if it is relative; `None`
    /// if Linux finds the same file by `path` itself.
    pub(in crate::linux::kernel) fn translate(
        &mut self,
        call: &Syscall,
        start: i32,
        path: &Path,
        access: Access,
    ) -> Result<Option<PathBuf>> {
        self.translate_following(call, start, path, access, follows_last_link(call, path, access))
    }

    /// Like `translate`, but a link that is the last name of `path` counts only if `follows_last`.
    fn translate_following(
        &mut self,
        call: &Syscall,
        start: i32,
        path: &Path,
        access: Access,
        follows_last: bool,
    ) -> Result<Option<PathBuf>> {
        let base = match start {
            _ if path.as_os_str().is_empty() => return Ok(None),
            _ if path.is_absolute() => Ok(PathBuf::from("/")),
            AT_FDCWD => own_link(call.tracee, "cwd".as_ref()),
            fd => own_link(call.tracee, format!("fd/{fd}").as_ref()),
        };
        // Linux has the right error for a descriptor that is no directory.
        let Some(base) = base.ok().filter(|base| base.is_absolute()) else {
            self.inputs.iter().for_each(|inputs| inputs.set_incomplete());
            return Ok(None);
        };
        let named = self.shown_path(&base).join(path);
        let (shown, real) = if self.copying_files().is_some() {
            let Some(shown) = self.look_up(call, start, path, access, follows_last)? else {
                return Ok(None);
            };
            let real = self.place_copy(call, &shown, access)?;
            // A program gets the path by which it is executed, and may act on the name of its link.
            let keeps_name =
                call.number() == SYS_execve && named.canonicalize().is_ok_and(|it| it == real);
            (shown, if keeps_name { named } else { real })
        } else {
            let shown = self.without_parents(call, &named)?;
            let shown = self.follow_links(call, shown, access, follows_last)?;
            let real = self.place(call, &shown, access)?;
            (shown, real)
        };
        self.note_input(call, &shown, &real);
        if call.number() == SYS_execve {
            self.record_executable(&real);
        }
        // The caller recognises the report file by its real path.
        let is_report = self.namespace().report_file.as_ref().is_some_and(|it| it.path == real);
        if real == base.join(path) && !is_report {
            return Ok(None);
        }
        self.private_files().map_or(Ok(()), |files| files.check_reach(call.tracee, &real))?;
        // Linux treats a last name that is a dot or two in a way of its own.
        let last = path.as_os_str().as_bytes().rsplit(|byte| *byte == b'/').next();
        Ok(Some(if matches!(last, Some(b"." | b"..")) { real.join(".") } else { real }))
    }

    /// The absolute `path` with each `..` resolved, as the program sees the directories.
    fn without_parents(&mut self, call: &Syscall, path: &Path) -> Result<PathBuf> {
        let mut shown = PathBuf::new();
        for component in path.components() {
            if component != Component::ParentDir {
                shown.push(component);
                continue;
            }
            shown = self.follow_links(call, shown, Access::Read, true)?;
            let real = self.place(call, &shown, Access::Read)?;
            let real = match real.strip_prefix("/proc/self") {
                Ok(rest) => call.tracee.proc_path(rest),
                Err(_) => real,
            };
            let errno = |error: std::io::Error| Errno::try_from(error).unwrap_or(Errno::ENOENT);
            if !real.metadata().map_err(errno)?.is_dir() {
                return Err(Errno::ENOTDIR);
            } else if real.is_symlink() {
                shown = self.shown_path(&real.canonicalize().map_err(errno)?);
            }
            shown.pop();
        }
        Ok(shown)
    }

    /// The real path of the file that the program sees at the absolute path `shown`.
    fn place(&mut self, call: &Syscall, shown: &Path, access: Access) -> Result<PathBuf> {
        self.record_access(shown, access);
        if is_generated(shown) {
            return self.generate(call, shown);
        }
        let holds =
            matches!(call.number(), SYS_open | SYS_openat | SYS_openat2 | SYS_inotify_add_watch);
        if holds && shown == "/etc/mtab" {
            // Linux would follow this link to the host's `/proc`.
            return self.generate(call, "/proc/mounts".as_ref());
        }
        let is_directory = || shown.is_dir() && shown.canonicalize().is_ok_and(|it| it == shown);
        let is_copied = holds && self.is_overlaid(shown) && is_directory();
        self.private_files().iter().for_each(|private| private.note_access(shown, access));
        let access = if is_copied { Access::Change } else { access };
        let in_tmp = self.private_files().and_then(|private| private.locate(shown, access));
        Ok(in_tmp.or_else(|| self.namespace().resolve(shown)).unwrap_or(shown.to_owned()))
    }

    /// The path under which the program sees the real path `real`.
    pub(super) fn shown_path(&self, real: &Path) -> PathBuf {
        let of_process = || {
            let mut names = real.strip_prefix("/proc").ok()?.components();
            let id = self.tasks.virtual_id(names.next()?.as_os_str().to_str()?.parse().ok()?);
            (id != 0).then(|| joined(format!("/proc/{id}").as_ref(), names.as_path()))
        };
        let of_process = self.private_files().and_then(|_| of_process());
        of_process.unwrap_or_else(|| self.namespace().shown(real.to_owned()))
    }
}
