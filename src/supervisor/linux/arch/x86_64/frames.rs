//! The registers of a stack frame, by the numbers that DWARF gives them.

use gimli::{Register, Vendor, X86_64};
use nix::libc::{self, user_regs_struct};

use super::registers::Registers;

pub const VENDOR: Vendor = Vendor::Default;
pub const STACK_POINTER: Register = X86_64::RSP;
pub const FRAME_POINTER: Register = X86_64::RBP;
/// The column of call frame information that has the return address.
pub const RETURN_ADDRESS: Register = X86_64::RA;
/// The index of the program counter in a [`Frame`].
pub const PROGRAM_COUNTER: usize = X86_64::RA.0 as usize;
/// The bytes below the stack pointer that stay intact.
pub const RED_ZONE: u64 = 128;
/// Whether signal handlers return to the kernel's vDSO, which has no call frame information.
pub const SIGNALS_RETURN_TO_VDSO: bool = false;

/// The registers of a frame, as far as they are known.
pub type Frame = [Option<u64>; PROGRAM_COUNTER + 1];

pub fn innermost(Registers(registers): Registers) -> Frame {
    let user_regs_struct { rax, rdx, rcx, rbx, rsi, rdi, rbp, rsp, rip, .. } = registers;
    let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, .. } = registers;
    [rax, rdx, rcx, rbx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, rip].map(Some)
}

/// The return address that `frame` has in a register.
pub fn link(_: &Frame) -> Option<u64> {
    None
}

/// For each register that a signal has interrupted, its distance from the stack pointer after the
/// handler has returned.
pub fn offsets_in_signal_frame() -> [u64; PROGRAM_COUNTER + 1] {
    use libc::{REG_R8, REG_R9, REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15};
    use libc::{REG_RAX, REG_RBP, REG_RBX, REG_RCX, REG_RDI, REG_RDX, REG_RIP, REG_RSI, REG_RSP};
    let indices = [
        REG_RAX, REG_RDX, REG_RCX, REG_RBX, REG_RSI, REG_RDI, REG_RBP, REG_RSP, REG_R8, REG_R9,
        REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15, REG_RIP,
    ];
    let first = std::mem::offset_of!(libc::ucontext_t, uc_mcontext);
    indices.map(|index| (first + index as usize * size_of::<u64>()) as u64)
}
