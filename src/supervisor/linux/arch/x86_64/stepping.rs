//! Breakpoints and single steps.

use iced_x86::{Decoder, DecoderOptions};
use nix::{Result, libc};

use super::code::is_load;
use super::instruction::Instruction;
use super::registers::Registers;
use crate::linux::arch::types::ReadCode;
use crate::linux::tracee::Tracee;

/// `int3`.
pub const BREAKPOINT: [u8; 1] = [0xcc];
/// The distance from a breakpoint to the program counter of a thread that has stopped there.
pub const BREAKPOINT_ADVANCE: u64 = 1;
/// The `si_code` of a breakpoint's `SIGTRAP`.
pub const BREAKPOINT_CODE: i32 = libc::SI_KERNEL;
/// `syscall`.
pub const SYSTEM_CALL: [u8; 2] = [0x0f, 0x05];

const LOCK_PREFIX: u8 = 0xf0;
const PUSHF: u8 = 0x9c;
/// An indirect jump to the address in the eight bytes that follow it.
const JUMP_BACK: [u8; 6] = [0xff, 0x25, 0, 0, 0, 0];

/// Whether `byte` has the value of a prefix that makes the next instruction atomic.
pub fn is_lock_prefix(byte: u8) -> bool {
    byte == LOCK_PREFIX
}

/// Whether a thread with `registers` is about to repeat an atomic instruction that has failed by
/// chance. No instruction does that here.
pub fn is_at_retry(_registers: &Registers, _read: ReadCode<'_>) -> bool {
    false
}

/// Whether the instruction at `address` can have a breakpoint. `bytes` has the byte before it, and
/// then its code.
pub fn is_breakable(_address: u64, bytes: &[u8]) -> bool {
    // glibc jumps over this prefix while there is one thread. With it, `int3` is illegal.
    let decoded = || Decoder::new(64, &[bytes, &[0; 8]].concat(), DecoderOptions::NONE).decode();
    bytes[0] != LOCK_PREFIX || bytes[1] == LOCK_PREFIX || decoded().is_invalid()
}

/// Executes the next instruction, which is at `address`. Returns the wait status if the thread
/// stops for another reason.
pub fn step(tracee: Tracee, _address: u64) -> Result<Option<i32>> {
    tracee.single_step(BREAKPOINT_CODE)
}

/// By how many calls the instruction at `address` deepens the stack without moving the stack
/// pointer; `None` if a single step would show in its result.
pub fn hidden_depth_change(tracee: Tracee, address: u64) -> Option<i64> {
    (tracee.read_value(address) != Ok(PUSHF)).then_some(0)
}

/// A copy of the instruction that begins `code` at `address`, and a jump to the next one. There is
/// none unless the instruction only uses memory, and does the same anywhere.
pub fn displaced_copy(address: u64, code: &[u8]) -> Option<Vec<u8>> {
    let whole = Decoder::with_ip(64, code, address, DecoderOptions::NONE).decode();
    let partial = Instruction::decode(address, code);
    let uses_memory = partial.is_atomic() || partial.is_store() || is_load(&whole);
    (uses_memory && !whole.is_invalid() && !whole.is_ip_rel_memory_operand())
        .then(|| [&code[..whole.len()], &JUMP_BACK, &whole.next_ip().to_le_bytes()].concat())
}
