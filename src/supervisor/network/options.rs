//! The options of a socket, with the defaults of Linux.

use std::net::IpAddr;

use seedbed_support::small::SmallMap;

use super::packet::IpHeader;
use crate::time::{SECOND, Time};

/// The default size of a TCP socket's receive buffer, as in Linux's `tcp_rmem`. Before
/// `Rules::V6`, all buffers have this size.
const BUFFER: usize = 128 << 10;
/// The size of a TCP socket's send buffer until it is connected, as in Linux's `tcp_wmem`.
const FIRST_SEND_BUFFER: usize = 16 << 10;
/// The default size of both buffers of a UDP socket: Linux's `rmem_default` and `wmem_default`.
const DATAGRAM_BUFFER: usize = 212_992;

/// The options of a socket, which `setsockopt` sets.
#[derive(Clone)]
pub(crate) struct Options {
    /// Whether the socket has the buffers and the timeouts of Linux, as since `Rules::V6`.
    pub follows_linux: bool,
    pub reuses_address: bool,
    pub reuses_port: bool,
    /// Whether an IPv6 socket takes no IPv4 traffic (`IPV6_V6ONLY`).
    pub is_v6_only: bool,
    /// Whether a UDP socket may send to a broadcast address (`SO_BROADCAST`).
    pub may_broadcast: bool,
    pub send_buffer: usize,
    /// Whether a connection chooses the size of its send buffer, as it does until `SO_SNDBUF`.
    pub tunes_send_buffer: bool,
    pub receive_buffer: usize,
    pub send_timeout: Option<Time>,
    pub receive_timeout: Option<Time>,
    /// How long `close` waits for acknowledgements (`SO_LINGER`). With 0, `close` resets the
    /// connection.
    pub linger: Option<Time>,
    pub keeps_alive: bool,
    pub keep_alive_idle: Time,
    pub keep_alive_interval: Time,
    pub keep_alive_probes: u32,
    /// How long data may be unacknowledged before the connection times out (`TCP_USER_TIMEOUT`).
    pub user_timeout: Option<Time>,
    /// The number of retransmissions that limits a handshake, if `TCP_SYNCNT` has set one.
    pub syn_retries: Option<u32>,
    /// Whether the bytes that fill no segment are held back (`TCP_CORK`).
    pub is_corked: bool,
    /// The size of the datagrams into which each send is cut, or 0 (`UDP_SEGMENT`).
    pub segment_size: u16,
    /// Whether one read may return several datagrams (`UDP_GRO`).
    pub takes_coalesced: bool,
    /// The values of the options that the stack does not read, by their level and name.
    pub others: SmallMap<(i32, i32), i32>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            follows_linux: false,
            reuses_address: false,
            reuses_port: false,
            is_v6_only: false,
            may_broadcast: false,
            send_buffer: BUFFER,
            tunes_send_buffer: false,
            receive_buffer: BUFFER,
            send_timeout: None,
            receive_timeout: None,
            linger: None,
            keeps_alive: false,
            keep_alive_idle: SECOND.times(7200),
            keep_alive_interval: SECOND.times(75),
            keep_alive_probes: 9,
            user_timeout: None,
            syn_retries: None,
            is_corked: false,
            segment_size: 0,
            takes_coalesced: false,
            others: SmallMap::new(),
        }
    }
}

impl Options {
    /// The options of a new socket since `Rules::V6`.
    pub fn of_linux(is_datagram: bool) -> Self {
        let common = Self { follows_linux: true, ..Self::default() };
        if is_datagram {
            Self { send_buffer: DATAGRAM_BUFFER, receive_buffer: DATAGRAM_BUFFER, ..common }
        } else {
            Self { send_buffer: FIRST_SEND_BUFFER, tunes_send_buffer: true, ..common }
        }
    }
}

/// The options of one send on a UDP socket.
#[derive(Default)]
pub(crate) struct SendOptions {
    pub header: IpHeader,
    /// The source address that replaces the socket's own. The wildcard leaves it to the route.
    pub source: Option<IpAddr>,
    /// The size of the datagrams into which the bytes are cut, or 0.
    pub segment_size: u16,
    /// Whether a datagram that exceeds the MTU is an error.
    pub forbids_fragments: bool,
}
