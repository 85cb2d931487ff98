//! Displaced stepping: a thread passes a breakpoint by executing a copy of its instruction, which
//! is followed by a jump back. That saves the stop of a single step, and more than half the time.

use iced_x86::{Decoder, DecoderOptions};
use nix::Result;
use nix::libc::user_regs_struct;
use nix::sys::ptrace;

use super::instruction::Instruction;
use super::shared::Shared;
use super::sites::is_load;
use super::sys::INJECTION_BUFFER;
use super::tracee::Tracee;

/// An indirect jump to the address in the eight bytes that follow it.
const JUMP_BACK: [u8; 6] = [0xff, 0x25, 0, 0, 0, 0];

/// The copy and the jump for the instruction that begins `code` at `address`. There is none unless
/// the instruction only uses memory, and does the same anywhere.
pub(super) fn copy_of(address: u64, code: &[u8]) -> Option<Vec<u8>> {
    let whole = Decoder::with_ip(64, code, address, DecoderOptions::NONE).decode();
    let partial = Instruction::decode(address, code);
    let uses_memory = partial.is_atomic() || partial.is_store() || is_load(&whole);
    (uses_memory && !whole.is_invalid() && !whole.is_ip_rel_memory_operand())
        .then(|| [&code[..whole.len()], &JUMP_BACK, &whole.next_ip().to_le_bytes()].concat())
}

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
        registers: user_regs_struct,
        copy: &[u8],
        (shared, base): (&Shared, u64),
    ) -> Result<Self> {
        let rip = base + INJECTION_BUFFER.start;
        shared.write_code(INJECTION_BUFFER.start as usize, copy).or(Err(nix::Error::EIO))?;
        ptrace::setregs(tracee.0, user_regs_struct { rip, ..registers })?;
        Ok(Self { original: registers.rip, copy: rip, length: copy.len() as u64 })
    }

    /// The registers that the thread would have in its own code, if it has stopped in the copy.
    pub fn own_registers(self, tracee: Tracee) -> Result<Option<user_regs_struct>> {
        let registers = ptrace::getregs(tracee.0)?;
        let done = registers.rip.wrapping_sub(self.copy);
        Ok((done < self.length)
            .then(|| user_regs_struct { rip: self.original + done, ..registers }))
    }
}
