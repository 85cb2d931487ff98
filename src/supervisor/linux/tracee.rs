//! The memory and the files of a stopped thread.

use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::{Result, unistd::Pid};
use zerocopy::{FromBytes, Immutable, IntoBytes};

use super::abi::{Iovec, Timespec};
use super::tracer_error::TracerResult;
use super::{credentials, sys};
use crate::time::Time;

/// The most buffers that Linux takes in one call.
const IOVECS_MAX: u64 = 1024;

/// A traced thread, by its real id.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Tracee(pub Pid);

impl Tracee {
    pub fn read(self, address: u64, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        let remote = [RemoteIoVec { base: address as usize, len: length }];
        let read = || process_vm_readv(self.0, &mut [IoSliceMut::new(&mut bytes)], &remote);
        let moved = match self.transfer("process_vm_readv", read) {
            Some(moved) => moved?,
            None => self.transfer_by_file(length, |memory| memory.read_at(&mut bytes, address))?,
        };
        if moved == length { Ok(bytes) } else { Err(Errno::EFAULT) }
    }

    /// Reads an integer, or a struct of [`abi`](super::abi), at `address` in the thread's memory.
    pub fn read_value<T: FromBytes>(self, address: u64) -> Result<T> {
        let bytes = self.read(address, size_of::<T>())?;
        Ok(T::read_from_bytes(&bytes).expect("the sizes are equal"))
    }

    /// Reads an array of `count` values at `address` in the thread's memory.
    pub fn read_values<T: FromBytes>(self, address: u64, count: usize) -> Result<Vec<T>> {
        let bytes = self.read(address, count * size_of::<T>())?;
        let value = |bytes| T::read_from_bytes(bytes).expect("the sizes are equal");
        Ok(bytes.chunks_exact(size_of::<T>()).map(value).collect())
    }

    /// Reads the `count` `iovec`s at `address`, which describe the buffers of a vectored call such
    /// as `writev`.
    pub fn read_iovecs(self, address: u64, count: u64) -> Result<Vec<Iovec>> {
        if count > IOVECS_MAX {
            Err(Errno::EINVAL)
        } else {
            self.read_values(address, count as usize)
        }
    }

    pub fn read_int(self, address: u64) -> Result<i32> {
        self.read_value(address)
    }

    /// Reads the path at `address`, without its terminating zero.
    pub fn read_path(self, address: u64) -> Result<Vec<u8>> {
        let mut path = Vec::new();
        while !path.contains(&0) && path.len() < libc::PATH_MAX as usize {
            // No piece crosses the end of a page, after which memory may end.
            const PIECE: usize = 256;
            let next = address.wrapping_add(path.len() as u64);
            path.extend(self.read(next, PIECE - next as usize % PIECE)?);
        }
        path.truncate(path.iter().position(|byte| *byte == 0).ok_or(Errno::ENAMETOOLONG)?);
        Ok(path)
    }

    /// Reads the `timespec` or `timeval` at `address`, whose fraction counts `unit`s; `None` if the
    /// address is null.
    pub fn read_time(self, address: u64, unit: Time) -> Result<Option<Time>> {
        (address != 0).then(|| self.read_value::<Timespec>(address)?.time(unit)).transpose()
    }

    /// Writes `bytes` to the thread's memory at `address`, unless the address is null.
    pub fn write(self, address: u64, bytes: &[u8]) -> Result<()> {
        if address == 0 {
            return Ok(());
        }
        let remote = [RemoteIoVec { base: address as usize, len: bytes.len() }];
        let write = || process_vm_writev(self.0, &[IoSlice::new(bytes)], &remote);
        let moved = match self.transfer("process_vm_writev", write) {
            Some(moved) => moved?,
            None => self.transfer_by_file(bytes.len(), |memory| memory.write_at(bytes, address))?,
        };
        if moved == bytes.len() { Ok(()) } else { Err(Errno::EFAULT) }
    }

    /// Writes an integer, a struct of [`abi`](super::abi) or an array, unless the address is null.
    pub fn write_value<T: IntoBytes + Immutable + ?Sized>(
        self,
        address: u64,
        value: &T,
    ) -> Result<()> {
        self.write(address, value.as_bytes())
    }

    pub fn write_int(self, address: u64, value: i32) -> Result<()> {
        self.write_value(address, &value)
    }

    /// Writes a `timespec` or a `timeval`, whose fraction counts `unit`s.
    pub fn write_time(self, address: u64, time: Time, unit: Time) -> Result<()> {
        self.write_value(address, &Timespec::of(time, unit))
    }

    /// Overwrites up to eight bytes of code, which the process itself may not write.
    pub fn write_code(self, address: u64, bytes: &[u8]) -> Result<()> {
        let address = address as ptrace::AddressType;
        let mut word = ptrace::read(self.0, address)?.to_le_bytes();
        word[..bytes.len()].copy_from_slice(bytes);
        ptrace::write(self.0, address, i64::from_le_bytes(word))
    }

