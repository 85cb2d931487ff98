//! The calls that create, connect and end Internet sockets.

use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::{Result, libc};

use super::addresses;
use super::table::Handle;
use crate::identity::Identity;
use crate::linux::abi::SockaddrNl;
use crate::linux::arch::epoll_event;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::open_descriptors;
use crate::linux::kernel::thread::{Action, Event, Position, Syscall};
use crate::linux::tracee::{ProcFile, Tracee, checked};
use crate::linux::tracer_error::TracerResult;
use crate::network::{Error, Family, Options};
use crate::resources::Resource;

impl Kernel {
    pub(super) fn create_socket(&mut self, call: &Syscall) -> Result<Action> {
        let [family, kind, protocol, ..] = call.arguments().map(|argument| argument as i32);
        let flags = kind & (libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC);
        let is_datagram = match (family, kind - flags, protocol) {
            (libc::AF_UNIX, ..) => return Ok(Action::Pass),
            _ if family != libc::AF_INET && !self.behaviours.has_ipv6_and_netlink => {
                return Err(Errno::EAFNOSUPPORT);
            }
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => false,
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => true,
            (libc::AF_NETLINK, libc::SOCK_RAW | libc::SOCK_DGRAM, libc::NETLINK_ROUTE) => true,
            (libc::AF_INET | libc::AF_INET6 | libc::AF_NETLINK, ..) => {
                return Err(Errno::EPROTONOSUPPORT);
            }
            _ => return Err(Errno::EAFNOSUPPORT),
        };
        let family = match family {
            libc::AF_INET => Family::Ipv4,
            libc::AF_INET6 => Family::Ipv6,
            _ => Family::Netlink { port: call.process.cast_unsigned() },
        };
        let (fd, file, far) = self.create_pair(call, flags, Position::BeforeCall)?;
        let options = if self.behaviours.has_linux_socket_options {
            Options::of_linux(is_datagram)
        } else {
            Options::default()
        };
        let id = self.stack().create(family, is_datagram, options);
        self.sockets().attach(&Handle { id, file }, far)?;
        Ok(Action::Executed(fd.into()))
    }

    pub(in crate::linux::kernel) fn bind(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let [_, address, length, ..] = call.arguments();
        match self.family_of(socket) {
            Family::Netlink { .. } => {
                if let port @ 1.. = call.tracee.read_value::<SockaddrNl>(address)?.pid {
                    self.stack().set_family(socket.id, Family::Netlink { port });
                }
            }
            family => {
                let name = addresses::read(call.tracee, family, address, length)?;
                if name.port() != 0 {
                    self.note_use(call.thread, Resource::Port(name.port()), true);
                }
                self.stack().bind(socket.id, name)?;
            }
        }
        Ok(Action::Return(0))
    }

    pub(in crate::linux::kernel) fn listen(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        if self.needs_new_proxy(socket) {
            return self.renew_proxy(call, socket);
        }
        self.stack().listen(socket.id, call.arguments()[1] as u32 as usize)?;
        Ok(Action::Return(0))
    }

    pub(in crate::linux::kernel) fn accept(
        &mut self,
        call: &mut Syscall,
        listener: &Handle,
    ) -> Result<Action> {
        let [_, address, length, flags, ..] = call.arguments();
        let caller = self.stack().next_caller(listener.id);
        if caller == Err(Error::WouldBlock) {
            if !listener.blocks()? {
                return Ok(Action::Polled((-libc::EAGAIN).into()));
            }
            let timeout = self.stack().socket(listener.id).options.receive_timeout;
            let event = self.readiness_of(listener, PollFlags::POLLIN);
            return Ok(self.wait_for_socket(call, event, timeout, Errno::EAGAIN));
        }
        let name = addresses::bytes_of(self.family_of(listener), caller?);
        addresses::write(call.tracee, [address, length], &name)?;
        let flags = if call.number() == libc::SYS_accept4 { flags as i32 } else { 0 };
        let (fd, file, far) = self.create_pair(call, flags, Position::BeforeCall)?;
        let id = self.stack().accept(listener.id)?;
        self.sockets().attach(&Handle { id, file }, far)?;
        Ok(Action::Executed(fd.into()))
    }

    pub(in crate::linux::kernel) fn connect(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let [_, address, length, ..] = call.arguments();
        if addresses::read_family(call.tracee, address)? == libc::AF_UNSPEC {
            self.stack().disconnect(socket.id);
            return Ok(Action::Return(0));
        }
        let peer = match self.family_of(socket) {
            Family::Netlink { .. } => return Ok(Action::Return(0)),
            family => addresses::read(call.tracee, family, address, length)?,
        };
        self.note_use(call.thread, Resource::Port(peer.port()), false);
        self.refuse_broadcast(socket, peer)?;
        if self.needs_new_proxy(socket) {
            return self.renew_proxy(call, socket);
        }
        let result = self.stack().connect(socket.id, peer);
        if result == Err(Error::InProgress) {
            self.sockets().show_connecting(socket)?;
        }
        if matches!(result, Err(Error::InProgress | Error::AlreadyConnecting)) && socket.blocks()? {
            let timeout = self.stack().socket(socket.id).options.send_timeout;
            let event = self.readiness_of(socket, PollFlags::POLLOUT);
            return Ok(self.wait_for_socket(call, event, timeout, Errno::EINPROGRESS));
        }
        Ok(result.map(|()| Action::Return(0))?)
    }

