//! What a program does with its sockets. No call blocks, and each fails as it does on Linux.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::connection::{Connection, State};
use super::options::{Options, SendOptions};
use super::packet::{Error, IpHeader};
use super::receive_memory::memory_of;
use super::socket::{Datagram, Family, Mailbox, Owner, Role, Socket, SocketId};
use super::stack::{Stack, ipv6_of};

const BACKLOG_MAX: usize = 4096;

/// The result of a read from a socket.
#[derive(Default)]
pub(crate) struct Received {
    /// The bytes that were read. A datagram is whole, even if the read asked for less.
    pub bytes: Vec<u8>,
    /// The source and the destination of a datagram.
    pub ends: Option<[SocketAddr; 2]>,
    pub header: IpHeader,
    /// The size of each datagram but the last, if `bytes` has several.
    pub segment_size: Option<u16>,
}

/// Whether the socket `bound` keeps the socket `new` from being bound to the same address.
fn excludes(bound: &Socket, new: &Socket) -> bool {
    let both = |has: fn(&Options) -> bool| has(&bound.options) && has(&new.options);
    let shares_address = both(|options| options.reuses_address) && !bound.is_listening();
    bound.is_datagram() == new.is_datagram()
        && bound.state() != Some(State::Closed)
        && !shares_address
        && !both(|options| options.reuses_port)
}

impl Stack {
    pub fn create(&mut self, family: Family, is_datagram: bool, options: Options) -> SocketId {
        let role = match is_datagram {
            true => Role::Datagram(Mailbox::default()),
            false => Role::Idle { has_listened: false },
        };
        self.insert(Socket { family, owner: Owner::Program, role, bound: None, options })
    }

    pub fn set_options(&mut self, id: SocketId, options: &Options) {
        self.change(id, &mut |socket, _| socket.options.clone_from(options));
    }

    /// Sends the bytes that `TCP_CORK` has held back in the socket `id`.
    pub fn push(&mut self, id: SocketId) {
        self.change_connection(id, &mut Connection::push);
        self.route();
    }

    pub fn set_family(&mut self, id: SocketId, family: Family) {
        self.change(id, &mut |socket, _| socket.family = family);
    }

    fn is_taken(&self, id: SocketId, address: SocketAddr) -> bool {
        let new = self.socket(id);
        let overlaps = |other: &Socket| {
            other.local().is_some_and(|it| other.covers(it, address) || new.covers(address, it))
        };
        let mut others = self.sockets.iter().filter(|(other, _)| **other != id);
        others.any(|(_, other)| overlaps(other) && excludes(other, new))
    }

    pub fn bind(&mut self, id: SocketId, mut address: SocketAddr) -> Result<(), Error> {
        let options = &self.socket(id).options;
        let lacks_family = options.follows_linux && options.is_v6_only && address.is_ipv4();
        if !address.ip().is_unspecified() && !self.is_own(address.ip()) {
            return Err(Error::AddressNotAvailable);
        } else if self.socket(id).local().is_some() || lacks_family {
            return Err(Error::InvalidArgument);
        } else if address.port() == 0 {
            address.set_port(self.free_port()?);
        } else if self.is_taken(id, address) {
            return Err(Error::AddressInUse);
        }
        self.change(id, &mut |socket, _| socket.bound = Some(address));
        Ok(())
    }

    fn bind_if_unbound(&mut self, id: SocketId) -> Result<SocketAddr, Error> {
        if self.socket(id).bound.is_none() {
            self.bind(id, self.socket(id).family.any_address())?;
        }
        self.socket(id).bound.ok_or(Error::AddressInUse)
    }

    pub fn listen(&mut self, id: SocketId, length: usize) -> Result<(), Error> {
        match self.socket(id).role {
            Role::Datagram(_) => return Err(Error::NotSupported),
            Role::Stream { .. } => return Err(Error::InvalidArgument),
            Role::Idle { .. } | Role::Listener { .. } => {}
        }
        let address = self.bind_if_unbound(id)?;
        let is_new = !matches!(self.socket(id).role, Role::Listener { .. });
        if is_new && self.is_taken(id, address) {
            return Err(Error::AddressInUse);
        }
        let length = length.min(BACKLOG_MAX);
        self.change(id, &mut |socket, _| match &mut socket.role {
            Role::Listener { backlog, .. } => *backlog = length,
            role => *role = Role::Listener { backlog: length, queue: VecDeque::new(), arrivals: 0 },
        });
        Ok(())
    }

