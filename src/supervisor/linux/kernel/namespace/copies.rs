//! Gives each file of an overlay one identity in a run, by one rule: **a program holds only
//! copies**.
//!
//! The host's entry is copied to the machine before a program opens, enters, watches or changes it.
//! So descriptors, mappings, locks and watches all refer to the copy, on which Linux itself keeps
//! them consistent, and none of them reaches the host's file or another run.
//!
//! A copy costs little. That of a regular file begins as a placeholder (see `placeholders`). That
//! of a directory begins empty, and is *merged*: the host's entries show in it until they are
//! copied. A directory is *completed*, by copies of all its entries, before it is watched, moved or
//! removed. So the tracer creates nothing in a watched directory, and causes no event there.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::cell::{RefCell, RefMut};
use std::collections::BTreeSet;
use std::fs::{self, Metadata, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::unistd::{AccessFlags, eaccess};
use rustix::fs::{XattrFlags, lgetxattr, llistxattr, lsetxattr};

use super::metadata::times_of_host_file;
use super::space::copy_result;
use crate::identity::Identity;
use crate::linux::abi::Timespec;
use crate::linux::arch::libc::*;
use crate::linux::injection::{inject, with_scratch};
use crate::linux::kernel::path_requests::Access;
use crate::linux::kernel::thread::Syscall;
use crate::linux::tracee::Tracee;
use crate::namespace::{Anchored, Copies, Ownership, PrivateFiles, TMP};

/// The most bytes of an extended attribute, and of the names of all those of a file.
const ATTRIBUTE_MAX: usize = 1 << 16;

/// Why a system call names a file.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Purpose {
    /// The call reads metadata, and keeps no reference to the file.
    Inspect,
    /// The call opens the file for reading, or makes it the working directory.
    Hold,
    Watch,
    Execute,
    Change,
    Unlink,
    /// The call renames the file, or replaces it by a rename.
    Move,
    /// The call makes the directory the root, below which no path is translated.
    Confine,
}

impl Purpose {
    pub fn of(call: &Syscall, access: Access) -> Purpose {
        match (access, call.number()) {
            (Access::Read, SYS_open | SYS_openat | SYS_chdir) => Purpose::Hold,
            (Access::Read, SYS_inotify_add_watch) => Purpose::Watch,
            (Access::Read, SYS_execve | SYS_execveat) => Purpose::Execute,
            (Access::Read, _) => Purpose::Inspect,
            (Access::Change, _) => Purpose::Change,
            (Access::Remove, SYS_rename | SYS_renameat | SYS_renameat2) => Purpose::Move,
            (Access::Remove, SYS_chroot) => Purpose::Confine,
            (Access::Remove, _) => Purpose::Unlink,
        }
    }
}

/// Whether a machine sees a host's file with this `metadata`. By a socket, a named pipe or a
/// device, it would reach other programs.
fn is_plain(metadata: &Metadata) -> bool {
    metadata.is_file() || metadata.is_dir() || metadata.is_symlink()
}

/// The paths of the host's entries in the directory `shown`, in an order that repeats.
pub(super) fn host_paths(shown: &Path) -> io::Result<BTreeSet<PathBuf>> {
    shown.read_dir()?.map(|entry| Ok(entry?.path())).collect()
}

/// Runs `work` while the owner of the private file `real` has all permissions for it.
pub(super) fn with_permission<T>(
    real: &Path,
    work: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    let before = real.metadata()?.permissions();
    if before.mode() & S_IRWXU == S_IRWXU {
        return work();
    }
    fs::set_permissions(real, Permissions::from_mode(before.mode() | S_IRWXU))?;
    let result = work();
    fs::set_permissions(real, before)?;
    result
}

/// Copies those extended attributes of `original` that the tracer may read and set.
fn copy_extended_attributes(original: &Path, copy: &Path) {
    // Most files have none, and need no large buffers.
    if llistxattr(original, &mut [0_u8; 1]) != Err(rustix::io::Errno::RANGE) {
        return;
    }
    let mut names = vec![0; ATTRIBUTE_MAX];
    let mut value = vec![0; ATTRIBUTE_MAX];
    let length = llistxattr(original, &mut names[..]).unwrap_or(0);
    for name in names[..length].split(|byte| *byte == 0) {
        if let Ok(length) = lgetxattr(original, name, &mut value[..]) {
            let _ = lsetxattr(copy, name, &value[..length], XattrFlags::empty());
        }
    }
}

