//! Which options a virtual socket has, with the behaviour `has_linux_socket_options`.
//!
//! An option works, or a program can't tell that it has no effect, or it is refused with
//! `ENOPROTOOPT`. So is any option that this table lacks.

use std::ops::RangeInclusive;

use nix::libc::*;

use crate::network::{Family, Socket};

/// The protocol of a socket.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Transport {
    Tcp,
    Udp,
    Netlink,
}

impl Transport {
    pub fn of(socket: &Socket) -> Self {
        match socket.family {
            Family::Netlink { .. } => Transport::Netlink,
            _ if socket.is_datagram() => Transport::Udp,
            _ => Transport::Tcp,
        }
    }

    /// The level of the protocol's own options.
    pub fn level(self) -> i32 {
        match self {
            Transport::Tcp => SOL_TCP,
            Transport::Udp => SOL_UDP,
            Transport::Netlink => SOL_NETLINK,
        }
    }
}

/// What the supervisor has of an option.
pub(super) enum Support {
    /// The option works, as under earlier rules.
    Shared,
    /// The option works, by code of its own in `option_values`.
    Own,
    /// The option can only be read.
    ReadOnly,
    /// A boolean that is stored in `Options::others`.
    Flag { default: bool },
    /// A number that is stored in `Options::others`. If its range has -1, that means the default.
    Number { default: i32, range: RangeInclusive<i32> },
    /// The option would have an effect that is not simulated, so it is refused with any other value
    /// than this default.
    Fixed(i32),
}

const OFF: Support = Support::Flag { default: false };
const ON: Support = Support::Flag { default: true };

fn number(default: i32, range: RangeInclusive<i32>) -> Support {
    Support::Number { default, range }
}

fn of_any_socket(protocol: Transport, name: i32) -> Option<Support> {
    Some(match name {
        SO_REUSEADDR | SO_REUSEPORT | SO_KEEPALIVE | SO_LINGER => Support::Shared,
        // Nothing can be broadcast, but runtimes such as Go's set `SO_BROADCAST` on each UDP
        // socket.
        SO_SNDBUF | SO_RCVBUF | SO_RCVTIMEO | SO_SNDTIMEO | SO_BROADCAST | SO_BINDTODEVICE => {
            Support::Own
        }
        SO_TYPE | SO_PROTOCOL | SO_DOMAIN | SO_ACCEPTCONN | SO_ERROR | SO_PEERCRED
        | SO_SNDLOWAT | SO_COOKIE | SO_INCOMING_NAPI_ID => Support::ReadOnly,
        // There is no router, no urgent data, no damaged packet and no queueing discipline.
        SO_DONTROUTE | SO_OOBINLINE | SO_NO_CHECK | SO_DEBUG => OFF,
        SO_PRIORITY | SO_BUSY_POLL => number(0, 0..=i32::MAX),
        // Linux ignores this option for datagrams.
        SO_RCVLOWAT if protocol != Transport::Tcp => Support::Own,
        SO_RCVLOWAT => Support::Fixed(1),
        SO_PEEK_OFF | SO_INCOMING_CPU => Support::Fixed(-1),
        SO_TIMESTAMP | SO_TIMESTAMPNS | SO_TIMESTAMPING | SO_RXQ_OVFL | SO_MARK | SO_ZEROCOPY
        | SO_BINDTOIFINDEX | SO_LOCK_FILTER | SO_SELECT_ERR_QUEUE => Support::Fixed(0),
        _ => return None,
    })
}

fn of_tcp(name: i32) -> Option<Support> {
    Some(match name {
        TCP_KEEPIDLE | TCP_KEEPINTVL | TCP_KEEPCNT | TCP_USER_TIMEOUT => Support::Shared,
        TCP_SYNCNT | TCP_CORK | TCP_MAXSEG | TCP_CONGESTION => Support::Own,
        TCP_INFO => Support::ReadOnly,
        // No segment and no acknowledgement is delayed in any case.
        TCP_NODELAY => OFF,
        TCP_QUICKACK => ON,
        // The machine's `tcp_fastopen` is 0, with which Linux ignores this option too.
        TCP_FASTOPEN => number(0, 0..=i32::MAX),
        TCP_LINGER2 => Support::Fixed(60),
        TCP_DEFER_ACCEPT
        | TCP_WINDOW_CLAMP
        | TCP_NOTSENT_LOWAT
        | TCP_FASTOPEN_CONNECT
        | TCP_THIN_LINEAR_TIMEOUTS
        | TCP_SAVE_SYN
        | TCP_INQ => Support::Fixed(0),
        _ => return None,
    })
}

