//! Waiting for a file lock, and for the other end of a named pipe.
//!
//! Linux tries such a call without blocking. If it would block, the thread tries again when the
//! program has released something, or after a while, since another program may hold the lock.

use std::ffi::OsStr;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileTypeExt;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::fcntl::{self, OFlag, OpenHow, ResolveFlag};
use nix::poll::PollFlags;
use nix::sys::stat::Mode;
use nix::{Result, libc};

use super::Kernel;
use super::descriptors::File;
use super::thread::{Action, Event, Syscall, Wait};
use crate::linux::clock::Deadline;
use crate::linux::injection::with_thread;
use crate::linux::tracee::checked;
use crate::linux::tracer_error::{TracerResult, is_exhaustion};
use crate::time::{MILLISECOND, Time};

/// The flags with any of which `open` returns at once, even for a named pipe.
pub(super) const NEVER_WAITS: i32 =
    libc::O_NONBLOCK | libc::O_RDWR | libc::O_DIRECTORY | libc::O_PATH;

const RETRY_INTERVAL: Time = MILLISECOND.times(50);

/// Whether a writer has opened the named pipe whose reading end `pipe` the tracer holds.
pub(super) fn has_writer(pipe: &File) -> bool {
    // An empty pipe without a writer is at its end.
    !pipe.events(PollFlags::POLLIN).is_empty() || nix::unistd::read(&pipe.fd, &mut [0]) != Ok(0)
}

/// The path argument of a program's `open` or `openat`.
struct NamedPath {
    /// The tracer's name for the directory at which `path` starts if it is relative.
    directory: PathBuf,
    path: PathBuf,
}

impl NamedPath {
    fn of(call: &Syscall) -> Result<Self> {
        let (directory, address) = match (call.number(), call.arguments()) {
            (libc::SYS_openat, [directory, address, ..]) => (directory as i32, address),
            (_, [address, ..]) => (libc::AT_FDCWD, address),
        };
        let directory = call.tracee.descriptor_path(directory);
        let path = call.tracee.read_path(address)?;
        Ok(Self { directory, path: OsStr::from_bytes(&path).into() })
    }

    /// Opens the path in the tracer with `flags`. Fails for a name such as `/dev/stdin`, which
    /// means another file to the tracer.
    fn open(&self, flags: OFlag) -> Result<OwnedFd> {
        let directory =
            fcntl::open(&self.directory, OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty())
                .of_tracer_if("open", is_exhaustion)?;
        let how = OpenHow::new().flags(flags | OFlag::O_CLOEXEC);
        fcntl::openat2(directory, &self.path, how.resolve(ResolveFlag::RESOLVE_NO_MAGICLINKS))
            .of_tracer_if("openat2", |errno| is_exhaustion(errno) || errno == Errno::ENOSYS)
    }

    fn is_named_pipe(&self) -> bool {
        self.directory.join(&self.path).metadata().is_ok_and(|file| file.file_type().is_fifo())
            && self.open(OFlag::O_PATH).is_ok()
    }
}

impl Kernel {
    /// Handles the commands of `fcntl` that are trapped. Linux knows no virtual id, and would send
    /// `SIGIO` at a real time, so `F_SETOWN` does nothing.
    pub(super) fn fcntl(&mut self, call: &mut Syscall) -> Result<Action> {
        match call.arguments()[1] as i32 {
            libc::F_SETOWN if !self.behaviours.ignores_setown => Ok(Action::Pass),
            libc::F_SETOWN => self.file(call).map(|_| Action::Return(0)),
            _ => self.lock(call),
        }
    }

    /// Runs an `F_GETLK` or an `F_OFD_GETLK`, and gives the lock's owner its virtual id. An owner
    /// in another program has the id 0, as one in another container has.
    pub(super) fn query_lock(&mut self, call: &Syscall) -> Result<i64> {
        self.isolate_lock(call);
        let (lock, shared) = (call.arguments()[2], self.process(call.process)?.image.shared);
        with_thread(call.tracee, shared, |it| it.call(libc::SYS_fcntl, &call.arguments()))?;
        let owner = lock + std::mem::offset_of!(libc::flock, l_pid) as u64;
        if i32::from(call.tracee.read_value::<i16>(lock)?) != libc::F_UNLCK
            && let real @ 1.. = call.tracee.read_int(owner)?
        {
            call.tracee.write_int(owner, self.tasks.virtual_id(real))?;
        }
        Ok(0)
    }

    pub(super) fn retry_later(&self) -> Action {
        self.retry_by(self.clock.after(Some(RETRY_INTERVAL)))
    }

    /// The action that repeats a call when the program has released something, or at `deadline`.
    pub(super) fn retry_by(&self, deadline: Deadline) -> Action {
        Action::Wait(Wait { event: Event::Release { count: self.releases }, deadline, mask: 0 })
    }

    /// Handles `flock`, and the commands of `fcntl` that take or release a lock.
    pub(super) fn lock(&mut self, call: &mut Syscall) -> Result<Action> {
        self.isolate_lock(call);
        let [fd, operation, range, ..] = call.arguments();
        let without_waiting = match (call.number(), operation as i32) {
            (libc::SYS_flock, kind @ (libc::LOCK_SH | libc::LOCK_EX)) => kind | libc::LOCK_NB,
            (libc::SYS_fcntl, libc::F_SETLKW) => libc::F_SETLK,
            (libc::SYS_fcntl, libc::F_OFD_SETLKW) => libc::F_OFD_SETLK,
            _ => {
                self.releases += 1;
                return Ok(Action::Pass);
            }
        };
        let result = call.execute(call.number(), &[fd, without_waiting as u64, range])?;
        if matches!(checked(result), Err(Errno::EAGAIN | Errno::EACCES)) {
            return Ok(self.retry_later());
        }
        self.releases += 1;
        Ok(Action::Executed(result))
    }

    pub(super) fn open(&mut self, call: &mut Syscall) -> Result<Action> {
        let mut arguments = call.arguments();
        let flags = &mut arguments[if call.number() == libc::SYS_openat { 2 } else { 1 }];
        let asked = OFlag::from_bits_retain(*flags as i32);
        if asked.bits() & NEVER_WAITS != 0 {
            return Ok(Action::Pass);
        }
        let Some(path) = NamedPath::of(call).ok().filter(NamedPath::is_named_pipe) else {
            return Ok(Action::Pass);
        };
        let is_reader = !asked.contains(OFlag::O_WRONLY);
        if is_reader && call.deadline.is_none() {
            // The tracer is the reader meanwhile, so that a writer can open the pipe.
            let pipe = File::new(path.open(OFlag::O_NONBLOCK)?)?;
            self.releases += 1;
            return Ok(Action::wait_for(Event::Writer(Box::new(pipe))));
        }
        // The writer may be gone already. Without one, a poll would never show the pipe's end.
        let _writer = is_reader.then(|| path.open(OFlag::O_WRONLY | OFlag::O_NONBLOCK));
        *flags |= libc::O_NONBLOCK as u64;
        let result = call.execute(call.number(), &arguments)?;
        match checked(result) {
            Ok(fd) => {
                self.tasks.processes[&call.process].descriptors.get(fd as i32)?.set_flags(asked)?
            }
            Err(Errno::ENXIO) => return Ok(self.retry_later()),
            Err(_) => {}
        }
        Ok(Action::Executed(result))
    }
}
