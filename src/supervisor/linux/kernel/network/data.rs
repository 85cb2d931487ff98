//! Sending and receiving on Internet sockets.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::{Result, libc};

use super::table::Handle;
use super::{addresses, control};
use crate::linux::abi::{Iovec, Msghdr};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::process::SignalInfo;
use crate::linux::kernel::thread::{Action, Syscall};
use crate::network::{DATAGRAM_MAX, Error, Family, IPV6_DATAGRAM_MAX};

/// A buffer in the program's memory.
#[derive(Clone, Copy)]
struct Buffer {
    address: u64,
    length: usize,
}

/// The arguments of any system call that sends or receives.
struct Transfer {
    /// The call's buffers, without the bytes that it has transferred already.
    buffers: Vec<Buffer>,
    /// The call's `MSG_` flags.
    flags: i32,
    /// A pointer to the peer's socket address. The second element is that address's length in a
    /// call that sends, and a pointer to its length in one that receives.
    name: [u64; 2],
    /// The address of the `msghdr` of a `sendmsg` or a `recvmsg`.
    header: Option<u64>,
}

fn read_buffers(call: &Syscall, address: u64, count: u64) -> Result<Vec<Buffer>> {
    let buffer = |Iovec { base, len }| Buffer { address: base, length: len as u32 as usize };
    Ok(call.tracee.read_iovecs(address, count)?.into_iter().map(buffer).collect())
}

impl Transfer {
    fn of(call: &Syscall) -> Result<Self> {
        let [_, address, third, flags, name, name_length] = call.arguments();
        let buffers = vec![Buffer { address, length: third.min(i32::MAX as u64) as usize }];
        let plain = Self { buffers, flags: 0, name: [0; 2], header: None };
        let mut transfer = match call.number() {
            libc::SYS_read | libc::SYS_write => plain,
            libc::SYS_readv | libc::SYS_writev => {
                Self { buffers: read_buffers(call, address, third)?, ..plain }
            }
            libc::SYS_recvfrom | libc::SYS_sendto => {
                Self { flags: flags as i32, name: [name, name_length], ..plain }
            }
            number => {
                let Msghdr { name, namelen, iov, iovlen, .. } = call.tracee.read_value(address)?;
                let length = match number {
                    libc::SYS_sendmsg => namelen.into(),
                    _ => address + offset_of!(Msghdr, namelen) as u64,
                };
                let buffers = read_buffers(call, iov, iovlen)?;
                Self { buffers, flags: third as i32, name: [name, length], header: Some(address) }
            }
        };
        transfer.skip(call.written);
        Ok(transfer)
    }

    fn skip(&mut self, mut count: usize) {
        for buffer in &mut self.buffers {
            let skipped = count.min(buffer.length);
            buffer.address = buffer.address.wrapping_add(skipped as u64);
            buffer.length -= skipped;
            count -= skipped;
        }
        self.buffers.retain(|buffer| buffer.length > 0);
    }

    fn has(&self, flag: i32) -> bool {
        self.flags & flag != 0
    }

    fn length(&self) -> usize {
        self.buffers.iter().map(|buffer| buffer.length).sum()
    }

    fn gather(&self, call: &Syscall, limit: usize) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        for buffer in &self.buffers {
            bytes.append(
                &mut call.tracee.read(buffer.address, buffer.length.min(limit - bytes.len()))?,
            );
        }
        Ok(bytes)
    }

    fn scatter(&self, call: &Syscall, mut bytes: &[u8]) -> Result<()> {
        for buffer in &self.buffers {
            if bytes.is_empty() {
                break;
            }
            let piece;
            (piece, bytes) = bytes.split_at(buffer.length.min(bytes.len()));
            call.tracee.write(buffer.address, piece)?;
        }
        Ok(())
    }
}

impl Kernel {
    /// The action for a transfer that would block: a blocking call waits until `socket` has the
    /// `wanted` event, and any other returns at once.
    fn when_ready(
        &mut self,
        call: &Syscall,
        socket: &Handle,
        transfer: &Transfer,
        wanted: PollFlags,
    ) -> Result<Action> {
        if transfer.has(libc::MSG_DONTWAIT) || !socket.blocks()? {
            return Ok(match call.written {
                0 => Action::Polled((-libc::EAGAIN).into()),
                count => Action::Return(count as i64),
            });
        }
        let stack = self.stack();
        let options = &stack.socket(socket.id).options;
        let timeout = if wanted == PollFlags::POLLIN {
            options.receive_timeout
        } else {
            options.send_timeout
        };
        drop(stack);
        let event = self.readiness_of(socket, wanted);
        Ok(self.wait_for_socket(call, event, timeout, Errno::EAGAIN))
    }

    /// Whether `call` returns the bytes that it has transferred, and leaves the pending error of
    /// `socket` to the next call.
    fn is_cut_short(&mut self, call: &Syscall, socket: &Handle) -> bool {
        let stack = self.stack();
        let socket = stack.socket(socket.id);
        let is_sending = !matches!(call.number(), libc::SYS_recvfrom | libc::SYS_recvmsg);
        call.written > 0 && socket.readiness().has_error && (is_sending || socket.unread() == 0)
    }

