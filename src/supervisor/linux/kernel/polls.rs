//! Waiting for several files: `poll`, `select` and `epoll`.

use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::{Result, libc};

use super::Kernel;
use super::thread::{Action, Call, Event, Wait};
use crate::linux::clock::{MICROSECOND, MILLISECOND, NANOSECOND};

const FILES_MAX: u32 = 1 << 20;

fn milliseconds(timeout: u64) -> Option<i64> {
    (timeout as i32 >= 0).then_some(i64::from(timeout as i32) * MILLISECOND)
}

fn file_count(argument: u64) -> Result<usize> {
    if argument as u32 > FILES_MAX { Err(Errno::EINVAL) } else { Ok(argument as u32 as usize) }
}

impl Kernel {
    fn wait_for_files(
        &self,
        call: &Call,
        files: Vec<(i32, PollFlags)>,
        timeout: Option<i64>,
        mask: u64,
    ) -> Action {
        let event =
            if files.is_empty() { Event::Sleep { remaining: 0 } } else { Event::Files(files) };
        self.wait_or(call, Wait { event, deadline: self.clock.after(timeout), mask }, 0)
    }

    pub(super) fn poll(&mut self, call: &mut Call) -> Result<Action> {
        let [address, count, timeout, mask, ..] = call.arguments();
        let (timeout, mask) = match call.number() {
            libc::SYS_poll => (milliseconds(timeout), 0),
            _ => (call.tracee.read_time(timeout, NANOSECOND)?, mask),
        };
        let mut entries = call.tracee.read(address, 8 * file_count(count)?)?;
        let (mut files, mut ready) = (Vec::new(), 0);
        for entry in entries.as_chunks_mut::<8>().0 {
            let fields = u64::from_le_bytes(*entry);
            let (fd, wanted) = (fields as i32, PollFlags::from_bits_retain((fields >> 32) as i16));
            let events = self.file_events(call, fd, wanted);
            entry[6..].copy_from_slice(&events.bits().to_le_bytes());
            ready += i64::from(!events.is_empty());
            files.push((fd, wanted));
        }
        call.tracee.write(address, &entries)?;
        Ok(match ready {
            0 => self.wait_for_files(call, files, timeout, mask),
            _ => Action::Return(ready),
        })
    }

    pub(super) fn select(&mut self, call: &mut Call) -> Result<Action> {
        let [count, readers, writers, exceptions, timeout_address, mask] = call.arguments();
        let (unit, [mask]) = match call.number() {
            libc::SYS_select => (MICROSECOND, [0]),
            _ if mask == 0 => (NANOSECOND, [0]),
            _ => (NANOSECOND, call.tracee.read_words(mask)?),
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

    pub(super) fn epoll_wait(&mut self, call: &mut Call) -> Result<Action> {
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
