//! Reading and writing: the standard streams, pipes, pairs of sockets and random devices.

use std::collections::VecDeque;
use std::io::Write;
use std::os::fd::OwnedFd;
use std::process::{Child, ChildStdin};
use std::rc::Rc;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::socket::{SockType, getsockopt, sockopt};
use nix::sys::stat::{fstat, makedev};
use nix::sys::time::TimeValLike;
use nix::unistd::pipe2;
use nix::{Result, libc};

use super::buffers::{CHUNK, chunks};
use super::descriptors::File;
use super::thread::{Action, Event, Syscall};
use super::{Kernel, real_proc};
use crate::identity::Identity;
use crate::linux::abi::Msghdr;
use crate::output::{Capture, Stream};
use crate::time::{MICROSECOND, Time};

/// The bytes that the pipe of stdin holds.
pub(super) const INPUT_CAPACITY: usize = 8192;
const ZERO_DEVICE: u64 = makedev(1, 5);
const RANDOM_DEVICES: [u64; 2] = [makedev(1, 8), makedev(1, 9)];

/// The tracer's ends of a program's stdin, stdout and stderr.
pub(super) struct Streams {
    /// The pipe of stdin, until it is closed.
    stdin: Option<ChildStdin>,
    stdin_identity: Identity,
    /// Whether the pipe of stdin is to be closed when it has got all queued input.
    pub is_input_complete: bool,
    /// The input for which the pipe of stdin has no room yet.
    queued: VecDeque<u8>,
    /// The pipes of stdout and stderr. They stay empty: what is written to them is taken from the
    /// program's memory.
    outputs: [(Stream, File); 2],
    pub capture: Capture,
}

impl Streams {
    pub fn of(child: Child) -> Result<Self> {
        let Child { stdin: Some(stdin), stdout: Some(stdout), stderr: Some(stderr), .. } = child
        else {
            return Err(Errno::EBADF);
        };
        Self::of_pipes(stdin, stdout.into(), stderr.into())
    }

    /// New streams, and the program's ends of their pipes.
    pub fn new() -> Result<(Self, [OwnedFd; 3])> {
        let pipe = || pipe2(OFlag::O_CLOEXEC);
        let ((stdin, input), (output, stdout), (errors, stderr)) = (pipe()?, pipe()?, pipe()?);
        Ok((Self::of_pipes(input.into(), output, errors)?, [stdin, stdout, stderr]))
    }

    fn of_pipes(stdin: ChildStdin, stdout: OwnedFd, stderr: OwnedFd) -> Result<Self> {
        fcntl(&stdin, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        // Once a user's pipes exceed a quota, Linux makes new ones smaller, and runs would differ.
        fcntl(&stdout, FcntlArg::F_SETPIPE_SZ(1))?;
        fcntl(&stderr, FcntlArg::F_SETPIPE_SZ(1))?;
        fcntl(&stdin, FcntlArg::F_SETPIPE_SZ(INPUT_CAPACITY as i32))?;
        let outputs = [(Stream::Stdout, File::new(stdout)?), (Stream::Stderr, File::new(stderr)?)];
        let stdin_identity = fstat(&stdin).map(|it| Identity(it.st_dev, it.st_ino))?;
        let (is_input_complete, queued, capture) = Default::default();
        Ok(Self { stdin: Some(stdin), stdin_identity, is_input_complete, queued, outputs, capture })
    }

    /// The pipes of stdin, stdout and stderr.
    pub fn pipes(&self) -> [Identity; 3] {
        let [(_, stdout), (_, stderr)] = &self.outputs;
        [self.stdin_identity, stdout.identity(), stderr.identity()]
    }

    pub fn queue(&mut self, line: &str) {
        self.queued.extend(line.as_bytes());
        self.queued.push_back(b'\n');
    }

    /// Writes as much queued input as fits into the pipe of stdin.
    pub fn feed(&mut self) {
        if !self.queued.is_empty()
            && let Some(stdin) = &mut self.stdin
            && let Ok(written) = stdin.write(self.queued.make_contiguous())
        {
            self.queued.drain(..written);
        }
        self.stdin.take_if(|_| self.is_input_complete && self.queued.is_empty());
    }

    /// The output stream whose pipe is `file`, if it is stdout or stderr.
    pub fn find(&self, file: &File) -> Option<Stream> {
        let identity = |file: &File| (file.status.st_dev, file.status.st_ino);
        let output = self.outputs.iter().find(|(_, pipe)| identity(pipe) == identity(file));
        output.map(|(stream, _)| *stream)
    }
}

/// Writes the rest of the buffers of `call` to the non-blocking `file`. Fails with `EAGAIN` if they
/// don't all fit.
fn write_rest(call: &mut Syscall, file: &File) -> Result<()> {
    let mut chunks = chunks(call)?.peekable();
    while chunks.peek().is_some() {
        // Small buffers go together, since they may be one atomic write or one datagram.
        let mut bytes = Vec::new();
        while let Some((address, length)) = chunks.next_if(|_| bytes.len() < 4 * CHUNK) {
            bytes.extend(call.tracee.read(address, length)?);
        }
        let written = nix::unistd::write(&file.fd, &bytes)?;
        call.written += written;
        if written < bytes.len() {
            return Err(Errno::EAGAIN);
        }
    }
    Ok(())
}

impl Kernel {
    /// The action that makes `call` wait until its `file` has the `wanted` event. A socket may have
    /// a timeout for that.
    pub(super) fn wait_for_file(&self, call: &Syscall, file: &File, wanted: PollFlags) -> Action {
        let timeout = match wanted {
            _ if file.kind() != libc::S_IFSOCK => None,
            PollFlags::POLLIN => getsockopt(&file.fd, sockopt::ReceiveTimeout).ok(),
            _ => getsockopt(&file.fd, sockopt::SendTimeout).ok(),
        };
        let timeout = timeout.map(|it| MICROSECOND.times(it.num_microseconds()));
        let timeout = timeout.filter(|timeout| *timeout > Time::ZERO);
        self.wait_for_socket(call, Event::file(call, wanted), timeout, Errno::EAGAIN)
    }

