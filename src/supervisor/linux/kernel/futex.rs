//! Futexes. Waiters are woken in the order in which they came.

use nix::errno::Errno;
use nix::{Result, libc};

use super::Kernel;
use super::thread::{Action, Event, Id, Syscall, Wait};
use crate::time::NANOSECOND;

pub(super) const ANY_BIT: u32 = u32::MAX;

impl Kernel {
    pub(super) fn futex(&mut self, call: &mut Syscall) -> Result<Action> {
        let [address, operation, count, second_count, second, operand] = call.arguments();
        let (count, second_count) = (count as u32 as usize, second_count as u32 as usize);
        let command = operation as i32 & libc::FUTEX_CMD_MASK;
        let woken = match command {
            libc::FUTEX_WAIT => return self.futex_wait(call, false, ANY_BIT),
            libc::FUTEX_WAIT_BITSET => return self.futex_wait(call, true, operand as u32),
            libc::FUTEX_WAKE => self.futex_wake(call.process, address, ANY_BIT, count)?,
            libc::FUTEX_WAKE_BITSET => {
                self.futex_wake(call.process, address, operand as u32, count)?
            }
            libc::FUTEX_CMP_REQUEUE if call.tracee.read_int(address)? != operand as i32 => {
                return Err(Errno::EAGAIN);
            }
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                self.futex_wake(call.process, address, ANY_BIT, count)?
                    + self.futex_requeue(call, address, second, second_count)?
            }
            libc::FUTEX_WAKE_OP => {
                let (value, holds) = wake_operation(operand as i32, call.tracee.read_int(second)?)?;
                call.tracee.write_int(second, value)?;
                let second_count = if holds { second_count } else { 0 };
                self.futex_wake(call.process, address, ANY_BIT, count)?
                    + self.futex_wake(call.process, second, ANY_BIT, second_count)?
            }
            _ => return Err(Errno::ENOSYS),
        };
        if operation as i32 & libc::FUTEX_PRIVATE_FLAG == 0 {
            self.wake_other_processes(call.process)?;
        }
        Ok(Action::Return(woken as i64))
    }

    fn futex_wait(&self, call: &Syscall, is_absolute: bool, bitset: u32) -> Result<Action> {
        let [address, operation, expected, timeout, ..] = call.arguments();
        if call.deadline.is_some() {
            return Err(Errno::ETIMEDOUT);
        }
        if call.tracee.read_int(address)? != expected as i32 {
            return Err(Errno::EAGAIN);
        }
        let clock = match operation as i32 & libc::FUTEX_CLOCK_REALTIME {
            0 => libc::CLOCK_MONOTONIC,
            _ => libc::CLOCK_REALTIME,
        };
        let timeout = call.tracee.read_time(timeout, NANOSECOND)?;
        let deadline = self.clock.deadline(clock, is_absolute, timeout);
        let wait = Wait { event: Event::Futex { address, bitset }, deadline, mask: 0 };
        Ok(self.wait_or(call, wait, (-libc::ETIMEDOUT).into()))
    }

    pub(super) fn futex_wake(
        &mut self,
        process: Id,
        futex: u64,
        bits: u32,
        count: usize,
    ) -> Result<usize> {
        let waiters = self.tasks.threads.futex_queue(process, futex, bits, count);
        for waiter in &waiters {
            if let Some((waiting_call, _)) = self.thread(*waiter)?.waiting.take() {
                waiting_call.answer(0)?;
            }
        }
        Ok(waiters.len())
    }

    fn futex_requeue(&mut self, call: &Syscall, from: u64, to: u64, count: usize) -> Result<usize> {
        let waiters = self.tasks.threads.futex_queue(call.process, from, ANY_BIT, count);
        for waiter in &waiters {
            if let Some((_, wait)) = &mut self.thread(*waiter)?.waiting
                && let Event::Futex { address, .. } = &mut wait.event
            {
                *address = to;
            }
        }
        Ok(waiters.len())
    }

    /// Wakes each waiter outside `process` whose futex has changed its value.
    ///
    /// Shared memory may have another address in each process, so addresses can't be compared. At
    /// worst, a wake-up is spurious.
    pub(super) fn wake_other_processes(&mut self, process: Id) -> Result<()> {
        let has_changed = |(call, _): &mut (Syscall, Wait)| {
            let [address, _, expected, ..] = call.arguments();
            call.tracee.read_int(address) != Ok(expected as i32)
        };
        for waiter in Vec::from_iter(self.tasks.threads.futex_waiters_outside(process)) {
            if let Some((call, _)) = self.thread(waiter.thread)?.waiting.take_if(has_changed) {
                call.answer(0)?;
            }
        }
        Ok(())
    }
}

/// Applies the operation `encoded` of `FUTEX_WAKE_OP` to the futex's value `old`. Returns the new
/// value, and whether the operation's condition holds.
fn wake_operation(encoded: i32, old: i32) -> Result<(i32, bool)> {
    let (argument, bound) = (encoded << 8 >> 20, encoded << 20 >> 20);
    let argument = if encoded < 0 { 1 << (argument & 31) } else { argument };
    let new = match (encoded >> 28) & 7 {
        libc::FUTEX_OP_SET => argument,
        libc::FUTEX_OP_ADD => old.wrapping_add(argument),
        libc::FUTEX_OP_OR => old | argument,
        libc::FUTEX_OP_ANDN => old & !argument,
        libc::FUTEX_OP_XOR => old ^ argument,
        _ => return Err(Errno::ENOSYS),
    };
    let holds = match (encoded >> 24) & 15 {
        libc::FUTEX_OP_CMP_EQ => old == bound,
        libc::FUTEX_OP_CMP_NE => old != bound,
        libc::FUTEX_OP_CMP_LT => old < bound,
        libc::FUTEX_OP_CMP_LE => old <= bound,
        libc::FUTEX_OP_CMP_GT => old > bound,
        libc::FUTEX_OP_CMP_GE => old >= bound,
        _ => return Err(Errno::ENOSYS),
    };
    Ok((new, holds))
}
