//! Emulates the instructions by which a program could tell one run from another: `rdtsc`, which
//! Linux makes trap, and those that `patches` replaces.

use nix::libc::{self, user_regs_struct};

use super::patches::{CPUID_TRAP, RANDOM_TRAP};
use super::registers::Registers;
use crate::linux::arch::types::{ReadCode, Source};
use crate::linux::tracee::Tracee;

/// Whether every kernel that the supervisor runs on has `PR_SET_TSC`.
pub const ALWAYS_TRAPS_COUNTER: bool = true;
/// The arguments of the `prctl`s that each new image gets. They may fail.
pub const SETTINGS_OF_IMAGE: &[[u64; 5]] = &[];

const CARRY_FLAG: u64 = 1;
/// The flags that `rdrand` changes.
const ARITHMETIC_FLAGS: u64 = 0x8d5;

/// Whether programs get to see this `word` in the copied fields of `/proc/cpuinfo`.
pub fn is_shown_feature(word: &str) -> bool {
    !["rdrand", "rdseed"].contains(&word)
}

/// The value that a program gets for the `key` of its auxiliary vector, for which Linux has `real`.
pub fn shown_auxiliary_value(_key: u64, real: u64) -> u64 {
    real
}

#[derive(Clone, Copy)]
enum Operation {
    Rdtsc,
    Rdtscp,
    Cpuid,
    /// `rdrand` or `rdseed`, which write `mask` and keep `kept` of the register with this number.
    Random {
        register: u8,
        mask: u64,
        kept: u64,
    },
}

/// An instruction at which a thread has stopped, and which is to be emulated.
pub struct Trap {
    registers: Registers,
    operation: Operation,
    length: u64,
}

/// The operation and the length of the trapping instruction whose bytes `byte` gives.
fn decode(byte: &dyn Fn(u64) -> Option<u8>) -> Option<(Operation, u64)> {
    let is_short = byte(0)? == 0x66;
    let rex = byte(is_short.into()).filter(|byte| byte & 0xf0 == 0x40);
    let start = u64::from(is_short) + u64::from(rex.is_some());
    Some(match [byte(start)?, byte(start + 1)?] {
        [0x0f, 0x31] if start == 0 => (Operation::Rdtsc, 2),
        [0x0f, 0x01] if start == 0 && byte(2)? == 0xf9 => (Operation::Rdtscp, 3),
        CPUID_TRAP => (Operation::Cpuid, start + 2),
        RANDOM_TRAP => {
            let rex = rex.unwrap_or(0);
            let register = byte(start + 2)? & 7 | (rex & 1) << 3;
            let (mask, kept) = match (rex & 8 != 0, is_short) {
                (true, _) => (u64::MAX, 0),
                (false, true) => (0xffff, !0xffff),
                (false, false) => (0xffff_ffff, 0),
            };
            (Operation::Random { register, mask, kept }, start + 3)
        }
        _ => return None,
    })
}

impl Trap {
    /// The trap for which `tracee` has stopped with `signal`, if that signal is due to one.
    pub fn at(tracee: Tracee, signal: i32, read: ReadCode<'_>) -> nix::Result<Option<Trap>> {
        if signal != libc::SIGSEGV || tracee.signal_code()? != libc::SI_KERNEL {
            return Ok(None);
        }
        let registers = Registers::of(tracee)?;
        let first = read(registers.pc(), 3).unwrap_or_default();
        let byte = |index: u64| {
            let later = || Some(read(registers.pc() + index, 1).ok()?[0]);
            first.get(index as usize).copied().or_else(later)
        };
        Ok(decode(&byte).map(|(operation, length)| Trap { registers, operation, length }))
    }

    /// Whether the instruction traps because it has been patched.
    pub fn is_patch(&self) -> bool {
        self.source() != Source::Counter
    }

    pub fn source(&self) -> Source {
        match self.operation {
            Operation::Rdtsc | Operation::Rdtscp => Source::Counter,
            Operation::Cpuid => Source::Fixed,
            Operation::Random { .. } => Source::Random,
        }
    }

    /// The registers after the instruction, whose source has this `value`.
    pub fn complete(self, value: u64) -> Registers {
        let Registers(mut registers) = self.registers;
        match self.operation {
            Operation::Rdtsc | Operation::Rdtscp => {
                (registers.rdx, registers.rax) = (value >> 32, value & 0xffff_ffff);
                if let Operation::Rdtscp = self.operation {
                    registers.rcx = 0;
                }
            }
            Operation::Cpuid => {
                let result = cpuid(registers.rax as u32, registers.rcx as u32).map(u64::from);
                [registers.rax, registers.rbx, registers.rcx, registers.rdx] = result;
            }
            Operation::Random { register, mask, kept } => {
                let register = general_register(&mut registers, register);
                *register = *register & kept | value & mask;
                registers.eflags = registers.eflags & !ARITHMETIC_FLAGS | CARRY_FLAG;
            }
        }
        registers.rip += self.length;
        Registers(registers)
    }
}

#[rustfmt::skip]
fn general_register(registers: &mut user_regs_struct, number: u8) -> &mut u64 {
    let user_regs_struct {
        rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = registers;
    let all = [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15];
    all.into_iter().nth(number.into()).expect("the number has four bits")
}

/// The result of `cpuid` on the host's first processor, without `rdrand` and `rdseed`. Code that
/// has not been patched then does not use these either, if patched code detects the features.
fn cpuid(leaf: u32, subleaf: u32) -> [u32; 4] {
    const RDRAND: u32 = 1 << 30;
    const RDSEED: u32 = 1 << 18;
    let std::arch::x86_64::CpuidResult { eax, ebx, ecx, edx } =
        std::arch::x86_64::__cpuid_count(leaf, subleaf);
    match (leaf, subleaf) {
        // The highest byte of `ebx` is the id of the processor's APIC.
        (1, _) => [eax, ebx & 0x00ff_ffff, ecx & !RDRAND, edx],
        (7, 0) => [eax, ebx & !RDSEED, ecx, edx],
        // In the leaves of the topology, `edx` is that id.
        (0xb | 0x1f | 0x8000_0026, _) => [eax, ebx, ecx, 0],
        // This leaf has the type of the core.
        (0x1a, _) => [0; 4],
        // AMD's leaf has the ids of the APIC, the core and the node.
        (0x8000_001e, _) => [0, ebx & !0xff, ecx & !0xff, edx],
        _ => [eax, ebx, ecx, edx],
    }
}
