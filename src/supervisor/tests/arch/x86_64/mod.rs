//! The tests for x86-64.

mod decoder;

use std::fmt::Debug;

pub const ELF_MACHINE: u16 = elf::abi::EM_X86_64;

/// Executes an instruction that the supervisor emulates, and returns its constant result.
pub fn emulated_constant() -> impl Debug + PartialEq {
    std::arch::x86_64::__cpuid(std::hint::black_box(0))
}
