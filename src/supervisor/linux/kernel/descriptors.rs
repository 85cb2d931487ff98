//! The tracer's copies of a process's file descriptors.
//!
//! Copying a descriptor costs more than polling it, so copies are kept. A copy holds its file open.
//! So it is dropped before the process closes or replaces the original.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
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
use rustix::process::{PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use crate::identity::Identity;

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
        Ok(Self { status: fstat(&fd)?, fd, is_located: Cell::new(false) })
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
        while poll(&mut polled, Some(&Timespec::default())) == Err(rustix::io::Errno::INTR) {}
        PollFlags::from_bits_retain(polled[0].revents().bits().cast_signed())
    }

    pub fn flags(&self) -> Result<OFlag> {
        fcntl(&self.fd, FcntlArg::F_GETFL).map(OFlag::from_bits_retain)
    }

    pub fn set_flags(&self, flags: OFlag) -> Result<()> {
        fcntl(&self.fd, FcntlArg::F_SETFL(flags)).map(drop)
    }
}

/// The tracer's access to the file descriptors of one process.
pub(super) struct Descriptors {
    pidfd: OwnedFd,
    /// The cached copies, by the number of the descriptor in the process.
    copies: RefCell<BTreeMap<i32, Rc<File>>>,
}

/// The numbers of the descriptors that the process of `thread` has open, in ascending order.
pub(super) fn open_descriptors(thread: Pid) -> BTreeSet<i32> {
    let entries = std::fs::read_dir(format!("/proc/{thread}/fd")).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

fn errno(error: rustix::io::Errno) -> Errno {
    Errno::from_raw(error.raw_os_error())
}

impl Descriptors {
    pub fn of(process: Pid) -> Result<Self> {
        let pid = rustix::process::Pid::from_raw(process.as_raw()).ok_or(Errno::ESRCH)?;
        let pidfd = pidfd_open(pid, PidfdFlags::empty()).map_err(errno)?;
        Ok(Self { pidfd, copies: RefCell::default() })
    }

    /// Copies the process's descriptor `fd` to the tracer, without caching the copy.
    pub fn copy(&self, fd: i32) -> Result<OwnedFd> {
        pidfd_getfd(&self.pidfd, fd, PidfdGetfdFlags::empty()).map_err(errno)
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
