//! The memory and the code that a process has mapped, from `/proc/PID/maps`.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use super::arch::ACCESS_OF_CONSTANTS;
use super::tracee::{ProcFile, Tracee};
use super::tracer_error::TracerError;

/// A line of `/proc/PID/maps`.
pub(super) struct Region {
    pub addresses: Range<u64>,
    /// The permissions, such as `r-xp`.
    pub access: String,
    /// Where the region begins in its file.
    pub offset: u64,
    /// The path of the file, a name such as `[stack]`, or nothing.
    pub name: String,
}

impl Region {
    pub fn parse(line: &str) -> Option<Region> {
        let number = |text| u64::from_str_radix(text, 16).ok();
        let [range, access, offset, _, _, name] = Vec::from_iter(line.splitn(6, ' '))[..] else {
            return None;
        };
        let (from, to) = range.split_once('-')?;
        Some(Region {
            addresses: number(from)?..number(to)?,
            access: access.to_owned(),
            offset: number(offset)?,
            name: name.trim_start().to_owned(),
        })
    }

    pub fn is_code_of_file(&self) -> bool {
        self.access == "r-xp" && self.name.starts_with('/') && Path::new(&self.name).is_file()
    }
}

/// The mappings of the process of `tracee`, in ascending order.
pub(super) fn regions(tracee: Tracee) -> Vec<Region> {
    ProcFile::read(tracee.0, "maps").into_text().lines().filter_map(Region::parse).collect()
}

/// The position of a byte in an executable or a library.
#[derive(Clone)]
pub(super) struct FilePosition {
    pub path: Arc<Path>,
    pub offset: u64,
}

/// A range of executable memory in a process.
struct Mapping {
    addresses: Range<u64>,
    /// Where the mapping begins in its file; `None` for code that is generated at run time.
    start: Option<FilePosition>,
}

impl Mapping {
    fn of(region: Region) -> Option<Self> {
        let start = FilePosition { path: Path::new(&region.name).into(), offset: region.offset };
        let start = region.is_code_of_file().then_some(start);
        region.access.contains('x').then_some(Self { addresses: region.addresses, start })
    }
}

/// A cache of the mappings of one process.
#[derive(Default)]
pub(super) struct Mappings {
    code: Vec<Mapping>,
    /// The private, read-only mappings of files.
    constants: Vec<Range<u64>>,
}

impl Mappings {
    /// Whether `address` was in a read-only part of a file, when new code was last located.
    pub fn is_constant(&self, address: u64) -> bool {
        self.constants.iter().any(|addresses| addresses.contains(&address))
    }

    /// The position in an executable or a library from which the instruction at `address` comes;
    /// `None` for other code.
    pub fn locate(&mut self, tracee: Tracee, address: u64) -> Option<FilePosition> {
        let contains = |mapping: &Mapping| mapping.addresses.contains(&address);
        if !self.code.iter().any(contains) {
            let all = regions(tracee);
            let is_constant = |it: &&Region| {
                ACCESS_OF_CONSTANTS.contains(&&*it.access) && it.name.starts_with('/')
            };
            self.constants =
                all.iter().filter(is_constant).map(|it| it.addresses.clone()).collect();
            self.code = all.into_iter().filter_map(Mapping::of).collect();
        }
        let Mapping { addresses, start } = self.code.iter().find(|mapping| contains(mapping))?;
        let start = start.clone()?;
        Some(FilePosition { offset: start.offset + (address - addresses.start), ..start })
    }
}

/// Takes the blame for an `EFAULT` if the process of `tracee` has memory of `memfd_secret`, which
/// its own system calls can use, but no tracer can.
pub(super) fn note_secret_memory(tracee: Tracee) {
    if regions(tracee).iter().any(|region| region.name == "/secretmem (deleted)") {
        TracerError::record("access to the memory of `memfd_secret`", nix::Error::EFAULT, None);
    }
}
