//! Descriptors of processes (pidfds), with the behaviour `has_pidfds`.
//!
//! The program gets one end of a pair of Unix sockets. The tracer shuts down the other end when the
//! process ends, which makes the program's end readable.

use std::os::fd::AsRawFd;

use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::sys::socket::{Shutdown, shutdown};
use nix::{Result, libc};

use super::Kernel;
use super::descriptors::File;
use super::process::SignalInfo;
use super::thread::{Action, Id, Position, Syscall};
use crate::disk::path_of;

/// An open descriptor of a process.
pub(super) struct ProcessFile {
    process: Id,
    /// The inode number of the program's end, by which its descriptors are recognised.
    inode: u64,
    /// The tracer's end.
    far: File,
}

impl Kernel {
    pub(super) fn pidfd_open(&mut self, call: &mut Syscall) -> Result<Action> {
        let [id, flags, ..] = call.arguments().map(|argument| argument as i32);
        if id <= 0 || flags & !libc::O_NONBLOCK != 0 {
            return Err(Errno::EINVAL);
        } else if !self.tasks.exists(id) {
            return Err(Errno::ESRCH);
        }
        let fd = self.create_process_file(call, id, flags, Position::BeforeCall)?;
        Ok(Action::Executed(fd.into()))
    }

    /// Gives the thread of `call` a descriptor of `process`, and returns its number.
    pub(super) fn create_process_file(
        &mut self,
        call: &Syscall,
        process: Id,
        flags: i32,
        position: Position,
    ) -> Result<i32> {
        let is_open =
            |it: &ProcessFile| !it.far.events(PollFlags::POLLIN).contains(PollFlags::POLLHUP);
        self.process_files.retain(is_open);
        let (fd, near, far) = self.create_pair(call, flags | libc::SOCK_CLOEXEC, position)?;
        let (inode, far) = (near.status.st_ino, File::new(far)?);
        self.process_files.push(ProcessFile { process, inode, far });
        if !self.tasks.processes.contains_key(&process) {
            self.show_exit(process);
        }
        Ok(fd)
    }

    /// Makes the descriptors of `process` readable.
    pub(super) fn show_exit(&self, process: Id) {
        for file in self.process_files.iter().filter(|file| file.process == process) {
            // This fails only if the program has closed its end.
            let _ = shutdown(file.far.fd.as_raw_fd(), Shutdown::Write);
        }
    }

    /// The process for which the caller's descriptor `fd` stands; `None` if that process has been
    /// waited for.
    pub(super) fn process_of_file(&self, call: &Syscall, fd: i32) -> Result<Option<Id>> {
        let file = self.tasks.processes[&call.process].descriptors.get(fd)?;
        if let Some(process) = self.process_of_directory(&file) {
            return Ok(Some(process).filter(|id| self.tasks.exists(*id)));
        }
        let status = file.status;
        let is_socket = status.st_mode & libc::S_IFMT == libc::S_IFSOCK;
        let file = self.process_files.iter().find(|it| is_socket && it.inode == status.st_ino);
        Ok(Some(file.ok_or(Errno::EBADF)?.process).filter(|id| self.tasks.exists(*id)))
    }

    /// The process whose directory in the machine's own `/proc` is `file`, if it is one.
    fn process_of_directory(&self, file: &File) -> Option<Id> {
        let real = std::fs::read_link(path_of(&file.fd)).ok()?;
        real.strip_prefix(self.private_files()?.directory.join("proc")).ok()?.to_str()?.parse().ok()
    }

    pub(super) fn pidfd_send_signal(&mut self, call: &mut Syscall) -> Result<Action> {
        let [fd, number, _, flags, ..] = call.arguments().map(|argument| argument as i32);
        if flags != 0 {
            return Err(Errno::EINVAL);
        }
        let process = self.process_of_file(call, fd)?.ok_or(Errno::ESRCH)?;
        if self.tasks.processes.contains_key(&process) {
            let info = SignalInfo { number, code: libc::SI_USER, sender: call.process, value: 0 };
            self.send_signal(process, None, info)?;
        }
        Ok(Action::Return(0))
    }
}
