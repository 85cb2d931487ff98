//! Writes core files: on request, and at the moments at which a program fails.

use std::io;
use std::path::{Path, PathBuf};

use nix::libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};

use super::Kernel;
use super::thread::Id;
use crate::core_files::Moment;
use crate::linux::mappings::{Region, regions};
use crate::linux::symbols::Symbols;
use crate::linux::tracee::Tracee;
use crate::linux::{core_file, credentials};

/// The names of the function that Rust provides for a debugger's breakpoint at each panic.
const PANIC_FUNCTIONS: [&str; 2] = ["__rustc::rust_panic", "rust_panic"];

fn panic_function_in(region: Region) -> Option<u64> {
    let symbols = Symbols::of(region.name.as_ref());
    let function = PANIC_FUNCTIONS.iter().find_map(|name| symbols.functions_named(name).first())?;
    Some(region.addresses.start + symbols.offset(function.start)?.checked_sub(region.offset)?)
}

impl Kernel {
    /// Writes a core file of the program's first process, and returns the path of its executable.
    pub fn write_core(&self, path: &Path) -> io::Result<PathBuf> {
        self.write_core_of(self.tasks.root, path)
    }

    /// Writes a core file of the process of `thread`, in which a debugger selects that thread.
    fn write_core_of(&self, thread: Id, path: &Path) -> io::Result<PathBuf> {
        let process = self.tasks.threads.get(&thread).ok_or(io::ErrorKind::NotFound)?.process;
        let mut threads =
            Vec::from_iter(self.tasks.threads_of(process).map(|(id, it)| (*id, it.tracee)));
        let position = threads.iter().position(|(id, _)| *id == thread).unwrap_or(0);
        threads[..=position].rotate_right(1);
        let written = core_file::write(path, &threads);
        credentials::restore();
        written
    }

    /// Notes that `thread` is at `moment`, which gets a core file if the caller has asked for them.
    pub(super) fn note_moment(&self, thread: Id, moment: Moment) {
        if let Some(files) = &self.devices.core_files {
            files.add(moment, &|path| self.write_core_of(thread, path));
        }
    }

    pub(super) fn note_signal(&self, thread: Id, signal: i32) {
        if [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV].contains(&signal) {
            self.note_moment(thread, Moment::Signal);
        }
    }

    /// Notes that the program is given up. Its newest thread is seldom that of a mere wrapper.
    pub(super) fn note_hang(&self) {
        if let Some((newest, _)) =
            self.tasks.threads.last_key_value().filter(|_| self.failure.is_none())
        {
            self.note_moment(*newest, Moment::Hang);
        }
    }

    /// Sets the breakpoints at Rust's panics, if the caller has asked for core files.
    pub(super) fn watch_panics(&mut self) {
        if self.devices.core_files.is_none() || self.tasks.has_shared_code() {
            return;
        }
        for process in self.tasks.processes.values_mut() {
            let (tracee, image) = (Tracee(process.real), &mut process.image);
            let mut files = regions(tracee).into_iter().filter(Region::is_code_of_file);
            image.panic_function = files.find_map(panic_function_in);
            if let Some(address) = image.panic_function
                && let Some(code) = image.breakpoints.code(tracee, address)
            {
                image.breakpoints.insert(tracee, address, code);
            }
        }
    }
}
