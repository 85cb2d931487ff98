//! A machine's own `/tmp` and further *overlays*, which lie over the host's directories as in an
//! overlay file system.
//!
//! The machine reads a file of the host in place. Before it changes one, the file is copied to the
//! machine's directory. A listing of `/tmp` itself has only the machine's own entries, since the
//! host's come and go. A directory is copied, empty, as soon as it is opened or watched, so that
//! `fsync`, `flock` and `inotify` act on the machine's own. The target of a symbolic link is copied
//! with all that is in it, unless the tracer follows the links.
//!
//! A file that was opened only for reading stays the host's, so `fchmod` and the like fail on it.
//! With the behaviour `has_file_identity`, a machine with further overlays has the stricter rule of
//! the module `copies` instead.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::ffi::OsString;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::errno::Errno;

use super::joined;
use super::metadata::times_of_host_file;
use crate::identity::Identity;
use crate::linux::abi::Timespec;
use crate::linux::arch::libc::{SYS_fchmodat2, SYS_fchownat};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::{Access, own_link};
use crate::linux::kernel::thread::{Action, Syscall};
use crate::linux::tracer_error::{TracerResult, is_exhaustion};
use crate::namespace::{PrivateFiles, TMP, UNLISTED_PREFIX};

/// The absolute target of the symbolic `link`, without `..`. Further links in it are not followed.
fn first_step(link: &Path) -> io::Result<PathBuf> {
    let mut target = link.parent().unwrap_or(link).canonicalize()?;
    for name in &link.read_link()? {
        if name == ".." {
            target.pop();
        } else {
            target.push(name);
        }
    }
    Ok(target)
}

impl PrivateFiles {
    /// The path in the machine's directory for `shown`, a path in an overlay.
    pub(super) fn own(&self, shown: &Path) -> PathBuf {
        joined(&self.directory, shown.strip_prefix("/").unwrap_or(shown))
    }

    pub(super) fn is_overlaid(&self, shown: &Path) -> bool {
        self.overlays.iter().any(|overlay| shown.starts_with(overlay))
    }

    pub(super) fn is_mounted(&self, shown: &Path) -> bool {
        self.mounts_in_tmp.iter().any(|point| shown.starts_with(point))
    }

    /// Whether the machine sees the host's entry at `shown`, a path in an overlay. It never sees a
    /// socket, a named pipe or a device, by which it would reach other programs.
    pub(super) fn shows_host_entry(&self, shown: &Path) -> bool {
        if self.has_copies() {
            return self.host_entry(shown).is_some();
        }
        let copied = self.copied.borrow();
        let is_replaced = |path: &Path| match self.own(path).symlink_metadata() {
            Ok(own) => path == shown || !own.is_dir(),
            Err(_) => copied.contains(path),
        };
        let is_plain = |it: fs::Metadata| it.is_file() || it.is_dir() || it.is_symlink();
        shown.symlink_metadata().is_ok_and(is_plain)
            && !shown.ancestors().take_while(|path| self.is_overlaid(path)).any(is_replaced)
    }

    /// The real path for the absolute path `shown`, which has no `..`; `None` unless it is in
    /// an overlay, and in no mount there.
    pub(super) fn locate(&self, shown: &Path, access: Access) -> Option<PathBuf> {
        if !self.is_overlaid(shown) || self.is_mounted(shown) {
            return None;
        } else if access == Access::Read && self.has_copies() {
            return Some(self.inspected(shown).unwrap_or_else(|_| self.own(shown)));
        } else if access == Access::Read {
            // A loader looks for many missing files, and a replaced path would cost each a stop.
            let is_missing = self.is_unchanged() && shown.symlink_metadata().is_err();
            let is_hosts = is_missing || self.shows_host_entry(shown);
            return Some(if is_hosts { shown.into() } else { self.own(shown) });
        }
        self.has_changes.set(true);
        let inner = Vec::from_iter(shown.ancestors().take_while(|path| self.is_overlaid(path)));
        let mut copied = inner.into_iter().rev().try_for_each(|path| self.copy_up(path));
        if access == Access::Remove {
            copied = copied.and(self.copy_up_contents(shown));
        }
        // If the host's file may not be read, the program's call fails too.
        let _ = copied.of_tracer_if("copying a file of /tmp", is_exhaustion);
        Some(self.own(shown))
    }

    /// Notes that the program makes this `access` to the path `shown`.
    pub(super) fn note_access(&self, shown: &Path, access: Access) {
        if self.follows_links && access.may_change(shown) && self.is_overlaid(shown) {
            self.written.borrow_mut().insert(shown.to_owned());
        }
    }

    /// Whether the overlays are known to be still like the host's directories.
    pub(super) fn is_unchanged(&self) -> bool {
        self.follows_links && !self.has_changes.get()
    }

    /// The real target for a new symbolic link to `shown`; `None` unless that is in an overlay. It
    /// does not lead Linux to the host's files.
    pub(super) fn locate_target(&self, shown: &Path) -> Option<PathBuf> {
        self.has_changes.set(true);
        match self.follows_links {
            true if self.has_copies() => self.is_overlaid(shown).then(|| shown.to_owned()),
            true => self.is_overlaid(shown).then(|| self.own(shown)),
            false => self.locate(shown, Access::Remove),
        }
    }