    /// The file whose descriptor is the first argument of `call`.
    pub(super) fn file(&self, call: &Syscall) -> Result<Rc<File>> {
        self.tasks.processes[&call.process].descriptors.get(call.arguments()[0] as i32)
    }

    pub(super) fn file_events(&self, call: &Syscall, fd: i32, wanted: PollFlags) -> PollFlags {
        match self.tasks.processes[&call.process].descriptors.get(fd) {
            Ok(file) => file.events(wanted),
            Err(_) if fd < 0 => PollFlags::empty(),
            Err(_) => PollFlags::POLLNVAL,
        }
    }

    /// Handles `close`, `close_range`, `dup2` and `dup3`: drops the tracer's copies of the
    /// descriptors that the call closes, and lets Linux run it.
    pub(super) fn close(&mut self, call: &mut Syscall) -> Result<Action> {
        let [first, second, ..] = call.arguments().map(|argument| argument as u32);
        let closed = match call.number() {
            libc::SYS_close => first..=first,
            libc::SYS_close_range => first..=second,
            _ => second..=second,
        };
        // Processes may share their table.
        for process in self.tasks.processes.values_mut() {
            process.descriptors.forget(&closed);
        }
        self.releases += 1;
        // 1 and 2 are copied again whenever a thread is resumed, so they must have changed by then.
        if closed.contains(&1) || closed.contains(&2) {
            return call.execute(call.number(), &[]).map(Action::Executed);
        }
        Ok(Action::Pass)
    }

    pub(super) fn read(&mut self, call: &mut Syscall) -> Result<Action> {
        let file = self.file(call)?;
        self.usage.has_read_input |= file.identity() == self.streams.stdin_identity;
        let (is_empty, options) = match (call.number(), call.arguments()) {
            (libc::SYS_recvmsg, [_, _, options, ..]) => (false, options as i32),
            (libc::SYS_recvfrom, [_, _, _, options, ..]) => (false, options as i32),
            (_, [_, _, length, ..]) => (length == 0, 0),
        };
        if !is_empty && file.events(PollFlags::POLLIN).is_empty() {
            let flags = file.flags()?;
            return if flags.contains(OFlag::O_WRONLY) {
                Err(Errno::EBADF)
            } else if flags.contains(OFlag::O_NONBLOCK) || options & libc::MSG_DONTWAIT != 0 {
                Ok(Action::Polled((-libc::EAGAIN).into()))
            } else {
                Ok(self.wait_for_file(call, &file, PollFlags::POLLIN))
            };
        }
        if let Some(action) = self.read_signal_file(call)? {
            return Ok(action);
        }
        if file.status.st_rdev == ZERO_DEVICE {
            // The watchdog's signal would cut a long read short, and it sends none meanwhile.
            return call.execute(call.number(), &[]).map(Action::Executed);
        }
        self.read_without_waiting(call)
    }

