//! Failed syncs. Linux reports an error of writeback once to each description that has the file
//! open, and to a later one only if no other has seen it. Each file system has a record for
//! `syncfs`.
//!
//! A description that has yet to report an error is marked by its signal for I/O (`F_SETSIG`). So
//! the mark follows `dup` and `fork`, and ends with the description, which no copy holds open.

use std::rc::Rc;

use nix::errno::Errno;
use nix::libc::{SYS_msync, SYS_sync, SYS_syncfs};
use rand_chacha::rand_core::Rng;

use super::written_file;
use crate::disk::{Identity, Recorder, Syncer};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::File;
use crate::linux::kernel::thread::Syscall;
use crate::linux::sys::{io_signal, set_io_signal};
use crate::linux::tracee::Tracee;
use crate::point::DiskError;

pub(in crate::linux::kernel) fn errno_of(error: DiskError) -> Errno {
    if error == DiskError::Eio { Errno::EIO } else { Errno::ENOSPC }
}

/// The signal that marks `error`. No program uses these two, which the C library reserves.
fn mark_of(error: DiskError) -> i32 {
    if error == DiskError::Eio { 32 } else { 33 }
}

fn take_mark(file: &File) -> Option<DiskError> {
    let signal = io_signal(&file.fd).ok()?;
    let error =
        [DiskError::Eio, DiskError::Enospc].into_iter().find(|it| mark_of(*it) == signal)?;
    set_io_signal(&file.fd, 0).ok().and(Some(error))
}

/// Takes the error of an earlier sync that the next sync of `file` has to report, if there is one.
fn take_error_of(file: &File, recorder: &mut Recorder) -> Option<DiskError> {
    recorder.unseen_errors.as_mut()?.of_files.remove(&file.identity()).or(take_mark(file))
}

impl Kernel {
    /// Ends the sync of `call` with `error`, and leaves that error for the other syncs that see it.
    pub(in crate::linux::kernel) fn fail_sync(&mut self, call: &Syscall, error: DiskError) {
        let Some(disk) = self.devices.disk.clone() else { return };
        let recorder = &mut *disk.recorder();
        // The description of a mapping is not known, and must not get its error twice.
        self.leave_error(recorder, call.syncer(), error, call.number() != SYS_msync);
        self.take_earlier_error(call, recorder);
    }

    /// Ends the sync of `file` by the asynchronous request `syncer`, with `error` if that is given.
    /// Returns the error that the request reports.
    pub(in crate::linux::kernel) fn end_async_sync(
        &mut self,
        syncer: Syncer,
        file: &File,
        error: Option<DiskError>,
    ) -> Option<DiskError> {
        let Some(disk) = self.devices.disk.clone() else { return error };
        let recorder = &mut *disk.recorder();
        match error {
            Some(error) => self.leave_error(recorder, syncer, error, true),
            None => _ = recorder.end_sync(syncer, true),
        }
        error.or(take_error_of(file, recorder))
    }

    /// Fails the sync of `syncer`, and leaves its `error` for `syncfs`, and perhaps
    /// `for_descriptions`.
    fn leave_error(
        &mut self,
        recorder: &mut Recorder,
        syncer: Syncer,
        error: DiskError,
        for_descriptions: bool,
    ) {
        let files = recorder.fail_sync(syncer, self.scheduler.random.next_u64());
        if !recorder.follows_linux() || files.is_empty() {
            return;
        }
        let unseen = recorder.unseen_errors.get_or_insert_default();
        unseen.of_file_systems.extend(files.iter().map(|(_, it)| (*it, error)));
        if for_descriptions {
            let files = Vec::from_iter(files.into_iter().map(|(file, _)| file));
            unseen.of_files.extend(files.iter().map(|file| (*file, error)));
            for file in self.descriptions_of(&files).filter(|it| io_signal(&it.fd) == Ok(0)) {
                let _ = set_io_signal(&file.fd, mark_of(error));
            }
        }
    }

    /// The descriptions by which any process has one of `files` open.
    fn descriptions_of(&self, files: &[Identity]) -> impl Iterator<Item = Rc<File>> {
        self.tasks.processes.values().flat_map(move |process| {
            let entries = Tracee(process.real).proc_path("fd").read_dir();
            entries.into_iter().flatten().flatten().filter_map(move |entry| {
                entry.path().metadata().ok().filter(|it| files.contains(&Identity::of(it)))?;
                process.descriptors.get(entry.file_name().to_str()?.parse().ok()?).ok()
            })
        })
    }

    /// Takes the error of an earlier sync that the sync of `call` has to report, if there is one.
    pub(super) fn take_earlier_error(
        &self,
        call: &Syscall,
        recorder: &mut Recorder,
    ) -> Option<DiskError> {
        let unseen = recorder.unseen_errors.as_mut()?;
        match call.number() {
            SYS_sync | SYS_msync => None,
            SYS_syncfs => {
                let real = self.file_of_syncfs(call).unwrap_or_default();
                unseen.of_file_systems.remove(&self.file_system_at(&real))
            }
            _ => {
                let file = written_file(call, &self.tasks.processes[&call.process].descriptors)?;
                take_error_of(&file, recorder)
            }
        }
    }
}
