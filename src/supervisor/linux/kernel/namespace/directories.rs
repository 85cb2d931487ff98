//! Lists directories, on a machine with private files.
//!
//! The entries are sorted by a hash of their names, as on ext4. The hash of the last entry that was
//! returned is the offset of the open directory, so no further state is needed, and a program may
//! remove entries while it lists them. With `keeps_listings`, the sorted entries are kept from the
//! start of a listing to its end, so that its cost is linear.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::FileType;
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirEntryExt, FileTypeExt};
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{AtFlags, OFlag};
use nix::sys::stat::fstatat;
use nix::unistd::{Whence, lseek};
use nix::{Result, libc};
use rustix::fs::RawDir;
use seedbed_support::small::by_insertion;

use super::is_generated;
use crate::disk::path_of;
use crate::identity::Identity;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::File;
use crate::linux::kernel::thread::{Action, Syscall};
use crate::linux::tracer_error::TracerResult;
use crate::namespace::{Entry, Listing};

/// The offset of a directory that has been listed to its end. All file systems accept it.
const END: i64 = i32::MAX as i64 - 1;
/// The bytes of a `linux_dirent64` without its name: two words, the length and the type.
const HEADER_SIZE: usize = 19;
/// The bytes of entries that the tracer gets from Linux at once.
const BUFFER_SIZE: usize = 1 << 15;

impl Entry {
    fn at(path: &Path) -> Option<Entry> {
        let metadata = path.symlink_metadata().ok()?;
        Some(Entry { file: Some(Identity::of(&metadata)), kind: kind_of(metadata.file_type()) })
    }
}

fn kind_of(kind: FileType) -> u8 {
    let kinds = [
        (kind.is_file(), libc::DT_REG),
        (kind.is_dir(), libc::DT_DIR),
        (kind.is_symlink(), libc::DT_LNK),
        (kind.is_socket(), libc::DT_SOCK),
        (kind.is_fifo(), libc::DT_FIFO),
        (kind.is_char_device(), libc::DT_CHR),
        (kind.is_block_device(), libc::DT_BLK),
    ];
    kinds.into_iter().find(|(is_it, _)| *is_it).map_or(libc::DT_UNKNOWN, |(_, kind)| kind)
}

/// The type of an entry, such as `DT_REG`, whose file has this `mode`.
fn kind_of_mode(mode: u32) -> u8 {
    ((mode & libc::S_IFMT) >> 12) as u8
}

/// The real entries of `directory`, without the dots. They are read by the program's own open file,
/// since a watch would notice another. This moves the offset of that file.
fn read_entries(directory: &File) -> Result<Vec<(OsString, Entry)>> {
    lseek(&directory.fd, 0, Whence::SeekSet)?;
    let mut buffer = vec![MaybeUninit::uninit(); BUFFER_SIZE];
    let mut reader = RawDir::new(&directory.fd, &mut buffer);
    let mut entries = Vec::new();
    while let Some(entry) = reader.next() {
        let entry = entry.of_tracer_if("listing a directory", |errno| errno != Errno::ENOENT)?;
        let name = OsStr::from_bytes(entry.file_name().to_bytes());
        let file = Some(Identity(directory.status.st_dev, entry.ino()));
        let mode = match entry.file_type() {
            rustix::fs::FileType::Unknown => {
                fstatat(&directory.fd, name, AtFlags::AT_SYMLINK_NOFOLLOW)
                    .map_or(0, |it| it.st_mode)
            }
            kind => kind.as_raw_mode(),
        };
        if name != "." && name != ".." {
            entries.push((name.to_owned(), Entry { file, kind: kind_of_mode(mode) }));
        }
    }
    Ok(entries)
}

