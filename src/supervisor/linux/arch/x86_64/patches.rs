//! Makes the instructions trap by which a program could tell one run from another: `cpuid`, which
//! names the processor that runs it, and `rdrand` and `rdseed`.
//!
//! Few virtual machines can trap `cpuid`, and none can trap the other two. So their opcodes are
//! replaced when a file is mapped, by privileged ones that raise `SIGSEGV`. An occurrence of their
//! bytes is an instruction if decoding reaches it from the start of a function in `.eh_frame`. Code
//! that has no such entry, as Go's and that of a just-in-time compiler, stays as it is.
//!
//! The C library's call of `clone3` is patched in the same way. Docker's filter refuses that call
//! before the tracer sees it, so it would take virtual time only outside a container.

use std::fs::File;
use std::io::BufRead;
use std::os::unix::fs::FileExt;

use elf::ElfStream;
use elf::abi::{PF_X, PT_GNU_EH_FRAME, PT_LOAD};
use elf::endian::LittleEndian;
use elf::section::SectionHeader;
use elf::segment::ProgramHeader;
use iced_x86::{Code, Decoder, DecoderOptions, Register};
use seedbed_support::small::SmallSet;

use crate::linux::arch::types::Patch;

const CPUID: [u8; 2] = [0x0f, 0xa2];
/// The opcode of `rdrand` and `rdseed`, and of some instructions with an operand in memory.
const RANDOM: [u8; 2] = [0x0f, 0xc7];
/// `clts`, which replaces `cpuid`.
pub(super) const CPUID_TRAP: [u8; 2] = [0x0f, 0x06];
/// `invd`, which replaces the opcode of `rdrand` and `rdseed`. The prefixes and the operand stay.
pub(super) const RANDOM_TRAP: [u8; 2] = [0x0f, 0x08];
/// The number of `clone3` as the operand of a `mov` to `eax`, and the `syscall` that follows.
const CLONE3: [u8; 6] = [0xb3, 0x01, 0, 0, 0x0f, 0x05];
/// The number of `rseq`, which containers allow, and which the tracer refuses just like `clone3`.
const CLONE3_TRAP: [u8; 2] = (nix::libc::SYS_rseq as u16).to_le_bytes();
/// How an `.eh_frame_hdr` begins whose numbers all have four bytes, as linkers write it.
const USUAL_ENCODINGS: [u8; 4] = [1, 0x1b, 0x03, 0x3b];

/// An ELF file, whose segments are read on demand.
struct Image {
    file: File,
    segments: Vec<ProgramHeader>,
}

impl Image {
    /// The `length` bytes that the linker has placed at `address`.
    fn read(&self, address: u64, length: u64) -> Option<Vec<u8>> {
        let offset = self.segments.iter().filter(|it| it.p_type == PT_LOAD).find_map(|it| {
            let within = address.checked_sub(it.p_vaddr)?;
            (within.checked_add(length)? <= it.p_filesz).then_some(it.p_offset.checked_add(within)?)
        })?;
        if offset.checked_add(length)? > self.file.metadata().ok()?.len() {
            return None;
        }
        let mut bytes = vec![0; length as usize];
        self.file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
    }

    /// The start of each function in ascending order, with the address of its frame description.
    fn functions(&self) -> Option<Vec<[u64; 2]>> {
        let header = self.segments.iter().find(|it| it.p_type == PT_GNU_EH_FRAME)?;
        let bytes = self.read(header.p_vaddr, header.p_filesz)?;
        let table = bytes.strip_prefix(&USUAL_ENCODINGS)?.get(8..)?;
        let address =
            |word: &[u8; 4]| header.p_vaddr.wrapping_add_signed(i32::from_le_bytes(*word).into());
        let entries = table.as_chunks().0.as_chunks::<2>().0;
        Some(entries.iter().map(|entry| entry.each_ref().map(address)).collect())
    }

