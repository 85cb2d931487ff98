//! The system calls that change files, for a program that has a [`Disk`](crate::disk::Disk).
//!
//! This file has the list of them, and the syncs. A call that could change a file unseen is refused
//! with the error of a system that lacks it, so that programs fall back.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

mod mappings;
mod paths;
mod writes;

use std::collections::BTreeMap;

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::libc::*;
use rand_chacha::rand_core::Rng;
use seccompiler::{SeccompCmpOp, SeccompRule};

use super::Kernel;
use super::descriptors::File;
use super::thread::{Action, Call, Event, Wait};
use crate::disk::{Identity, Recorder, Scope};
use crate::linux::clock::MICROSECOND;
use crate::linux::loader;

const SYNC_MIN: i64 = 500 * MICROSECOND;
const SYNC_MAX: i64 = 5_000 * MICROSECOND;

const SYNCS: [i64; 6] =
    [SYS_fsync, SYS_fdatasync, SYS_sync, SYS_syncfs, SYS_sync_file_range, SYS_msync];
const CLONES: [Ioctl; 2] = [FICLONE, FICLONERANGE];

/// The calls that stop a thread because of its disk. Where a call has rules, one must match.
pub(super) fn trapped() -> BTreeMap<i64, Vec<SeccompRule>> {
    let rule = |argument, mask: i32, value: i32| {
        loader::rule(argument, SeccompCmpOp::MaskedEq(mask.cast_unsigned().into()), value)
    };
    let has = |argument, flag| rule(argument, flag, flag);
    let always = SYNCS.iter().chain(&writes::CALLS).chain(&paths::CALLS);
    let mut all = BTreeMap::from_iter(always.map(|number| (*number, Vec::new())));
    all.extend([
        (SYS_open, vec![has(1, O_CREAT), has(1, O_TRUNC)]),
        (SYS_openat, vec![has(2, O_CREAT), has(2, O_TRUNC)]),
        (SYS_mmap, vec![rule(3, MAP_SHARED | MAP_ANONYMOUS, MAP_SHARED)]),
        (SYS_mprotect, vec![has(2, PROT_WRITE)]),
        (SYS_pkey_mprotect, vec![has(2, PROT_WRITE)]),
        (SYS_ioctl, CLONES.map(|request| rule(1, !0, request as i32)).into()),
    ]);
    all
}

fn identity(file: &File) -> Identity {
    Identity(file.status.st_dev, file.status.st_ino)
}

fn is_regular(file: &File) -> bool {
    file.status.st_mode & S_IFMT == S_IFREG
}

impl Kernel {
    /// Handles a call for the disk. `None` leaves it to its usual handler, or to Linux.
    pub(super) fn disk_call(&mut self, call: &mut Call) -> Result<Option<Action>> {
        let Some(disk) = self.devices.disk.clone() else { return Ok(None) };
        let recorder = &mut *disk.recorder();
        if let Some(result) = recorder.end_sync(call.tracee.0.as_raw(), call.deadline.is_some()) {
            return Ok(Some(Action::Return(result)));
        }
        let descriptors = &self.processes[&call.process].descriptors;
        match call.number() {
            number if SYNCS.contains(&number) => self.sync(call, recorder),
            number if writes::CALLS.contains(&number) => self.write_to_disk(call, recorder),
            _ if !recorder.is_recording() => Ok(None),
            number if paths::CALLS.contains(&number) => {
                Ok(paths::execute(call, descriptors, recorder)?.map(Action::Executed))
            }
            SYS_mmap | SYS_mprotect | SYS_pkey_mprotect => {
                mappings::note(call, descriptors, recorder);
                Ok(None)
            }
            SYS_ioctl if CLONES.contains(&(call.arguments()[1] as u32 as Ioctl)) => {
                Err(Errno::EOPNOTSUPP)
            }
            _ => Ok(None),
        }
    }

    fn sync(&mut self, call: &Call, recorder: &mut Recorder) -> Result<Option<Action>> {
        let scope = match call.number() {
            SYS_sync => Some(Scope::All),
            SYS_syncfs => self.file(call).map(|_| Some(Scope::All))?,
            // It writes no metadata, and does not flush the disk's cache.
            SYS_sync_file_range => return self.file(call).map(|_| Some(Action::Return(0))),
            SYS_msync => mappings::synced_file(call).map(Scope::File),
            _ => {
                let file = self.file(call)?;
                if file.flags()?.contains(OFlag::O_PATH) {
                    return Err(Errno::EBADF);
                }
                let is_on_disk = matches!(file.status.st_mode & S_IFMT, S_IFREG | S_IFDIR);
                is_on_disk.then(|| Scope::File(identity(&file)))
            }
        };
        Ok(scope.map(|scope| self.wait_for_sync(call, recorder, scope, 0)))
    }

    fn write_to_disk(&mut self, call: &Call, recorder: &mut Recorder) -> Result<Option<Action>> {
        let descriptors = &self.processes[&call.process].descriptors;
        let Some(file) = descriptors.get(writes::target(call)).ok().filter(|it| is_regular(it))
        else {
            return Ok(None);
        };
        // `O_SYNC` includes this flag.
        let is_synchronous = file.flags()?.contains(OFlag::O_DSYNC);
        let result = match recorder.is_recording() {
            true => writes::execute(call, &file, descriptors, recorder)?,
            false if is_synchronous => call.execute(call.number(), &call.arguments())?,
            false => return Ok(None),
        };
        Ok(Some(match is_synchronous && result > 0 {
            true => self.wait_for_sync(call, recorder, Scope::LastWrite(identity(&file)), result),
            false => Action::Executed(result),
        }))
    }

    fn wait_for_sync(
        &mut self,
        call: &Call,
        recorder: &mut Recorder,
        scope: Scope,
        result: i64,
    ) -> Action {
        recorder.begin_sync(call.tracee.0.as_raw(), scope, result);
        let duration = SYNC_MIN + i64::from(self.schedule.next_u32()) % (SYNC_MAX - SYNC_MIN);
        let deadline = self.clock.after(Some(duration));
        Action::Wait(Wait { event: Event::Disk, deadline, mask: 0 })
    }
}
