//! LLVM's source-based code coverage (`-C instrument-coverage`), for a test that supervises copies
//! of its own executable.
//!
//! A process writes its profile only when it exits, and most nodes are killed. So the tracer moves
//! the counts of such a process into its own counters, which have the same layout. They then reach
//! the profile of the test, and no node writes a file that a fault could hit.

use std::fs::{self, File};
use std::ops::Range;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use elf::ElfStream;
use elf::endian::LittleEndian;

use super::mappings::{Region, regions};
use super::sys::PAGE;
use super::tracee::Tracee;

const PROFILE_VARIABLE: &str = "LLVM_PROFILE_FILE";
const COUNTER_SIZE: usize = size_of::<u64>();
static ZEROS: [u8; PAGE] = [0; PAGE];

/// The section of an executable that has the counters.
struct Section {
    executable: PathBuf,
    /// Where the section begins in the file.
    offset: u64,
    size: u64,
}

impl Section {
    fn of_tracer() -> Option<Section> {
        let file = File::open("/proc/self/exe").ok()?;
        let mut file = ElfStream::<LittleEndian, _>::open_stream(file).ok()?;
        let header = file.section_header_by_name("__llvm_prf_cnts").ok()??;
        let executable = std::env::current_exe().ok()?;
        let section = Section { executable, offset: header.sh_offset, size: header.sh_size };
        // LLVM also has a mode with counters of one byte.
        (header.sh_addralign == COUNTER_SIZE as u64).then_some(section)
    }

    /// The addresses of the section, if `region` maps all of it for writing.
    fn addresses_in(&self, region: Region) -> Option<Range<u64>> {
        if region.access != "rw-p" || self.executable.as_os_str() != &*region.name {
            return None;
        }
        let start = region.addresses.start + self.offset.checked_sub(region.offset)?;
        Some(start..start + self.size).filter(|section| section.end <= region.addresses.end)
    }
}

/// The counters of the tracer's own process.
struct Counters {
    section: Section,
    values: &'static [AtomicU64],
}

/// `None` unless the tracer's executable is instrumented.
static OWN: LazyLock<Option<Counters>> = LazyLock::new(|| {
    let section = Section::of_tracer()?;
    let maps = fs::read_to_string("/proc/self/maps").ok()?;
    let mut regions = maps.lines().filter_map(Region::parse);
    let start = regions.find_map(|region| section.addresses_in(region))?.start;
    let count = section.size as usize / COUNTER_SIZE;
    #[expect(unsafe_code, reason = "stable Rust can't name a symbol that may be missing")]
    // SAFETY: The section is an aligned, writable array of 64-bit counters, and stays mapped for as
    // long as the process runs. No Rust object is in it, and rustc's increments are atomic.
    let values = unsafe { std::slice::from_raw_parts(start as *const AtomicU64, count) };
    Some(Counters { section, values })
});

/// The addresses of the counters of `tracee`, if it runs the tracer's instrumented executable.
pub(super) fn counters(tracee: Tracee) -> Option<Range<u64>> {
    let section = &OWN.as_ref()?.section;
    regions(tracee).into_iter().find_map(|region| section.addresses_in(region))
}

/// Keeps `command` from writing a profile into its folder, if the tracer collects its counts.
pub(super) fn discard_profile(command: &mut Command) {
    if OWN.as_ref().is_some_and(|own| own.section.executable == command.get_program())
        && command.get_envs().all(|(name, _)| name != PROFILE_VARIABLE)
    {
        command.env(PROFILE_VARIABLE, "/dev/null");
    }
}

/// Moves the counts of the stopped process of `tracee` to the tracer. Its counters are then zero,
/// so nothing counts twice if the process goes on or forks.
pub(super) fn collect(tracee: Tracee) {
    let Some((own, addresses)) = OWN.as_ref().zip(counters(tracee)) else { return };
    let Ok(bytes) = tracee.read(addresses.start, size_of_val(own.values)) else { return };
    let pages = bytes.chunks(PAGE).zip(own.values.chunks(PAGE / COUNTER_SIZE));
    for (address, (page, totals)) in addresses.step_by(PAGE).zip(pages) {
        let zeros = &ZEROS[..page.len()];
        if page != zeros && tracee.write(address, zeros).is_ok() {
            for (count, total) in page.as_chunks().0.iter().zip(totals) {
                total.fetch_add(u64::from_le_bytes(*count), Relaxed);
            }
        }
    }
}
