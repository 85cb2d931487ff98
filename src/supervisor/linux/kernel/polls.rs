//! Waiting for several files: `poll`, `select` and `epoll`.

use nix::Result;
use nix::errno::Errno;
use nix::poll::PollFlags;

use super::Kernel;
use super::thread::{Action, Event, Syscall, Wait};
use crate::linux::abi::Pollfd;
use crate::linux::arch::libc;
use crate::time::{MICROSECOND, MILLISECOND, NANOSECOND, Time};

const FILES_MAX: u32 = 1 << 20;

fn milliseconds(timeout: u64) -> Option<Time> {
    (timeout as i32 >= 0).then_some(MILLISECOND.times((timeout as i32).into()))
}

fn file_count(argument: u64) -> Result<usize> {
    if argument as u32 > FILES_MAX { Err(Errno::EINVAL) } else { Ok(argument as u32 as usize) }
}

impl Kernel {
    fn wait_for_files(
        &self,
        call: &Syscall,
        files: Vec<(i32, PollFlags)>,
        timeout: Option<Time>,
        mask: u64,
    ) -> Action {
        let event =
            if files.is_empty() { Event::Sleep { remaining: 0 } } else { Event::Files(files) };
        self.wait_or(call, Wait { event, deadline: self.clock.after(timeout), mask }, 0)
    }

    pub(super) fn poll(&mut self, call: &mut Syscall) -> Result<Action> {
        let [address, count, timeout, mask, ..] = call.arguments();
        let (timeout, mask) = match call.number() {
            libc::SYS_poll => (milliseconds(timeout), 0),
            _ => (call.tracee.read_time(timeout, NANOSECOND)?, mask),
        };
        let mut entries: Vec<Pollfd> = call.tracee.read_values(address, file_count(count)?)?;
        let (mut files, mut ready) = (Vec::new(), 0);
        for entry in &mut entries {
            let (fd, wanted) = (entry.fd, PollFlags::from_bits_retain(entry.events));
            let events = self.file_events(call, fd, wanted);
            entry.revents = events.bits();
            ready += i64::from(!events.is_empty());
            files.push((fd, wanted));
        }
        call.tracee.write_value(address, &entries[..])?;
        Ok(match ready {
            0 => self.wait_for_files(call, files, timeout, mask),
            _ => Action::Return(ready),
        })
    }

    pub(super) fn select(&mut self, call: &mut Syscall) -> Result<Action> {
        let [count, readers, writers, exceptions, timeout_address, mask] = call.arguments();
        let (unit, mask) = match call.number() {
            libc::SYS_select => (MICROSECOND, 0),
            _ if mask == 0 => (NANOSECOND, 0),
            // The last argument of `pselect6` points to the address of the mask.
            _ => (NANOSECOND, call.tracee.read_value(mask)?),
        };
        let (count, timeout) = (file_count(count)?, call.tracee.read_time(timeout_address, unit)?);
        let sets = [
            (readers, PollFlags::POLLIN, PollFlags::POLLHUP | PollFlags::POLLERR),
            (writers, PollFlags::POLLOUT, PollFlags::POLLERR),
            (exceptions, PollFlags::POLLPRI, PollFlags::empty()),
        ];
        let (mut files, mut results, mut ready) = (Vec::new(), Vec::new(), 0);
        for (address, wanted, errors) in sets.into_iter().filter(|(address, ..)| *address != 0) {
            let asked = call.tracee.read(address, count.div_ceil(8))?;
            let mut result = vec![0; asked.len()];
            for fd in (0..count).filter(|fd| asked[fd / 8] & (1 << (fd % 8)) != 0) {
                let events = self.file_events(call, fd as i32, wanted);
                if events.contains(PollFlags::POLLNVAL) {
                    return Err(Errno::EBADF);
                } else if events.intersects(wanted | errors) {
                    result[fd / 8] |= 1 << (fd % 8);
                    ready += 1;
                } else if events.is_empty() {
                    files.push((fd as i32, wanted));
                }
            }
            results.push((address, result));
        }
        let action = match ready {
            0 => self.wait_for_files(call, files, timeout, mask),
            _ => Action::Return(ready),
        };
        if !matches!(action, Action::Wait(_)) {
            results.iter().try_for_each(|(address, set)| call.tracee.write(*address, set))?;
            if let Some(deadline) = call.deadline {
                call.tracee.write_time(timeout_address, self.clock.remaining(deadline), unit)?;
            }
        }
        Ok(action)
    }

    pub(super) fn epoll_wait(&mut self, call: &mut Syscall) -> Result<Action> {
        let [fd, _, _, timeout, mask, _] = call.arguments();
        if !self.file(call)?.events(PollFlags::POLLIN).is_empty() {
            return Ok(Action::Pass);
        }
        let (timeout, mask) = match call.number() {
            libc::SYS_epoll_wait => (milliseconds(timeout), 0),
            libc::SYS_epoll_pwait => (milliseconds(timeout), mask),
            _ => (call.tracee.read_time(timeout, NANOSECOND)?, mask),
        };
        Ok(self.wait_for_files(call, vec![(fd as i32, PollFlags::POLLIN)], timeout, mask))
    }
}
