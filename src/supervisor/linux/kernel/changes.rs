//! Notes how a program changes files, for their virtual times and inode numbers, and for the record
//! of what it writes outside its folders.
//!
//! For an existing test, a file is changed if the test creates, writes, truncates, renames or
//! removes it, sets its mode, owner, times, flags or an extended attribute, or makes a hard link to
//! it. It is also changed if the test opens it for writing and maps it with `MAP_SHARED`, even if
//! that mapping is read-only at first.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::fs;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::fcntl::OFlag;

use super::descriptors::File;
use super::disk::{DiskCall, written_file};
use super::path_requests::{
    LINKS_MAX, Named, Request, WORKING_DIRECTORY, followed, path, real_file, real_path, request,
};
use super::thread::Syscall;
use super::{Kernel, attribute_requests};
use crate::disk::path_of;
use crate::identity::Identity;
use crate::linux::arch::libc::*;

/// What a call does to the directory entry at one path.
#[derive(Clone, Copy, PartialEq)]
enum Effect {
    /// The call creates a file, and returns a descriptor of it.
    CreatesOpen,
    /// The call creates a file, a directory or a symbolic link.
    Creates,
    /// The call removes the entry, or gives it a file that exists already.
    Relinks,
    /// The call changes the length of the file.
    Truncates { is_emptied: bool },
    /// The call changes an attribute of the file, or gives it a further name.
    Alters,
}

/// A change of a file that a system call is about to make.
pub(super) struct Change {
    /// The path by which the tracer reaches the entry.
    path: PathBuf,
    /// The file that is at the path before the call.
    before: Option<Identity>,
    effect: Effect,
}

impl Change {
    /// The real path of the directory entry that the change may create.
    pub fn new_entry(&self) -> Option<PathBuf> {
        real_path(&self.path).filter(|_| self.effect != Effect::Alters)
    }
}

/// The changes that `call` makes by a path, if it succeeds.
fn changes_of(call: &Syscall) -> Result<Vec<Change>> {
    let of_entry = |named: Named, effect| {
        let path = path(call, named)?;
        Ok(Change { before: Identity::at(&path), path, effect })
    };
    let of_file = |path: PathBuf, is_emptied| {
        let path = path.canonicalize().ok().filter(|path| path.is_file())?;
        Some(Change { before: Identity::at(&path), path, effect: Effect::Truncates { is_emptied } })
    };
    match request(call)? {
        None => Ok(Vec::new()),
        Some(Request::Open(named, flags)) => {
            let path = followed(call, path(call, named)?);
            Ok(Vec::from_iter(match flags & O_TMPFILE == O_TMPFILE || !path.exists() {
                true => Some(Change { path, before: None, effect: Effect::CreatesOpen }),
                false if flags & O_EXCL != 0 => {
                    Some(Change { before: Identity::at(&path), path, effect: Effect::CreatesOpen })
                }
                false if flags & O_TRUNC != 0 => of_file(path, true),
                false => None,
            }))
        }
        Some(Request::Truncate(named, length)) => {
            Ok(Vec::from_iter(of_file(followed(call, path(call, named)?), length == 0)))
        }
        Some(Request::Create(named)) if !matches!(call.number(), SYS_link | SYS_linkat) => {
            of_entry(named, Effect::Creates).map(|change| vec![change])
        }
        Some(Request::Create(named) | Request::Remove(named)) => {
            of_entry(named, Effect::Relinks).map(|change| vec![change])
        }
        Some(Request::Rename(from, to, _)) => {
            [from, to].into_iter().map(|named| of_entry(named, Effect::Relinks)).collect()
        }
    }
}

/// The real path of the file to which `call` makes a hard link, if it does.
pub(super) fn linked_file(call: &Syscall) -> Option<PathBuf> {
    let [first, second, .., flags, _] = call.arguments();
    match call.number() {
        SYS_link => real_path(&path(call, (WORKING_DIRECTORY, first)).ok()?),
        SYS_linkat if call.tracee.read_path(second).ok()?.is_empty() => {
            real_file(&call.tracee.descriptor_path(first as i32))
        }
        SYS_linkat if flags as i32 & AT_SYMLINK_FOLLOW != 0 => {
            real_file(&followed(call, path(call, (first, second)).ok()?))
        }
        SYS_linkat => real_path(&path(call, (first, second)).ok()?),
        _ => None,
    }
}

