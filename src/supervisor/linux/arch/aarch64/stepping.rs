//! Breakpoints and single steps.

use nix::{Result, libc};
use yaxpeax_arm::armv8::a64::{Opcode, Operand};

use super::Flow;
use super::instruction::{Instruction, LENGTH_MAX, WORD};
use super::registers::Registers;
use crate::linux::arch::types::ReadCode;
use crate::linux::tracee::Tracee;

/// `brk #0`.
pub const BREAKPOINT: [u8; WORD] = 0xd420_0000_u32.to_le_bytes();
/// The distance from a breakpoint to the program counter of a thread that has stopped there.
pub const BREAKPOINT_ADVANCE: u64 = 0;
/// The `si_code` of a breakpoint's `SIGTRAP`.
pub const BREAKPOINT_CODE: i32 = libc::TRAP_BRKPT;
/// `svc #0`.
pub const SYSTEM_CALL: [u8; WORD] = 0xd400_0001_u32.to_le_bytes();

/// Whether `byte` has the value of a prefix that makes the next instruction atomic.
pub fn is_lock_prefix(_byte: u8) -> bool {
    false
}

/// Whether the instruction at `address` can have a breakpoint. `bytes` has the byte before it, and
/// then its code.
pub fn is_breakable(address: u64, _bytes: &[u8]) -> bool {
    address.is_multiple_of(WORD as u64)
}

/// Whether a thread with `registers` is about to repeat an atomic instruction that has failed by
/// chance: it is at the branch after the store of an exclusive sequence, and that store has failed,
/// as it does after an interrupt.
pub fn is_at_retry(registers: &Registers, read: ReadCode<'_>) -> bool {
    let address = registers.pc().wrapping_sub(WORD as u64);
    let Ok(code) = read(address, 2 * WORD) else { return false };
    let store = Instruction::single(address, &code);
    let branch = Instruction::single(registers.pc(), &code[WORD..]);
    let Operand::Register(_, status) = store.operands[0] else { return false };
    store.exclusive_store_size().is_some()
        && matches!(branch.opcode, Opcode::CBZ | Opcode::CBNZ)
        && matches!(branch.operands[0], Operand::Register(_, tested) if tested == status)
        && registers.value(status) != 0
}

fn instruction_at(tracee: Tracee, address: u64) -> Instruction {
    Instruction::single(address, &tracee.read(address, WORD).unwrap_or_default())
}

/// Does the work of `store`, which ends an exclusive sequence, so that it succeeds. Returns the
/// registers after it; `None` for any other instruction, or if the memory can't be written.
fn complete_sequence(tracee: Tracee, store: &Instruction, before: Registers) -> Option<Registers> {
    let size = store.exclusive_store_size()?;
    let mut numbers = store.operands.iter().filter_map(|operand| match operand {
        Operand::Register(_, number) => Some(*number),
        _ => None,
    });
    let status = numbers.next()?;
    let values = numbers.flat_map(|it| before.value(it).to_le_bytes().into_iter().take(size));
    tracee.write(store.operand_address(&before)?, &Vec::from_iter(values)).ok()?;
    Some(before.with_value(status, 0).with_pc(store.next()))
}

/// Executes the next instruction, which is at `address`, or a whole exclusive sequence. Returns the
/// wait status if the thread stops for another reason.
///
/// Each single step makes the store of a sequence fail, so the tracer emulates that store. No other
/// thread has run since the load, so it may succeed.
pub fn step(tracee: Tracee, address: u64) -> Result<Option<i32>> {
    let is_sequence = instruction_at(tracee, address).begins_sequence();
    for _ in 0..LENGTH_MAX / WORD {
        let other_stop = tracee.single_step(BREAKPOINT_CODE)?;
        if other_stop.is_some() || !is_sequence {
            return Ok(other_stop);
        }
        let registers = Registers::of(tracee)?;
        let next = instruction_at(tracee, registers.pc());
        if let Some(after) = complete_sequence(tracee, &next, registers) {
            return after.store(tracee).map(|()| None);
        } else if !next.may_be_in_sequence() {
            break;
        }
    }
    Ok(None)
}

/// By how many calls the instruction at `address` deepens the stack without moving the stack
/// pointer; `None` if a single step would show in its result.
pub fn hidden_depth_change(tracee: Tracee, address: u64) -> Option<i64> {
    Some(match instruction_at(tracee, address).flow() {
        Flow::Call | Flow::IndirectCall => 1,
        Flow::Return => -1,
        _ => 0,
    })
}

/// A copy of the instruction that begins `code` at `address`, and a jump to the next one. There is
/// never one, because a jump that changes no register reaches only 128 MB.
pub fn displaced_copy(_address: u64, _code: &[u8]) -> Option<Vec<u8>> {
    None
}