    /// The names of the host's entries that the machine sees in the directory `shown`.
    pub(super) fn host_entries(&self, shown: &Path) -> Vec<OsString> {
        let is_shared =
            self.is_overlaid(shown) && shown != Path::new(TMP) && !self.is_mounted(shown);
        let is_shared = is_shared && (!self.has_copies() || self.copies().merged.contains(shown));
        let list = || shown.read_dir().of_tracer_if("listing a directory", is_exhaustion);
        let entries = is_shared.then(list).into_iter().flatten().flatten().flatten();
        let is_listed = |path: &Path| !self.is_of_machine(path) && self.shows_host_entry(path);
        entries.filter(|it| is_listed(&it.path())).map(|it| it.file_name()).collect()
    }

    /// Whether the host's entry at `shown` has the private files of this machine or of another.
    /// The name decides, since other machines come and go at any time, also in other processes.
    fn is_of_machine(&self, shown: &Path) -> bool {
        let name = shown.file_name().unwrap_or_default().as_encoded_bytes();
        name.starts_with(UNLISTED_PREFIX.as_bytes()) && shown.parent() == self.directory.parent()
    }

    /// Copies the host's entry at `shown` to the machine, if the machine sees it. A directory is
    /// created empty, and still shows the host's entries.
    fn copy_up(&self, shown: &Path) -> io::Result<()> {
        if !self.shows_host_entry(shown) {
            return Ok(());
        }
        let (metadata, own) = (shown.symlink_metadata()?, self.own(shown));
        if metadata.is_symlink() && self.follows_links {
            let target = shown.read_link()?;
            symlink(self.locate_target(&target).unwrap_or(target), &own)?;
        } else if metadata.is_symlink() {
            // Linux follows the link, which must not lead it to the host's files.
            let target = shown.canonicalize().or_else(|_| shown.read_link())?;
            // The links within a mount are not the host's, so only the first step is taken.
            let step = first_step(shown)?;
            let target =
                if self.is_mounted(&target) && self.is_overlaid(&step) { step } else { target };
            symlink(
                if self.is_overlaid(&target) { self.own(&target) } else { target.clone() },
                &own,
            )?;
            self.locate(&target, Access::Remove);
        } else if metadata.is_dir() {
            fs::create_dir(&own)?;
            fs::set_permissions(&own, fs::Permissions::from_mode(metadata.mode() | 0o700))?;
        } else {
            fs::copy(shown, &own)?;
        }
        // Only root may give a file away.
        let _ = lchown(&own, Some(metadata.uid()), Some(metadata.gid()));
        self.copied.borrow_mut().insert(shown.to_owned());
        let modified = Timespec { seconds: metadata.mtime(), fraction: metadata.mtime_nsec() };
        let times = times_of_host_file(metadata.mode(), modified);
        let (copy, mut inodes) = (Identity::of(&own.symlink_metadata()?), self.inodes.borrow_mut());
        inodes.inherit(copy, Identity::of(&metadata), times);
        Ok(())
    }

    /// Copies all entries of the host below the directory `shown` to the machine.
    fn copy_up_contents(&self, shown: &Path) -> io::Result<()> {
        let own = self.own(shown);
        if shown == Path::new(TMP) || !shown.is_dir() || own.is_symlink() || !own.is_dir() {
            return Ok(());
        }
        // A copy of the directory that has the machines would contain itself.
        if shown == self.directory || self.directory.parent() == Some(shown) {
            return Ok(());
        }
        for name in self.host_entries(shown) {
            self.copy_up(&shown.join(name))?;
        }
        own.read_dir()?.try_for_each(|entry| self.copy_up_contents(&shown.join(entry?.file_name())))
    }
}

impl Kernel {
    /// Whether the absolute path `shown` is in an overlay.
    pub(super) fn is_overlaid(&self, shown: &Path) -> bool {
        self.private_files().is_some_and(|private| private.is_overlaid(shown))
    }

    /// Handles the calls that change the mode, the owner or an extended attribute of an open file.
    pub(in crate::linux::kernel) fn set_attribute(
        &mut self,
        call: &mut Syscall,
    ) -> nix::Result<Action> {
        let has_path = matches!(call.number(), SYS_fchownat | SYS_fchmodat2)
            && !call.tracee.read_path(call.arguments()[1])?.is_empty();
        if !has_path {
            self.protect_host_file(call)?;
        }
        Ok(Action::Pass)
    }

    /// Fails if the first argument of `call` is a descriptor of a host's file in an overlay.
    pub(super) fn protect_host_file(&self, call: &Syscall) -> nix::Result<()> {
        match own_link(call.tracee, format!("fd/{}", call.arguments()[0] as i32).as_ref()) {
            Ok(real) if self.is_overlaid(&real) && self.shown_path(&real) == real => {
                Err(Errno::EROFS)
            }
            _ => Ok(()),
        }
    }
}
