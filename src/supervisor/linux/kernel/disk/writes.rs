//! The calls that change the contents of an open file.

use std::rc::Rc;

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::libc::*;
use nix::sys::stat::fstat;
use nix::unistd::{Whence, lseek};

use crate::disk::{Edit, Recorder, path_of};
use crate::linux::kernel::descriptors::{Descriptors, File};
use crate::linux::kernel::thread::Syscall;

/// The file whose contents `call` changes, if that is a regular file.
pub(in crate::linux::kernel) fn written_file(
    call: &Syscall,
    descriptors: &Descriptors,
) -> Option<Rc<File>> {
    let fd = call.arguments()[if call.number() == SYS_copy_file_range { 2 } else { 0 }] as i32;
    descriptors.get(fd).ok().filter(|file| file.kind() == S_IFREG)
}

/// The flags of `call`, such as `RWF_DSYNC`, if it is a `pwritev2`.
pub(in crate::linux::kernel) fn flags_of_write(call: &Syscall) -> i32 {
    if call.number() == SYS_pwritev2 { call.arguments()[5] as i32 } else { 0 }
}

/// Whether a write to `file` with these `flags` of `pwritev2` ends only when it is durable.
pub(in crate::linux::kernel) fn is_synchronous(file: &File, flags: i32) -> Result<bool> {
    // `O_SYNC` includes `O_DSYNC`.
    Ok(flags & (RWF_DSYNC | RWF_SYNC) != 0 || file.flags()?.contains(OFlag::O_DSYNC))
}

/// Whether a write to `file` with these `flags` of `pwritev2` goes to the end of the file.
pub(in crate::linux::kernel) fn appends(file: &File, flags: i32) -> Result<bool> {
    let is_of_file = flags & RWF_NOAPPEND == 0 && file.flags()?.contains(OFlag::O_APPEND);
    Ok(is_of_file || flags & RWF_APPEND != 0)
}

/// Lets Linux run `call` on the regular `file`, tells `recorder` about the edit, and returns the
/// call's result.
pub(super) fn execute(
    call: &Syscall,
    file: &File,
    descriptors: &Descriptors,
    recorder: &mut Recorder,
) -> Result<i64> {
    let edit = match (call.number(), call.arguments()) {
        (SYS_ftruncate, [_, length, ..]) => Edit::SetLength(length),
        (SYS_fallocate, [_, mode, offset, count, ..]) => {
            allocation(file, mode as i32, offset, offset.saturating_add(count))?
        }
        _ => {
            let offset = offset(call, file)?;
            Edit::Write(offset..offset.saturating_add(count(call, descriptors)?))
        }
    };
    recorder.edit(&path_of(&file.fd), edit, || call.execute(call.number(), &call.arguments()))
}

pub(in crate::linux::kernel) fn length(file: &File) -> Result<u64> {
    Ok(fstat(&file.fd)?.st_size as u64)
}

fn allocation(file: &File, mode: i32, start: u64, end: u64) -> Result<Edit> {
    let end = if mode & FALLOC_FL_KEEP_SIZE == 0 { end } else { end.min(length(file)?) };
    match mode & !FALLOC_FL_KEEP_SIZE {
        0 => Ok(Edit::Extend(end)),
        FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE => Ok(Edit::Zero(start..end)),
        _ => Err(Errno::EOPNOTSUPP),
    }
}

/// The offset at which `call` reads or writes `file`, unless it appends.
pub(in crate::linux::kernel) fn position(call: &Syscall, file: &File) -> Result<u64> {
    match call.number() {
        SYS_pread64 | SYS_preadv | SYS_pwrite64 | SYS_pwritev => Ok(call.arguments()[3]),
        SYS_pwritev2 if call.arguments()[3] != u64::MAX => Ok(call.arguments()[3]),
        _ => lseek(&file.fd, 0, Whence::SeekCur).map(i64::cast_unsigned),
    }
}

/// The offset in `file` at which the write of `call` begins. With `O_APPEND`, Linux ignores the
/// offset of a `pwrite`.
pub(super) fn offset(call: &Syscall, file: &File) -> Result<u64> {
    match (call.number(), call.arguments()[3]) {
        _ if appends(file, flags_of_write(call))? => length(file),
        (SYS_copy_file_range, address @ 1..) => call.tracee.read_value(address),
        // Some files of `/proc` have no offset.
        _ => Ok(position(call, file).unwrap_or(0)),
    }
}

/// The most bytes that a call may write.
pub(super) fn count(call: &Syscall, descriptors: &Descriptors) -> Result<u64> {
    match (call.number(), call.arguments()) {
        (SYS_writev | SYS_pwritev | SYS_pwritev2, [_, address, count, ..]) => {
            let buffers = call.tracee.read_iovecs(address, count)?;
            Ok(buffers.iter().map(|buffer| buffer.len).fold(0, u64::saturating_add))
        }
        (SYS_copy_file_range, [source, _, _, _, count, _]) => {
            Ok(count.min(length(&*descriptors.get(source as i32)?)?))
        }
        (_, [_, _, count, ..]) => Ok(count),
    }
}
