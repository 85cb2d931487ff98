//! Finds a recorded preemption point in a running program.
//!
//! A trace may come from another machine, on which libraries had other addresses or versions, or
//! from another build of the program. So the recorded address is only the first guess. The second
//! is the same offset in a mapped file, and the last is the function with the same name.

use std::fs::File;
use std::os::unix::fs::FileExt;

use super::arch::{Decoded, Flow, instructions, opcode};
use super::mappings::{FilePosition, Region, regions};
use super::symbols::Symbols;
use super::tracee::Tracee;
use crate::{Site, SiteKind};

/// An instruction in a process, with the eight bytes that must be at its address.
#[derive(Clone, Copy)]
pub(super) struct Location {
    pub address: u64,
    pub code: u64,
}

/// Reads `length` bytes at `offset` in the file of `region`, if the region maps that offset.
/// Returns their address too.
fn read_code(region: &Region, offset: u64, length: u64) -> Option<(u64, Vec<u8>)> {
    let address = region.addresses.start.checked_add(offset.checked_sub(region.offset)?)?;
    let room = region.addresses.end.checked_sub(address)?;
    let mut bytes = vec![0; length.min(room) as usize];
    File::open(&region.name).ok()?.read_exact_at(&mut bytes, offset).ok()?;
    Some((address, bytes))
}

fn at_same_offset(site: &Site, region: &Region) -> Option<Location> {
    let offset = Symbols::of(region.name.as_ref()).offset(site.offset)?;
    let (address, bytes) = read_code(region, offset, 8)?;
    (bytes == site.code.to_le_bytes()).then_some(Location { address, code: site.code })
}

/// The preemption points of this `kind` in the function with `size` bytes that begins `code`, which
/// is at the address `start`.
fn points_in(start: u64, code: &[u8], size: u64, kind: SiteKind) -> Vec<Location> {
    let (mut points, mut previous) = (Vec::new(), None);
    for decoded @ Decoded { address, .. } in instructions(start, code) {
        let rest = &code[(address - start) as usize..];
        let Some(bytes) = rest.first_chunk().filter(|_| address - start < size) else { break };
        let as_follower = kind_after(std::mem::replace(&mut previous, decoded.kind), &decoded);
        if decoded.kind.or(as_follower) == Some(kind) || kind == SiteKind::Load && decoded.is_load {
            points.push(Location { address, code: u64::from_le_bytes(*bytes) });
        }
    }
    points
}

/// The kind of preemption point that `instruction` is because it follows one of the kind
/// `previous`.
pub(super) fn kind_after(previous: Option<SiteKind>, instruction: &Decoded) -> Option<SiteKind> {
    match (previous?, instruction.flow) {
        (_, Flow::SystemCall { .. } | Flow::Unsteppable { .. }) => None,
        _ if instruction.kind == Some(SiteKind::Atomic) => None,
        (SiteKind::Store, _) => Some(SiteKind::AfterStore),
        (SiteKind::Atomic, _) => Some(SiteKind::AfterAtomic),
        (SiteKind::SystemCall, _) => Some(SiteKind::AfterSystemCall),
        _ => None,
    }
}

/// The site of the instruction at `location`, which is at `position` in the file with `symbols`.
pub(super) fn describe(
    symbols: &Symbols,
    position: &FilePosition,
    Location { address, code }: Location,
    kind: SiteKind,
) -> Site {
    let file = position.path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let offset = symbols.address(position.offset);
    let function = symbols.function(offset);
    Site { address, code, file, offset, function, kind, callers: Vec::new() }
}

/// The points of the kind of `site` in the functions with its name: those with its bytes, or else
/// those with its opcode, or else all. Which of several a thread will execute is not known.
fn in_same_function(site: &Site, region: &Region) -> Vec<Location> {
    let (symbols, mut points) = (Symbols::of(region.name.as_ref()), Vec::new());
    for function in site.function.iter().flat_map(|name| symbols.functions_named(name)) {
        let (offset, size) = (symbols.offset(function.start), function.end - function.start);
        if let Some((start, code)) = offset.and_then(|it| read_code(region, it, size + 8)) {
            points.extend(points_in(start, &code, size, site.kind));
        }
    }
    let likeness = |it: &Location| (it.code == site.code, opcode(it.code) == opcode(site.code));
    let best = points.iter().map(likeness).max();
    points.retain(|point| Some(likeness(point)) == best);
    points
}

/// The instructions in `processes` that stand for `site`, which is not at its recorded address.
pub(super) fn find(site: &Site, processes: impl Iterator<Item = Tracee>) -> Vec<Location> {
    let mut files = Vec::from_iter(processes.flat_map(regions).filter(Region::is_code_of_file));
    let has_name = |region: &Region| site.is_in_file(&region.name);
    let is_library = |path: &str| path.ends_with(".so") || path.contains(".so.");
    if files.iter().any(has_name) {
        files.retain(has_name);
    }
    files.retain(|file| is_library(&file.name) == is_library(&site.file));
    let mut unchanged = Vec::from_iter(files.iter().filter_map(|file| at_same_offset(site, file)));
    // Several executables of a program may map one library. A container changes only the high bits
    // of its addresses, so the low bits still tell in which of them the point was recorded.
    let has_low_bits = |location: &Location| location.address as u32 == site.address as u32;
    if unchanged.iter().any(has_low_bits) {
        unchanged.retain(has_low_bits);
    }
    if !unchanged.is_empty() {
        return unchanged;
    }
    files.iter().flat_map(|file| in_same_function(site, file)).collect()
}
