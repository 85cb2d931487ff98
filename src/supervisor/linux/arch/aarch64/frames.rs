//! The registers of a stack frame, by the numbers that DWARF gives them.

use std::mem::offset_of;

use gimli::{AArch64, Register, Vendor};
use nix::libc::{mcontext_t, siginfo_t, ucontext_t};

use super::registers::Registers;

pub const VENDOR: Vendor = Vendor::AArch64;
pub const STACK_POINTER: Register = AArch64::SP;
pub const FRAME_POINTER: Register = AArch64::X29;
/// The column of call frame information that has the return address.
pub const RETURN_ADDRESS: Register = AArch64::X30;
/// The index of the program counter in a [`Frame`].
pub const PROGRAM_COUNTER: usize = AArch64::PC.0 as usize;
/// The bytes below the stack pointer that stay intact.
pub const RED_ZONE: u64 = 0;
/// Whether signal handlers return to the kernel's vDSO, which has no call frame information.
pub const SIGNALS_RETURN_TO_VDSO: bool = true;

/// The registers of a frame, as far as they are known.
pub type Frame = [Option<u64>; PROGRAM_COUNTER + 1];

pub fn innermost(registers: Registers) -> Frame {
    std::array::from_fn(|number| Some(registers.all[number]))
}

/// The return address that `frame` has in a register.
pub fn link(frame: &Frame) -> Option<u64> {
    frame[usize::from(RETURN_ADDRESS.0)]
}

/// For each register that a signal has interrupted, its distance from the stack pointer after the
/// handler has returned.
pub fn offsets_in_signal_frame() -> [u64; PROGRAM_COUNTER + 1] {
    let context = size_of::<siginfo_t>() + offset_of!(ucontext_t, uc_mcontext);
    let first = context + offset_of!(mcontext_t, regs);
    std::array::from_fn(|number| (first + number * size_of::<u64>()) as u64)
}
