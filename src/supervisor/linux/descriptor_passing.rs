//! Passes file descriptors between a tracer and its programs over Unix sockets, with `SCM_RIGHTS`.
//!
//! This works where `pidfd_getfd` is refused, as by Docker's default filter. The program's socket
//! exists only during one transfer, so the program never sees it.

use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{
    AddressFamily, ControlMessage, MsgFlags, SockFlag, SockType, UnixAddr, bind, getsockname,
    sendmsg, setsockopt, socket, sockopt,
};
use nix::{Result, libc};
use zerocopy::{FromZeros, IntoBytes};

use super::abi::{Cmsghdr, Msghdr};
use super::injection::{Injector, inject, with_scratch};
use super::sys;
use super::tracee::Tracee;
use super::tracer_error::{TracerError, TracerResult};

/// The arguments of `socket` for a Unix datagram socket.
const DATAGRAM_SOCKET: [u64; 3] = [libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64, 0];
/// The bytes of a `sockaddr_un` that precede an abstract name.
const ABSTRACT_PREFIX: [u8; 3] = [libc::AF_UNIX as u8, 0, 0];
/// The size of a control message with one descriptor.
const CONTROL_SIZE: u64 = (size_of::<Cmsghdr>() + size_of::<i32>()) as u64;

/// The tracer's socket, which has an abstract name that Linux has chosen.
pub(super) struct Channel {
    socket: OwnedFd,
    /// The bytes of the socket's `sockaddr_un`.
    address: Vec<u8>,
}

impl Channel {
    pub fn new() -> Result<Channel> {
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let socket =
            socket(AddressFamily::Unix, SockType::Datagram, flags, None).of_tracer("socket")?;
        setsockopt(&socket, sockopt::PassCred, &true).of_tracer("setsockopt")?;
        bind(socket.as_raw_fd(), &UnixAddr::new_unnamed()).of_tracer("bind")?;
        let name: UnixAddr = getsockname(socket.as_raw_fd()).of_tracer("getsockname")?;
        let address = [&ABSTRACT_PREFIX, name.as_abstract().unwrap_or_default()].concat();
        Ok(Channel { socket, address })
    }

    /// Copies the descriptor `fd` to the tracer. The thread of `injector` must be the first of its
    /// process.
    pub fn fetch(&self, injector: &mut Injector, fd: i32) -> Result<OwnedFd> {
        let rights = Cmsghdr { len: CONTROL_SIZE, level: libc::SOL_SOCKET, kind: libc::SCM_RIGHTS };
        let header = Msghdr {
            name: injector.push(&self.address[..])?,
            namelen: self.address.len() as u32,
            control: injector.push(&[rights.as_bytes(), fd.as_bytes()].concat()[..])?,
            controllen: CONTROL_SIZE,
            ..Msghdr::new_zeroed()
        };
        let header = injector.push(&header)?;
        let socket = injector.call_with_spare_descriptor(libc::SYS_socket, &DATAGRAM_SOCKET);
        let socket = socket.map_err(|errno| {
            let remedy = "Permit `pidfd_getfd`: start the container with `--cap-add SYS_PTRACE`";
            TracerError::record("creating a socket in the program", errno, Some(remedy))
        })?;
        let sent = match socket == fd as u64 {
            true => Err(Errno::EBADF),
            false => injector.call(libc::SYS_sendmsg, &[socket, header, libc::MSG_DONTWAIT as u64]),
        };
        injector.call(libc::SYS_close, &[socket]).of_tracer("close")?;
        sent.of_tracer_if("sendmsg", |errno| errno != Errno::EBADF)?;
        // Any process of the host can send to an abstract name.
        loop {
            let (sender, file) = sys::receive_descriptor(&self.socket).of_tracer("recvmsg")?;
            if let Some(file) = file.filter(|_| sender == Some(injector.tracee.0)) {
                return Ok(file);
            }
        }
    }

    /// Gives `file` to a process that has not yet run its first instruction, and returns the number
    /// of its descriptor there.
    pub fn give(&self, tracee: Tracee, file: BorrowedFd<'_>) -> Result<u64> {
        with_scratch(tracee, |page| {
            let [name, length, header, control] = [0, 256, 512, 768].map(|offset| page + offset);
            let size = self.address.len();
            tracee.write(name, &self.address)?;
            tracee.write_int(length, size as i32)?;
            let socket = inject(tracee, libc::SYS_socket, &DATAGRAM_SOCKET)?;
            // A connected socket receives only from its peer.
            inject(tracee, libc::SYS_connect, &[socket, name, size as u64])?;
            inject(tracee, libc::SYS_bind, &[socket, name, size_of::<libc::sa_family_t>() as u64])?;
            inject(tracee, libc::SYS_getsockname, &[socket, name, length])?;
            let peer = UnixAddr::new_abstract(&tracee.read(name, size)?[ABSTRACT_PREFIX.len()..])?;
            let rights = [ControlMessage::ScmRights(&[file.as_raw_fd()])];
            sendmsg(self.socket.as_raw_fd(), &[], &rights, MsgFlags::empty(), Some(&peer))?;
            let message = Msghdr { control, controllen: CONTROL_SIZE, ..Msghdr::new_zeroed() };
            tracee.write_value(header, &message)?;
            inject(tracee, libc::SYS_recvmsg, &[socket, header, 0])?;
            inject(tracee, libc::SYS_close, &[socket])?;
            if tracee.read_value::<Msghdr>(header)?.flags & libc::MSG_CTRUNC != 0 {
                return Err(Errno::EMFILE);
            }
            tracee.read_value::<u32>(control + size_of::<Cmsghdr>() as u64).map(u64::from)
        })
    }
}
