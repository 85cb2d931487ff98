//! The memory that a tracer shares with its program: a page of code, and then words.
//!
//! The code is that of `vdso.s`. A program may overwrite any word, so none is trusted.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering::Relaxed;

use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::unistd::gettid;

use super::arch::VDSO;
use super::sys::SharedWords;
use super::tracer_error::TracerResult;
use super::vdso_layout::{CODE_SIZE, SHARED_SIZE, Word};

/// The memory that a tracer shares with its program: the page of code from `vdso.s`, and then the
/// words of `Word`.
pub(super) struct Shared {
    file: File,
    words: SharedWords,
}

impl Shared {
    pub fn new() -> io::Result<Self> {
        let mut file =
            File::from(memfd_create("vdso", MFdFlags::MFD_CLOEXEC).of_tracer("memfd_create")?);
        file.write_all(&VDSO)?;
        file.set_len(SHARED_SIZE as u64)?;
        Ok(Self { words: SharedWords::map(&file)?, file })
    }

    /// The path at which another thread or process can open the shared memory.
    pub fn path(&self) -> String {
        format!("/proc/{}/fd/{}", gettid(), self.file.as_raw_fd())
    }

    pub fn as_fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }

    pub fn get(&self, word: Word) -> i64 {
        self.element(word, 0)
    }

    pub fn set(&self, word: Word, value: i64) {
        self.set_element(word, 0, value);
    }

    /// The element `index` of the array that begins at the word `array`.
    pub fn element(&self, array: Word, index: usize) -> i64 {
        self.words.get()[array as usize + index].load(Relaxed)
    }

    pub fn set_element(&self, array: Word, index: usize, value: i64) {
        self.words.get()[array as usize + index].store(value, Relaxed);
    }

    /// A copy of the code and the words.
    pub fn contents(&self) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; SHARED_SIZE];
        self.file.read_exact_at(&mut bytes, 0).map(|()| bytes)
    }

    pub fn write_code(&self, offset: usize, code: &[u8]) -> io::Result<()> {
        self.file.write_all_at(code, offset as u64)
    }
}

/// Reads `word` from `file`, which is opened at [`Shared::path`].
pub(super) fn read_word(file: &File, word: Word) -> Option<i64> {
    let mut bytes = [0; size_of::<i64>()];
    file.read_exact_at(&mut bytes, (CODE_SIZE + word.offset()) as u64).ok()?;
    Some(i64::from_le_bytes(bytes))
}