    /// Handles a read that can't block. It is left to Linux, unless the file is a source of
    /// randomness or a clock.
    pub(super) fn read_without_waiting(&mut self, call: &mut Syscall) -> Result<Action> {
        let file = self.file(call)?;
        self.note_read(&file);
        if let Some(text) = real_proc::virtual_text(&file) {
            let length = real_proc::read_text(call, chunks(call)?, &file, &text(self))?;
            // Threads switch as if Linux had run the call.
            return call.answer(length).map(|()| Action::Pass);
        } else if !RANDOM_DEVICES.contains(&file.status.st_rdev) {
            return Ok(Action::Pass);
        }
        let mut total = 0;
        for (address, length) in chunks(call)? {
            call.tracee.write(address, &self.random_bytes(length))?;
            total += length as i64;
        }
        Ok(Action::Return(total))
    }

    pub(super) fn write(&mut self, call: &mut Syscall) -> Result<Action> {
        let file = self.file(call)?;
        if let Some(stream) = self.streams.find(&file) {
            return self.capture(call, stream);
        }
        if !matches!(file.status.st_mode & libc::S_IFMT, libc::S_IFIFO | libc::S_IFSOCK) {
            return Ok(Action::Pass);
        }
        let flags = file.flags()?;
        file.set_flags(flags | OFlag::O_NONBLOCK)?;
        let result = write_rest(call, &file);
        file.set_flags(flags)?;
        match result {
            Err(Errno::EAGAIN) if !flags.contains(OFlag::O_NONBLOCK) => {
                Ok(self.wait_for_file(call, &file, PollFlags::POLLOUT))
            }
            Err(Errno::EAGAIN) if call.written == 0 => Ok(Action::Polled((-libc::EAGAIN).into())),
            // The real call fails as well, and raises SIGPIPE.
            Err(Errno::EPIPE) if call.written == 0 => Ok(Action::Pass),
            Err(error) if call.written == 0 => Err(error),
            _ => Ok(Action::Return(call.written as i64)),
        }
    }

    fn capture(&mut self, call: &Syscall, stream: Stream) -> Result<Action> {
        let mut total = 0;
        for (address, length) in chunks(call)? {
            self.capture_bytes(stream, &call.tracee.read(address, length)?);
            if self.failure.is_some() {
                break;
            }
            total += length as i64;
        }
        Ok(Action::Return(total))
    }

    pub(super) fn capture_bytes(&mut self, stream: Stream, bytes: &[u8]) {
        if stream == Stream::Stdout {
            self.note_activity();
            self.refusals.forget_last();
        }
        if let Some(inputs) = self.inputs_of_start() {
            inputs.record.borrow_mut().output.push((stream, bytes.to_vec()));
        }
        if let Err(flood) = self.streams.capture.push(stream, bytes) {
            self.failure.get_or_insert(flood);
        }
    }

    /// Handles `sendto` and `sendmsg` on a real socket. A destination address is refused, since
    /// even a socket of `socketpair` could send to any address.
    pub(super) fn send(&mut self, call: &mut Syscall) -> Result<Action> {
        let mut arguments = call.arguments();
        let (destination, has_control, options) = match call.number() {
            libc::SYS_sendto => (arguments[4], false, &mut arguments[3]),
            _ => {
                let header: Msghdr = call.tracee.read_value(arguments[1])?;
                (header.name, header.controllen > 0, &mut arguments[2])
            }
        };
        if destination != 0 {
            return Err(Errno::EACCES);
        }
        let file = self.file(call)?;
        if *options & libc::MSG_DONTWAIT as u64 != 0 || file.flags()?.contains(OFlag::O_NONBLOCK) {
            return Ok(Action::Pass);
        }
        // A blocking call on a stream returns only when all is sent. Control data goes with the
        // first bytes, and only Linux can send it.
        if self.behaviours.completes_blocking_sends
            && !has_control
            && *options as i32 & !(libc::MSG_NOSIGNAL | libc::MSG_MORE) == 0
            && getsockopt(&file.fd, sockopt::SockType) == Ok(SockType::Stream)
        {
            return self.write(call);
        }
        if file.events(PollFlags::POLLOUT).is_empty() {
            return Ok(self.wait_for_file(call, &file, PollFlags::POLLOUT));
        }
        *options |= libc::MSG_DONTWAIT as u64;
        call.execute(call.number(), &arguments).map(Action::Executed)
    }
}
