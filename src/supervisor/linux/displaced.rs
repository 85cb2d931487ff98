//! Displaced stepping: a thread passes a breakpoint by executing a copy of its instruction, which
//! is followed by a jump back. That saves the stop of a single step, and more than half the time.

use nix::Result;

use super::arch::Registers;
use super::shared::Shared;
use super::tracee::Tracee;
use super::vdso_layout::INJECTION_BUFFER;

/// An instruction whose copy the running thread may still be executing. No other thread may run
/// meanwhile, since all share the place of the copy.
#[derive(Clone, Copy)]
pub(super) struct Displaced {
    original: u64,
    copy: u64,
    length: u64,
}

impl Displaced {
    /// Lets a thread with `registers` go on with the `copy` of its next instruction. Its process
    /// has the `shared` memory at the address `base`.
    pub fn begin(
        tracee: Tracee,
        registers: Registers,
        copy: &[u8],
        (shared, base): (&Shared, u64),
    ) -> Result<Self> {
        let start = base + INJECTION_BUFFER.start;
        shared.write_code(INJECTION_BUFFER.start as usize, copy).or(Err(nix::Error::EIO))?;
        registers.with_pc(start).store(tracee)?;
        Ok(Self { original: registers.pc(), copy: start, length: copy.len() as u64 })
    }

    /// The registers that the thread would have in its own code, if it has stopped in the copy.
    pub fn own_registers(self, tracee: Tracee) -> Result<Option<Registers>> {
        let registers = Registers::of(tracee)?;
        let done = registers.pc().wrapping_sub(self.copy);
        Ok((done < self.length).then(|| registers.with_pc(self.original + done)))
    }
}
