//! The file whose lines the host reads while the machine runs.
//!
//! Several processes may open that file, and each may truncate it. No line may get lost before the
//! host has read it, so `open` appends, and a call that truncates or unlinks the file does nothing.
//! Like a mount point, the file can't be renamed or replaced.

use std::path::Path;

use nix::Result;
use nix::errno::Errno;

use crate::linux::arch::libc::*;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::thread::{Action, Syscall};

/// The fewest bytes that a write has if a full buffer is its cause.
const BUFFER_MIN: usize = 1000;
/// The most bytes of a write in which a second line is looked for.
const INSPECTED_MAX: usize = 1 << 16;

impl Kernel {
    /// Keeps a call on the path `real` from discarding lines, if that is the report file. `None`
    /// leaves the call to its usual handler.
    pub(super) fn protect_report_file(
        &self,
        call: &mut Syscall,
        real: &Path,
    ) -> Result<Option<Action>> {
        let Some(file) = self.namespace().report_file.as_ref().filter(|it| it.path == real) else {
            return Ok(None);
        };
        match call.number() {
            SYS_open | SYS_openat => {
                file.has_been_opened.set(true);
                let index = if call.number() == SYS_open { 1 } else { 2 };
                let flags = call.arguments()[index] & !((O_TRUNC | O_EXCL) as u64);
                call.replace_argument(index, flags | O_APPEND as u64);
                Ok(None)
            }
            SYS_creat => {
                file.has_been_opened.set(true);
                let arguments = [call.arguments()[0], (O_WRONLY | O_APPEND) as u64];
                call.execute(SYS_open, &arguments).map(|result| Some(Action::Executed(result)))
            }
            // A program then falls back to `openat`, as it does on Linux before 5.6.
            SYS_openat2 => Err(Errno::ENOSYS),
            SYS_rename | SYS_renameat | SYS_renameat2 => Err(Errno::EBUSY),
            SYS_truncate | SYS_unlink | SYS_unlinkat => Ok(Some(Action::Return(0))),
            _ => Ok(None),
        }
    }

    /// Skips an `ftruncate` of the report file, and notes whether a `write` to it comes from a
    /// buffer. `None` leaves the call to its usual handler.
    pub(super) fn change_report_file(&self, call: &Syscall) -> Result<Option<Action>> {
        if matches!(call.number(), SYS_ftruncate | SYS_write)
            && let Some(namespace) = &self.devices.namespace
            && let Some(file) = namespace.report_file.as_ref().filter(|it| it.has_been_opened.get())
            && self.file(call).is_ok_and(|it| it.identity() == file.identity)
        {
            if call.number() == SYS_ftruncate {
                return call.answer(0).map(|()| Some(Action::Pass));
            }
            let [_, address, length, ..] = call.arguments();
            let bytes = call.tracee.read(address, INSPECTED_MAX.min(length as usize))?;
            let has_several_lines = bytes.trim_ascii().contains(&b'\n');
            file.seems_buffered.set(bytes.len() >= BUFFER_MIN && has_several_lines);
        }
        Ok(None)
    }
}
