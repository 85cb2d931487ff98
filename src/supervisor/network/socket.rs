//! A socket, and what `poll` says about it.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use super::connection::{Connection, State};
use super::options::Options;
use super::packet::{Error, IpHeader};
use crate::time::Time;

/// The id of a socket in its `Stack`. No id is used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SocketId(pub u64);

/// The address family of a socket. The stack has an IPv4 address as such, even if the program has
/// written it as an IPv4-mapped IPv6 address.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Family {
    Ipv4,
    Ipv6,
    /// A netlink socket, which gets only the datagrams that the emulated kernel posts to it.
    Netlink {
        port: u32,
    },
}

impl Family {
    /// The wildcard address, with port 0.
    pub fn any_address(self) -> SocketAddr {
        match self {
            Family::Ipv6 => (Ipv6Addr::UNSPECIFIED, 0).into(),
            _ => (Ipv4Addr::UNSPECIFIED, 0).into(),
        }
    }
}

/// A datagram that has arrived.
#[derive(Clone)]
pub(super) struct Datagram {
    /// The source and the destination of the datagram.
    pub ends: [SocketAddr; 2],
    pub bytes: Vec<u8>,
    pub header: IpHeader,
    /// The size of each datagram but the last, if `bytes` has several.
    pub segment_size: Option<u16>,
}

/// Who can use a socket.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    /// The program has a descriptor of the socket.
    Program,
    /// The socket belongs to this listener, because the program has not accepted it.
    Listener(SocketId),
    /// The socket is closed, and is forgotten when its connection ends.
    Nobody,
}

/// What a socket is used for, with the state of that use.
pub(super) enum Role {
    /// A TCP socket that neither listens nor connects.
    Idle {
        /// Whether the socket has stopped listening, which `poll` shows as a hang-up.
        has_listened: bool,
    },
    /// A TCP socket that listens.
    Listener {
        /// The backlog of `listen`. A SYN is dropped while `queue` is longer than this.
        backlog: usize,
        /// The established connections that the program has not accepted.
        queue: VecDeque<SocketId>,
        /// The number of connections that have ever entered `queue`.
        arrivals: u64,
    },
    /// A TCP socket that has a connection.
    Stream {
        connection: Box<Connection>,
        /// Whether `connect` has yet to tell the program its result.
        is_connecting: bool,
    },
    /// A UDP socket.
    Datagram(Mailbox),
}

/// The state of a UDP socket.
#[derive(Default)]
pub(super) struct Mailbox {
    /// The address that `connect` has set. Only datagrams from it are received.
    pub peer: Option<SocketAddr>,
    /// The unread datagrams.
    pub queue: VecDeque<Datagram>,
    /// The bytes of the receive buffer that the queue takes.
    pub used: usize,
    /// The number of datagrams that have ever entered `queue`.
    pub arrivals: u64,
    /// The pending error from ICMP, which the next send or read reports.
    pub error: Option<Error>,
    pub is_read_shut: bool,
}

/// A virtual TCP or UDP socket.
pub(crate) struct Socket {
    pub family: Family,
    pub(super) owner: Owner,
    pub(super) role: Role,
    /// The local address to which the socket is bound, explicitly or implicitly. A listener's
    /// connection has the destination of its SYN.
    pub(super) bound: Option<SocketAddr>,
    pub options: Options,
}

/// The poll events of a socket.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Readiness {
    pub is_readable: bool,
    pub is_writable: bool,
    /// Whether the socket's input has ended (`POLLRDHUP`).
    pub is_read_shut: bool,
    /// Whether both directions have ended, or a listener has been shut down (`POLLHUP`).
    pub is_hung_up: bool,
    pub has_error: bool,
    /// A counter that grows with each arrival, which is an edge for `EPOLLET`.
    pub arrivals: u64,
    /// Whether `close` would wait for acknowledgements, because of `SO_LINGER`.
    pub lingers: bool,
}

impl Socket {
    pub(super) fn connection(&self) -> Option<&Connection> {
        if let Role::Stream { connection, .. } = &self.role { Some(connection) } else { None }
    }

    pub(super) fn state(&self) -> Option<State> {
        self.connection().map(|connection| connection.state)
    }

    pub(super) fn timer(&self) -> Option<Time> {
        self.connection()?.timer(&self.options)
    }

