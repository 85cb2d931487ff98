//! Takes the blame when `TMPDIR`, which has a machine's private files, is full. The program's own
//! folder may have room, so it must not see the error.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::io;

use nix::Result;
use nix::errno::Errno;
use nix::sys::statvfs::statvfs;

use super::metadata::FREE_SPACE;
use crate::linux::arch::libc::*;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::changes::Change;
use crate::linux::kernel::thread::Syscall;
use crate::linux::tracee::checked;
use crate::linux::tracer_error::{TracerError, TracerResult};

const COPYING: &str = "copying a file of the workspace";
const REMEDY: &str = "The files that it writes are kept in `TMPDIR`, so make room there, or set \
                      that variable to another folder";

fn is_lack_of_space(errno: Errno) -> bool {
    matches!(errno, Errno::ENOSPC | Errno::EDQUOT)
}

fn record_lack_of_space(errno: Errno) -> Errno {
    TracerError::record("writing a private file", errno, Some(REMEDY))
}

/// Records the error of the tracer's work on a copy.
pub(super) fn copy_result<T>(result: io::Result<T>) -> Result<T> {
    let errno = result.as_ref().err().and_then(io::Error::raw_os_error).map(Errno::from_raw);
    match errno {
        Some(errno) if is_lack_of_space(errno) => Err(record_lack_of_space(errno)),
        Some(errno @ (Errno::EACCES | Errno::EPERM)) => {
            let remedy = "Your user must be able to read each file that it changes";
            Err(TracerError::record(COPYING, errno, Some(remedy)))
        }
        _ => result.of_tracer(COPYING),
    }
}

/// The descriptor of the file that `call` may enlarge.
fn enlarged_descriptor(call: &Syscall) -> Option<i32> {
    let [first, _, third, fourth, ..] = call.arguments();
    match call.number() {
        // The machine's own disk has no room for such a request either.
        SYS_fallocate if fourth > FREE_SPACE => None,
        SYS_write | SYS_writev | SYS_pwrite64 | SYS_pwritev | SYS_pwritev2 | SYS_fallocate
        | SYS_sendfile => Some(first as i32),
        SYS_copy_file_range | SYS_splice => Some(third as i32),
        _ => None,
    }
}

impl Kernel {
    /// Records the tracer's error if the private files have no room left.
    pub(in crate::linux::kernel) fn note_full_tmpdir(&self) {
        let Some(private) = self.copying_files() else { return };
        if statvfs(&private.directory).is_ok_and(|it| it.blocks() > 0 && it.blocks_available() == 0)
        {
            record_lack_of_space(Errno::ENOSPC);
        }
    }

    /// Whether `call` writes a regular file, and the tracer must see its result.
    pub(in crate::linux::kernel) fn is_checked_write(&self, call: &Syscall) -> bool {
        let descriptors = &self.tasks.processes[&call.process].descriptors;
        let is_regular = |fd| descriptors.get(fd).is_ok_and(|file| file.kind() == S_IFREG);
        self.copying_files().is_some() && enlarged_descriptor(call).is_some_and(is_regular)
    }

    /// Records the tracer's error if the `result` of `call`, which makes these `changes`, shows
    /// that a private file has no room.
    pub(in crate::linux::kernel) fn check_space(
        &self,
        call: &Syscall,
        changes: &[Change],
        result: i64,
    ) {
        let Some(private) = self.copying_files() else { return };
        let is_private = || {
            let open = enlarged_descriptor(call).map(|fd| call.tracee.descriptor_path(fd));
            let open = open.and_then(|link| link.read_link().ok());
            let named = changes.iter().filter_map(Change::new_entry);
            named.chain(open).any(|real| real.starts_with(&private.directory))
        };
        let asked = match call.number() {
            SYS_write | SYS_pwrite64 => call.arguments()[2],
            _ => 0,
        };
        match checked(result) {
            Err(errno) if is_lack_of_space(errno) && is_private() => {
                record_lack_of_space(errno);
            }
            Ok(count) if (count as u64) < asked && is_private() => self.note_full_tmpdir(),
            _ => {}
        }
    }
}
