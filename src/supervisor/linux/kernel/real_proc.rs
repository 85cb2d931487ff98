//! The files of the real `/proc` that are a clock or a source of randomness.
//!
//! A machine with private files has a `/proc` of its own. Any other program opens the real files,
//! so the tracer answers its reads of these.

use std::os::unix::fs::MetadataExt;
use std::sync::LazyLock;

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};
use nix::{Result, libc};

use super::Kernel;
use super::descriptors::File;
use super::namespace::{random_uuid, uptime};
use super::thread::Syscall;
use crate::disk::path_of;

static PROC_DEVICE: LazyLock<Option<u64>> =
    LazyLock::new(|| std::fs::metadata("/proc/self").ok().map(|it| it.dev()));

/// The function that gives the virtual text of `file`, if its real text must not be read.
pub(super) fn virtual_text(file: &File) -> Option<fn(&mut Kernel) -> String> {
    if Some(file.status.st_dev) != *PROC_DEVICE {
        return None;
    }
    match path_of(&file.fd).read_link().ok()?.to_str()? {
        "/proc/uptime" => Some(uptime),
        "/proc/sys/kernel/random/uuid" => Some(random_uuid),
        _ => None,
    }
}

/// Fills the `buffers` of the read in `call` as if `file` had this `text`, and returns the number
/// of bytes.
pub(super) fn read_text(
    call: &Syscall,
    buffers: impl Iterator<Item = (u64, usize)>,
    file: &File,
    text: &str,
) -> Result<i64> {
    let has_offset = matches!(call.number(), libc::SYS_pread64 | libc::SYS_preadv);
    let start = match has_offset {
        true => call.arguments()[3].cast_signed(),
        false => lseek(&file.fd, 0, Whence::SeekCur)?,
    };
    let skipped = usize::try_from(start).map_err(|_| Errno::EINVAL)?;
    let (mut rest, mut total) = (text.as_bytes().get(skipped..).unwrap_or_default(), 0);
    for (address, length) in buffers {
        let (bytes, later) = rest.split_at(length.min(rest.len()));
        call.tracee.write(address, bytes)?;
        (rest, total) = (later, total + bytes.len() as i64);
    }
    if !has_offset {
        lseek(&file.fd, start + total, Whence::SeekSet)?;
    }
    Ok(total)
}
