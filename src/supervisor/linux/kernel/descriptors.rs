//! The tracer's copies of a process's file descriptors.
//!
//! Copying a descriptor costs more than polling it, so copies are kept. A copy holds its file open.
//! So it is dropped before the process closes or replaces the original.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::os::fd::OwnedFd;
use std::rc::Rc;

use nix::Result;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::stat::{FileStat, fstat};
use nix::unistd::Pid;
use rustix::event::{self, PollFd, Timespec, poll};
use rustix::io;
use rustix::process::{PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};
use seedbed_support::small::SmallSet;

use crate::identity::Identity;
use crate::linux::credentials;
use crate::linux::descriptor_passing::Channel;
use crate::linux::injection::with_thread;
use crate::linux::tracee::Tracee;
use crate::linux::tracer_error::TracerResult;

const COPIES_MAX: usize = 128;

/// The tracer's descriptor of an open file, usually a copy of one of the program's.
pub(super) struct File {
    pub fd: OwnedFd,
    /// The result of `fstat` when the tracer got the descriptor.
    pub status: FileStat,
    /// Whether a write to the file has been checked for being outside the program's folders.
    pub is_located: Cell<bool>,
}

impl File {
    pub fn new(fd: OwnedFd) -> Result<Self> {
        Ok(Self { status: fstat(&fd).of_tracer("fstat")?, fd, is_located: Cell::new(false) })
    }

    /// The type of the file, such as `S_IFREG`.
    pub fn kind(&self) -> u32 {
        self.status.st_mode & nix::libc::S_IFMT
    }

    pub fn identity(&self) -> Identity {
        Identity(self.status.st_dev, self.status.st_ino)
    }

    /// Polls the file without waiting. Returns the `wanted` events that it has, and its errors and
    /// hang-ups.
    pub fn events(&self, wanted: PollFlags) -> PollFlags {
        // The `poll` of nix does not know `POLLRDHUP`.
        let wanted = event::PollFlags::from_bits_retain(wanted.bits().cast_unsigned());
        let mut polled = [PollFd::new(&self.fd, wanted)];
        while poll(&mut polled, Some(&Timespec::default())) == Err(io::Errno::INTR) {}
        PollFlags::from_bits_retain(polled[0].revents().bits().cast_signed())
    }

    pub fn flags(&self) -> Result<OFlag> {
        fcntl(&self.fd, FcntlArg::F_GETFL).map(OFlag::from_bits_retain)
    }

    pub fn set_flags(&self, flags: OFlag) -> Result<()> {
        fcntl(&self.fd, FcntlArg::F_SETFL(flags)).map(drop)
    }
}

/// A way to copy the descriptors of a process.
enum CopyMethod {
    /// `pidfd_getfd`, on this descriptor of the process.
    Pidfd(OwnedFd),
    /// The process sends them over this channel, because `pidfd_getfd` is refused.
    Socket(Channel),
}

/// The tracer's access to the file descriptors of one process.
pub(super) struct Descriptors {
    first_thread: Tracee,
    /// The address at which the process has the memory that it shares with the tracer.
    pub shared: u64,
    /// The method by which descriptors are copied; `None` if a channel has yet to be created.
    method: Cell<Option<CopyMethod>>,
    /// The cached copies, by the number of the descriptor in the process.
    copies: RefCell<BTreeMap<i32, Rc<File>>>,
}

/// The numbers of the descriptors that the process of `thread` has open, in ascending order.
pub(super) fn open_descriptors(thread: Pid) -> SmallSet<i32> {
    let entries = Tracee(thread).proc_path("fd").read_dir().of_tracer("access to /proc");
    let entries = entries.into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

impl Descriptors {
    pub fn of(process: Pid) -> Self {
        let pid = rustix::process::Pid::from_raw(process.as_raw());
        let method =
            pid.and_then(|pid| pidfd_open(pid, PidfdFlags::empty()).ok()).map(CopyMethod::Pidfd);
        Self {
            first_thread: Tracee(process),
            shared: 0,
            method: method.into(),
            copies: RefCell::default(),
        }
    }

    /// Copies the process's descriptor `fd` to the tracer, without caching the copy.
    pub fn copy(&self, fd: i32) -> Result<OwnedFd> {
        credentials::impersonate(self.first_thread.0);
        let method =
            self.method.take().map_or_else(|| Channel::new().map(CopyMethod::Socket), Ok)?;
        let is_tracers = |errno| errno != Errno::EBADF;
        let copy = match &method {
            CopyMethod::Pidfd(process) => {
                match pidfd_getfd(process, fd, PidfdGetfdFlags::empty()) {
                    Err(io::Errno::PERM | io::Errno::ACCESS | io::Errno::NOSYS) => {
                        return self.copy(fd);
                    }
                    copy => copy.of_tracer_if("pidfd_getfd", is_tracers),
                }
            }
            CopyMethod::Socket(channel) => {
                with_thread(self.first_thread, self.shared, |it| channel.fetch(it, fd))
                    .of_tracer_if("copying a descriptor", is_tracers)
            }
        };
        self.method.set(Some(method));
        copy
    }

    pub fn get(&self, fd: i32) -> Result<Rc<File>> {
        let mut copies = self.copies.borrow_mut();
        if let Some(file) = copies.get(&fd) {
            return Ok(Rc::clone(file));
        }
        if fd < 0 {
            return Err(Errno::EBADF);
        }
        let file = Rc::new(File::new(self.copy(fd)?)?);
        if copies.len() < COPIES_MAX {
            copies.insert(fd, Rc::clone(&file));
        }
        Ok(file)
    }

    pub fn forget(&mut self, closed: &RangeInclusive<u32>) {
        self.copies.get_mut().retain(|fd, _| !closed.contains(&fd.cast_unsigned()));
    }
}
