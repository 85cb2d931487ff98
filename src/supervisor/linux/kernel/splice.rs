//! `sendfile` and `splice`, with the behaviour `has_splice`. The tracer copies the bytes,
//! since either file may be virtual.

use std::rc::Rc;

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::poll::PollFlags;
use nix::sys::uio::{pread, pwrite};
use nix::unistd::{Whence, lseek, read, write};

use super::buffers::CHUNK;
use super::descriptors::File;
use super::network::Handle;
use super::process::SignalInfo;
use super::thread::{Action, Event, Syscall};
use super::{Kernel, real_proc};
use crate::disk::{Edit, path_of};
use crate::linux::arch::libc;

/// The source or the destination of a transfer.
struct End {
    fd: i32,
    file: Rc<File>,
    /// The virtual socket, if the file is one.
    socket: Option<Handle>,
    /// The address of the offset in the program's memory; null to use the file's own offset.
    offset: u64,
}

impl End {
    fn is_regular(&self) -> bool {
        self.file.kind() == libc::S_IFREG
    }

    fn position(&self, call: &Syscall) -> Result<i64> {
        match self.offset {
            0 => lseek(&self.file.fd, 0, Whence::SeekCur),
            address => call.tracee.read_value(address),
        }
    }

    fn advance(&self, call: &Syscall, count: usize) -> Result<()> {
        let position = self.position(call)? + count as i64;
        match self.offset {
            0 => lseek(&self.file.fd, position, Whence::SeekSet).map(drop),
            address => call.tracee.write_value(address, &position),
        }
    }
}

/// The result of one attempt to move bytes.
enum Moved {
    /// This number of bytes has moved, which is 0 at the end of the source.
    Bytes(usize),
    /// The source has nothing to read.
    NoInput,
    /// The destination has no room.
    NoRoom,
}

impl Kernel {
    fn end_of_transfer(&mut self, call: &Syscall, fd: u64, offset: u64) -> Result<End> {
        let file = self.tasks.processes[&call.process].descriptors.get(fd as i32)?;
        let end = End { fd: fd as i32, socket: self.internet_socket(&file), file, offset };
        if offset != 0 && !end.is_regular() { Err(Errno::ESPIPE) } else { Ok(end) }
    }

    /// Handles `sendfile` and `splice`.
    pub(super) fn splice(&mut self, call: &mut Syscall) -> Result<Action> {
        let is_sendfile = call.number() == libc::SYS_sendfile;
        let [from, from_offset, to, to_offset, count, flags] = match call.arguments() {
            [to, from, offset, count, ..] if is_sendfile => [from, offset, to, 0, count, 0],
            arguments => arguments,
        };
        let from = self.end_of_transfer(call, from, from_offset)?;
        let to = self.end_of_transfer(call, to, to_offset)?;
        validate(&from, &to, is_sendfile)?;
        while (call.written as u64) < count.min(i32::MAX as u64) {
            let wanted = (count - call.written as u64).min(CHUNK as u64) as usize;
            let (end, event) = match self.move_bytes(call, &from, &to, wanted) {
                Ok(Moved::Bytes(0)) => break,
                Ok(Moved::Bytes(moved)) => {
                    call.written += moved;
                    continue;
                }
                Ok(Moved::NoInput) => (&from, PollFlags::POLLIN),
                Ok(Moved::NoRoom) => (&to, PollFlags::POLLOUT),
                Err(_) if call.written > 0 => break,
                Err(Errno::EPIPE) => {
                    let (number, code) = (libc::SIGPIPE, libc::SI_USER);
                    let info = SignalInfo { number, code, sender: call.process, value: 0 };
                    self.send_signal(call.process, Some(call.thread), info)?;
                    return Err(Errno::EPIPE);
                }
                Err(error) => return Err(error),
            };
            // The call's own flag concerns only its pipes.
            let has_flag =
                flags as u32 & libc::SPLICE_F_NONBLOCK != 0 && end.file.kind() == libc::S_IFIFO;
            let blocks = !has_flag && !end.file.flags()?.contains(OFlag::O_NONBLOCK);
            return Ok(match (blocks, call.written) {
                (true, 0) => Action::wait_for(Event::Files(vec![(end.fd, event)])),
                (true, _) if is_sendfile => Action::wait_for(Event::Files(vec![(end.fd, event)])),
                (false, 0) => Action::Polled((-libc::EAGAIN).into()),
                (_, moved) => Action::Return(moved as i64),
            });
        }
        Ok(Action::Return(call.written as i64))
    }