/// The entries of the directory at the real path `listed`, which the tracer opens. Those of a
/// process in `/proc` have no identities.
fn entries_at(listed: &Path, is_real_process: bool) -> Result<Vec<(OsString, Entry)>> {
    let opened = listed.metadata().and_then(|metadata| Ok((metadata, listed.read_dir()?)));
    let (metadata, listing) =
        opened.of_tracer_if("listing a directory", |errno| errno != Errno::ENOENT)?;
    let device = Identity::of(&metadata).0;
    let entries = listing.flatten().map(|entry| {
        let file = if is_real_process { None } else { Some(Identity(device, entry.ino())) };
        let kind = entry.file_type().map_or(libc::DT_UNKNOWN, kind_of);
        (entry.file_name(), Entry { file, kind })
    });
    Ok(entries.collect())
}

/// The offset of a directory after the entry `name`. Numbers keep their order only in a directory
/// that `is_generated`, as those of `/proc` are.
fn offset_after(name: &OsStr, is_generated: bool) -> i64 {
    // This is FNV-1a.
    let mix = |hash: u32, byte: &u8| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193);
    let number = name.to_str().filter(|_| is_generated).and_then(|name| name.parse().ok());
    match name.as_bytes() {
        b"." => 1,
        b".." => 2,
        bytes => 3 + i64::from(number.unwrap_or(bytes.iter().fold(0x811c_9dc5, mix))) % (END - 3),
    }
}

impl Kernel {
    /// The entries of the open `directory` as the program sees them.
    fn entries(&self, directory: &File) -> Result<BTreeMap<OsString, Entry>> {
        let link = path_of(&directory.fd);
        // A directory whose path is too long to be read is no mount point, and has none.
        let real = std::fs::read_link(&link).unwrap_or_default();
        let shown = self.shown_path(&real);
        let own = Entry { file: Some(directory.identity()), kind: libc::DT_DIR };
        let parent = shown.parent().and_then(|it| Entry::at(&self.namespace().readable(it)));
        let dots = [(".".into(), own), ("..".into(), parent.unwrap_or(own))];
        let mut entries: BTreeMap<_, _> = by_insertion(dots);
        let is_real_process = real.starts_with("/proc");
        if is_generated(&shown) && !is_real_process {
            entries.extend(self.generated_entries(&shown));
            return Ok(entries);
        }
        // A directory of the host's `/tmp` may have been copied since it was opened.
        let readable = self.namespace().readable(&shown);
        entries.extend(if real == shown && readable != real && readable.is_dir() {
            entries_at(&readable, is_real_process)?
        } else if self.behaviours.lists_by_own_file && !is_real_process {
            read_entries(directory)?
        } else {
            entries_at(&link, is_real_process)?
        });
        let of_host = self.private_files().map(|it| it.host_entries(&shown)).unwrap_or_default();
        let of_host = of_host.into_iter().map(|name| (shown.join(&name), name));
        let mounts = self.namespace().mounts.iter().filter(|it| it.point.parent() == Some(&shown));
        let mounts =
            mounts.filter_map(|it| Some((it.source.clone(), it.point.file_name()?.into())));
        for (path, name) in of_host.chain(mounts) {
            entries.extend(Entry::at(&path).map(|entry| (name, entry)));
        }
        Ok(entries)
    }

    /// The entries of `directory`, which the program sees at `shown`, in the order of a listing.
    fn sorted_entries(&self, directory: &File, shown: &Path) -> Result<Listing> {
        let is_generated = is_generated(shown);
        let entries = self.entries(directory)?.into_iter();
        let entries = entries.map(|(name, it)| (offset_after(&name, is_generated), name, it));
        let mut entries = Vec::from_iter(entries);
        entries.sort_by_key(|(offset, ..)| *offset);
        Ok(entries.into())
    }

    /// What has become of the `earlier` entry `name` of `directory`, which the program sees at
    /// `shown`; `None` if it has been removed.
    fn renewed(
        &self,
        directory: &File,
        shown: &Path,
        name: &OsStr,
        earlier: Entry,
    ) -> Option<Entry> {
        let path = shown.join(name);
        if name == "." || name == ".." || self.namespace().mounts.iter().any(|it| it.point == path)
        {
            return Some(earlier);
        }
        match fstatat(&directory.fd, name, AtFlags::AT_SYMLINK_NOFOLLOW) {
            Ok(status) => {
                let file = Some(Identity(status.st_dev, status.st_ino));
                Some(Entry { file, kind: kind_of_mode(status.st_mode) })
            }
            Err(Errno::ENOENT) => Entry::at(&self.namespace().readable(&path)),
            Err(_) => Some(earlier),
        }
    }

