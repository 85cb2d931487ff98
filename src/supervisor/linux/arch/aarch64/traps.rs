//! Emulates the reads of system registers by which a program could tell one run from another, and
//! fixes the features of the processor that a program sees.

use nix::libc;

use super::instruction::WORD;
use super::patches::{DESTINATION, READS, SystemRegister};
use super::registers::{CONDITION_FLAGS, PSTATE, Registers};
use crate::linux::arch::types::{ReadCode, Source};
use crate::linux::tracee::Tracee;

/// Whether every kernel that the supervisor runs on has `PR_SET_TSC`. Before Linux 6.12, only the
/// patched reads of the counter trap.
pub const ALWAYS_TRAPS_COUNTER: bool = false;
/// The arguments of the `prctl`s that each new image gets. They may fail.
///
/// The only one turns pointer authentication off, whose random keys would show in return addresses.
pub const SETTINGS_OF_IMAGE: &[[u64; 5]] = &[[PR_PAC_SET_ENABLED_KEYS, ADDRESS_KEYS, 0, 0, 0]];

const PR_PAC_SET_ENABLED_KEYS: u64 = 60;
/// The two keys for addresses of instructions, and the two for those of data.
const ADDRESS_KEYS: u64 = 0xf;
const COUNTER_FREQUENCY: u64 = 1_000_000_000;
/// `AT_HWCAP2`, `AT_HWCAP3` and `AT_HWCAP4`, which have only hidden features, such as `rndr`.
const KEYS_OF_LATER_FEATURES: [u64; 3] = [libc::AT_HWCAP2, 29, 30];

/// The features that a program may see, by their names in `/proc/cpuinfo` and their bits in
/// `AT_HWCAP`. They are those of a Neoverse N1, which the processors of Apple and of the clouds all
/// have. Without `cpuid`, a program does not ask for the model of its core.
const SHOWN_FEATURES: [(&str, u64); 14] = [
    ("fp", libc::HWCAP_FP),
    ("asimd", libc::HWCAP_ASIMD),
    ("aes", libc::HWCAP_AES),
    ("pmull", libc::HWCAP_PMULL),
    ("sha1", libc::HWCAP_SHA1),
    ("sha2", libc::HWCAP_SHA2),
    ("crc32", libc::HWCAP_CRC32),
    ("atomics", libc::HWCAP_ATOMICS),
    ("fphp", libc::HWCAP_FPHP),
    ("asimdhp", libc::HWCAP_ASIMDHP),
    ("asimdrdm", libc::HWCAP_ASIMDRDM),
    ("lrcpc", libc::HWCAP_LRCPC),
    ("dcpop", libc::HWCAP_DCPOP),
    ("asimddp", libc::HWCAP_ASIMDDP),
];

/// Whether programs get to see this `word` in the copied fields of `/proc/cpuinfo`.
pub fn is_shown_feature(word: &str) -> bool {
    SHOWN_FEATURES.iter().any(|(name, _)| *name == word)
}

/// The value that a program gets for the `key` of its auxiliary vector, for which Linux has `real`.
pub fn shown_auxiliary_value(key: u64, real: u64) -> u64 {
    match key {
        libc::AT_HWCAP => real & SHOWN_FEATURES.iter().map(|(_, bit)| bit).sum::<u64>(),
        _ if KEYS_OF_LATER_FEATURES.contains(&key) => 0,
        _ => real,
    }
}

/// An instruction at which a thread has stopped, and which is to be emulated.
pub struct Trap {
    registers: Registers,
    read: SystemRegister,
    destination: u16,
    is_patch: bool,
}

impl Trap {
    /// The trap for which `tracee` has stopped with `signal`, if that signal is due to one.
    pub fn at(tracee: Tracee, signal: i32, read: ReadCode<'_>) -> nix::Result<Option<Trap>> {
        // The signal of a fault has a positive code, and one that a process has sent does not.
        if ![libc::SIGILL, libc::SIGSEGV].contains(&signal) || tracee.signal_code()? <= 0 {
            return Ok(None);
        }
        let (registers, is_patch) = (Registers::of(tracee)?, signal == libc::SIGILL);
        let Ok(bytes) = read(registers.pc(), WORD) else { return Ok(None) };
        let word = u32::from_le_bytes(bytes.as_chunks().0[0]);
        let is_match = |own: u32| own == word & !DESTINATION;
        let found = READS.iter().find(|it| is_match(if is_patch { it.trap } else { it.original }));
        let destination = (word & DESTINATION) as u16;
        Ok(found.map(|it| Trap { registers, read: it.register, destination, is_patch }))
    }

    /// Whether the instruction traps because it has been patched.
    pub fn is_patch(&self) -> bool {
        self.is_patch
    }

    pub fn source(&self) -> Source {
        match self.read {
            SystemRegister::Counter => Source::Counter,
            SystemRegister::Frequency => Source::Fixed,
            SystemRegister::Random => Source::Random,
        }
    }

    /// The registers after the instruction, whose source has this `value`.
    pub fn complete(self, value: u64) -> Registers {
        let mut registers = self.registers.with_pc(self.registers.pc() + WORD as u64);
        let value = match self.read {
            SystemRegister::Counter => value,
            SystemRegister::Frequency => COUNTER_FREQUENCY,
            SystemRegister::Random => {
                // Cleared flags mean that the number is valid.
                registers.all[PSTATE] &= !CONDITION_FLAGS;
                value
            }
        };
        registers.with_value(self.destination, value)
    }
}
