//! What machines send each other, and how a call on a socket fails.

use std::hash::{Hash, Hasher};
use std::net::SocketAddr;

/// An IP packet.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Packet {
    /// The source address and port.
    pub from: SocketAddr,
    /// The destination address and port.
    pub to: SocketAddr,
    /// The TCP segment, UDP datagram or ICMP error that the packet carries.
    pub payload: Payload,
}

/// What a packet carries.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Payload {
    /// A segment of TCP.
    Tcp {
        /// The time at which the client began the connection. It tells the connection from earlier
        /// ones between the same ports.
        epoch: u64,
        /// The segment's kind and contents.
        segment: Segment,
    },
    /// A datagram of UDP.
    Udp(Vec<u8>, IpHeader),
    /// ICMP's answer to a datagram for which there is no socket.
    PortUnreachable,
}

/// The fields of a datagram's IP header that its sender can choose, besides the addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct IpHeader {
    /// The traffic class, or IPv4's type of service. Its two lowest bits are those of ECN.
    pub traffic_class: u8,
    /// The hop limit, or IPv4's time to live. No router is between two machines.
    pub hop_limit: u8,
}

impl Default for IpHeader {
    fn default() -> Self {
        Self { traffic_class: 0, hop_limit: 64 }
    }
}

/// The default header adds nothing to a hash, since the digests in stored traces lack it.
impl Hash for IpHeader {
    fn hash<H: Hasher>(&self, state: &mut H) {
        if *self != Self::default() {
            (self.traffic_class, self.hop_limit).hash(state);
        }
    }
}

/// A segment of TCP. Sequence numbers count the bytes of a direction, and then its FIN. The
/// client's sequence numbers count from 0.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
#[allow(missing_docs, reason = "these are the names of RFC 9293")]
pub enum Segment {
    Syn {
        window: u64,
    },
    SynAck {
        /// The first sequence number of the server. Old duplicates acknowledge another one.
        sequence: u64,
        window: u64,
    },
    Data {
        sequence: u64,
        bytes: Vec<u8>,
        fin: bool,
        ack: u64,
        /// The sequence number up to which the receiver of this segment may send.
        window: u64,
    },
    /// A request for an acknowledgement: a keep-alive, or a probe of a zero window.
    Probe,
    Reset,
}

/// The hash of an address leaves out its family, as the digests in stored traces do.
impl Hash for Packet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        for address in [self.from, self.to] {
            match address {
                SocketAddr::V4(address) => address.hash(state),
                SocketAddr::V6(address) => address.hash(state),
            }
        }
        self.payload.hash(state);
    }
}

impl Packet {
    /// The bytes that the program has written into this packet.
    pub fn data(&self) -> &[u8] {
        match &self.payload {
            Payload::Tcp { segment: Segment::Data { bytes, .. }, .. } | Payload::Udp(bytes, _) => {
                bytes
            }
            _ => &[],
        }
    }

    /// Cuts a segment of TCP after `length` bytes of its data, and returns a segment with the rest;
    /// `None` if this is no segment with more data than that.
    pub fn split_off(&mut self, length: usize) -> Option<Packet> {
        let Payload::Tcp { epoch, segment: Segment::Data { sequence, bytes, fin, ack, window } } =
            &mut self.payload
        else {
            return None;
        };
        let segment = Segment::Data {
            sequence: *sequence + length as u64,
            bytes: (length < bytes.len()).then(|| bytes.split_off(length))?,
            fin: std::mem::take(fin),
            ack: *ack,
            window: *window,
        };
        Some(Packet {
            from: self.from,
            to: self.to,
            payload: Payload::Tcp { epoch: *epoch, segment },
        })
    }

    /// A packet with `payload` from this packet's destination to its source.
    pub(super) fn reply(&self, payload: Payload) -> Packet {
        Packet { from: self.to, to: self.from, payload }
    }
}

/// Why a call on a socket fails. Each variant stands for one `errno`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Error {
    AddressInUse,
    AddressNotAvailable,
    AlreadyConnecting,
    BrokenPipe,
    ConnectionAborted,
    ConnectionRefused,
    ConnectionReset,
    DestinationRequired,
    InProgress,
    InvalidArgument,
    IsConnected,
    MessageTooLong,
    NetworkUnreachable,
    NotConnected,
    NotSupported,
    TimedOut,
    WouldBlock,
}
