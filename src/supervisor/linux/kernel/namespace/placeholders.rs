//! Copies of regular files that have no contents yet, so that reading a large file copies nothing.
//!
//! A *placeholder* has the metadata and the length of the host's file, and is never open for
//! writing. The tracer answers a read of it from the host's file. Before any other use of its
//! contents, and before any change, the tracer *fills* it in place, so its identity stays.
//! Such uses are a mapping, a watch and calls such as `copy_file_range`. Programs and libraries run
//! from the host's files, and so fill nothing.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::fs;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::unistd::{Whence, lseek};

use super::copies::with_permission;
use super::space::copy_result;
use crate::identity::Identity;
use crate::linux::arch::libc::*;
use crate::linux::injection::with_thread;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::buffers::chunks;
use crate::linux::kernel::thread::{Action, Syscall};
use crate::linux::tracer_error::TracerResult;
use crate::namespace::PrivateFiles;

const READING: &str = "reading a file of the workspace";
const ELF_MAGIC: [u8; 4] = *b"\x7fELF";
/// The bit of an `ioctl`'s request which says that Linux reads the call's argument.
const TAKES_INPUT: u32 = 1 << 30;

/// Copies the data of `original` to `copy`, and leaves its holes as they are.
fn copy_data(mut original: &fs::File, mut copy: &fs::File) -> io::Result<()> {
    let mut end = 0;
    loop {
        let start = match lseek(original, end, Whence::SeekData) {
            Err(Errno::ENXIO) => return Ok(()),
            start => start?,
        };
        end = lseek(original, start, Whence::SeekHole)?;
        original.seek(SeekFrom::Start(start as u64))?;
        copy.seek(SeekFrom::Start(start as u64))?;
        io::copy(&mut original.take((end - start) as u64), &mut copy)?;
    }
}

fn is_elf(path: &Path) -> bool {
    let mut start = [0; ELF_MAGIC.len()];
    fs::File::open(path).and_then(|mut it| it.read_exact(&mut start)).is_ok() && start == ELF_MAGIC
}

impl PrivateFiles {
    /// The path of the host's file that has the contents of `file`, if that is a placeholder.
    fn original_of(&self, file: Identity) -> Option<PathBuf> {
        let copies = self.copies();
        copies.anchored.get(&file).filter(|it| it.is_placeholder).map(|it| it.original.clone())
    }

    /// Gives `file` its contents, if it is a placeholder.
    pub(super) fn fill(&self, file: Identity) -> Result<()> {
        let Some(original) = self.original_of(file) else { return Ok(()) };
        let is_foreign = self.inodes.borrow().ownership(file).is_some();
        let original = match fs::File::open(original) {
            Err(error) if is_foreign && error.kind() == io::ErrorKind::PermissionDenied => {
                return Err(Errno::EACCES);
            }
            original => copy_result(original)?,
        };
        // A watch on the file's directory does not notice a write by the anchor.
        let anchor = self.anchor(file);
        copy_result(with_permission(&anchor, || {
            let copy = fs::File::options().write(true).open(&anchor)?;
            let permissions = copy.metadata()?.permissions();
            copy_data(&original, &copy)?;
            // A write may clear the set-user-ID bit.
            copy.set_permissions(permissions)
        }))?;
        self.copies().anchored.entry(file).and_modify(|it| it.is_placeholder = false);
        copy_result(self.release_anchor(file))
    }

    /// Fills the directory entry at the real path `real`, if it is a placeholder.
    pub(super) fn fill_at(&self, real: &Path) -> Result<()> {
        Identity::at(real).map_or(Ok(()), |file| self.fill(file))
    }

    /// Fills all placeholders that this user may read.
    pub(super) fn fill_all(&self) -> Result<()> {
        let files = Vec::from_iter(self.copies().anchored.keys().copied());
        files.into_iter().try_for_each(|file| match self.fill(file) {
            Err(Errno::EACCES) => Ok(()),
            result => result,
        })
    }

    /// The real path by which Linux can execute `shown`, a path without symbolic links in an
    /// overlay. An unchanged file is executed in place, since traces name code by its file's path.
    pub(super) fn executable(&self, shown: &Path) -> Result<PathBuf> {
        let real = self.inspected(shown)?;
        match Identity::at(&real).and_then(|file| self.original_of(file)) {
            Some(original) if original == shown => Ok(original),
            _ => self.fill_at(&real).map(|()| real),
        }
    }
}

impl Kernel {
    /// The private files of a machine that holds only copies.
    pub(in crate::linux::kernel) fn copying_files(&self) -> Option<&PrivateFiles> {
        self.private_files().filter(|private| private.has_copies())
    }

    /// The path of the host's file that has the contents of the descriptor `fd` of `call`, if that
    /// is open for reading a placeholder.
    fn original_of_descriptor(&self, call: &Syscall, fd: u64) -> Option<PathBuf> {
        let file = self.tasks.processes[&call.process].descriptors.get(fd as i32).ok()?;
        let original = self.copying_files()?.original_of(file.identity())?;
        file.flags().is_ok_and(|flags| !flags.contains(OFlag::O_PATH)).then_some(original)
    }