    /// The path of the thread's file `name` in `/proc`. The tracer has access to that file until it
    /// turns to another thread.
    pub fn proc_path(self, name: impl AsRef<Path>) -> PathBuf {
        credentials::impersonate(self.0);
        Path::new(&format!("/proc/{}", self.0)).join(name)
    }

    /// The [`proc_path`](Self::proc_path) of the file that the thread has open as `fd`, or of its
    /// working directory for `AT_FDCWD`.
    pub fn descriptor_path(self, fd: i32) -> PathBuf {
        match fd {
            libc::AT_FDCWD => self.proc_path("cwd"),
            _ => self.proc_path(format!("fd/{fd}")),
        }
    }

    /// The contents of the thread's file `name` in `/proc`, which are empty if the file is gone.
    pub fn read_proc(self, name: &str) -> Vec<u8> {
        let bytes = std::fs::read(self.proc_path(name));
        bytes.of_tracer_if("access to /proc", |errno| errno != Errno::ENOENT).unwrap_or_default()
    }

    /// Makes the system call `name` on the thread's memory, and returns the number of bytes that it
    /// has moved; `None` if the call is refused, as by the default filter of Docker 20.10.
    fn transfer(
        self,
        name: &'static str,
        mut call: impl FnMut() -> Result<usize>,
    ) -> Option<Result<usize>> {
        let mut moved = call();
        if moved == Err(Errno::EPERM) {
            credentials::impersonate(self.0);
            moved = call();
        }
        let is_refused = matches!(moved, Err(Errno::EPERM | Errno::ENOSYS));
        (!is_refused).then(|| moved.of_tracer_if(name, |errno| errno != Errno::EFAULT))
    }

    /// Moves up to `length` bytes by an `access` to `/proc/PID/mem`, and returns their number. That
    /// file is slower than a system call, and ignores the protection of private pages.
    #[cold]
    fn transfer_by_file(
        self,
        length: usize,
        access: impl FnOnce(File) -> io::Result<usize>,
    ) -> Result<usize> {
        use Errno::{EFAULT, EINVAL, EIO, ENOENT, ESRCH};
        let moved =
            File::options().read(true).write(true).open(self.proc_path("mem")).and_then(access);
        let is_tracers = |errno| !matches!(errno, EINVAL | EIO | ENOENT);
        match moved.of_tracer_if("access to /proc", is_tracers) {
            Err(EINVAL | EIO) => Err(EFAULT),
            Err(ENOENT) => Err(ESRCH),
            // The file of a process that has ended is empty.
            Ok(0) if length > 0 => Err(ESRCH),
            moved => moved,
        }
    }

    /// Waits for the thread's next stop, and returns the wait status.
    pub fn next_stop(self) -> Result<i32> {
        // The thread does not end meanwhile, unless the program is killed from outside.
        sys::wait_for(self.0).ok().filter(|status| libc::WIFSTOPPED(*status)).ok_or(Errno::ESRCH)
    }

    /// Makes a single step of the processor. Returns the wait status if the thread stops for
    /// another reason, such as a breakpoint, whose signal has the code `of_breakpoint`.
    pub fn single_step(self, of_breakpoint: i32) -> Result<Option<i32>> {
        loop {
            ptrace::step(self.0, None)?;
            let status = self.next_stop()?;
            match status >> 8 {
                // The watchdog has sent this signal just before the last stop.
                libc::SIGSTOP => {}
                libc::SIGTRAP if self.signal_code()? != of_breakpoint => return Ok(None),
                _ => return Ok(Some(status)),
            }
        }
    }

    /// The `si_code` of the signal for which the thread has stopped.
    pub fn signal_code(self) -> Result<i32> {
        Ok(ptrace::getsiginfo(self.0)?.si_code)
    }
}

/// Splits what a system call returns into a value and an error.
pub(super) fn checked(result: i64) -> Result<i64> {
    if (-4095..0).contains(&result) { Err(Errno::from_raw(-result as i32)) } else { Ok(result) }
}

/// The text of a thread's file in `/proc`, with lines such as `Name: value`. The text is empty if
/// the thread is gone.
pub(super) struct ProcFile(String);

impl ProcFile {
    pub fn read(thread: Pid, name: &str) -> Self {
        Self(String::from_utf8_lossy(&Tracee(thread).read_proc(name)).into_owned())
    }

    pub fn into_text(self) -> String {
        self.0
    }

    /// The words of the value of `name`.
    pub fn fields(&self, name: &str) -> std::str::SplitWhitespace<'_> {
        let value = self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        value.unwrap_or_default().split_whitespace()
    }

    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields(name).next()
    }

    pub fn number(&self, name: &str, radix: u32) -> Option<u64> {
        u64::from_str_radix(self.field(name)?, radix).ok()
    }
}
