//! The emulation of `signalfd`, with the behaviour `has_signalfd`.
//!
//! Linux's own `signalfd` is ready only for the process that has the signal, so the tracer could
//! not poll it. The program gets an `eventfd` instead, which is readable while one of its signals
//! is pending. A child process must create its own.

use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::{Result, libc};
use zerocopy::{FromZeros, IntoBytes};

use super::Kernel;
use super::descriptors::File;
use super::thread::{Action, Id, Syscall};
use super::timers::eventfd_id;
use crate::linux::abi::{SignalfdSiginfo, Timespec};
use crate::linux::tracee::{ProcFile, checked};

const RECORD_SIZE: usize = size_of::<SignalfdSiginfo>();

/// An emulated `signalfd`.
#[derive(Clone, Copy)]
pub(super) struct SignalFile {
    process: Id,
    /// The descriptor with which the file was created.
    fd: i32,
    /// The number by which Linux knows the underlying `eventfd`.
    eventfd_id: u64,
    /// The mask of the signals that the file reports.
    signals: u64,
}

impl Kernel {
    pub(super) fn signalfd(&mut self, call: &mut Syscall) -> Result<Action> {
        let [fd, mask, _, flags, ..] = call.arguments();
        if !self.behaviours.has_signalfd {
            return Err(Errno::ENOSYS);
        }
        let signals = call.tracee.read_value(mask)?;
        self.forget_closed_eventfds();
        let (fd, action) = match fd as i32 {
            -1 => {
                let flags = if call.number() == libc::SYS_signalfd4 { flags } else { 0 };
                let fd = checked(call.execute(libc::SYS_eventfd2, &[0, flags])?)?;
                (fd as i32, Action::Executed(fd))
            }
            fd => (
                self.signal_file(call).map(|_| fd).ok_or(Errno::EINVAL)?,
                Action::Return(fd.into()),
            ),
        };
        let eventfd_id = eventfd_id(call.tracee.0, fd).ok_or(Errno::ENOSYS)?;
        self.signal_files.retain(|file| file.eventfd_id != eventfd_id);
        self.signal_files.push(SignalFile { process: call.process, fd, eventfd_id, signals });
        self.show_pending_signals(call.process).map(|()| action)
    }

    /// Forgets each `signalfd` that the program has closed. A new `eventfd` may get the id of a
    /// closed one, and must not be taken for it.
    pub(super) fn forget_closed_signal_files(&mut self) {
        let mut files = std::mem::take(&mut self.signal_files);
        files.retain(|it| self.eventfd_file(it.process, it.fd, it.eventfd_id).is_some());
        self.signal_files = files;
    }

    /// The `signalfd` whose descriptor is the first argument of `call`, if it is one.
    fn signal_file(&self, call: &Syscall) -> Option<SignalFile> {
        let mut own = self.signal_files.iter().filter(|it| it.process == call.process).peekable();
        own.peek()?;
        // An `eventfd` has no type.
        self.file(call).ok().filter(|file| file.status.st_mode & libc::S_IFMT == 0)?;
        let id = eventfd_id(call.tracee.0, call.arguments()[0] as i32)?;
        own.find(|file| file.eventfd_id == id).copied()
    }

    /// Makes each `signalfd` of `process` readable if one of its signals is pending, and unreadable
    /// otherwise.
    pub(super) fn show_pending_signals(&self, process: Id) -> Result<()> {
        for &SignalFile { fd, eventfd_id, signals, .. } in
            self.signal_files.iter().filter(|file| file.process == process)
        {
            let Some(file) = self.eventfd_file(process, fd, eventfd_id) else { continue };
            let is_pending = self.tasks.threads_of(process).any(|(_, thread)| {
                let status = ProcFile::read(thread.tracee.0, "status");
                let set = |name| status.number(name, 16).unwrap_or(0);
                (set("SigPnd") | set("ShdPnd")) & set("SigBlk") & signals != 0
            });
            set_readable(&file, is_pending)?;
        }
        Ok(())
    }

    /// Handles a `read` that need not wait by returning one pending signal; `None` unless the file
    /// is a `signalfd`.
    pub(super) fn read_signal_file(&self, call: &Syscall) -> Result<Option<Action>> {
        let Some(file) = self.signal_file(call) else { return Ok(None) };
        let [_, address, length, ..] = call.arguments();
        if call.number() != libc::SYS_read || length < RECORD_SIZE as u64 {
            return Err(Errno::EINVAL);
        }
        let set_and_timeout = [file.signals.as_bytes(), Timespec::new_zeroed().as_bytes()].concat();
        let set = self.lend(call, 0, &set_and_timeout)?;
        let taken = call.execute(libc::SYS_rt_sigtimedwait, &[set, 0, set + 8, 8])?;
        self.show_pending_signals(call.process)?;
        let info = self.signal_info(call.process, checked(taken)? as i32);
        let record = SignalfdSiginfo {
            signo: info.number,
            code: info.code,
            pid: info.sender,
            status: info.value as i32,
            ..SignalfdSiginfo::new_zeroed()
        };
        call.tracee.write_value(address, &record)?;
        Ok(Some(Action::Executed(RECORD_SIZE as i64)))
    }
}

fn set_readable(file: &File, is_readable: bool) -> Result<()> {
    if is_readable {
        nix::unistd::write(&file.fd, &1_u64.to_le_bytes())?;
    } else if !file.events(PollFlags::POLLIN).is_empty() {
        nix::unistd::read(&file.fd, &mut [0; 8])?;
    }
    Ok(())
}