    /// The peer of the connection that [`accept`](Self::accept) returns next.
    pub fn next_caller(&self, id: SocketId) -> Result<SocketAddr, Error> {
        match &self.socket(id).role {
            Role::Listener { queue, .. } => {
                let connection = queue.front().and_then(|first| self.socket(*first).connection());
                connection.map(|connection| connection.peer).ok_or(Error::WouldBlock)
            }
            Role::Datagram(_) => Err(Error::NotSupported),
            _ => Err(Error::InvalidArgument),
        }
    }

    pub fn accept(&mut self, id: SocketId) -> Result<SocketId, Error> {
        let mut first = None;
        self.change(id, &mut |socket, _| {
            if let Role::Listener { queue, .. } = &mut socket.role {
                first = queue.pop_front();
            }
        });
        let accepted = first.ok_or(Error::WouldBlock)?;
        self.change(accepted, &mut |socket, _| socket.owner = Owner::Program);
        Ok(accepted)
    }

    /// This machine's address on the route to `to`.
    pub(super) fn source_for(&self, to: IpAddr) -> IpAddr {
        match (to, to.is_loopback() || to.is_unspecified()) {
            (IpAddr::V4(_), true) => Ipv4Addr::LOCALHOST.into(),
            (IpAddr::V4(_), false) => self.address.into(),
            (IpAddr::V6(_), true) => Ipv6Addr::LOCALHOST.into(),
            (IpAddr::V6(_), false) => ipv6_of(self.address).into(),
        }
    }

    /// The source and the destination of the packets that the socket `id` sends to `to`. An unbound
    /// UDP socket is bound first.
    pub(super) fn ends(
        &mut self,
        id: SocketId,
        mut to: SocketAddr,
    ) -> Result<[SocketAddr; 2], Error> {
        if to.ip().is_unspecified() {
            to.set_ip(self.source_for(to.ip()));
        }
        let mut from = match self.socket(id).bound {
            Some(bound) => bound,
            None if self.socket(id).is_datagram() => self.bind_if_unbound(id)?,
            None => SocketAddr::new(self.socket(id).family.any_address().ip(), self.free_port()?),
        };
        let source = SocketAddr::new(self.source_for(to.ip()), from.port());
        if from.ip().is_unspecified() && self.socket(id).covers(from, source) {
            from = source;
        } else if from.is_ipv4() != to.is_ipv4() {
            return Err(Error::NetworkUnreachable);
        } else if from.ip().is_loopback() && !self.is_own(to.ip()) {
            return Err(Error::InvalidArgument);
        }
        Ok([from, to])
    }

    /// Begins to connect the socket `id` to `to`, or reports the result of the attempt that has
    /// begun. A UDP socket only gets its peer.
    pub fn connect(&mut self, id: SocketId, to: SocketAddr) -> Result<(), Error> {
        match self.socket(id).role {
            Role::Stream { is_connecting: true, .. } => self.finish_connecting(id),
            Role::Stream { .. } | Role::Listener { .. } => Err(Error::IsConnected),
            Role::Datagram(_) => {
                let [from, to] = self.ends(id, to)?;
                self.change(id, &mut |socket, _| {
                    if let Role::Datagram(mailbox) = &mut socket.role {
                        (socket.bound, mailbox.peer) = (Some(from), Some(to));
                    }
                });
                Ok(())
            }
            Role::Idle { .. } => {
                let (ends, epoch) = (self.ends(id, to)?, self.new_epoch());
                if self.connections.contains_key(&ends) {
                    return Err(Error::AddressNotAvailable);
                }
                self.open(id, ends, epoch, State::SynSent);
                self.route();
                Err(Error::InProgress)
            }
        }
    }

    fn finish_connecting(&mut self, id: SocketId) -> Result<(), Error> {
        let mut result = Ok(());
        self.change(id, &mut |socket, _| {
            let Role::Stream { connection, is_connecting } = &mut socket.role else { return };
            match connection.state {
                State::SynSent | State::SynReceived => result = Err(Error::AlreadyConnecting),
                State::Established => *is_connecting = false,
                State::Closed => {
                    result = Err(connection.error.unwrap_or(Error::ConnectionAborted));
                    socket.role = Role::Idle { has_listened: false };
                }
            }
        });
        result
    }

    /// Makes the idle socket `id` forget that it has been a listener.
    pub fn revive(&mut self, id: SocketId) {
        self.change(id, &mut |socket, _| socket.role = Role::Idle { has_listened: false });
    }