    /// Whether this socket would get the packets for `address`, if it were bound to `bound`.
    pub(super) fn covers(&self, bound: SocketAddr, address: SocketAddr) -> bool {
        let has_family = match bound {
            SocketAddr::V4(_) => address.is_ipv4(),
            SocketAddr::V6(_) => address.is_ipv6() || !self.options.is_v6_only,
        };
        bound.port() == address.port()
            && (bound.ip() == address.ip() || bound.ip().is_unspecified() && has_family)
    }

    /// The state of the socket as Linux numbers it in `TCP_INFO` and in `/proc/net`.
    pub fn state_number(&self) -> u8 {
        let readiness = self.readiness();
        match self.state() {
            Some(State::SynSent) => 2,
            Some(State::SynReceived) => 3,
            // CLOSE-WAIT.
            Some(State::Established) if readiness.is_read_shut => 8,
            None if self.is_listening() => 10,
            _ if self.peer().is_some() => 1,
            _ => 7,
        }
    }

    /// The round-trip time of the socket's connection, as measured in the handshake.
    pub fn round_trip(&self) -> Time {
        self.connection().map_or(Time::ZERO, |connection| connection.round_trip)
    }

    pub fn is_idle(&self) -> bool {
        matches!(self.role, Role::Idle { .. })
    }

    pub fn is_datagram(&self) -> bool {
        matches!(self.role, Role::Datagram(_))
    }

    pub fn is_listening(&self) -> bool {
        matches!(self.role, Role::Listener { .. })
    }

    pub fn local(&self) -> Option<SocketAddr> {
        self.connection().map(|connection| connection.local).or(self.bound)
    }

    pub fn peer(&self) -> Option<SocketAddr> {
        match &self.role {
            Role::Stream { connection, .. } if connection.state == State::Established => {
                Some(connection.peer)
            }
            Role::Datagram(mailbox) => mailbox.peer,
            _ => None,
        }
    }

    /// The number of bytes that the next read can return.
    pub fn unread(&self) -> usize {
        match &self.role {
            Role::Datagram(mailbox) => mailbox.queue.front().map_or(0, |it| it.bytes.len()),
            _ => self.connection().map_or(0, Connection::unread),
        }
    }

    /// Whether the next read would report a pending error, and thereby clear it.
    pub fn fails_read(&self) -> bool {
        match &self.role {
            Role::Datagram(mailbox) => mailbox.error.is_some(),
            _ => self.readiness().has_error && self.unread() == 0,
        }
    }

    pub fn unacknowledged(&self) -> usize {
        self.connection().map_or(0, Connection::unacknowledged)
    }

    /// The size of the send buffer, which a connection may have tuned.
    pub fn send_buffer(&self) -> usize {
        self.connection().map_or(self.options.send_buffer, |it| it.send_buffer(&self.options))
    }

    /// The most bytes of data in a segment of the socket's connection, if it has one.
    pub fn segment_size(&self) -> Option<usize> {
        self.connection().map(Connection::segment_size)
    }

    pub fn readiness(&self) -> Readiness {
        let nothing = Readiness::default();
        match &self.role {
            Role::Idle { has_listened } => {
                Readiness { is_writable: true, is_hung_up: *has_listened, ..nothing }
            }
            Role::Listener { queue, arrivals, .. } => {
                Readiness { is_readable: !queue.is_empty(), arrivals: *arrivals, ..nothing }
            }
            Role::Stream { connection, .. } => Readiness {
                is_readable: connection.unread() > 0,
                is_writable: connection.is_write_shut() || connection.has_room(&self.options),
                is_read_shut: connection.is_read_shut(),
                is_hung_up: connection.is_read_shut() && connection.is_write_shut(),
                has_error: connection.error.is_some(),
                arrivals: connection.arrived(),
                lingers: self.options.linger > Some(Time::ZERO)
                    && connection.unacknowledged() > 0
                    && connection.unread() == 0,
            },
            // The socket goes on after an error, so that shows as input and not as `POLLERR`.
            Role::Datagram(Mailbox { queue, arrivals, error, is_read_shut, .. }) => Readiness {
                is_readable: !queue.is_empty() || error.is_some(),
                is_writable: true,
                is_read_shut: *is_read_shut,
                arrivals: *arrivals,
                ..nothing
            },
        }
    }
}
