//! The processor x86-64.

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
pub const ELF_MACHINE: u16 = elf::abi::EM_X86_64;
/// The bytes at the end of the address space that Linux does not use.
pub const UNUSED_TOP: u64 = 4096;
/// The permissions, as in `/proc/PID/maps`, of the mappings that have a file's constants.
pub const ACCESS_OF_CONSTANTS: &[&str] = &["r--p"];
/// Whether a thread can be recreated from its registers, as a zygote needs it.
pub const HAS_ZYGOTES: bool = true;
/// The clock source that a machine names in `/sys`.
pub const CLOCK_SOURCE: &str = "kvm-clock\n";
/// The fields of `/proc/cpuinfo` that a machine takes from the host.
pub const MODEL_FIELDS: &[&str] =
    &["vendor_id", "cpu family", "model", "model name", "stepping", "flags"];

/// The further fields of `/proc/cpuinfo`, for the processor `index` of `count`.
pub fn fixed_fields(index: u8, count: u8) -> String {
    format!(
        "cpu MHz\t\t: 1000.000\ncache size\t: 1024 KB\n\
         physical id\t: 0\nsiblings\t: {count}\ncore id\t\t: {index}\ncpu cores\t: {count}\n\
         bogomips\t: 2000.00\ncache_alignment\t: 64\n"
    )
}
