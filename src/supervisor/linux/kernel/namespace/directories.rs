//! Lists directories, on a machine with private files.
//!
//! The entries are sorted by a hash of their names, as on ext4. The hash of the last entry that was
//! returned is the offset of the open directory, so no further state is needed, and a program may
//! remove entries while it lists them.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::FileType;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirEntryExt, FileTypeExt};
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::unistd::{Whence, lseek};
use nix::{Result, libc};
use seedbed_support::small::by_insertion;

use super::is_generated;
use crate::disk::path_of;
use crate::identity::Identity;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::File;
use crate::linux::kernel::thread::{Action, Syscall};
use crate::linux::tracer_error::TracerResult;

/// The offset of a directory that has been listed to its end. All file systems accept it.
const END: i64 = i32::MAX as i64 - 1;
/// The bytes of a `linux_dirent64` without its name: two words, the length and the type.
const HEADER_SIZE: usize = 19;

/// An entry of a directory, without its name.
#[derive(Clone, Copy)]
pub(super) struct Entry {
    /// The entry's file; `None` if that has yet to be generated.
    pub file: Option<Identity>,
    /// The type of the file, such as `DT_REG`.
    pub kind: u8,
}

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
        let listed = Some(self.namespace().readable(&shown)).filter(|_| real == shown);
        let listed = listed.filter(|listed| *listed != real && listed.is_dir()).unwrap_or(link);
        let opened = listed.metadata().and_then(|metadata| Ok((metadata, listed.read_dir()?)));
        let (metadata, listing) =
            opened.of_tracer_if("listing a directory", |errno| errno != Errno::ENOENT)?;
        let device = Identity::of(&metadata).0;
        for entry in listing.flatten() {
            let file = Some(Identity(device, entry.ino())).filter(|_| !is_real_process);
            let kind = entry.file_type().map_or(libc::DT_UNKNOWN, kind_of);
            entries.insert(entry.file_name(), Entry { file, kind });
        }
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

    /// Handles `getdents` and `getdents64`.
    pub(in crate::linux::kernel) fn list_directory(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Action> {
        let (directory, [_, address, room, ..]) = (self.file(call)?, call.arguments());
        if directory.kind() != libc::S_IFDIR || directory.flags()?.contains(OFlag::O_PATH) {
            return Ok(Action::Pass);
        }
        let start = lseek(&directory.fd, 0, Whence::SeekCur)?;
        if start >= END {
            return Ok(Action::Return(0));
        } else if nix::sys::stat::fstat(&directory.fd)?.st_nlink == 0 {
            return Err(Errno::ENOENT);
        }
        let entries = self.entries(&directory)?.into_iter();
        let real = std::fs::read_link(path_of(&directory.fd)).unwrap_or_default();
        let is_generated = is_generated(&self.shown_path(&real));
        let entries = entries.map(|(name, it)| (offset_after(&name, is_generated), name, it));
        let mut entries = Vec::from_iter(entries);
        entries.retain(|(offset, ..)| *offset > start);
        entries.sort_by_key(|(offset, ..)| *offset);
        let (mut bytes, mut reached) = (Vec::new(), start);
        // Entries with the same hash can only be returned together.
        let mut groups = entries.chunk_by(|one, next| one.0 == next.0).peekable();
        let size = |(_, name, _): &(i64, OsString, Entry)| record_size(name);
        while let Some(group) = groups.next_if(|group| {
            bytes.len() + group.iter().map(size).sum::<usize>() <= room as u32 as usize
        }) {
            for (offset, name, Entry { file, kind }) in group {
                let number = file.map_or(*offset as u64, |file| self.inode_number(file));
                bytes.extend(record(call, number, *offset, name, *kind));
                reached = *offset;
            }
        }
        if groups.peek().is_none() {
            reached = END;
        } else if bytes.is_empty() {
            return Err(Errno::EINVAL);
        }
        call.tracee.write(address, &bytes)?;
        lseek(&directory.fd, reached, Whence::SeekSet).map(|_| Action::Return(bytes.len() as i64))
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