/// The change of a file's attribute or of its number of links that `call` makes, if it succeeds.
/// Whatever the program writes by a new link also changes the file at its old path.
fn alteration_of(call: &Syscall) -> Option<Change> {
    let path = linked_file(call).or_else(|| Some(attribute_requests::any_request(call)?.1))?;
    Some(Change { before: Identity::at(&path), path, effect: Effect::Alters })
}

/// The path that `call` looks up in order to read a file or its metadata, if it does. A call that
/// may create the file that it reads relies only on its directory.
fn looked_up(call: &Syscall) -> Option<PathBuf> {
    let [first, second, ..] = call.arguments();
    let flags = open_flags(call).unwrap_or(0);
    let named = match call.number() {
        _ if flags & (O_WRONLY | O_TRUNC) != 0 => return None,
        SYS_open | SYS_stat | SYS_lstat | SYS_access | SYS_readlink | SYS_chdir | SYS_execve
        | SYS_statfs | SYS_getxattr | SYS_lgetxattr | SYS_listxattr | SYS_llistxattr => {
            (WORKING_DIRECTORY, first)
        }
        SYS_openat | SYS_openat2 | SYS_newfstatat | SYS_statx | SYS_faccessat | SYS_faccessat2
        | SYS_readlinkat | SYS_execveat => (first, second),
        _ => return None,
    };
    // An empty path stands for a file that is open already, perhaps only for writing.
    call.tracee.read_path(named.1).ok().filter(|bytes| !bytes.is_empty())?;
    let path = path(call, named).ok()?;
    if flags & O_CREAT == 0 || path.is_symlink() {
        Some(path)
    } else {
        path.parent().map(Path::to_owned)
    }
}

/// The flags of `call`, if it opens a file.
pub(super) fn open_flags(call: &Syscall) -> Option<i32> {
    match (call.number(), call.arguments()) {
        (SYS_open, [_, flags, ..]) | (SYS_openat, [_, _, flags, ..]) => Some(flags as i32),
        (SYS_openat2, [_, _, address, ..]) => call.tracee.read_value(address).ok(),
        _ => None,
    }
}

/// The real paths of the entries on which a lookup of the absolute `path` depends: its directories,
/// its symbolic links, and last its file.
fn entries_on_the_way(path: &Path) -> Vec<PathBuf> {
    let mut names = Vec::from_iter(path.iter().rev().map(PathBuf::from));
    let (mut entries, mut walked, mut links) = (Vec::new(), PathBuf::new(), 0);
    while let Some(name) = names.pop().filter(|_| links <= LINKS_MAX) {
        if name == Path::new("..") {
            walked.pop();
        } else {
            walked.push(name);
        }
        entries.push(walked.clone());
        if let Ok(target) = walked.read_link() {
            links += 1;
            walked.pop();
            names.extend(target.iter().rev().map(PathBuf::from));
        }
    }
    entries
}

impl Kernel {
    /// Notes the watched files outside the program's folders on which `call` depends.
    pub(super) fn note_lookup(&self, call: &Syscall) {
        if let Some(outside) = self.devices.outside.as_ref().filter(|it| it.is_watching())
            && let Some(path) = looked_up(call)
        {
            let entries = entries_on_the_way(&path);
            entries.iter().for_each(|real| outside.note_lookup(real));
            if open_flags(call).is_some_and(|flags| flags & O_CREAT == 0) {
                entries.last().inspect(|real| outside.note_listing(real));
            }
        }
    }

    /// Notes a `call` of this `kind` that writes or maps an open file. For a call that changes
    /// files by their paths, it returns the changes, which `complete_changes` takes after the call.
    pub(super) fn begin_changes(&self, call: &Syscall, kind: Option<DiskCall>) -> Vec<Change> {
        self.note_lookup(call);
        let has_use = self.devices.outside.is_some() || self.private_files().is_some();
        let descriptors = &self.tasks.processes[&call.process].descriptors;
        let descriptor = |index: usize| descriptors.get(call.arguments()[index] as i32).ok();
        let has_copies = self.copying_files().is_some();
        let mut changes = Vec::new();
        if has_copies {
            changes.extend(alteration_of(call));
        }
        if !has_use || !self.behaviours.notes_file_changes {
            return changes;
        }
        match kind {
            Some(DiskCall::ByPath) => changes.extend(changes_of(call).unwrap_or_default()),
            // A synchronous write is handled again when its wait has ended.
            Some(DiskCall::Write) if call.deadline.is_none() => {
                let file = written_file(call, descriptors);
                file.inspect(|file| self.note_write(file));
                if let Some(source) = descriptor(0)
                    && call.number() == SYS_copy_file_range
                {
                    self.note_read(&source);
                }
            }
            Some(DiskCall::Mapping) if call.number() == SYS_mmap => {
                let is_shared =
                    call.arguments()[3] as i32 & (MAP_SHARED | MAP_ANONYMOUS) == MAP_SHARED;
                if let Some(file) = descriptor(4).filter(|it| is_shared && it.kind() == S_IFREG) {
                    self.note_read(&file);
                    if call.arguments()[2] as i32 & PROT_WRITE != 0 {
                        self.note_write(&file);
                    } else if has_copies && file.flags().is_ok_and(|it| it.contains(OFlag::O_RDWR))
                    {
                        // An `mprotect`, which is not trapped, can make the mapping writable.
                        self.note_outside_write(&file);
                    }
                }
            }
            _ => {}
        }
        changes
    }

