//! `sendmmsg` and `recvmmsg`, which repeat `sendmsg` or `recvmsg` for each entry of an array.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::{Result, libc};

use super::table::Handle;
use crate::linux::abi::{Mmsghdr, Msghdr};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::thread::{Action, Syscall};
use crate::time::{NANOSECOND, Time};

/// The address of the `mmsghdr` that `batch` transfers next.
fn next_entry(batch: &Syscall) -> u64 {
    batch.arguments()[1].wrapping_add(u64::from(batch.messages) * size_of::<Mmsghdr>() as u64)
}

/// The result of a `batch` whose next message has ended with `outcome`. An error is reported only
/// for the first message.
fn cut_short(batch: &Syscall, outcome: Result<Action>) -> Result<Action> {
    match outcome {
        Ok(Action::Wait(_)) => outcome,
        _ if batch.messages == 0 => outcome,
        _ => Ok(Action::Return(batch.messages.into())),
    }
}

/// The number of bytes in the buffers of the `msghdr` at `header`.
fn length_of(call: &Syscall, header: u64) -> Result<i64> {
    let Msghdr { iov, iovlen, .. } = call.tracee.read_value(header)?;
    Ok(call.tracee.read_iovecs(iov, iovlen)?.iter().map(|it| i64::from(it.len as u32)).sum())
}

impl Kernel {
    /// Transfers the next message of `batch` with `flags`, and counts it if that succeeds. Each
    /// message has the whole timeout of the socket, so only the one with the index `resumed` keeps
    /// the deadline of the last wait.
    fn transfer_next(
        &mut self,
        batch: &mut Syscall,
        socket: &Handle,
        flags: i32,
        resumed: u32,
    ) -> Result<Action> {
        let entry = next_entry(batch);
        let deadline = batch.deadline.filter(|_| batch.messages == resumed);
        let mut single = Syscall { deadline, messages: 0, ..*batch };
        single.replace_argument(1, entry);
        single.replace_argument(2, flags as u64);
        let action = if batch.number() == libc::SYS_sendmmsg {
            single.registers = single.registers.with_call(libc::SYS_sendmsg);
            self.send_to_socket(&mut single, socket)?
        } else {
            single.registers = single.registers.with_call(libc::SYS_recvmsg);
            self.receive_from_socket(&mut single, socket)?
        };
        let length_field = entry + offset_of!(Mmsghdr, len) as u64;
        if let Action::Return(length @ 0..) = action {
            batch.tracee.write_int(length_field, length as i32)?;
            batch.messages += 1;
            batch.written = 0;
        } else if single.written > 0 {
            // A signal may end the wait for the rest of this message.
            batch.tracee.write_int(length_field, single.written as i32)?;
            batch.written = single.written;
        }
        Ok(action)
    }

    pub(in crate::linux::kernel) fn send_batch(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let ([_, _, count, flags, ..], resumed) = (call.arguments(), call.messages);
        while call.messages < (count as u32).min(libc::UIO_MAXIOV as u32) {
            let entry = next_entry(call);
            match self.transfer_next(call, socket, flags as i32, resumed) {
                Ok(Action::Return(sent @ 0..)) if Ok(sent) == length_of(call, entry) => {}
                outcome => return cut_short(call, outcome),
            }
        }
        Ok(Action::Return(call.messages.into()))
    }

    /// Handles `recvmmsg`. As on Linux, its timeout is checked only after each message.
    pub(in crate::linux::kernel) fn receive_batch(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let [_, _, _, flags, timeout_address, _] = call.arguments();
        let timeout = call.tracee.read_time(timeout_address, NANOSECOND)?;
        let left = timeout.map(|it| (it - (self.clock.now() - call.began)).max(Time::ZERO));
        if call.deadline.is_none() && flags as i32 & libc::MSG_ERRQUEUE == 0 {
            self.stack().take_error(socket.id).map_or(Ok(()), Err)?;
        }
        let action = self.receive_messages(call, socket, left == Some(Time::ZERO))?;
        if let (Action::Return(1..), Some(left)) = (&action, left) {
            call.tracee.write_time(timeout_address, left, NANOSECOND)?;
        }
        Ok(action)
    }

    fn receive_messages(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
        has_timed_out: bool,
    ) -> Result<Action> {
        let ([_, _, count, flags, ..], resumed) = (call.arguments(), call.messages);
        let mut flags = flags as i32;
        while call.messages < count as u32 {
            // The error stays in the socket for the next call.
            if call.messages > 0 && call.written == 0 && self.stack().socket(socket.id).fails_read()
            {
                break;
            }
            match self.transfer_next(call, socket, flags, resumed) {
                Ok(Action::Return(0..)) if !has_timed_out => {}
                outcome => return cut_short(call, outcome),
            }
            if flags & libc::MSG_WAITFORONE != 0 {
                flags |= libc::MSG_DONTWAIT;
            }
        }
        Ok(Action::Return(call.messages.into()))
    }

    /// Handles `sendmmsg` and `recvmmsg` on anything but a virtual socket.
    pub(in crate::linux::kernel) fn refuse_batch(&mut self, call: &mut Syscall) -> Result<Action> {
        Err(if self.file(call)?.kind() == libc::S_IFSOCK { Errno::ENOSYS } else { Errno::ENOTSOCK })
    }
}
