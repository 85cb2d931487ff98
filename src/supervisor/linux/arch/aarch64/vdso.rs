//! The code of `vdso.s`, which runs inside a program, and the jumps that lead into it.
#![allow(unsafe_code)]

use crate::linux::vdso_layout::*;

/// Whether the code has a [shim](crate::linux::shim).
pub const HAS_SHIM: bool = false;

std::arch::global_asm!(
    include_str!("vdso.s"),
    TICK = const TICK.nanos(),
    READS_MAX = const READS_MAX,
    CLOCK_OFFSET = const CLOCK_OFFSET,
    INJECTION_OFFSET = const INJECTION_OFFSET,
    HASH_OFFSET = const HASH_OFFSET,
    NOW = const Word::Now.offset(),
    WALL_ZERO = const Word::WallZero.offset(),
    MONOTONIC_ZERO = const Word::MonotonicZero.offset(),
    READS_LEFT = const Word::ReadsLeft.offset(),
    TICK_MAX = const Word::TickMax.offset(),
);

// SAFETY: `vdso.s` defines this symbol as read-only data of this size.
unsafe extern "C" {
    #[link_name = "seedbed_supervisor_vdso"]
    pub safe static VDSO: [u8; CODE_SIZE];
}

/// The code of a function that only jumps to the function at `target`.
pub fn far_jump(target: u64) -> Vec<u8> {
    // `bti c`; `ldr x16` from after these instructions; `br x16`; `nop`
    let code = [0xd503_245f, 0x5800_0070, 0xd61f_0200, 0xd503_201f].map(u32::to_le_bytes);
    [code.as_flattened(), &target.to_le_bytes()].concat()
}

/// A jump for the stubs of the shim, which this processor lacks.
pub fn near_jump(_from: u64, _to: u64) -> Option<Vec<u8>> {
    None
}

/// A stub of the shim, which this processor lacks.
pub fn stub_for(_number: i64, _call: u64, _code: &[u8]) -> Option<(u64, Vec<u8>)> {
    None
}