    /// Notes the `changes` of `call`, which has succeeded with `result`.
    pub(super) fn complete_changes(&self, call: &Syscall, changes: Vec<Change>, result: i64) {
        for Change { path, before, effect } in changes {
            let descriptor = call.tracee.descriptor_path(result as i32);
            let (real, fresh) = match effect {
                Effect::CreatesOpen => {
                    let file = descriptor.metadata().ok().as_ref().map(Identity::of);
                    (fs::read_link(descriptor).ok().filter(|real| real.exists()), file)
                }
                Effect::Creates => (real_path(&path), Identity::at(&path)),
                Effect::Relinks => (real_path(&path), None),
                Effect::Truncates { is_emptied } => (Some(path), before.filter(|_| is_emptied)),
                Effect::Alters => (Some(path), None),
            };
            if let Some(outside) = &self.devices.outside {
                real.iter().for_each(|real| outside.note_change(real, before));
                fresh.into_iter().for_each(|file| outside.note_fresh(file));
            }
            match effect {
                Effect::Truncates { .. } => before.into_iter().for_each(|file| self.touch(file)),
                Effect::Alters => {}
                _ => self.note_entry(real.as_deref(), fresh),
            }
        }
    }

    /// Notes that `changes` have failed because their files exist, as a lock file may. A directory
    /// does not count, since most programs go on whether they have made it or found it.
    pub(super) fn note_existence(&self, changes: &[Change]) {
        let Some(outside) = &self.devices.outside else { return };
        let files = changes.iter().filter(|it| it.effect != Effect::Alters && !it.path.is_dir());
        files.filter_map(|change| change.before).for_each(|file| outside.note_read(file));
    }

    /// Notes that the directory entry at the real path `real` has changed, and that the file
    /// `created` is new.
    pub(super) fn note_entry(&self, real: Option<&Path>, created: Option<Identity>) {
        let Some(private) = self.private_files() else { return };
        if let Some(file) = created {
            private.listings.borrow_mut().remove(&file);
            private.inodes.borrow_mut().create(file, self.clock.read(CLOCK_REALTIME));
        }
        real.and_then(Path::parent).and_then(Identity::at).inspect(|parent| self.touch(*parent));
    }

    fn touch(&self, file: Identity) {
        if let Some(private) = self.private_files() {
            private.inodes.borrow_mut().touch(file, self.clock.read(CLOCK_REALTIME));
        }
    }

    /// Notes that the regular `file` is about to be written.
    pub(super) fn note_write(&self, file: &File) {
        self.touch(file.identity());
        self.note_outside_write(file);
    }

    /// Notes that the regular `file` may be written, if it is outside the program's folders.
    fn note_outside_write(&self, file: &File) {
        if let Some(outside) = &self.devices.outside
            && !file.is_located.replace(true)
            && file.status.st_nlink > 0
            && let Ok(real) = fs::read_link(path_of(&file.fd))
        {
            outside.note_change(&real, Some(file.identity()));
        }
    }

    /// Notes that `file` is about to be read.
    pub(super) fn note_read(&self, file: &File) {
        let has_contents = file.kind() == S_IFREG && file.status.st_size > 0;
        if let Some(outside) = self.devices.outside.as_ref().filter(|_| has_contents) {
            outside.note_read(file.identity());
            if let Some(inputs) = self.inputs_of_start()
                && inputs.regular_file(file.identity()).is_none()
            {
                inputs.record.borrow_mut().files_read.insert(file.identity());
            }
        } else if let Some(outside) = self.devices.outside.as_ref().filter(|it| it.is_watching())
            && file.kind() == S_IFREG
            && let Ok(real) = fs::read_link(path_of(&file.fd))
        {
            // A journal that is empty after the command may not be so after a crash.
            outside.note_lookup(&real);
        }
    }
}
