//! Grants the [shim](crate::linux::shim) a fast-path budget for the running thread, and applies the
//! effects of the calls that it has served.

use nix::libc;

use super::Kernel;
use super::futex::ANY_BIT;
use super::thread::{Id, Syscall};
use crate::linux::shim::{Entry, FastPathBudget};
use crate::linux::vdso_layout::WAITERS_MAX;
use crate::output::Stream;

/// The numbers of stops at one system call after which the tracer tries to patch it.
/// There are several tries, since a breakpoint may be in the way.
const STOPS_BEFORE_PATCH: [u32; 3] = [4, 32, 256];

impl Kernel {
    pub(super) fn patch_if_frequent(&mut self, call: &Syscall) {
        let is_served =
            matches!(call.number(), libc::SYS_write | libc::SYS_futex | libc::SYS_nanosleep);
        // Coverage could not follow a thread through the shim.
        if let Some(process) = self.tasks.processes.get_mut(&call.process)
            && is_served
            && !process.image.shims.is_empty()
            && self.step.coverage.is_none()
        {
            let stops = process.image.stops.entry(call.registers.pc()).or_default();
            *stops = stops.saturating_add(1);
            if STOPS_BEFORE_PATCH.contains(stops) {
                let shims = &process.image.shims;
                self.shim.patch(call.tracee, shims, call.number(), call.registers.pc());
            }
        }
    }

    pub(super) fn allow_fast_calls(&mut self, id: Id) {
        let thread = &self.tasks.threads[&id];
        let process = &self.tasks.processes[&thread.process];
        if process.image.shims.is_empty() {
            return;
        }
        let may_capture = |fd, stream| {
            let file = process.descriptors.get(fd);
            file.is_ok_and(|file| self.streams.find(&file) == Some(stream))
                && !self.awaits_write_to_preempt()
                && !(stream == Stream::Stdout && self.observes_stdout())
        };
        // One further waiter tells the shim that there are too many.
        let waiters = self.tasks.threads.futex_waiters_in(thread.process).take(WAITERS_MAX + 1);
        let budget = FastPathBudget {
            streams: [may_capture(1, Stream::Stdout), may_capture(2, Stream::Stderr)],
            waiters: waiters.map(|waiter| waiter.address).collect(),
            ..self.scheduler.fast_path_budget(thread)
        };
        self.shim.allow(&budget);
    }

    pub(super) fn complete_fast_calls(&mut self, id: Id, process: Id) {
        let Some(served) = self.shim.take() else { return };
        self.scheduler.count_served(self.tasks.threads.get_mut(&id), &served);
        self.usage.calls += u64::from(served.calls);
        self.usage.has_timer |= served.sleeps > 0;
        self.note_served_progress(id, &served);
        for entry in served.log {
            match entry {
                Entry::Write(stream, bytes) => self.capture_bytes(stream, &bytes),
                // It fails only if the program is being killed, which its threads then report.
                Entry::Wake(futex) => drop(self.futex_wake(process, futex, ANY_BIT, 1)),
            }
        }
    }
}
