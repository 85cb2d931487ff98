//! The system calls that change files, for a program that has a [`Disk`](crate::disk::Disk).
//!
//! This file tells their kinds apart, and has the syncs. A call that could change a file unseen is
//! refused with the error of a system that lacks it, so that programs fall back.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

mod errors;
mod extents;
mod file_systems;
mod mappings;
mod paths;
mod writes;

use std::fs;
use std::path::PathBuf;

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use rand_chacha::rand_core::Rng;

use super::Kernel;
use super::jitter::Jitter;
use super::thread::{Action, Event, Syscall, Wait};
use crate::disk::{Identity, Recorder, Scope, Syncer, path_of};
use crate::linux::arch::libc::*;
use crate::time::{MICROSECOND, Time};
pub(super) use errors::errno_of;
pub(super) use extents::{extent, length_of_copy, short_length};
pub(super) use mappings::synced_mapping;
use writes::flags_of_write;
pub(super) use writes::{appends, is_synchronous, length, position, written_file};

const SYNC_MIN: Time = MICROSECOND.times(500);
const SYNC_MAX: Time = MICROSECOND.times(5_000);

/// The requests of `ioctl` that let one file share the blocks of another.
pub(super) const CLONES: [Ioctl; 2] = [FICLONE, FICLONERANGE];

/// The file operation as which the simulated disk records a system call.
#[derive(Clone, Copy)]
pub(super) enum DiskCall {
    /// The call makes changes durable.
    Sync,
    /// The call changes the contents of an open file.
    Write,
    /// The call creates, truncates, renames or removes a file by its path.
    ByPath,
    /// The call may let the program write a file through its memory.
    Mapping,
    /// The call is an `ioctl`.
    Control,
}

impl DiskCall {
    /// Whether the call itself changes the contents or the names of files.
    pub fn changes_files(self) -> bool {
        matches!(self, DiskCall::Write | DiskCall::ByPath)
    }
}

impl Syscall {
    /// The thread of this call, as the one that waits for a sync.
    fn syncer(&self) -> Syncer {
        Syncer::Thread(self.tracee.0.as_raw())
    }
}

/// Removes the flags from a `pwritev2` whose effects depend on the host's cache and device.
fn ignore_hints(call: &mut Syscall) {
    let hints = flags_of_write(call) & (RWF_NOWAIT | RWF_HIPRI);
    if hints != 0 {
        call.replace_argument(5, (flags_of_write(call) & !hints) as u64);
    }
}

impl Kernel {
    /// Handles a `pwritev2` that no disk has handled.
    pub(super) fn write_with_flags(&mut self, call: &mut Syscall) -> Result<Action> {
        if self.file(call)?.kind() != S_IFREG {
            return Err(Errno::ENOSYS);
        }
        ignore_hints(call);
        Ok(Action::Pass)
    }

    /// Handles `call`, which is of this `kind`, for the disk. `None` leaves the call to its usual
    /// handler.
    pub(super) fn disk_call(
        &mut self,
        call: &mut Syscall,
        kind: Option<DiskCall>,
    ) -> Result<Option<Action>> {
        let Some(disk) = self.devices.disk.clone() else { return Ok(None) };
        let recorder = &mut *disk.recorder();
        recorder.set_time(self.clock.now());
        if let Some(result) = recorder.end_sync(call.syncer(), call.deadline.is_some()) {
            let error = self.take_earlier_error(call, recorder);
            return error.map_or(Ok(Some(Action::Return(result))), |error| Err(errno_of(error)));
        }
        let descriptors = &self.tasks.processes[&call.process].descriptors;
        match kind {
            Some(DiskCall::Sync) => self.sync(call, recorder),
            Some(DiskCall::Write) => self.write_to_disk(call, recorder),
            _ if !recorder.is_recording() => Ok(None),
            Some(DiskCall::ByPath) => {
                Ok(paths::execute(call, descriptors, recorder)?.map(Action::Executed))
            }
            Some(DiskCall::Mapping) => {
                mappings::note(call, descriptors, recorder);
                Ok(None)
            }
            Some(DiskCall::Control) if CLONES.contains(&(call.arguments()[1] as u32 as Ioctl)) => {
                Err(Errno::EOPNOTSUPP)
            }
            _ => Ok(None),
        }
    }

    /// The real path of the file whose file system a `syncfs` syncs.
    fn file_of_syncfs(&self, call: &Syscall) -> Result<PathBuf> {
        Ok(fs::read_link(path_of(&self.file(call)?.fd)).unwrap_or_default())
    }

    fn sync(&mut self, call: &Syscall, recorder: &mut Recorder) -> Result<Option<Action>> {
        let scope = match call.number() {
            SYS_sync => Some(Scope::All),
            SYS_syncfs => {
                let real = self.file_of_syncfs(call)?;
                if self.behaviours.ignores_syncfs_in_memory && recorder.is_in_memory(&real) {
                    return Ok(Some(Action::Return(0)));
                }
                Some(Scope::FileSystem(self.file_system_at(&real)))
            }
            // This call writes no metadata, and does not flush the disk's cache.
            SYS_sync_file_range => return self.file(call).map(|_| Some(Action::Return(0))),
            SYS_msync => synced_mapping(call).and_then(|range| {
                let file = Identity::of(&range.file.metadata().ok()?);
                Some(Scope::Pages { file, start: range.bytes.start, end: range.bytes.end })
            }),
            _ => {
                let file = self.file(call)?;
                if file.flags()?.contains(OFlag::O_PATH) {
                    return Err(Errno::EBADF);
                }
                let is_on_disk = matches!(file.status.st_mode & S_IFMT, S_IFREG | S_IFDIR);
                let scope = if call.number() == SYS_fdatasync { Scope::Data } else { Scope::File };
                if is_on_disk { Some(scope(file.identity())) } else { None }
            }
        };
        Ok(scope.map(|scope| self.wait_for_sync(call, recorder, scope, 0)))
    }

    fn write_to_disk(
        &mut self,
        call: &mut Syscall,
        recorder: &mut Recorder,
    ) -> Result<Option<Action>> {
        let descriptors = &self.tasks.processes[&call.process].descriptors;
        let Some(file) = written_file(call, descriptors) else {
            return Ok(None);
        };
        ignore_hints(call);
        let is_synchronous = is_synchronous(&file, flags_of_write(call))?;
        let result = match recorder.is_recording() {
            true => writes::execute(call, &file, descriptors, recorder)?,
            false if is_synchronous => call.execute(call.number(), &call.arguments())?,
            false => return Ok(None),
        };
        Ok(Some(match is_synchronous && result > 0 {
            true => self.wait_for_sync(call, recorder, Scope::LastWrite(file.identity()), result),
            false => Action::Executed(result),
        }))
    }

    fn wait_for_sync(
        &mut self,
        call: &Syscall,
        recorder: &mut Recorder,
        scope: Scope,
        result: i64,
    ) -> Action {
        recorder.begin_sync(call.syncer(), scope, result);
        let duration = self.draw_duration_of_sync();
        Action::Wait(Wait {
            event: Event::Disk,
            deadline: self.clock.after(Some(duration)),
            mask: 0,
        })
    }

    pub(super) fn draw_duration_of_sync(&mut self) -> Time {
        let duration = SYNC_MIN
            + Time::from_nanos(self.scheduler.random.next_u32().into()) % (SYNC_MAX - SYNC_MIN);
        duration + self.jitter.as_mut().map_or(Time::ZERO, Jitter::delay_of_sync)
    }
}