/// The permissions that this user has for the host's file `original`, as the bits of an owner.
fn granted_permissions(original: &Path) -> u32 {
    let all =
        [(AccessFlags::R_OK, S_IRUSR), (AccessFlags::W_OK, S_IWUSR), (AccessFlags::X_OK, S_IXUSR)];
    all.into_iter().filter(|(flag, _)| eaccess(original, *flag).is_ok()).map(|(_, bit)| bit).sum()
}

impl PrivateFiles {
    /// Applies the rule of this module from now on. The program `tracee` has not run yet, and gets
    /// a copy of its working directory `folder`.
    pub(in crate::linux::kernel) fn hold_only_copies(
        &self,
        tracee: Tracee,
        folder: &Path,
    ) -> nix::Result<()> {
        if self.copies.get().is_none() {
            let merged = BTreeSet::from_iter(self.overlays.iter().cloned());
            self.copies.get_or_init(|| RefCell::new(Copies { merged, ..Copies::default() }));
            copy_result(fs::create_dir(self.anchors()))?;
            for shown in self.overlays.iter().filter(|shown| *shown != Path::new(TMP)) {
                copy_result(shown.metadata().and_then(|it| self.copy_metadata(shown, &it)))?;
            }
        }
        let Some(own) = self.prepare(folder, Purpose::Hold)? else { return Ok(()) };
        with_scratch(tracee, |address| {
            tracee.write(address, &[own.as_os_str().as_bytes(), &[0]].concat())?;
            inject(tracee, SYS_chdir, &[address]).map(drop)
        })
    }

    pub(super) fn has_copies(&self) -> bool {
        self.copies.get().is_some()
    }

