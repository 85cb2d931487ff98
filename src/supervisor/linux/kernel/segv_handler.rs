//! Keeps a program's handler of `SIGSEGV`, although emulated instructions raise that signal.
//!
//! If a thread faults while it blocks the signal, Linux unblocks it, and resets the handler of the
//! whole process. So the tracer remembers the handler, and installs it again.

use nix::Result;
use nix::libc::{SA_RESETHAND, SIG_IGN, SIGBUS, SIGSEGV, SYS_rt_sigaction};

use super::Kernel;
use super::process::Image;
use super::signals::bit;
use super::thread::{Id, Syscall};
use crate::linux::abi::Sigaction;
use crate::linux::injection::with_thread;
use crate::linux::sys;
use crate::linux::tracee::{ProcFile, Tracee};
use crate::linux::tracer_error::TracerResult;

impl Kernel {
    /// Notes the action that `call`, an `rt_sigaction`, is about to set for `SIGSEGV`.
    pub(super) fn note_segv_handler(&mut self, call: &Syscall) -> Result<()> {
        if let address @ 1.. = call.arguments()[1] {
            let action: Sigaction = call.tracee.read_value(address)?;
            let is_lasting =
                action.handler > SIG_IGN as u64 && action.flags as i32 & SA_RESETHAND == 0;
            self.process(call.process)?.image.segv_handler = is_lasting.then_some(action);
        }
        Ok(())
    }

    /// Installs the handler of `process` again, if the emulated instruction at which `tracee` has
    /// stopped has removed it.
    pub(super) fn restore_segv_handler(&mut self, tracee: Tracee, process: Id) -> Result<()> {
        let Image { shared, segv_handler: Some(action), has_had_segv, .. } =
            self.process(process)?.image
        else {
            return Ok(());
        };
        // Reading `/proc` each time would be slow. A thread that has blocked all signals still
        // blocks `SIGBUS`, and `SIGSEGV` alone is blocked while its handler runs.
        let mask = sys::swap_signal_mask(tracee.0, 0)?;
        sys::swap_signal_mask(tracee.0, mask)?;
        let caught = || ProcFile::read(tracee.0, "status").number("SigCgt", 16).unwrap_or(0);
        if mask & bit(SIGBUS) == 0 && !has_had_segv || caught() & bit(SIGSEGV) != 0 {
            return Ok(());
        }
        with_thread(tracee, shared, |injector| {
            let arguments = [SIGSEGV as u64, injector.push(&action)?, 0, size_of::<u64>() as u64];
            injector.call(SYS_rt_sigaction, &arguments).map(drop).of_tracer("rt_sigaction")
        })
    }
}
