//! System calls that the tracer makes in the name of a stopped thread.
//!
//! [`inject`] is for a process that has just called `exec`. [`with_thread`] works at any later
//! stop, and leaves no trace that the program or the scheduler could see.

use nix::Result;
use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace;
use nix::unistd::Pid;
use zerocopy::{Immutable, IntoBytes};

use super::abi::Rlimit;
use super::arch::{CAN_REPLACE_ANY_CALL, ClearedByCalls, NO_CALL, Registers, SYSTEM_CALL};
use super::sys::{self, PAGE};
use super::tracee::{ProcFile, Tracee, checked};
use super::tracer_error::{TracerError, TracerResult};
use super::vdso_layout::{INJECTION_BUFFER, INJECTION_OFFSET};

/// The `si_code` of a seccomp stop, which is also its wait status without the lowest byte.
const SECCOMP_STOP: i32 = libc::SIGTRAP | libc::PTRACE_EVENT_SECCOMP << 8;
/// The events at which a thread stops within a `clone`.
const CLONE_EVENTS: [i32; 2] = [libc::PTRACE_EVENT_CLONE, libc::PTRACE_EVENT_FORK];

/// Makes the system call `number` in a process that has not yet run its first instruction.
pub(super) fn inject(tracee: Tracee, number: i64, arguments: &[u64]) -> Result<u64> {
    let saved = Registers::of(tracee)?;
    let entry = saved.pc() as ptrace::AddressType;
    let code = ptrace::read(tracee.0, entry).of_tracer("ptrace(PTRACE_PEEKDATA)")?;
    tracee.write_code(saved.pc(), &SYSTEM_CALL).of_tracer("ptrace(PTRACE_POKEDATA)")?;
    saved.with_next_call(number).with_arguments(arguments).store(tracee)?;
    tracee.run_to_call_boundary()?;
    let result = tracee.run_to_call_boundary()?;
    ptrace::write(tracee.0, entry, code)?;
    saved.store(tracee)?;
    checked(result).map(i64::cast_unsigned)
}

/// The address of `size` unused bytes on the stack of `tracee`. A new process has 128 kB of stack,
/// and the longest seccomp program has 32 kB.
pub(super) fn scratch(tracee: Tracee, size: usize) -> Result<u64> {
    // Runs depend on what is left on the stack, so the usual address must stay as it is.
    Ok(Registers::of(tracee)?.sp() - size.next_multiple_of(4 * PAGE) as u64)
}

/// Calls `work` with the address of a page of [`scratch`] memory, and then restores that page.
pub(super) fn with_scratch<T>(tracee: Tracee, work: impl FnOnce(u64) -> Result<T>) -> Result<T> {
    let address = scratch(tracee, PAGE)?;
    let earlier = tracee.read(address, PAGE)?;
    let result = work(address)?;
    tracee.write(address, &earlier).map(|()| result)
}

/// A thread that runs the loop for injected calls in `vdso.s`.
///
/// The loop makes a call that is always trapped. At each such stop the tracer takes the result of
/// the last call, and puts the next one in its place. So an injected call costs one stop.
/// A clone of an injector reuses the part of the buffer that is unused so far.
#[derive(Clone)]
pub(super) struct Injector {
    pub tracee: Tracee,
    /// The registers with which the thread enters the loop.
    registers: Registers,
    /// The addresses of the unused part of the buffer for arguments.
    buffer: std::ops::Range<u64>,
}

impl Injector {
    fn set_call(&self, number: i64, arguments: &[u64]) -> Result<()> {
        self.registers.with_arguments(arguments).with_call(number).store(self.tracee)
    }

    /// Skips the call at which the thread may be, and runs it to the loop's own call.
    fn enter_loop(&self) -> Result<()> {
        self.set_call(NO_CALL, &[]).and_then(|()| self.run_to_trap())
    }

    fn run_to_trap(&self) -> Result<()> {
        loop {
            sys::resume(self.tracee.0, 0)?;
            match sys::wait_for(self.tracee.0) {
                Ok(status) if status >> 8 == SECCOMP_STOP => return Ok(()),
                // The watchdog has sent this signal just before the last stop.
                Ok(status) if libc::WIFSTOPPED(status) && status >> 8 == libc::SIGSTOP => {}
                Ok(status) if CLONE_EVENTS.contains(&(status >> 16)) => {}
                _ => {
                    let remedy = "If the program has a seccomp filter of its own, turn that off, \
                                  or start the container with `--cap-add SYS_PTRACE`";
                    let operation = "a system call that the supervisor makes in the program";
                    return Err(TracerError::record(operation, Errno::EPERM, Some(remedy)));
                }
            }
        }
    }

    /// Makes the system call `number`, which must not block.
    pub fn call(&self, number: i64, arguments: &[u64]) -> Result<u64> {
        self.set_call(number, arguments)?;
        self.run_to_trap()?;
        checked(Registers::of(self.tracee)?.injected_result()).map(i64::cast_unsigned)
    }

    /// Creates a thread or a process with these `flags` of `clone`. It is in the same loop, and
    /// blocks all signals.
    pub fn clone_task(&self, flags: i32) -> Result<Injector> {
        let id = self.call(libc::SYS_clone, &[(flags | libc::CLONE_PARENT) as u64, 0, 0, 0, 0])?;
        let child = Injector { tracee: Tracee(Pid::from_raw(id as i32)), ..self.clone() };
        sys::wait_for(child.tracee.0)?;
        child.run_to_trap().map(|()| child)
    }