    /// Fills the file of the descriptor `fd` of `call`, if it is a placeholder.
    pub(super) fn fill_descriptor(&self, call: &Syscall, fd: u64) -> Result<()> {
        let file = self.tasks.processes[&call.process].descriptors.get(fd as i32);
        match (self.copying_files(), file) {
            (Some(private), Ok(file)) => private.fill(file.identity()),
            _ => Ok(()),
        }
    }

    /// Fills the placeholders whose contents `call` reaches by a descriptor, and leaves the call to
    /// its usual handler.
    pub(in crate::linux::kernel) fn fill_sources(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Option<Action>> {
        let [first, second, third, ..] = call.arguments();
        match (call.number(), second as u32 as Ioctl) {
            (SYS_ioctl, FICLONE) => self.fill_descriptor(call, third)?,
            (SYS_ioctl, FICLONERANGE) => {
                self.fill_descriptor(call, call.tracee.read_value(third)?)?;
            }
            (SYS_ioctl, _) if second as u32 & TAKES_INPUT == 0 => {}
            _ => self.fill_descriptor(call, first)?,
        }
        Ok(None)
    }

    /// Answers an `lseek` that looks for the data or the holes of a placeholder.
    pub(in crate::linux::kernel) fn seek_in_placeholder(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Option<Action>> {
        let [fd, offset, whence, ..] = call.arguments();
        let whence = match whence as i32 {
            SEEK_DATA => Whence::SeekData,
            SEEK_HOLE => Whence::SeekHole,
            _ => return Ok(None),
        };
        let Some(original) = self.original_of_descriptor(call, fd) else { return Ok(None) };
        let original = fs::File::open(original).of_tracer(READING)?;
        let found = lseek(&original, offset as i64, whence)?;
        lseek(&self.file(call)?.fd, found, Whence::SeekSet)?;
        call.answer(found).map(|()| Some(Action::Pass))
    }

    /// Answers a `read`, a `readv`, a `pread64` or a `preadv` of a placeholder.
    pub(in crate::linux::kernel) fn read_placeholder(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Option<Action>> {
        let [fd, _, _, offset, ..] = call.arguments();
        let Some(original) = self.original_of_descriptor(call, fd) else { return Ok(None) };
        let file = self.file(call)?;
        let has_offset = matches!(call.number(), SYS_pread64 | SYS_preadv);
        let start = if has_offset { offset as i64 } else { lseek(&file.fd, 0, Whence::SeekCur)? };
        if start < 0 {
            return Err(Errno::EINVAL);
        }
        let original = fs::File::open(original).of_tracer(READING)?;
        let mut position = start;
        for (address, length) in chunks(call)? {
            let mut bytes = vec![0; length.min((file.status.st_size - position).max(0) as usize)];
            if bytes.is_empty() {
                break;
            }
            let read = original.read_exact_at(&mut bytes, position as u64);
            read.of_tracer(READING)?;
            let written =
                if address == 0 { Err(Errno::EFAULT) } else { call.tracee.write(address, &bytes) };
            match written {
                Ok(()) => position += bytes.len() as i64,
                Err(error) if position == start => return Err(error),
                Err(_) => break,
            }
        }
        if position == start {
            return Ok(None);
        } else if !has_offset {
            lseek(&file.fd, position, Whence::SeekSet)?;
        }
        // This read causes the event that a watch on the file's directory expects.
        let _ = nix::sys::uio::pread(&file.fd, &mut [0], start);
        // Threads switch as if Linux had run the call.
        call.answer(position - start).map(|()| Some(Action::Pass))
    }

    /// Handles an `mmap` of a placeholder. A private mapping of an executable or a library gets the
    /// host's file, since such files are large, and traces name code by its file's path.
    pub(in crate::linux::kernel) fn map_placeholder(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Option<Action>> {
        let [_, _, _, flags, fd, _] = call.arguments();
        if flags as i32 & MAP_ANONYMOUS != 0 {
            return Ok(None);
        }
        let Some(original) = self.original_of_descriptor(call, fd) else { return Ok(None) };
        if flags as i32 & MAP_SHARED != 0 || call.has_own_root || !is_elf(&original) {
            return self.fill_descriptor(call, fd).map(|()| None);
        }
        let shared = self.process(call.process)?.image.shared;
        let path = self.lend(call, 0, &[original.as_os_str().as_bytes(), &[0]].concat())?;
        let opened = with_thread(call.tracee, shared, |injector| {
            let arguments = [AT_FDCWD as u64, path, (O_RDONLY | O_CLOEXEC) as u64];
            injector.call_with_spare_descriptor(SYS_openat, &arguments)
        });
        let Ok(of_host) = opened else { return self.fill_descriptor(call, fd).map(|()| None) };
        call.replace_argument(4, of_host);
        let action = match self.map_code(call)? {
            Action::Pass => call.pass_replaced()?,
            action => action,
        };
        with_thread(call.tracee, shared, |injector| injector.call(SYS_close, &[of_host]))?;
        Ok(Some(action))
    }
}
