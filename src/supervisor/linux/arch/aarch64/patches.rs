//! Makes the instructions trap by which a program could tell one run from another: the reads of
//! the counter, of its frequency and of random numbers.
//!
//! Linux traps the counter only since 6.12, and random numbers never. So these instructions are
//! replaced when a file is mapped, by undefined ones that raise `SIGILL`. Each aligned word in a
//! section of code is taken for an instruction, so about one in 27 million random constants there
//! is patched too. The file on disk does not change.
//!
//! The C library's call of `clone3` is patched in the same way. Docker's filter refuses that call
//! before the tracer sees it, so it would take virtual time only outside a container.

use std::fs::File;

use elf::ElfStream;
use elf::abi::{SHF_EXECINSTR, SHT_PROGBITS};
use elf::endian::LittleEndian;
use nix::libc::{SYS_clone3, SYS_rseq};

use super::instruction::WORD;
use super::stepping::SYSTEM_CALL;
use crate::linux::arch::types::Patch;

/// The bits of `mrs`, and of its trap, that have the number of the destination register.
pub(super) const DESTINATION: u32 = 0x1f;
/// The bits that all reads in `READS` share: the high half of `mrs` for a register of user mode.
const READ_OF_USER_REGISTER: [u8; 2] = [0x3b, 0xd5];

/// A system register whose reads are emulated.
#[derive(Clone, Copy)]
pub(super) enum SystemRegister {
    Counter,
    Frequency,
    Random,
}

/// The read of a system register into `x0`, and the `udf` that replaces it.
pub(super) struct Read {
    pub register: SystemRegister,
    pub original: u32,
    pub trap: u32,
}

/// The reads of `cntvct_el0`, `cntvctss_el0`, `cntfrq_el0`, `rndr` and `rndrrs`.
pub(super) const READS: [Read; 5] = [
    Read { register: SystemRegister::Counter, original: 0xd53b_e040, trap: 0x5e00 },
    Read { register: SystemRegister::Counter, original: 0xd53b_e0c0, trap: 0x5e00 },
    Read { register: SystemRegister::Frequency, original: 0xd53b_e000, trap: 0x5e20 },
    Read { register: SystemRegister::Random, original: 0xd53b_2400, trap: 0x5e40 },
    Read { register: SystemRegister::Random, original: 0xd53b_2420, trap: 0x5e40 },
];

/// `mov x8, #number`, which chooses a system call.
const fn choice_of_call(number: i64) -> [u8; WORD] {
    (0xd280_0008 | (number as u32) << 5).to_le_bytes()
}

const CLONE3: [u8; WORD] = choice_of_call(SYS_clone3);
/// Containers allow `rseq`, and the tracer refuses it just like `clone3`.
const CLONE3_TRAP: [u8; WORD] = choice_of_call(SYS_rseq);

/// Whether `word` is the replacement of a read.
pub(super) fn is_trap(word: u32) -> bool {
    READS.iter().any(|read| read.trap == word & !DESTINATION)
}

fn trap_of_read(word: [u8; WORD]) -> Option<[u8; WORD]> {
    let word = u32::from_le_bytes(word);
    let read = READS.iter().find(|read| read.original == word & !DESTINATION)?;
    Some((read.trap | word & DESTINATION).to_le_bytes())
}

/// The offset and the replacement of each instruction in `code` that is to trap. This loop calls no
/// function for other words, since a user's build does not optimise it.
fn traps_in(code: &[u8]) -> Vec<(u64, [u8; WORD])> {
    const READ_HIGH: u8 = READ_OF_USER_REGISTER[1];
    const READ_LOW: u8 = READ_OF_USER_REGISTER[0];
    let (mut traps, mut rest) = (Vec::new(), code.as_chunks::<WORD>().0);
    while let [word, later @ ..] = rest {
        let trap = match (*word, later) {
            ([_, _, READ_LOW, READ_HIGH], _) => trap_of_read(*word),
            (CLONE3, [SYSTEM_CALL, ..]) => Some(CLONE3_TRAP),
            _ => None,
        };
        if let Some(trap) = trap {
            traps.push((((code.len() / WORD - rest.len()) * WORD) as u64, trap));
        }
        rest = later;
    }
    traps
}

/// The patches of an executable or a library.
pub fn find_patches(file: File) -> Option<Vec<Patch>> {
    let mut file = ElfStream::<LittleEndian, _>::open_stream(file).ok()?;
    let (entry, mut patches) = (file.ehdr.e_entry, Vec::new());
    for section in file.section_headers().clone() {
        if section.sh_type == SHT_PROGBITS && section.sh_flags & u64::from(SHF_EXECINSTR) != 0 {
            let traps = traps_in(file.section_data(&section).ok()?.0);
            patches.extend(traps.into_iter().map(|(offset, trap)| Patch {
                offset: section.sh_offset + offset,
                from_entry: section.sh_addr.wrapping_add(offset).wrapping_sub(entry),
                trap: trap.to_vec(),
            }));
        }
    }
    Some(patches)
}