    pub(in crate::linux::kernel) fn send_to_socket(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let mut transfer = Transfer::of(call)?;
        let is_datagram = self.stack().socket(socket.id).is_datagram();
        let to = match (self.family_of(socket), transfer.name) {
            (Family::Netlink { port }, _) => {
                let request = transfer.gather(call, DATAGRAM_MAX)?;
                self.answer_netlink(socket, port, &request);
                return Ok(Action::Return(request.len() as i64));
            }
            (family, [address, length]) if is_datagram && address != 0 => {
                Some(addresses::read(call.tracee, family, address, length)?)
            }
            _ => None,
        };
        // `MSG_MORE` would join datagrams.
        let is_corked =
            is_datagram && self.behaviours.refuses_corked_datagrams && transfer.has(libc::MSG_MORE);
        if transfer.has(libc::MSG_OOB) || is_corked {
            return Err(Errno::EOPNOTSUPP);
        }
        let messages = match transfer.header {
            Some(header) if self.has_send_options(socket) => control::read(call.tracee, header)?,
            _ => Vec::new(),
        };
        to.map_or(Ok(()), |to| self.refuse_broadcast(socket, to))?;
        let options = self.send_options(socket, to, &messages)?;
        // One further byte shows that a datagram is too long.
        let limit = if is_datagram && self.behaviours.has_long_ipv6_datagrams {
            IPV6_DATAGRAM_MAX
        } else {
            DATAGRAM_MAX
        };
        while !self.is_cut_short(call, socket) {
            let bytes = transfer.gather(call, limit + 1)?;
            let sent = self.stack().send(socket.id, &bytes, to, &options);
            match sent {
                Ok(count) => {
                    self.note_activity();
                    call.written += count;
                    transfer.skip(count);
                    if transfer.length() == 0 {
                        break;
                    }
                }
                Err(Error::WouldBlock) => {
                    return self.when_ready(call, socket, &transfer, PollFlags::POLLOUT);
                }
                Err(_) if call.written > 0 => break,
                Err(Error::BrokenPipe) if !transfer.has(libc::MSG_NOSIGNAL) => {
                    let number = libc::SIGPIPE;
                    let code = libc::SI_USER;
                    let info = SignalInfo { number, code, sender: call.process, value: 0 };
                    self.send_signal(call.process, Some(call.thread), info)?;
                    return Err(Errno::EPIPE);
                }
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Action::Return(call.written as i64))
    }

    pub(in crate::linux::kernel) fn receive_from_socket(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let mut transfer = Transfer::of(call)?;
        if transfer.has(libc::MSG_OOB) {
            return Err(Errno::EINVAL);
        } else if transfer.has(libc::MSG_ERRQUEUE) {
            return Err(Errno::EAGAIN);
        } else if transfer.length() == 0
            && matches!(call.number(), libc::SYS_read | libc::SYS_readv)
        {
            return Ok(Action::Return(0));
        }
        let peeks = transfer.has(libc::MSG_PEEK);
        let mut flags = 0;
        let family = self.family_of(socket);
        let mut messages = Vec::new();
        while !self.is_cut_short(call, socket) {
            let room = transfer.length();
            let received = self.stack().read(socket.id, room, peeks);
            if matches!(received, Err(Error::WouldBlock)) {
                return self.when_ready(call, socket, &transfer, PollFlags::POLLIN);
            }
            let received = received?;
            let count = received.bytes.len();
            transfer.scatter(call, &received.bytes)?;
            let name = received.ends.map(|[from, _]| addresses::bytes_of(family, from));
            addresses::write(call.tracee, transfer.name, &name.unwrap_or_default())?;
            if transfer.header.is_some() && self.behaviours.receives_control_messages {
                messages = control::messages(&self.stack().socket(socket.id).options, &received);
            }
            call.written += if transfer.has(libc::MSG_TRUNC) { count } else { count.min(room) };
            flags = if count > room { libc::MSG_TRUNC } else { 0 };
            let wants_more = transfer.has(libc::MSG_WAITALL) && !peeks && received.ends.is_none();
            if !wants_more || count == 0 || count == room {
                break;
            }
            transfer.skip(count);
        }
        if let Some(header) = transfer.header {
            flags |= control::write(call.tracee, header, &messages)?;
            call.tracee.write_int(header + offset_of!(Msghdr, flags) as u64, flags)?;
        }
        Ok(Action::Return(call.written as i64))
    }

    /// The number of bytes that `write_socket` would take now, or the error that it would have.
    pub(in crate::linux::kernel) fn room_in_socket(&mut self, handle: &Handle) -> Result<usize> {
        if self.stack().socket(handle.id).is_datagram() {
            return Ok(DATAGRAM_MAX);
        }
        match self.write_socket(handle, &[]) {
            Err(Errno::EAGAIN) => return Ok(0),
            other => other?,
        };
        let stack = self.stack();
        let socket = stack.socket(handle.id);
        Ok(socket.send_buffer().saturating_sub(socket.unacknowledged()))
    }

    /// Sends as many of `bytes` as fit without blocking, and returns their number.
    pub(in crate::linux::kernel) fn write_socket(
        &mut self,
        socket: &Handle,
        bytes: &[u8],
    ) -> Result<usize> {
        let options = self.send_options(socket, None, &[]);
        let sent = options.and_then(|it| Ok(self.stack().send(socket.id, bytes, None, &it)?));
        self.note_activity();
        self.sockets().show(socket)?;
        sent
    }

    /// Fills the beginning of `buffer` without blocking, and returns the number of bytes. With
    /// `peeks`, they stay in the socket.
    pub(in crate::linux::kernel) fn read_socket(
        &mut self,
        socket: &Handle,
        buffer: &mut [u8],
        peeks: bool,
    ) -> Result<usize> {
        let received = self.stack().read(socket.id, buffer.len(), peeks);
        self.sockets().show(socket)?;
        let bytes = received?.bytes;
        let length = bytes.len().min(buffer.len());
        buffer[..length].copy_from_slice(&bytes[..length]);
        Ok(length)
    }
}