    /// The records of the entries of `directory` after the offset `start`, as far as they fit into
    /// the buffer of `call`, and the offset after them.
    fn records(&self, call: &Syscall, directory: &File, start: i64) -> Result<(Vec<u8>, i64)> {
        let real = std::fs::read_link(path_of(&directory.fd)).unwrap_or_default();
        let shown = self.shown_path(&real);
        let keeps = self.behaviours.keeps_listings && !is_generated(&shown);
        let listings =
            if keeps { self.private_files().map(|private| &private.listings) } else { None };
        let kept = listings.and_then(|it| it.borrow_mut().remove(&directory.identity()));
        let kept = if start > 0 { kept } else { None };
        let is_kept = kept.is_some();
        let listing = kept.map_or_else(|| self.sorted_entries(directory, &shown), Ok)?;
        let rest = &listing[listing.partition_point(|(offset, ..)| *offset <= start)..];
        let room = call.arguments()[2] as u32 as usize;
        let mut bytes = Vec::new();
        let mut reached = start;
        // Entries with the same hash can only be returned together.
        for group in rest.chunk_by(|one, next| one.0 == next.0) {
            let size: usize = group.iter().map(|(_, name, _)| record_size(name)).sum();
            if bytes.len() + size > room {
                if let Some(listings) = listings {
                    listings.borrow_mut().insert(directory.identity(), listing.clone());
                }
                return if bytes.is_empty() { Err(Errno::EINVAL) } else { Ok((bytes, reached)) };
            }
            for (offset, name, entry) in group {
                let entry = if is_kept {
                    self.renewed(directory, &shown, name, *entry)
                } else {
                    Some(*entry)
                };
                if let Some(Entry { file, kind }) = entry {
                    let number = file.map_or(*offset as u64, |file| self.inode_number(file));
                    bytes.extend(record(call, number, *offset, name, kind));
                }
                reached = *offset;
            }
        }
        Ok((bytes, END))
    }

    /// Handles `getdents` and `getdents64`.
    pub(in crate::linux::kernel) fn list_directory(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Action> {
        let directory = self.file(call)?;
        if directory.kind() != libc::S_IFDIR || directory.flags()?.contains(OFlag::O_PATH) {
            return Ok(Action::Pass);
        }
        let start = lseek(&directory.fd, 0, Whence::SeekCur)?;
        if !self.behaviours.removal_fails_ended_listing && start >= END {
            return Ok(Action::Return(0));
        }
        let records = if nix::sys::stat::fstat(&directory.fd)?.st_nlink == 0 {
            Err(Errno::ENOENT)
        } else if start >= END {
            Ok((Vec::new(), start))
        } else {
            self.records(call, &directory, start)
        };
        let written = records.and_then(|(bytes, reached)| {
            call.tracee.write(call.arguments()[1], &bytes).map(|()| (bytes.len(), reached))
        });
        lseek(&directory.fd, written.map_or(start, |(_, reached)| reached), Whence::SeekSet)?;
        written.map(|(length, _)| Action::Return(length as i64))
    }
}

fn record_size(name: &OsStr) -> usize {
    (HEADER_SIZE + name.len() + 1).next_multiple_of(8)
}

/// The `linux_dirent64` of an entry, or for `getdents` its `linux_dirent`, which has the type last.
fn record(call: &Syscall, number: u64, offset: i64, name: &OsStr, kind: u8) -> Vec<u8> {
    let (size, is_modern) = (record_size(name), call.number() == libc::SYS_getdents64);
    let mut bytes = [number.to_le_bytes(), offset.to_le_bytes()].concat();
    bytes.extend((size as u16).to_le_bytes());
    bytes.extend(is_modern.then_some(kind));
    bytes.extend(name.as_bytes());
    bytes.resize(size, 0);
    if !is_modern {
        bytes[size - 1] = kind;
    }
    bytes
}