    /// Makes the UDP socket `id` forget its peer, as `connect` with `AF_UNSPEC` does.
    pub fn disconnect(&mut self, id: SocketId) {
        self.change(id, &mut |socket, _| {
            if let Role::Datagram(mailbox) = &mut socket.role {
                mailbox.peer = None;
                let any = socket.family.any_address().ip();
                socket.bound.iter_mut().for_each(|bound| bound.set_ip(any));
            }
        });
    }

    pub fn take_error(&mut self, id: SocketId) -> Option<Error> {
        let mut error = None;
        self.change(id, &mut |socket, _| match &mut socket.role {
            Role::Stream { connection, .. } => error = connection.error.take(),
            Role::Datagram(mailbox) => error = mailbox.error.take(),
            _ => {}
        });
        error
    }

    pub fn send(
        &mut self,
        id: SocketId,
        bytes: &[u8],
        to: Option<SocketAddr>,
        options: &SendOptions,
    ) -> Result<usize, Error> {
        let mut result = Err(Error::BrokenPipe);
        if self.socket(id).is_datagram() {
            self.send_datagram(id, bytes, to, options)?;
            result = Ok(bytes.len());
        }
        self.change_connection(id, &mut |it, context| result = it.write(bytes, context));
        self.route();
        result
    }

    /// Reads up to `length` bytes from the socket `id`, or one whole datagram. With `peeks`, the
    /// bytes stay in the socket.
    pub fn read(&mut self, id: SocketId, length: usize, peeks: bool) -> Result<Received, Error> {
        if self.socket(id).is_datagram() {
            return self.read_datagram(id, peeks);
        }
        let mut result = Err(Error::NotConnected);
        self.change_connection(id, &mut |connection, context| {
            result = connection.peek(length);
            if let Ok(bytes) = &result
                && !peeks
            {
                connection.consume(bytes.len(), context);
            }
        });
        self.route();
        result.map(|bytes| Received { bytes, ..Received::default() })
    }

    fn read_datagram(&mut self, id: SocketId, peeks: bool) -> Result<Received, Error> {
        self.take_error(id).map_or(Ok(()), Err)?;
        let mut first = None;
        self.change(id, &mut |socket, _| {
            let Role::Datagram(mailbox) = &mut socket.role else { return };
            first = mailbox.queue.front().cloned();
            if !peeks && let Some(Datagram { bytes, .. }) = mailbox.queue.pop_front() {
                mailbox.used -= memory_of(bytes.len(), &socket.options);
            }
        });
        match first {
            Some(Datagram { ends, bytes, header, segment_size }) => {
                Ok(Received { bytes, ends: Some(ends), header, segment_size })
            }
            None if self.socket(id).readiness().is_read_shut => Ok(Received::default()),
            None => Err(Error::WouldBlock),
        }
    }

    pub fn shut_down(&mut self, id: SocketId, reading: bool, writing: bool) -> Result<(), Error> {
        self.change(id, &mut |socket, _| {
            if let Role::Datagram(mailbox) = &mut socket.role {
                mailbox.is_read_shut |= reading;
            }
        });
        let socket = self.socket(id);
        match socket.state() {
            Some(State::Established) => self.change_connection(id, &mut |connection, context| {
                connection.shut_down(reading, writing, context);
            }),
            Some(State::SynSent) => self.change_connection(id, &mut |connection, context| {
                connection.abort(Some(Error::ConnectionReset), context);
            }),
            None if socket.is_listening() && reading => self.stop_listening(id),
            None if socket.is_listening() || socket.peer().is_some() => {}
            _ => return Err(Error::NotConnected),
        }
        self.route();
        Ok(())
    }

    /// Makes the listener `id` idle, and resets the connections that it has not accepted.
    fn stop_listening(&mut self, id: SocketId) {
        self.change(id, &mut |socket, _| socket.role = Role::Idle { has_listened: true });
        let children = self.sockets.iter().filter(|(_, it)| it.owner == Owner::Listener(id));
        for child in Vec::from_iter(children.map(|(child, _)| *child)) {
            self.change_connection(child, &mut |it, context| it.abort(None, context));
            self.change(child, &mut |socket, _| socket.owner = Owner::Nobody);
        }
    }

    /// Closes the socket `id`, whose last descriptor the program has closed.
    pub fn close(&mut self, id: SocketId) {
        if self.socket(id).is_listening() {
            self.stop_listening(id);
        }
        self.change_connection(id, &mut Connection::close);
        self.change(id, &mut |socket, _| socket.owner = Owner::Nobody);
        self.changed.remove(&id);
        self.route();
    }
}
