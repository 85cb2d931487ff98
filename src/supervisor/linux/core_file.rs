//! Writes the ELF core file of a stopped process, for a debugger.
//!
//! The file has the registers of each thread, the auxiliary vector, and all readable memory except
//! the code of files, which a debugger reads from those. Pages of zeros are holes in the file.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use elf::abi::{ET_CORE, PF_R, PF_W, PF_X, PT_LOAD, PT_NOTE};
use nix::libc;
use zerocopy::{FromZeros, Immutable, IntoBytes};

use super::arch::{CoreRegisters, ELF_MACHINE, Registers};
use super::credentials;
use super::mappings::{Region, regions};
use super::tracee::Tracee;

const PAGE: u64 = 4096;
/// The most bytes that are read from the process at once.
const CHUNK: u64 = 64 * PAGE;

/// `Elf64_Ehdr`, the header of an ELF file.
#[derive(Default, IntoBytes, Immutable)]
#[repr(C)]
struct FileHeader {
    identification: [u8; 16],
    kind: u16,
    machine: u16,
    version: u32,
    entry: u64,
    segments_offset: u64,
    sections_offset: u64,
    flags: u32,
    size: u16,
    segment_header_size: u16,
    segments: u16,
    /// The size and the number of the section headers, and the index of their names.
    sections: [u16; 3],
}

/// `Elf64_Phdr`, the header of a segment.
#[derive(Default, IntoBytes, Immutable)]
#[repr(C)]
struct SegmentHeader {
    kind: u32,
    flags: u32,
    offset: u64,
    address: u64,
    physical_address: u64,
    size_in_file: u64,
    size_in_memory: u64,
    alignment: u64,
}

/// `elf_prstatus`, the state of a thread.
#[derive(FromZeros, IntoBytes, Immutable)]
#[repr(C)]
struct ThreadStatus {
    signals: [u64; 4],
    /// The ids of the thread, of its parent, of its process group and of its session.
    ids: [i32; 4],
    times: [u64; 8],
    registers: CoreRegisters,
    has_floating_point_registers: u64,
}

/// A note of the owner `CORE`. The length of `contents` is a multiple of four.
fn note(kind: i32, contents: &[u8]) -> Vec<u8> {
    let sizes_and_kind = [5, contents.len() as i32, kind];
    [sizes_and_kind.as_bytes(), b"CORE\0\0\0\0", contents].concat()
}

/// The segment for a region, without its offset, if the file is to have one.
fn segment(Region { addresses, access, name, .. }: &Region) -> Option<SegmentHeader> {
    let flag = |letter, flag| if access.contains(letter) { flag } else { 0 };
    let flags = flag('r', PF_R) | flag('w', PF_W) | flag('x', PF_X);
    let is_code_of_file = flags == PF_R | PF_X && Path::new(name).is_file();
    let size = addresses.end - addresses.start;
    (flags & PF_R != 0 && !is_code_of_file).then_some(SegmentHeader {
        kind: PT_LOAD,
        flags,
        address: addresses.start,
        size_in_file: size,
        size_in_memory: size,
        alignment: PAGE,
        ..SegmentHeader::default()
    })
}

/// Copies the memory at `addresses` to `offset` in `file`. What can't be read is left as zeros.
fn copy_memory(tracee: Tracee, addresses: Range<u64>, file: &File, offset: u64) -> io::Result<()> {
    for address in addresses.clone().step_by(CHUNK as usize) {
        let bytes = tracee.read(address, CHUNK.min(addresses.end - address) as usize);
        if let Some(bytes) = bytes.ok().filter(|bytes| bytes.iter().any(|byte| *byte != 0)) {
            file.write_all_at(&bytes, offset + (address - addresses.start))?;
        }
    }
    Ok(())
}

/// Writes the core file of the process with these `threads`, each with the id that the program
/// sees. Returns the path of the process's executable.
pub(super) fn write(path: &Path, threads: &[(i32, Tracee)]) -> io::Result<PathBuf> {
    let &(_, first) = threads.first().ok_or(io::ErrorKind::NotFound)?;
    let in_proc = |name: &str| first.proc_path(name);
    let mut notes = note(libc::NT_AUXV, &fs::read(in_proc("auxv"))?);
    for &(id, tracee) in threads {
        let registers = Registers::of(tracee)?.for_core_file();
        let status = ThreadStatus { ids: [id, 0, 0, 0], registers, ..ThreadStatus::new_zeroed() };
        notes.extend(note(libc::NT_PRSTATUS, status.as_bytes()));
    }
    let mut memory = Vec::from_iter(regions(first).iter().filter_map(segment));
    let header = FileHeader {
        // The file has 64 bits, is little-endian, and has the version 1.
        identification: *b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0",
        kind: ET_CORE,
        machine: ELF_MACHINE,
        version: 1,
        segments_offset: size_of::<FileHeader>() as u64,
        size: size_of::<FileHeader>() as u16,
        segment_header_size: size_of::<SegmentHeader>() as u16,
        segments: u16::try_from(1 + memory.len()).map_err(io::Error::other)?,
        ..FileHeader::default()
    };
    let of_notes = SegmentHeader {
        kind: PT_NOTE,
        offset: (size_of::<FileHeader>() + (1 + memory.len()) * size_of::<SegmentHeader>()) as u64,
        size_in_file: notes.len() as u64,
        alignment: 4,
        ..SegmentHeader::default()
    };
    credentials::restore();
    let file = File::create(path)?;
    let mut end = (of_notes.offset + of_notes.size_in_file).next_multiple_of(PAGE);
    for segment in &mut memory {
        segment.offset = end;
        copy_memory(first, segment.address..segment.address + segment.size_in_file, &file, end)?;
        end += segment.size_in_file;
    }
    file.set_len(end)?;
    let headers = [header.as_bytes(), of_notes.as_bytes(), memory.as_bytes(), &notes];
    file.write_all_at(&headers.concat(), 0)?;
    fs::read_link(in_proc("exe"))
}
