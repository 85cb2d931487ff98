//! Records what the calls on descriptors read of a run's [inputs](crate::linux::inputs). The module
//! `namespace::lookups` does so for paths.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::ops::Range;
use std::path::Path;

use nix::Result;
use nix::fcntl::OFlag;
use nix::sys::ptrace;

use super::Kernel;
use super::descriptors::File;
use super::disk::position;
use super::syscalls::recorded::{WATCHED, is_pure, is_unrecordable};
use super::thread::{Action, Syscall};
use crate::identity::Identity;
use crate::linux::arch::libc::*;
use crate::linux::inputs::{Inputs, Query, WHOLE_FILE};
use crate::linux::loader::MARK;
use crate::linux::mappings::regions;
use crate::linux::tracee::Tracee;

/// The bytes of `file` that `call` asks to read.
fn bytes_to_read(call: &Syscall, file: &File) -> Result<Range<u64>> {
    let ([_, address, count, ..], start) = (call.arguments(), position(call, file)?);
    if matches!(call.number(), SYS_read | SYS_pread64) {
        return Ok(start..start.saturating_add(count));
    }
    let buffers = call.tracee.read_iovecs(address, count)?;
    Ok(start..buffers.iter().fold(start, |end, buffer| end.saturating_add(buffer.len)))
}

/// Notes that the program may read any byte of the file at `path`, now or later. A zygote can't
/// have a mapping of a file of one state.
fn note_whole_file(inputs: &Inputs, path: &Path) {
    match path.metadata().as_ref().map(Identity::of) {
        Ok(file) if inputs.regular_file(file).is_some() => {
            inputs.end_start();
            inputs.note_read(file, WHOLE_FILE);
        }
        Ok(_) => {}
        Err(_) => inputs.set_incomplete(),
    }
}

impl Kernel {
    /// The inputs of a recorded run, during its pure start.
    pub(super) fn inputs_of_start(&self) -> Option<&Inputs> {
        self.inputs.as_deref().filter(|inputs| inputs.is_starting())
    }

    /// Whether `call` has stopped only to be recorded. The scheduler must not see such a call.
    pub(super) fn is_only_watched(&self, call: &Syscall) -> Result<bool> {
        let is_watched = self.inputs.is_some() && WATCHED.contains_key(&call.number());
        Ok(is_watched && ptrace::getevent(call.tracee.0)? == i64::from(MARK))
    }

    /// Records what `call` is about to read.
    pub(super) fn record_call(&self, call: &Syscall) {
        let Some(inputs) = &self.inputs else { return };
        if is_unrecordable(call) {
            inputs.set_incomplete();
        } else if inputs.is_starting() && !is_pure(call) {
            inputs.end_start();
        }
        let arguments = call.arguments().map(|argument| argument as i32);
        let whole = |index| note_whole_file(inputs, &call.tracee.descriptor_path(arguments[index]));
        match call.number() {
            SYS_read | SYS_readv | SYS_pread64 | SYS_preadv => self.record_read(inputs, call),
            SYS_getdents64 => {
                self.file(call).iter().for_each(|it| inputs.note_listing(it.identity()))
            }
            SYS_mmap if arguments[3] & MAP_ANONYMOUS == 0 => whole(4),
            SYS_sendfile => whole(1),
            SYS_splice | SYS_copy_file_range => whole(0),
            // Some modes move bytes within the file.
            SYS_fallocate if arguments[1] & !FALLOC_FL_KEEP_SIZE != 0 => whole(0),
            SYS_execveat => inputs.set_incomplete(),
            _ => {}
        }
    }

    fn record_read(&self, inputs: &Inputs, call: &Syscall) {
        let Ok(file) = self.file(call) else { return };
        if file.identity() == self.streams.pipes()[0] {
            inputs.note(Query::Input);
        } else if inputs.regular_file(file.identity()).is_some() {
            inputs.note_read(file.identity(), bytes_to_read(call, &file).unwrap_or(WHOLE_FILE));
        }
    }

    /// Records the files that Linux has mapped for the `exec` of `tracee`.
    pub(super) fn record_image(&self, tracee: Tracee) {
        let Some(inputs) = &self.inputs else { return };
        for region in regions(tracee) {
            if Path::new(&region.name).starts_with(&inputs.state.directory) {
                note_whole_file(inputs, region.name.as_ref());
            }
        }
    }

    /// Lets Linux run `call`, and records which bytes of the initial state it overwrites. A
    /// recovery often replaces a torn page without reading it.
    pub(super) fn pass_recorded(&self, call: &Syscall) -> Result<Action> {
        if let Some(inputs) = &self.inputs
            && matches!(call.number(), SYS_write | SYS_writev | SYS_pwrite64 | SYS_pwritev)
            && let Ok(file) = self.file(call)
            && let Some(entry) = inputs.regular_file(file.identity())
            && file.flags().is_ok_and(|flags| !flags.contains(OFlag::O_APPEND))
            && let Some(start) = position(call, &file).ok().filter(|it| *it < entry.metadata.len())
        {
            let result = call.execute(call.number(), &[])?;
            inputs.note_overwritten(entry, start..start + result.max(0).cast_unsigned());
            // Threads switch as if the tracer had not waited for the result.
            call.finish(result)?;
        }
        Ok(Action::Pass)
    }
}
