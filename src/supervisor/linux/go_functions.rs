//! The functions of a Go program, from the table that its runtime needs for stack traces. A
//! stripped executable keeps that table.
//!
//! The layout is that of `pcHeader` in Go's `runtime/symtab.go`, for 64 bits. Before Go 1.16, the
//! table had another one, which is not read.

use std::ffi::CStr;
use std::fs::File;
use std::ops::Range;

use elf::ElfStream;
use elf::endian::LittleEndian;
use elf::section::SectionHeader;

/// The names of the table's section. The second is that of a position-independent executable. An
/// external linker, as for cgo, merges that into the third, which also has other data.
const SECTIONS: [&str; 3] = [".gopclntab", ".data.rel.ro.gopclntab", ".data.rel.ro"];
/// The table begins at a multiple of so many bytes.
const ALIGNMENT: usize = 8;

const MAGIC_OF_1_16: u64 = 0xffff_fffa;
const MAGIC_OF_1_18: u64 = 0xffff_fff0;
const MAGIC_OF_1_20: u64 = 0xffff_fff1;

/// The most bytes after the last function of a section that has only Go's code.
const PADDING_MAX: u64 = 64;

struct Table<'a>(&'a [u8]);

impl Table<'_> {
    /// The number that has `size` bytes at `offset`.
    fn number(&self, offset: u64, size: u64) -> Option<u64> {
        let bytes = self.0.get(usize::try_from(offset).ok()?..)?.get(..size as usize)?;
        Some(bytes.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// The field of the header with this `index`, counted after the magic number.
    fn field(&self, index: u64) -> Option<u64> {
        self.number(8 + 8 * index, 8)
    }

    fn name(&self, offset: u64) -> Option<String> {
        let rest = self.0.get(usize::try_from(offset).ok()?..)?;
        Some(CStr::from_bytes_until_nul(rest).ok()?.to_string_lossy().into_owned())
    }

    /// All functions, if the executable has its code at the addresses `text`.
    fn functions(&self, text: &Range<u64>) -> Option<Vec<(Range<u64>, String)>> {
        // Two zeros follow the magic number, then the size of an instruction and that of a pointer.
        if self.number(4, 2)? != 0 || self.number(7, 1)? != 8 {
            return None;
        }
        // Since Go 1.18, an address has 4 bytes and counts from the first function.
        let (size, first, names, list) = match self.number(0, 4)? {
            MAGIC_OF_1_16 => (8, None, self.field(2)?, self.field(6)?),
            MAGIC_OF_1_18 | MAGIC_OF_1_20 => {
                (4, Some(self.field(2)?), self.field(3)?, self.field(7)?)
            }
            _ => return None,
        };
        let count = self.field(0).filter(|count| *count < self.0.len() as u64)?;
        // The list has the address and the offset of the record of each function, and then its end.
        let listed = |index: u64| self.number(list.checked_add(index * size)?, size);
        let first = match first {
            // The loader may fill this field in, and Go 1.26 leaves it empty. Code in C would
            // precede the first function.
            Some(0) => {
                let rest = (text.end - text.start).checked_sub(listed(2 * count)?)?;
                (rest <= PADDING_MAX).then_some(text.start)?
            }
            first => first.unwrap_or(0),
        };
        let function = |index: u64| {
            let start = first.checked_add(listed(2 * index)?)?;
            let end = first.checked_add(listed(2 * index + 2)?)?;
            let record = list.checked_add(listed(2 * index + 1)?)?;
            let name = self.number(record.checked_add(size)?, 4)?;
            Some((start..end, self.name(names.checked_add(name)?)?))
        };
        (0..count).map(function).collect()
    }
}

/// The first of the sections with these `names` that `file` has.
fn section(file: &mut ElfStream<LittleEndian, File>, names: &[&str]) -> Option<SectionHeader> {
    names.iter().find_map(|name| file.section_header_by_name(name).ok()?.copied())
}

/// Whether `file` is a Go program.
pub(super) fn is_go(file: &mut ElfStream<LittleEndian, File>) -> bool {
    section(file, &[".go.buildinfo", ".gopclntab"]).is_some()
}

/// The addresses and the name of each function in `file`; `None` unless it has Go's table.
pub(super) fn read(file: &mut ElfStream<LittleEndian, File>) -> Option<Vec<(Range<u64>, String)>> {
    if !is_go(file) {
        return None;
    }
    let text = section(file, &[".text"])?;
    let text = text.sh_addr..text.sh_addr.checked_add(text.sh_size)?;
    let container = section(file, &SECTIONS)?;
    let bytes = file.section_data(&container).ok()?.0;
    let mut starts = (0..bytes.len()).step_by(ALIGNMENT);
    starts.find_map(|start| Table(&bytes[start..]).functions(&text).filter(|it| !it.is_empty()))
}