fn of_udp(name: i32) -> Option<Support> {
    Some(match name {
        UDP_SEGMENT | UDP_GRO => Support::Shared,
        UDP_CORK | UDP_NO_CHECK6_TX | UDP_NO_CHECK6_RX => Support::Fixed(0),
        _ => return None,
    })
}

fn of_ipv4(protocol: Transport, name: i32) -> Option<Support> {
    Some(match name {
        IP_TOS | IP_TTL | IP_OPTIONS => Support::Own,
        IP_MTU => Support::ReadOnly,
        IP_MTU_DISCOVER => number(IP_PMTUDISC_WANT, 0..=IP_PMTUDISC_OMIT),
        IP_PKTINFO | IP_RECVTTL | IP_RECVTOS => OFF,
        // No packet has options, and no error of ICMP concerns a connection.
        IP_RECVOPTS | IP_RETOPTS => OFF,
        IP_RECVERR if protocol == Transport::Tcp => OFF,
        // No socket can join a group, so nothing receives a multicast.
        IP_MULTICAST_LOOP | IP_MULTICAST_ALL => ON,
        IP_MULTICAST_TTL if protocol == Transport::Udp => number(1, -1..=255),
        IP_RECVERR
        | IP_RECVORIGDSTADDR
        | IP_FREEBIND
        | IP_TRANSPARENT
        | IP_MINTTL
        | IP_BIND_ADDRESS_NO_PORT
        | IP_UNICAST_IF => Support::Fixed(0),
        IP_MULTICAST_IF if protocol == Transport::Udp => Support::Own,
        _ => return None,
    })
}

fn of_ipv6(protocol: Transport, name: i32) -> Option<Support> {
    Some(match name {
        IPV6_V6ONLY | IPV6_TCLASS => Support::Own,
        IPV6_MTU => Support::ReadOnly,
        IPV6_UNICAST_HOPS => number(64, -1..=255),
        IPV6_MTU_DISCOVER => number(IP_PMTUDISC_WANT, 0..=IP_PMTUDISC_OMIT),
        IPV6_RECVPKTINFO | IPV6_RECVHOPLIMIT | IPV6_RECVTCLASS | IPV6_DONTFRAG => OFF,
        // No packet has extension headers, and no receiver can ask for a flow label.
        IPV6_RECVHOPOPTS | IPV6_RECVRTHDR | IPV6_RECVDSTOPTS | IPV6_FLOWINFO_SEND => OFF,
        IPV6_AUTOFLOWLABEL => ON,
        IPV6_RECVERR if protocol == Transport::Tcp => OFF,
        IPV6_MULTICAST_ALL => ON,
        IPV6_MULTICAST_LOOP => number(1, 0..=1),
        IPV6_MULTICAST_HOPS if protocol == Transport::Udp => number(1, -1..=255),
        IPV6_RECVERR | IPV6_RECVORIGDSTADDR | IPV6_RECVPATHMTU | IPV6_FLOWINFO | IPV6_FREEBIND
        | IPV6_TRANSPARENT | IPV6_MINHOPCOUNT | IPV6_UNICAST_IF => Support::Fixed(0),
        IPV6_MULTICAST_IF if protocol == Transport::Udp => Support::Fixed(0),
        _ => return None,
    })
}

fn of_netlink(name: i32) -> Option<Support> {
    Some(match name {
        // No device ever changes, so no group has a message. No error has a text.
        NETLINK_ADD_MEMBERSHIP
        | NETLINK_DROP_MEMBERSHIP
        | NETLINK_BROADCAST_ERROR
        | NETLINK_NO_ENOBUFS
        | NETLINK_EXT_ACK => OFF,
        NETLINK_PKTINFO | NETLINK_CAP_ACK | NETLINK_GET_STRICT_CHK => Support::Fixed(0),
        _ => return None,
    })
}

/// What a socket has of the option with this level and name; `None` if it lacks the option.
pub(super) fn support_of(
    family: Family,
    protocol: Transport,
    (level, name): (i32, i32),
) -> Option<Support> {
    match (level, protocol) {
        (SOL_SOCKET, _) => of_any_socket(protocol, name),
        (SOL_TCP, Transport::Tcp) => of_tcp(name),
        (SOL_UDP, Transport::Udp) => of_udp(name),
        (SOL_NETLINK, Transport::Netlink) => of_netlink(name),
        (SOL_IP, Transport::Tcp | Transport::Udp) => of_ipv4(protocol, name),
        (SOL_IPV6, _) if family == Family::Ipv6 => of_ipv6(protocol, name),
        _ => None,
    }
}
