//! The reads and the writes of asynchronous I/O, which the tracer makes by its own descriptor.

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::libc::{RWF_APPEND, RWF_DSYNC, RWF_HIPRI, RWF_NOWAIT, RWF_SYNC, S_IFDIR, S_IFREG};
use rustix::io::{pread, pwrite};

use crate::disk::{Edit, PAGE, Scope, path_of};
use crate::linux::abi::{Iocb, Iovec};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::File;
use crate::linux::kernel::disk::{appends, errno_of, is_synchronous, length, short_length};
use crate::linux::kernel::thread::Syscall;
use crate::point::{CallKind, Decision, Extent, Point};

const IOCB_CMD_PREAD: u16 = 0;
const IOCB_CMD_PWRITE: u16 = 1;
const IOCB_CMD_FSYNC: u16 = 2;
const IOCB_CMD_FDSYNC: u16 = 3;
const IOCB_CMD_PREADV: u16 = 7;
const IOCB_CMD_PWRITEV: u16 = 8;

const KNOWN_FLAGS: i32 = RWF_APPEND | RWF_DSYNC | RWF_HIPRI | RWF_NOWAIT | RWF_SYNC;
/// The most bytes that one request transfers. A longer one is short, as beyond 2 GB on Linux.
const LENGTH_MAX: u64 = 1 << 28;

/// What has become of a request within `io_submit`.
pub(super) enum Transfer {
    /// The step ends before the request, at this point.
    Stopped(Point),
    /// The event of the request has this `result`, unless its `sync` fails.
    Done { result: i64, sync: Option<Scope> },
}

/// The result of a read or a write, as an event has it.
fn result_of(transfer: rustix::io::Result<usize>) -> i64 {
    transfer.map_or_else(|error| -i64::from(error.raw_os_error()), |count| count as i64)
}

/// Calls `work` with `length` bytes that are aligned like the first of the program's `buffers`.
/// `O_DIRECT` depends on that.
fn with_aligned<T>(buffers: &[Iovec], length: u64, work: impl FnOnce(&mut [u8]) -> T) -> T {
    let mut memory = vec![0; (length + PAGE) as usize];
    let wanted = buffers.first().map_or(0, |buffer| buffer.base);
    let start = wanted.wrapping_sub(memory.as_ptr().addr() as u64) % PAGE;
    work(&mut memory[start as usize..][..length as usize])
}

/// Calls `copy` for each of the program's `buffers` and its part of `bytes`.
fn for_each_part(
    buffers: &[Iovec],
    mut bytes: &mut [u8],
    copy: &dyn Fn(u64, &mut [u8]) -> Result<()>,
) -> Result<()> {
    for Iovec { base, len } in buffers {
        let (part, rest) = bytes.split_at_mut(bytes.len().min(*len as usize));
        if !part.is_empty() {
            copy(*base, part)?;
        }
        bytes = rest;
    }
    Ok(())
}