    /// Moves at most `wanted` bytes. It takes no more from the source than the destination accepts.
    fn move_bytes(&mut self, call: &Syscall, from: &End, to: &End, wanted: usize) -> Result<Moved> {
        let room = match &to.socket {
            Some(socket) => self.room_in_socket(socket)?,
            None if to.is_regular() || self.streams.find(&to.file).is_some() => CHUNK,
            None if to.file.events(PollFlags::POLLOUT).is_empty() => 0,
            None if from.is_regular() || from.socket.is_some() => CHUNK,
            // What has been read from this source can't be put back, and so must fit.
            None => libc::PIPE_BUF,
        };
        if room == 0 {
            return Ok(Moved::NoRoom);
        }
        let mut bytes = vec![0; wanted.min(room)];
        let length = match &from.socket {
            Some(socket) => self.read_socket(socket, &mut bytes, true),
            None if from.is_regular() => pread(&from.file.fd, &mut bytes, from.position(call)?),
            None if from.file.events(PollFlags::POLLIN).is_empty() => Err(Errno::EAGAIN),
            None => read(&from.file.fd, &mut bytes),
        };
        match length {
            Err(Errno::EAGAIN) => return Ok(Moved::NoInput),
            Ok(0) => return Ok(Moved::Bytes(0)),
            length => bytes.truncate(length?),
        }
        self.note_read(&from.file);
        let moved = match self.put_bytes(call, to, &bytes) {
            Err(Errno::EAGAIN) => return Ok(Moved::NoRoom),
            moved => moved?,
        };
        match &from.socket {
            Some(socket) => drop(self.read_socket(socket, &mut bytes[..moved], false)?),
            None if from.is_regular() => from.advance(call, moved)?,
            None => {}
        }
        Ok(Moved::Bytes(moved))
    }

    /// Writes as many of `bytes` as fit without blocking, and returns their number.
    fn put_bytes(&mut self, call: &Syscall, to: &End, bytes: &[u8]) -> Result<usize> {
        if let Some(socket) = &to.socket {
            return self.write_socket(socket, bytes);
        } else if let Some(stream) = self.streams.find(&to.file) {
            self.capture_bytes(stream, bytes);
            return if self.failure.is_none() { Ok(bytes.len()) } else { Err(Errno::EIO) };
        } else if !to.is_regular() {
            let flags = to.file.flags()?;
            to.file.set_flags(flags | OFlag::O_NONBLOCK)?;
            let written = write(&to.file.fd, bytes);
            return to.file.set_flags(flags).and(written);
        }
        self.note_write(&to.file);
        let start = to.position(call)?;
        let execute = || pwrite(&to.file.fd, bytes, start).map(|written| written as i64);
        let written = match self.devices.disk.as_ref().map(|disk| disk.recorder()) {
            Some(mut recorder) if recorder.is_recording() => {
                let edit = Edit::Write(start as u64..start as u64 + bytes.len() as u64);
                recorder.edit(&path_of(&to.file.fd), edit, execute)?
            }
            _ => execute()?,
        };
        to.advance(call, written as usize).map(|()| written as usize)
    }
}

/// Refuses the pairs of files that Linux refuses. It also refuses a source that may be random or a
/// clock, and a destination whose writes are synchronous. Programs then copy by themselves.
fn validate(from: &End, to: &End, is_sendfile: bool) -> Result<()> {
    let access = |end: &End| end.file.flags().map(|flags| flags & OFlag::O_ACCMODE);
    if access(from)? == OFlag::O_WRONLY || access(to)? == OFlag::O_RDONLY {
        return Err(Errno::EBADF);
    }
    let is_pipe = |end: &End| end.file.kind() == libc::S_IFIFO;
    let has_source = match is_sendfile {
        true => from.is_regular(),
        false => is_pipe(from) || is_pipe(to) && from.file.kind() != libc::S_IFCHR,
    };
    let is_special =
        to.is_regular() && to.file.flags()?.intersects(OFlag::O_APPEND | OFlag::O_DSYNC);
    let is_virtual = real_proc::virtual_text(&from.file).is_some();
    if has_source && !is_special && !is_virtual { Ok(()) } else { Err(Errno::EINVAL) }
}