    /// Whether `socket` is idle again and its proxy has shown a hang-up, as after a failed
    /// `connect` or the `shutdown` of a listener.
    fn needs_new_proxy(&mut self, socket: &Handle) -> bool {
        let is_idle = self.stack().socket(socket.id).is_idle();
        is_idle && self.sockets().is_spent(socket.id)
    }

    /// Gives `socket` a new proxy under all its descriptors in the process of `call`, and makes the
    /// thread repeat `call`.
    fn renew_proxy(&mut self, call: &Syscall, socket: &Handle) -> Result<Action> {
        let is_of_socket = |fd: &i32| {
            let file = call.tracee.descriptor_path(*fd).metadata();
            file.is_ok_and(|file| Identity::of(&file) == socket.file.identity())
        };
        let all = Vec::from_iter(open_descriptors(call.tracee.0).into_iter().filter(is_of_socket));
        let (new, file, far) = self
            .create_pair(call, socket.file.flags()?.bits(), Position::BeforeCall)
            .of_tracer("reusing a socket")?;
        for old in &all {
            self.replace_descriptor(call, socket, old.cast_unsigned(), new)?;
        }
        checked(call.execute_another(libc::SYS_close, &[new as u64])?)
            .of_tracer("reusing a socket")?;
        for fd in all.into_iter().chain([new]).map(i32::cast_unsigned) {
            self.process(call.process)?.descriptors.forget(&(fd..=fd));
        }
        self.stack().revive(socket.id);
        self.sockets().attach(&Handle { id: socket.id, file }, far)?;
        Ok(Action::Repeat)
    }

    /// Makes the descriptor `old` of `socket` a copy of `new`, with its flags and in its epoll
    /// sets.
    fn replace_descriptor(
        &self,
        call: &Syscall,
        socket: &Handle,
        old: u32,
        new: i32,
    ) -> Result<()> {
        let flags = ProcFile::read(call.tracee.0, &format!("fdinfo/{old}")).number("flags", 8);
        let on_exec = flags.unwrap_or(0) & libc::O_CLOEXEC as u64;
        let interests = interests_in(call.tracee, old, socket.file.status.st_ino);
        checked(call.execute_another(libc::SYS_dup3, &[new as u64, old.into(), on_exec])?)
            .of_tracer("reusing a socket")?;
        for (epoll, event) in interests {
            let event = self.lend(call, 0, &event)?;
            let arguments = [epoll, libc::EPOLL_CTL_ADD as u64, old.into(), event];
            // An epoll set may be open under several descriptors.
            checked(call.execute_another(libc::SYS_epoll_ctl, &arguments)?)
                .or_else(|errno| if errno == Errno::EEXIST { Ok(0) } else { Err(errno) })
                .of_tracer("epoll_ctl")?;
        }
        Ok(())
    }

    pub(in crate::linux::kernel) fn shut_down(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let how = call.arguments()[1] as i32;
        if !(libc::SHUT_RD..=libc::SHUT_RDWR).contains(&how) {
            return Err(Errno::EINVAL);
        }
        self.stack().shut_down(socket.id, how != libc::SHUT_WR, how != libc::SHUT_RD)?;
        Ok(Action::Return(0))
    }

    /// Handles `close` of an Internet socket. With `SO_LINGER`, the call first waits until the peer
    /// has acknowledged all data.
    pub(in crate::linux::kernel) fn linger(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        if self.lingers(socket.id) {
            let timeout = self.stack().socket(socket.id).options.linger;
            let event = Event::Acknowledged(socket.id);
            if let wait @ Action::Wait(_) =
                self.wait_for_socket(call, event, timeout, Errno::EAGAIN)
            {
                return Ok(wait);
            }
        }
        self.close(call)
    }

    pub(in crate::linux::kernel) fn socket_name(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let [_, address, length, ..] = call.arguments();
        let stack = self.stack();
        let socket = stack.socket(socket.id);
        let name = match (socket.family, call.number()) {
            (Family::Netlink { port }, libc::SYS_getsockname) => addresses::of_netlink(port),
            (family, libc::SYS_getsockname) => {
                addresses::bytes_of(family, socket.local().unwrap_or(family.any_address()))
            }
            (family, _) => addresses::bytes_of(family, socket.peer().ok_or(Errno::ENOTCONN)?),
        };
        addresses::write(call.tracee, [address, length], &name).map(|()| Action::Return(0))
    }
}

/// The epoll sets of `tracee` that have the file `inode` under the descriptor `fd`: the descriptor
/// of each set in ascending order, with the bytes of the file's `epoll_event`.
fn interests_in(tracee: Tracee, fd: u32, inode: u64) -> Vec<(u64, Vec<u8>)> {
    let event = |line: &str| {
        let words = Vec::from_iter(line.split_whitespace());
        let ["tfd:", target, "events:", events, "data:", data, _, file, ..] = words[..] else {
            return None;
        };
        let (events, data) =
            (u32::from_str_radix(events, 16).ok()?, u64::from_str_radix(data, 16).ok()?);
        (target.parse() == Ok(fd) && file == format!("ino:{inode:x}"))
            .then(|| epoll_event(events, data))
    };
    let interest = |epoll: i32| {
        let info = ProcFile::read(tracee.0, &format!("fdinfo/{epoll}")).into_text();
        Some((epoll as u64, info.lines().find_map(event)?))
    };
    open_descriptors(tracee.0).into_iter().filter_map(interest).collect()
}
