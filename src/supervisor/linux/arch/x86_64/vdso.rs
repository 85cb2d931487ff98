//! The code of `vdso.s`, which runs inside a program, and the jumps that lead into it.
#![allow(unsafe_code)]

use super::stepping::SYSTEM_CALL;
use crate::linux::vdso_layout::*;

/// Whether the code has a [shim](crate::linux::shim).
pub const HAS_SHIM: bool = true;

const JUMP: u8 = 0xe9;
const JUMP_SIZE: usize = 5;
const JUMP_TO_RAX: [u8; 2] = [0xff, 0xe0];
const MOVE_TO_EAX: u8 = 0xb8;
const MOVE_TO_R11: [u8; 2] = [0x49, 0xbb];
const MOVE_TO_RAX: [u8; 2] = [0x48, 0xb8];
/// `mov rsi, rcx; mov rdi, rbx`, with which Go's `Syscall6` passes its arguments on.
const GO_PROLOGUE: [u8; 6] = [0x48, 0x89, 0xce, 0x48, 0x89, 0xdf];

std::arch::global_asm!(
    include_str!("vdso.s"),
    TICK = const TICK.nanos(),
    READS_MAX = const READS_MAX,
    BRIEF_WAIT = const BRIEF_WAIT.nanos(),
    CLOCK_OFFSET = const CLOCK_OFFSET,
    INJECTION_OFFSET = const INJECTION_OFFSET,
    HASH_OFFSET = const HASH_OFFSET,
    SHIM_OFFSET = const SHIM_OFFSET,
    LOG_SIZE = const LOG_WORDS * size_of::<i64>(),
    NOW = const Word::Now.offset(),
    WALL_ZERO = const Word::WallZero.offset(),
    MONOTONIC_ZERO = const Word::MonotonicZero.offset(),
    READS_LEFT = const Word::ReadsLeft.offset(),
    READS_PER_CALL = const Word::ReadsPerCall.offset(),
    TICK_MAX = const Word::TickMax.offset(),
    IDLE = const Word::Idle.offset(),
    CALLS_LEFT = const Word::CallsLeft.offset(),
    STREAMS = const Word::Streams.offset(),
    SLEEPS_LEFT = const Word::SleepsLeft.offset(),
    HORIZON = const Word::Horizon.offset(),
    WAITER_COUNT = const Word::WaiterCount.offset(),
    LOG_END = const Word::LogEnd.offset(),
    SAVED = const Word::Saved.offset(),
    WAITERS = const Word::Waiters.offset(),
    LOG = const Word::Log.offset(),
);

// SAFETY: `vdso.s` defines this symbol as read-only data of this size.
unsafe extern "C" {
    #[link_name = "seedbed_supervisor_vdso"]
    pub safe static VDSO: [u8; CODE_SIZE];
}

/// The code of a function that only jumps to the function at `target`.
pub fn far_jump(target: u64) -> Vec<u8> {
    [&MOVE_TO_RAX[..], &target.to_le_bytes(), &JUMP_TO_RAX].concat()
}

/// A jump at the address `from` that changes no register, if one reaches the address `to`.
pub fn near_jump(from: u64, to: u64) -> Option<Vec<u8>> {
    let distance = i32::try_from(to.wrapping_sub(from + JUMP_SIZE as u64).cast_signed()).ok()?;
    Some([&[JUMP][..], &distance.to_le_bytes()].concat())
}

/// The stub for the system call `number`, whose instruction is at the address `call` and ends
/// `code`. Returns the address of the instructions that a jump to the stub replaces, and the stub
/// up to its jump to the shim; `None` unless the code has a known form.
pub fn stub_for(number: i64, call: u64, code: &[u8]) -> Option<(u64, Vec<u8>)> {
    let before = code.strip_suffix(&SYSTEM_CALL)?;
    let move_number = [&[MOVE_TO_EAX][..], &(number as u32).to_le_bytes()].concat();
    let prologue = [&move_number[..], &GO_PROLOGUE].into_iter().find(|it| before.ends_with(it))?;
    // After a REX prefix, the bytes are those of another instruction.
    if before[before.len() - prologue.len() - 1] & 0xf0 == 0x40 {
        return None;
    }
    Some((call - prologue.len() as u64, [prologue, &MOVE_TO_R11, &call.to_le_bytes()].concat()))
}