    /// The state of a machine that [has copies](Self::has_copies).
    pub(super) fn copies(&self) -> RefMut<'_, Copies> {
        self.copies.get().expect("the machine holds only copies").borrow_mut()
    }

    /// The directory of the anchors. No path of a program leads there, since `/sys` is generated.
    fn anchors(&self) -> PathBuf {
        self.directory.join("sys/anchors")
    }

    pub(super) fn anchor(&self, copy: Identity) -> PathBuf {
        self.anchors().join(copy.1.to_string())
    }

    /// Removes the anchor of `copy`, if the copy no longer depends on its original.
    pub(super) fn release_anchor(&self, copy: Identity) -> io::Result<()> {
        let mut copies = self.copies();
        let anchored = &copies.anchored[&copy];
        if anchored.is_placeholder || anchored.links_left > 0 {
            return Ok(());
        }
        let original = anchored.original_identity;
        copies.by_original.remove(&original);
        copies.anchored.remove(&copy);
        fs::remove_file(self.anchor(copy))
    }

    /// The number of hard links that a program sees of `file`, which really has `links`.
    pub(super) fn shown_links(&self, file: Identity, links: u64) -> u64 {
        let links_left = |it: &RefCell<Copies>| Some(it.borrow().anchored.get(&file)?.links_left);
        self.copies.get().and_then(links_left).map_or(links, |left| links - 1 + left)
    }

    /// Whether the host decides what is at `shown`, a path without symbolic links in an overlay.
    fn is_left_to_host(&self, shown: &Path) -> bool {
        let copies = self.copies();
        let copied = self.copied.borrow();
        let is_missing =
            |it: &Path| it.symlink_metadata().is_err_and(|it| it.kind() == ErrorKind::NotFound);
        let mut entry = None;
        for path in shown.ancestors() {
            if copies.merged.contains(path) {
                return entry.is_some_and(|entry| is_missing(&self.own(entry)));
            } else if copied.contains(path) {
                return false;
            }
            entry = Some(path);
        }
        false
    }

    /// The metadata of the host's entry at `shown`, if the machine sees that entry.
    pub(super) fn host_entry(&self, shown: &Path) -> Option<Metadata> {
        self.is_left_to_host(shown).then(|| shown.symlink_metadata().ok())?.filter(is_plain)
    }

    /// The real path at which the metadata of `shown` can be read.
    pub(super) fn inspected(&self, shown: &Path) -> nix::Result<PathBuf> {
        if !self.is_left_to_host(shown) {
            return Ok(self.own(shown));
        }
        let Ok(metadata) = shown.symlink_metadata() else { return Ok(shown.to_owned()) };
        // The file may have been copied, and changed, by another of its names.
        if self.copies().by_original.contains_key(&Identity::of(&metadata)) {
            copy_result(self.copy_path(shown))?;
        } else if is_plain(&metadata) {
            return Ok(shown.to_owned());
        }
        Ok(self.own(shown))
    }

    /// Makes the copies that a call with this `purpose` needs of `shown`, a path without symbolic
    /// links. Returns the real path for the call; `None` unless `shown` is in an overlay.
    pub(super) fn prepare(&self, shown: &Path, purpose: Purpose) -> nix::Result<Option<PathBuf>> {
        let holds_overlay = |it: &PathBuf| it.starts_with(shown) && it != shown;
        if !self.is_overlaid(shown) || self.is_mounted(shown) {
            // A rename may have taken a copy out of the overlay.
            if let Some(file) = Identity::at(shown).filter(|_| purpose == Purpose::Watch) {
                self.copy_links(file)?;
            }
            match purpose {
                _ if self.is_mounted(shown) => {}
                Purpose::Change => self.refuse_link_to_workspace(shown)?,
                Purpose::Unlink | Purpose::Move => self.refuse_mount_of_workspace(shown)?,
                _ => {}
            }
            // A rename would move the host's files.
            let is_busy = purpose == Purpose::Move && self.overlays.iter().any(holds_overlay);
            return if is_busy { Err(Errno::EBUSY) } else { Ok(None) };
        }
        match purpose {
            Purpose::Inspect => return self.inspected(shown).map(Some),
            Purpose::Execute => return self.executable(shown).map(Some),
            Purpose::Hold | Purpose::Watch => {
                // A replaced path would cost a further stop.
                if self.is_left_to_host(shown) && shown.symlink_metadata().is_err() {
                    return Ok(Some(shown.to_owned()));
                }
            }
            _ => self.has_changes.set(true),
        }
        copy_result(self.copy_path(shown))?;
        let own = self.own(shown);
        match purpose {
            Purpose::Change => self.fill_at(&own)?,
            Purpose::Watch => {
                self.fill_at(&own)?;
                Identity::at(&own).map_or(Ok(()), |copy| self.copy_links(copy))?;
                self.complete(shown)?;
                self.complete_protected(shown)?;
            }
            Purpose::Unlink => self.complete(shown)?,
            Purpose::Move => self.complete_tree(shown)?,
            Purpose::Confine => {
                self.complete_tree(shown)?;
                self.fill_all()?;
            }
            Purpose::Inspect | Purpose::Execute | Purpose::Hold => {}
        }
        Ok(Some(own))
    }

    /// Copies the host's entry at `shown` and its directories, as far as the machine sees them.
    fn copy_path(&self, shown: &Path) -> io::Result<()> {
        let inner = Vec::from_iter(shown.ancestors().take_while(|path| self.is_overlaid(path)));
        for path in inner.into_iter().rev() {
            if let Some(metadata) = self.host_entry(path) {
                let parent = self.own(path.parent().unwrap_or(path));
                with_permission(&parent, || self.copy_entry(path, &metadata))?;
            }
        }
        Ok(())
    }

    /// Copies the host's entry at `shown`, which has this `metadata`, into its copied directory.
    fn copy_entry(&self, shown: &Path, metadata: &Metadata) -> io::Result<()> {
        let own = self.own(shown);
        let original_identity = Identity::of(metadata);
        self.copied.borrow_mut().insert(shown.to_owned());
        let earlier = self.copies().by_original.get(&original_identity).copied();
        if let Some(copy) = earlier {
            fs::hard_link(self.anchor(copy), &own)?;
            if let Some(anchored) = self.copies().anchored.get_mut(&copy) {
                anchored.links_left = anchored.links_left.saturating_sub(1);
            }
            return self.release_anchor(copy);
        }
        if metadata.is_dir() {
            fs::create_dir(&own)?;
            self.copies().merged.insert(shown.to_owned());
            return self.copy_metadata(shown, metadata).map(drop);
        } else if metadata.is_symlink() {
            symlink(shown.read_link()?, &own)?;
        } else {
            fs::File::create_new(&own)?.set_len(metadata.len())?;
        }
        let copy = self.copy_metadata(shown, metadata)?;
        let is_placeholder = metadata.is_file() && metadata.len() > 0;
        let links_left = metadata.nlink().saturating_sub(1);
        if is_placeholder || links_left > 0 {
            fs::hard_link(&own, self.anchor(copy))?;
            let original = shown.to_owned();
            let anchored = Anchored { original, original_identity, is_placeholder, links_left };
            let mut copies = self.copies();
            copies.anchored.insert(copy, anchored);
            copies.by_original.insert(original_identity, copy);
        }
        Ok(())
    }

    /// Gives the new copy of `shown` the `metadata` of its original, and returns its identity.
    fn copy_metadata(&self, shown: &Path, metadata: &Metadata) -> io::Result<Identity> {
        let own = self.own(shown);
        let _ = lchown(&own, Some(metadata.uid()), Some(metadata.gid()));
        let created = own.symlink_metadata()?;
        // Only root may give a file away. Any other user gets the original's permissions.
        let is_foreign = created.uid() != metadata.uid();
        copy_extended_attributes(shown, &own);
        if !metadata.is_symlink() {
            let mode = if is_foreign { granted_permissions(shown) } else { metadata.mode() };
            fs::set_permissions(&own, Permissions::from_mode(mode))?;
        }
        let copy = Identity::of(&created);
        let modified = Timespec { seconds: metadata.mtime(), fraction: metadata.mtime_nsec() };
        let mut inodes = self.inodes.borrow_mut();
        // The original needs its number now, so that the copy inherits it.
        inodes.number(Identity::of(metadata));
        let times =
            self.clamped(times_of_host_file(metadata.mode(), modified), &|| Some(shown.to_owned()));
        inodes.inherit(copy, Identity::of(metadata), times);
        if is_foreign {
            let (user, group, mode) = (metadata.uid(), metadata.gid(), metadata.mode());
            inodes.set_ownership(copy, Ownership { user, group, mode });
        }
        Ok(copy)
    }

    /// Whether the host's directory `shown` may be listed for copies. The entries of the others
    /// come and go, and a copy of the directory that has the machines would contain itself.
    pub(super) fn is_stable(&self, shown: &Path) -> bool {
        shown != Path::new(TMP) && shown != self.directory && self.directory.parent() != Some(shown)
    }

    /// Copies all entries that the host still has in `shown`, if that is a merged directory.
    pub(super) fn complete(&self, shown: &Path) -> nix::Result<()> {
        if !self.copies().merged.contains(shown) || !self.is_stable(shown) {
            return Ok(());
        }
        let paths = match host_paths(shown) {
            // The program may not list the directory either.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => return Ok(()),
            paths => copy_result(paths)?,
        };
        copy_result(with_permission(&self.own(shown), || {
            for path in paths {
                if let Some(metadata) = self.host_entry(&path) {
                    self.copy_entry(&path, &metadata)?;
                }
            }
            Ok(())
        }))?;
        self.copies().merged.remove(shown);
        Ok(())
    }

    /// Completes the directories in `shown` whose mode the tracer must change in order to copy
    /// their entries. A watch on `shown` would notice that change.
    fn complete_protected(&self, shown: &Path) -> nix::Result<()> {
        let is_protected = |it: Metadata| it.mode() & S_IRWXU != S_IRWXU;
        let copies = self.copies();
        let below = copies.merged.range(shown.to_owned()..).take_while(|it| it.starts_with(shown));
        let inner = Vec::from_iter(below.filter(|it| it.parent() == Some(shown)).cloned());
        drop(copies);
        let mut protected =
            inner.iter().filter(|it| self.own(it).metadata().is_ok_and(is_protected));
        protected.try_for_each(|directory| self.complete(directory))
    }

    /// Completes the directory `shown` and all directories below it.
    pub(super) fn complete_tree(&self, shown: &Path) -> nix::Result<()> {
        let mut next = self.copies().merged.range(shown.to_owned()..).next().cloned();
        while let Some(directory) = next.filter(|directory| directory.starts_with(shown)) {
            self.complete(&directory)?;
            next = self
                .copies()
                .merged
                .range(directory.clone()..)
                .find(|it| **it > directory)
                .cloned();
        }
        Ok(())
    }

    /// Copies the further hard links of the original of `copy`. A watch on that file would
    /// otherwise notice when they are copied.
    pub(super) fn copy_links(&self, copy: Identity) -> nix::Result<()> {
        let Some(anchored) = self.copies().anchored.get(&copy).cloned() else { return Ok(()) };
        // The search goes outwards, because the links of a file are usually near each other.
        let mut searched = anchored.original.as_path();
        while let Some(top) = searched.parent().filter(|it| self.is_overlaid(it)) {
            let mut unvisited = vec![top.to_owned()];
            while let Some(path) = unvisited.pop() {
                if !self.copies().anchored.contains_key(&copy) {
                    return Ok(());
                }
                let Ok(metadata) = path.symlink_metadata() else { continue };
                if Identity::of(&metadata) == anchored.original_identity {
                    copy_result(self.copy_path(&path))?;
                } else if metadata.is_dir() && path != searched && self.is_stable(&path) {
                    unvisited.extend(host_paths(&path).unwrap_or_default());
                }
            }
            searched = top;
        }
        Ok(())
    }
}
