//! The bytes that a call concerns, and the short write that a full disk makes of it.

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use zerocopy::IntoBytes;

use super::{synced_mapping, writes};
use crate::disk::PAGE;
use crate::linux::arch::libc::*;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::{Descriptors, File};
use crate::linux::kernel::thread::Syscall;
use crate::point::{CallKind, Extent};

/// The extent of `call`, which is at a point of this `kind`, if the call has one.
pub(in crate::linux::kernel) fn extent(
    call: &Syscall,
    kind: CallKind,
    descriptors: &Descriptors,
) -> Option<Extent> {
    let (offset, length) = match (call.number(), call.arguments()) {
        (SYS_truncate | SYS_ftruncate, [_, length, ..]) => (None, length),
        _ if kind == CallKind::Truncate => (None, 0),
        (SYS_fallocate, [_, _, offset, length, ..])
        | (SYS_sync_file_range, [_, offset, length @ (1..), ..]) => (Some(offset), length),
        (SYS_msync, _) => {
            let bytes = synced_mapping(call)?.bytes;
            (Some(bytes.start), bytes.end - bytes.start)
        }
        // The length of such a transfer is known only afterwards.
        (SYS_splice, _) => return None,
        _ if kind == CallKind::Write => {
            let file = writes::written_file(call, descriptors)?;
            let offset = writes::offset(call, &file).ok()?;
            let length = length_of_copy(call, descriptors)
                .or_else(|| writes::count(call, descriptors).ok())?;
            let short_length = short_length(&file, offset, length);
            return Some(Extent { offset: Some(offset), length, short_length });
        }
        _ => return None,
    };
    Some(Extent { offset, length, short_length: None })
}

/// The number of bytes that `call` copies from a regular file, if it is such a copy.
pub(in crate::linux::kernel) fn length_of_copy(
    call: &Syscall,
    descriptors: &Descriptors,
) -> Option<u64> {
    let ((SYS_copy_file_range, [source, address, _, _, count, _])
    | (SYS_sendfile, [_, source, address, count, ..])) = (call.number(), call.arguments())
    else {
        return None;
    };
    let source = descriptors.get(source as i32).ok().filter(|file| file.kind() == S_IFREG)?;
    let start = match address {
        0 => writes::position(call, &source),
        _ => call.tracee.read_value(address),
    };
    Some(count.min(writes::length(&source).ok()?.saturating_sub(start.ok()?)))
}

/// The bytes that a write stores if the disk fills up within it.
///
/// Linux stops at the end of a page. An append that continues a page is cut in its middle, because
/// it would cross the end of that page if the earlier appends were longer.
pub(in crate::linux::kernel) fn short_length(file: &File, offset: u64, length: u64) -> Option<u64> {
    let rest_of_page = PAGE - offset % PAGE;
    if length > rest_of_page {
        return Some(rest_of_page + (length - rest_of_page) / 2 / PAGE * PAGE);
    }
    let continues_page = rest_of_page < PAGE && writes::length(file) == Ok(offset);
    let needs_alignment = file.flags().ok()?.contains(OFlag::O_DIRECT);
    (continues_page && !needs_alignment && length > 1).then_some(length / 2)
}

impl Kernel {
    /// Replaces the arguments of a write, so that it stores only `length` bytes.
    pub(in crate::linux::kernel) fn shorten(&self, call: &mut Syscall, length: u64) -> Result<()> {
        match (call.number(), call.arguments()) {
            (SYS_writev | SYS_pwritev | SYS_pwritev2, [_, address, count, ..]) => {
                let (mut buffers, mut left) = (call.tracee.read_iovecs(address, count)?, length);
                buffers.retain_mut(|buffer| {
                    buffer.len = buffer.len.min(left);
                    left -= buffer.len;
                    buffer.len > 0
                });
                // With too many buffers to pass on, the disk is full before the first one.
                let address = self.lend(call, 0, buffers.as_bytes()).or(Err(Errno::ENOSPC))?;
                call.replace_argument(1, address);
                call.replace_argument(2, buffers.len() as u64);
            }
            (SYS_sendfile, _) => call.replace_argument(3, length),
            (SYS_copy_file_range, _) => call.replace_argument(4, length),
            _ => call.replace_argument(2, length),
        }
        Ok(())
    }
}
