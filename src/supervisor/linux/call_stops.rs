//! Moves a stopped thread into, through and back before a system call.

use nix::sys::ptrace;
use nix::{Result, libc};

use super::arch::{NO_CALL, Registers, SYSTEM_CALL};
use super::tracee::Tracee;

impl Tracee {
    /// Runs the thread to its next entry into a system call or exit from one. At an exit, this
    /// returns the call's result.
    pub fn run_to_call_boundary(self) -> Result<i64> {
        loop {
            ptrace::syscall(self.0, None)?;
            if libc::WSTOPSIG(self.next_stop()?) == libc::SIGTRAP | 0x80 {
                return Ok(Registers::of(self)?.result());
            }
        }
    }

    /// Makes the thread repeat the system call at whose entry it has had these `registers`.
    pub fn rewind_call(self, registers: Registers) -> Result<()> {
        let before = registers.with_pc(registers.pc() - SYSTEM_CALL.len() as u64);
        before.with_next_call(registers.call()).with_call(NO_CALL).store(self)
    }
}
