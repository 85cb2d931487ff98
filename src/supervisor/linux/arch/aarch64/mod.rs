//! The processor arm64, which Rust and ELF call AArch64.
//!
//! It lacks three gains in speed that x86-64 has: the shim, displaced stepping and zygotes. So
//! frequent system calls are not patched, a step over a breakpoint takes more stops, and the checks
//! of a crash test are not cloned.

mod calls;
mod code;
pub mod frames;
mod instruction;
pub mod libc;
mod patches;
mod registers;
mod stepping;
mod traps;
mod vdso;

use super::flow::Flow;
pub use calls::*;
pub use code::*;
pub use instruction::{Instruction, LENGTH_MAX, OPERAND_MAX};
pub use patches::find_patches;
pub use registers::*;
pub use stepping::*;
pub use traps::*;
pub use vdso::*;

/// The number by which ELF names the processor.
pub const ELF_MACHINE: u16 = elf::abi::EM_AARCH64;
/// The bytes at the end of the address space that Linux does not use.
pub const UNUSED_TOP: u64 = 0;
/// The permissions, as in `/proc/PID/maps`, of the mappings that have a file's constants. GNU's
/// linker puts most constants into the segment of the code.
pub const ACCESS_OF_CONSTANTS: &[&str] = &["r--p", "r-xp"];
/// Whether a thread can be recreated from its registers, as a zygote needs it.
pub const HAS_ZYGOTES: bool = false;
/// The clock source that a machine names in `/sys`.
pub const CLOCK_SOURCE: &str = "arch_sys_counter\n";
/// The fields of `/proc/cpuinfo` that a machine takes from the host.
pub const MODEL_FIELDS: &[&str] = &["Features"];

/// The further fields of `/proc/cpuinfo`, for the processor `index` of `count`. They name a
/// Neoverse N1, whose features a program sees.
pub fn fixed_fields(_index: u8, _count: u8) -> String {
    "BogoMIPS\t: 2000.00\nCPU implementer\t: 0x41\nCPU architecture: 8\nCPU variant\t: 0x3\n\
     CPU part\t: 0xd0c\nCPU revision\t: 1\n"
        .to_owned()
}
