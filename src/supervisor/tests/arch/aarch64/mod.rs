//! The tests for arm64.
#![allow(unsafe_code)]

mod registers;
mod sequences;
mod sources;

use std::fmt::Debug;

use nix::libc;

pub const ELF_MACHINE: u16 = elf::abi::EM_AARCH64;
/// The flag of `mmap` for an address that has 32 bits, or else none.
pub const LOW_MAPPING: i32 = 0;
/// The number of `creat`, if the processor has that call.
pub const SYS_CREAT: Option<i64> = None;

/// The name that the table of system calls has for `call`; `None` if no 64-bit program can make it.
pub fn name_in_table(call: syscalls::Sysno) -> Option<&'static str> {
    const OF_32_BITS: std::ops::Range<i32> = 403..424;
    let name = if call.id() == libc::SYS_newfstatat as i32 { "newfstatat" } else { call.name() };
    (!OF_32_BITS.contains(&call.id())).then_some(name)
}

/// Executes an instruction that the supervisor emulates, and returns its constant result.
pub fn emulated_constant() -> impl Debug + PartialEq {
    sources::frequency()
}
