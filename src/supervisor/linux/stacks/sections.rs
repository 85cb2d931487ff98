//! The sections of an ELF file that unwinding and line numbers need.

use std::fs::File;
use std::path::Path;

use elf::ElfStream;
use elf::abi::ELFCOMPRESS_ZLIB;
use elf::endian::LittleEndian;
use miniz_oxide::inflate::decompress_to_vec_zlib_with_limit;

pub type Reader<'a> = gimli::EndianSlice<'a, gimli::LittleEndian>;

const NAMES: [&str; 12] = [
    ".debug_abbrev",
    ".debug_addr",
    ".debug_aranges",
    ".debug_frame",
    ".debug_info",
    ".debug_line",
    ".debug_line_str",
    ".debug_ranges",
    ".debug_rnglists",
    ".debug_str",
    ".debug_str_offsets",
    ".eh_frame",
];

struct Section {
    name: &'static str,
    address: u64,
    bytes: Vec<u8>,
}

/// The uncompressed sections of a file. One that is missing or unreadable counts as empty.
#[derive(Default)]
pub struct Sections(Vec<Section>);

fn read_section(file: &mut ElfStream<LittleEndian, File>, name: &'static str) -> Option<Section> {
    let header = *file.section_header_by_name(name).ok()??;
    let bytes = match file.section_data(&header).ok()? {
        (bytes, None) => bytes.to_vec(),
        // Go's linker compresses by default.
        (bytes, Some(compression)) if compression.ch_type == ELFCOMPRESS_ZLIB => {
            decompress_to_vec_zlib_with_limit(bytes, compression.ch_size as usize).ok()?
        }
        _ => return None,
    };
    Some(Section { name, address: header.sh_addr, bytes })
}

impl Sections {
    pub fn read(path: &Path) -> Option<Self> {
        let file = path.is_file().then(|| File::open(path))?.ok()?;
        let mut file = ElfStream::open_stream(file).ok()?;
        Some(Self(NAMES.iter().filter_map(|name| read_section(&mut file, name)).collect()))
    }

    fn find(&self, name: &str) -> Option<&Section> {
        self.0.iter().find(|section| section.name == name)
    }

    pub fn reader(&self, name: &str) -> Reader<'_> {
        Reader::new(self.find(name).map_or(&[], |section| &section.bytes), gimli::LittleEndian)
    }

    /// The address that the linker gave to the section `name`.
    pub fn address(&self, name: &str) -> u64 {
        self.find(name).map_or(0, |section| section.address)
    }
}
