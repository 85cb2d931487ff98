//! All that depends on the processor. Each processor has a folder with the same items, and no code
//! outside these folders names a register or an instruction.
//!
//! | module of a folder | contents |
//! |---|---|
//! | `mod` | constants of the executable format, of the address space and of the machine's files |
//! | `registers` | the registers of a stopped thread, and how a system call uses them |
//! | `calls`, `libc` | the numbers of the system calls, and the structs whose layouts differ |
//! | `instruction`, `code` | decoding: of one operand, and of whole functions |
//! | `stepping` | breakpoints and single steps |
//! | `patches`, `traps` | the sources of time and chance: how they are made to trap, and emulated |
//! | `vdso` | the code that runs inside a program |
//! | `frames` | the registers of call frame information |
//!
//! `flow` and `types` have what the functions of all folders return.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[allow(dead_code, reason = "no processor has every variant")]
mod flow;
#[allow(dead_code, reason = "no processor has every variant")]
mod types;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(target_arch = "aarch64")]
pub(super) use aarch64::*;
pub(super) use flow::Flow;
pub(super) use types::*;
#[cfg(target_arch = "x86_64")]
pub(super) use x86_64::*;
