//! The tests for x86-64.

mod decoder;
mod zygotes;

use std::fmt::Debug;

pub const ELF_MACHINE: u16 = elf::abi::EM_X86_64;
/// The flag of `mmap` for an address that has 32 bits, or else none.
pub const LOW_MAPPING: i32 = nix::libc::MAP_32BIT;
/// The number of `creat`, if the processor has that call.
pub const SYS_CREAT: Option<i64> = Some(nix::libc::SYS_creat);

/// The name that the table of system calls has for `call`; `None` if no 64-bit program can make it.
pub fn name_in_table(call: syscalls::Sysno) -> Option<&'static str> {
    Some(call.name())
}

/// Executes an instruction that the supervisor emulates, and returns its constant result.
pub fn emulated_constant() -> impl Debug + PartialEq {
    std::arch::x86_64::__cpuid(std::hint::black_box(0))
}