    /// Kills and reaps the thread's process, which must have no other thread.
    pub fn kill(&self) {
        // The id of a process that has been reaped may belong to another one.
        if Registers::of(self.tracee).is_ok() {
            let _ = sys::send_signal(self.tracee.0, None, libc::SIGKILL);
            let _ = sys::wait_for(self.tracee.0);
        }
    }

    /// Makes a system call that needs one descriptor for the tracer. That descriptor does not count
    /// towards the program's soft limit on open files.
    pub fn call_with_spare_descriptor(&mut self, number: i64, arguments: &[u64]) -> Result<u64> {
        match self.call(number, arguments) {
            Err(Errno::EMFILE) => {}
            result => return result,
        }
        let (resource, own) = (libc::RLIMIT_NOFILE as u64, self.push(&Rlimit { cur: 0, max: 0 })?);
        self.call(libc::SYS_prlimit64, &[0, resource, 0, own])?;
        let Rlimit { cur, max } = self.tracee.read_value(own)?;
        let is_free = |fd: &u64| self.tracee.descriptor_path(*fd as i32).read_link().is_err();
        let spare = (cur..max).find(is_free).ok_or(Errno::EMFILE)?;
        let raised = self.push(&Rlimit { cur: spare + 1, max })?;
        self.call(libc::SYS_prlimit64, &[0, resource, raised, 0])?;
        let result = self.call(number, arguments);
        self.call(libc::SYS_prlimit64, &[0, resource, own, 0]).and(result)
    }

    /// Copies `value` to the thread's memory, for an argument, and returns its address.
    pub fn push<T: IntoBytes + Immutable + ?Sized>(&mut self, value: &T) -> Result<u64> {
        let address = self.buffer.start;
        self.buffer.start += size_of_val(value).next_multiple_of(8) as u64;
        assert!(self.buffer.start <= self.buffer.end, "the arguments exceed their buffer");
        self.tracee.write_value(address, value).map(|()| address)
    }
}

/// The signals that `tracee` blocks, if its last call may have replaced its mask for a wait. Such a
/// mask holds until the signal that has ended the wait is delivered.
fn mask_of_wait(tracee: Tracee, registers: &Registers) -> Option<u64> {
    use libc::{SYS_epoll_pwait, SYS_epoll_pwait2, SYS_ppoll, SYS_pselect6, SYS_rt_sigsuspend};
    let waits = [SYS_epoll_pwait, SYS_epoll_pwait2, SYS_ppoll, SYS_pselect6, SYS_rt_sigsuspend];
    let is_wait = waits.contains(&registers.call());
    is_wait.then(|| ProcFile::read(tracee.0, "status").number("SigBlk", 16))?
}

/// Whether `tracee` has stopped at the entry into a trapped system call.
pub(super) fn is_at_entry(tracee: Tracee) -> Result<bool> {
    Ok(tracee.signal_code()? == SECCOMP_STOP)
}

/// Lets `work` make system calls in the stopped thread `tracee`, whose process has the shared
/// memory at the address `shared`. Afterwards the thread has its registers and its signal mask
/// again, and is at the entry into its own call if it was before.
pub(super) fn with_thread<T>(
    tracee: Tracee,
    shared: u64,
    work: impl FnOnce(&mut Injector) -> Result<T>,
) -> Result<T> {
    let (mut saved, is_at_entry) = (Registers::of(tracee)?, is_at_entry(tracee)?);
    let mask_of_wait = if is_at_entry { None } else { mask_of_wait(tracee, &saved) };
    // The thread's last call must have this argument, since Linux may restart its own call with it.
    let first = if is_at_entry { saved.arguments()[0] } else { saved.argument_of_restart(tracee) };
    let cleared = (!is_at_entry).then(|| ClearedByCalls::of(tracee));
    let mask = sys::swap_signal_mask(tracee.0, u64::MAX)?;
    let start = shared + INJECTION_OFFSET as u64;
    let mut injector = Injector {
        tracee,
        registers: saved.in_injection_loop(start, 0),
        buffer: shared + INJECTION_BUFFER.start..shared + INJECTION_BUFFER.end,
    };
    if !is_at_entry || !CAN_REPLACE_ANY_CALL {
        injector.enter_loop()?;
        saved = saved.with_hidden_of(Registers::of(tracee)?);
        injector.registers = saved.in_injection_loop(start, 0);
    }
    let result = work(&mut injector);
    if !CAN_REPLACE_ANY_CALL {
        injector.registers = saved.in_injection_loop(start, first);
        injector.enter_loop()?;
    }
    sys::swap_signal_mask(tracee.0, mask)?;
    if !is_at_entry {
        match mask_of_wait {
            // The pending signal ends this wait too, which leaves the same two masks.
            Some(mask) => {
                let (timeout, mask) = (injector.push(&[0_u64; 2])?, injector.push(&mask)?);
                injector.set_call(libc::SYS_ppoll, &[first, 0, timeout, mask, 8])?;
            }
            None => injector.set_call(libc::SYS_getpid, &[first])?,
        }
        tracee.run_to_call_boundary()?;
    }
    saved.store(tracee)?;
    cleared.map_or(Ok(()), |registers| registers.store(tracee))?;
    result
}