impl Kernel {
    /// Transfers the data of the request `iocb` on `file`. An error is one of `io_submit` itself.
    pub(super) fn transfer(&self, call: &Syscall, iocb: &Iocb, file: &File) -> Result<Transfer> {
        let sync = |scope| Ok(Transfer::Done { result: 0, sync: Some(scope) });
        let (kind, buffers) = match (iocb.lio_opcode, file.kind()) {
            _ if iocb.reserved2 != 0 => return Err(Errno::EINVAL),
            (IOCB_CMD_FSYNC, S_IFREG | S_IFDIR) => return sync(Scope::File(file.identity())),
            (IOCB_CMD_FDSYNC, S_IFREG | S_IFDIR) => return sync(Scope::Data(file.identity())),
            (IOCB_CMD_PREAD, S_IFREG) => {
                (CallKind::Read, vec![Iovec { base: iocb.buf, len: iocb.nbytes }])
            }
            (IOCB_CMD_PWRITE, S_IFREG) => {
                (CallKind::Write, vec![Iovec { base: iocb.buf, len: iocb.nbytes }])
            }
            (IOCB_CMD_PREADV, S_IFREG) => {
                (CallKind::Read, call.tracee.read_iovecs(iocb.buf, iocb.nbytes)?)
            }
            (IOCB_CMD_PWRITEV, S_IFREG) => {
                (CallKind::Write, call.tracee.read_iovecs(iocb.buf, iocb.nbytes)?)
            }
            _ => return Err(Errno::EINVAL),
        };
        let is_read = kind == CallKind::Read;
        let wrong_mode = if is_read { OFlag::O_WRONLY } else { OFlag::O_RDONLY };
        if file.flags()? & OFlag::O_ACCMODE == wrong_mode {
            return Err(Errno::EBADF);
        } else if iocb.rw_flags & !KNOWN_FLAGS != 0 {
            return Err(Errno::EOPNOTSUPP);
        }
        let mut offset = u64::try_from(iocb.offset).or(Err(Errno::EINVAL))?;
        if !is_read && appends(file, iocb.rw_flags)? {
            offset = length(file)?;
        }
        let asked = buffers.iter().map(|buffer| buffer.len).fold(0, u64::saturating_add);
        let mut length = asked.min(LENGTH_MAX);
        let find = |kernel: &Kernel, _: &Syscall| {
            kernel.point_on(kind, file).filter(|_| !is_read || kernel.observes_reads())
        };
        let short_length = if is_read { None } else { short_length(file, offset, length) };
        let extent = Extent { offset: Some(offset), length, short_length };
        match self.decide(call, &find, &|_| Some(extent)) {
            Some((point, Decision::Stop)) => return Ok(Transfer::Stopped(Point::clone(&point))),
            Some((_, Decision::Fail(error))) => {
                return Ok(Transfer::Done { result: -(errno_of(error) as i64), sync: None });
            }
            Some((_, Decision::Shorten(short))) => length = short,
            Some((_, Decision::Proceed)) | None => {}
        }
        let result = with_aligned(&buffers, length, |bytes| {
            if is_read {
                self.read_into(call, &buffers, bytes, file, offset)
            } else {
                self.write_from(call, &buffers, bytes, file, offset)
            }
        });
        let result = result.unwrap_or_else(|error| -(error as i64));
        let is_synced = !is_read && result > 0 && is_synchronous(file, iocb.rw_flags)?;
        Ok(Transfer::Done { result, sync: is_synced.then_some(Scope::LastWrite(file.identity())) })
    }

    /// Reads `file` from `offset` on into `bytes`, and from there into the program's `buffers`.
    fn read_into(
        &self,
        call: &Syscall,
        buffers: &[Iovec],
        bytes: &mut [u8],
        file: &File,
        offset: u64,
    ) -> Result<i64> {
        self.note_read(file);
        // No query describes this read.
        self.inputs.iter().for_each(|inputs| inputs.set_incomplete());
        let result = result_of(pread(&file.fd, &mut *bytes, offset));
        let read = &mut bytes[..result.max(0) as usize];
        for_each_part(buffers, read, &|address, part| call.tracee.write(address, part))?;
        Ok(result)
    }

    /// Copies the program's `buffers` into `bytes`, and writes those to `file` from `offset` on.
    fn write_from(
        &self,
        call: &Syscall,
        buffers: &[Iovec],
        bytes: &mut [u8],
        file: &File,
        offset: u64,
    ) -> Result<i64> {
        for_each_part(buffers, bytes, &|address, part| {
            call.tracee.read(address, part.len()).map(|read| part.copy_from_slice(&read))
        })?;
        self.note_write(file);
        let execute = || Ok(result_of(pwrite(&file.fd, bytes, offset)));
        match self.devices.disk.as_ref().map(|disk| disk.recorder()) {
            Some(mut recorder) if recorder.is_recording() => {
                recorder.set_time(self.clock.now());
                let edit = Edit::Write(offset..offset.saturating_add(bytes.len() as u64));
                recorder.edit(&path_of(&file.fd), edit, execute)
            }
            _ => execute(),
        }
    }
}
