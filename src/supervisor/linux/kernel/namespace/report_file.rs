//! The file whose lines the host reads while the machine runs.
//!
//! Several processes may open that file, and each may truncate it. No line may get lost before the
//! host has read it, so `open` appends, and `ftruncate` does nothing.

use std::path::Path;

use nix::Result;
use nix::libc::*;

use crate::linux::kernel::Kernel;
use crate::linux::kernel::thread::{Action, Syscall};

/// The fewest bytes that a write has if a full buffer is its cause.
const BUFFER_MIN: usize = 1000;
/// The most bytes of a write in which a second line is looked for.
const INSPECTED_MAX: usize = 1 << 16;

impl Kernel {
    /// Makes `call` append, if it opens the path `real` and that is the report file.
    pub(super) fn open_report_file(&self, call: &mut Syscall, real: &Path) {
        let index = match call.number() {
            SYS_open => Some(1),
            SYS_openat => Some(2),
            SYS_creat | SYS_openat2 => None,
            _ => return,
        };
        if let Some(file) = self.namespace().report_file.as_ref().filter(|it| it.path == real) {
            file.has_been_opened.set(true);
            if let Some(index) = index {
                let flags = call.arguments()[index] & !(O_TRUNC as u64) | O_APPEND as u64;
                call.replace_argument(index, flags);
            }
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
