//! The options of a socket, with the defaults of Linux.

use std::net::IpAddr;

use seedbed_support::small::SmallMap;

use super::packet::IpHeader;
use crate::time::{SECOND, Time};

/// The number of bytes that a socket buffers in each direction by default.
const BUFFER: usize = 128 << 10;

/// The options of a socket, which `setsockopt` sets.
#[derive(Clone)]
pub(crate) struct Options {
    pub reuses_address: bool,
    pub reuses_port: bool,
    /// Whether an IPv6 socket takes no IPv4 traffic (`IPV6_V6ONLY`).
    pub is_v6_only: bool,
    pub send_buffer: usize,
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
            reuses_address: false,
            reuses_port: false,
            is_v6_only: false,
            send_buffer: BUFFER,
            receive_buffer: BUFFER,
            send_timeout: None,
            receive_timeout: None,
            linger: None,
            keeps_alive: false,
            keep_alive_idle: SECOND.times(7200),
            keep_alive_interval: SECOND.times(75),
            keep_alive_probes: 9,
            user_timeout: None,
            segment_size: 0,
            takes_coalesced: false,
            others: SmallMap::new(),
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
