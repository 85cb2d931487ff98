//! Shared mappings of files. A write through one needs no system call, so the disk is told which
//! files it has to watch.

use std::ffi::OsStr;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use nix::fcntl::OFlag;
use nix::libc::{self, MAP_ANONYMOUS, MAP_SHARED, MS_SYNC, PROT_WRITE};

use crate::disk::{Recorder, path_of};
use crate::linux::kernel::descriptors::Descriptors;
use crate::linux::kernel::thread::Syscall;

/// Tells `recorder` about the files that an `mmap` or an `mprotect` is about to make writable
/// through a shared mapping.
pub(super) fn note(call: &Syscall, descriptors: &Descriptors, recorder: &mut Recorder) {
    let [_, _, access, flags, fd, _] = call.arguments().map(|argument| argument as i32);
    let is_writable = access & PROT_WRITE != 0;
    if call.number() != libc::SYS_mmap {
        if is_writable && recorder.may_unprotect {
            mapped_ranges(call).iter().for_each(|range| recorder.mapped_at(&range.file));
        }
    } else if flags & (MAP_SHARED | MAP_ANONYMOUS) == MAP_SHARED
        && let Ok(file) = descriptors.get(fd)
        && file.status.st_mode & libc::S_IFMT == libc::S_IFREG
        && file.flags().is_ok_and(|flags| flags.contains(OFlag::O_RDWR))
    {
        if is_writable {
            recorder.mapped(&path_of(&file.fd));
        } else {
            recorder.may_unprotect = true;
        }
    }
}

/// A part of a file that has a shared mapping.
pub(in crate::linux::kernel) struct MappedRange {
    /// The real path of the file, as `/proc` shows it.
    pub file: PathBuf,
    pub bytes: Range<u64>,
}

/// The part of a file for which the `msync` in `call` waits; `None` without `MS_SYNC`, or without a
/// shared mapping.
pub(in crate::linux::kernel) fn synced_mapping(call: &Syscall) -> Option<MappedRange> {
    if call.arguments()[2] as i32 & MS_SYNC == 0 {
        return None;
    }
    // `mprotect` and `madvise` split one mapping into several.
    let join = |first: MappedRange, next: MappedRange| match first.file == next.file {
        true => {
            let (one, other) = (first.bytes, next.bytes);
            MappedRange { bytes: one.start.min(other.start)..one.end.max(other.end), ..first }
        }
        false => first,
    };
    mapped_ranges(call).into_iter().filter(|range| range.file.exists()).reduce(join)
}

/// The parts of files with a shared mapping in the range of addresses that the first two arguments
/// of `call` give.
fn mapped_ranges(call: &Syscall) -> Vec<MappedRange> {
    let [start, length, ..] = call.arguments();
    let end = start.saturating_add(length);
    let range = |line: &[u8]| {
        let fields = Vec::from_iter(line.splitn(6, |byte| *byte == b' '));
        let [range, [.., b's'], offset, _, _, path] = fields[..] else { return None };
        let (from, to) = str::from_utf8(range).ok()?.split_once('-')?;
        let number = |text| u64::from_str_radix(text, 16).ok();
        let (from, to, offset) =
            (number(from)?, number(to)?, number(str::from_utf8(offset).ok()?)?);
        (from < end && start < to).then(|| MappedRange {
            file: OsStr::from_bytes(path.trim_ascii_start()).into(),
            bytes: offset + (start.max(from) - from)..offset + (end.min(to) - from),
        })
    };
    let maps = call.tracee.read_proc("maps");
    maps.split(|byte| *byte == b'\n').filter_map(range).collect()
}
