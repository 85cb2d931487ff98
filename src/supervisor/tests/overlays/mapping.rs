//! A mapping of a file, for scripts.
#![allow(unsafe_code, reason = "a mapping has no safe interface")]

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::libc;

/// The bytes of a mapping that a script uses.
const MAPPED: usize = 8;

/// The first page of a file, in memory.
pub struct Mapping {
    address: *mut libc::c_void,
    file: OwnedFd,
    is_shared: bool,
}

impl Mapping {
    pub fn new(file: BorrowedFd<'_>, is_shared: bool) -> io::Result<Mapping> {
        let flags = if is_shared { libc::MAP_SHARED } else { libc::MAP_PRIVATE };
        let file = file.try_clone_to_owned()?;
        let (anywhere, fd) = (std::ptr::null_mut(), file.as_raw_fd());
        // SAFETY: the mapping is new, and replaces no memory.
        let address = unsafe { libc::mmap(anywhere, MAPPED, libc::PROT_READ, flags, fd, 0) };
        Errno::result(address)?;
        Ok(Mapping { address, file, is_shared })
    }

    /// Reads the bytes, after it has written `new` to a shared mapping.
    pub fn access(&self, new: Option<u8>) -> io::Result<String> {
        if rustix::fs::fstat(&self.file)?.st_size == 0 {
            return Ok("beyond the end".to_owned());
        }
        if let Some(byte) = new.filter(|_| self.is_shared) {
            let access = libc::PROT_READ | libc::PROT_WRITE;
            // SAFETY: the page belongs to this value.
            Errno::result(unsafe { libc::mprotect(self.address, MAPPED, access) })?;
            // SAFETY: the page is writable, and the file has this byte.
            unsafe { self.address.cast::<u8>().write_volatile(byte) };
        }
        // SAFETY: the page is readable, and the file has a part of it.
        let bytes = unsafe { self.address.cast::<[u8; MAPPED]>().read_volatile() };
        Ok(bytes.escape_ascii().to_string())
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // SAFETY: nothing else refers to the page.
        unsafe { libc::munmap(self.address, MAPPED) };
    }
}