    /// What [`Image::functions`] has, from the `section` `.eh_frame` itself. A statically linked
    /// program has no table of it.
    fn described_functions(&self, section: &SectionHeader) -> Option<Vec<[u64; 2]>> {
        let bytes = self.read(section.sh_addr, section.sh_size)?;
        let word = |at: usize| Some(i32::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
        let (mut functions, mut at) = (Vec::new(), 0);
        while let Some(length @ 1..) = word(at) {
            // An entry without a reference has what several descriptions share.
            if word(at + 4)? != 0 {
                let description = section.sh_addr.wrapping_add(at as u64);
                let start = description.wrapping_add_signed(8 + i64::from(word(at + 8)?));
                functions.push([start, description]);
            }
            at += 4 + length as usize;
        }
        Some(SmallSet::from_iter(functions).into_iter().collect())
    }

    /// The start of the function that contains `address`, if one of `functions` does.
    fn start_of_function(&self, functions: &[[u64; 2]], address: u64) -> Option<u64> {
        let index = functions.partition_point(|[start, _]| *start <= address).checked_sub(1)?;
        let [start, description] = functions[index];
        // A description has its length, a reference, the function's start and the function's size.
        let size = self.read(description.wrapping_add(12), 4)?;
        (address - start < u32::from_le_bytes(size.try_into().ok()?).into()).then_some(start)
    }
}

/// The patches of an executable or a library.
pub fn find_patches(file: File) -> Option<Vec<Patch>> {
    let mut headers = ElfStream::<LittleEndian, _>::open_stream(&file).ok()?;
    let (entry, segments) = (headers.ehdr.e_entry, headers.segments().clone());
    let frames = headers.section_header_by_name(".eh_frame").ok().flatten().copied();
    let image = Image { file, segments };
    let functions = image.functions().or_else(|| image.described_functions(&frames?))?;
    let mut patches = Vec::new();
    for segment in image.segments.iter().filter(|it| it.p_type == PT_LOAD && it.p_flags & PF_X != 0)
    {
        let code = image.read(segment.p_vaddr, segment.p_filesz)?;
        let all =
            [(&CPUID[..], 1, CPUID_TRAP), (&RANDOM, 1, RANDOM_TRAP), (&CLONE3, 0, CLONE3_TRAP)];
        for (opcode, rarest, trap) in all {
            for index in occurrences(&code, opcode, rarest) {
                let address = segment.p_vaddr.wrapping_add(index as u64);
                let start = image.start_of_function(&functions, address);
                let start = start.and_then(|start| start.checked_sub(segment.p_vaddr));
                if start.is_some_and(|it| is_opcode(&code[it as usize..], index - it as usize)) {
                    let offset = segment.p_offset + index as u64;
                    let from_entry = address.wrapping_sub(entry);
                    patches.push(Patch { offset, from_entry, trap: trap.to_vec() });
                }
            }
        }
    }
    Some(patches)
}

/// The indices at which `code` has `bytes`. It looks for the byte at the index `rarest` with the
/// standard library, whose search is fast even if this package is not optimised.
fn occurrences(code: &[u8], bytes: &[u8], rarest: usize) -> Vec<usize> {
    let mut indices = Vec::new();
    let mut rest = code;
    while let Ok(1..) = rest.skip_until(bytes[rarest]) {
        let last_skipped = code.len() - rest.len() - 1;
        if let Some(index) = last_skipped.checked_sub(rarest)
            && code[index..].starts_with(bytes)
        {
            indices.push(index);
        }
    }
    indices
}

/// Whether the bytes at `index` in the function that begins `code` are the opcode of an instruction
/// that is to trap, or the number of such a system call.
fn is_opcode(code: &[u8], index: usize) -> bool {
    use Code::{Rdrand_r16, Rdrand_r32, Rdrand_r64, Rdseed_r16, Rdseed_r32, Rdseed_r64};
    let mut decoder = Decoder::new(64, code, DecoderOptions::NONE);
    loop {
        let instruction = decoder.decode();
        let (decoded, end) = (instruction.code(), decoder.position());
        if end > index || decoded == Code::INVALID {
            return match decoded {
                Code::Mov_r32_imm32 if instruction.op0_register() == Register::EAX => {
                    end == index + 4 && code[index..].starts_with(&CLONE3)
                }
                Code::Cpuid => end == index + 2,
                Rdrand_r16 | Rdrand_r32 | Rdrand_r64 | Rdseed_r16 | Rdseed_r32 | Rdseed_r64 => {
                    end == index + 3
                }
                _ => false,
            };
        }
    }
}
