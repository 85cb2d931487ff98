//! TCP and UDP over IPv4 and IPv6, for one machine, in virtual time. No packet reaches a real
//! network.
//!
//! An [`Interface`] has the sockets of a machine. The caller is the network: it takes the packets
//! that an interface has sent, and gives them to another one, or loses them. TCP retransmits with
//! the timeouts of Linux, and its window is bounded, so a sender behind a partition blocks.
//!
//! There is no congestion control, no delayed acknowledgement, no Nagle's algorithm, no urgent
//! data and no `TIME_WAIT`. Times are nanoseconds since the run began.
//!
//! This is the interface for `seedbed-programs`, and it is not stable.
#![cfg_attr(not(supervised), allow(dead_code))]

mod calls;
mod connection;
mod datagrams;
mod options;
mod packet;
mod receive_memory;
mod socket;
mod stack;

use std::cell::{RefCell, RefMut};
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;

pub use packet::{IpHeader, Packet, Payload, Segment};
#[cfg(supervised)]
pub(crate) use {
    calls::Received,
    connection::SYN_RETRIES,
    datagrams::{DATAGRAM_MAX, ETHERNET_MTU, IPV6_DATAGRAM_MAX, LOOPBACK_MTU},
    options::{Options, SendOptions},
    packet::Error,
    socket::{Family, Readiness, Socket, SocketId},
};

use crate::time::Time;
use connection::{Connection, State};
pub(crate) use stack::Stack;
pub use stack::ipv6_of;

/// The most bytes of data in a TCP segment on Ethernet, which `TCP_MAXSEG` reports. An interface
/// sends larger segments, as with segmentation offload, and leaves it to the network to cut them.
pub const SEGMENT_SIZE: usize = 1448;

/// The network stack of a machine. It outlives a program, but not a loss of power.
#[derive(Clone)]
pub struct Interface(Rc<RefCell<Stack>>);

impl Interface {
    /// An interface at `address` and at its [`ipv6_of`], without sockets. `seed` decides its
    /// ephemeral ports.
    pub fn new(address: Ipv4Addr, seed: u64) -> Self {
        Self(Rc::new(RefCell::new(Stack::new(address, seed))))
    }

    pub(crate) fn stack(&self) -> RefMut<'_, Stack> {
        self.0.borrow_mut()
    }

    /// Moves the interface's clock to `now` unless the clock is later, and handles the timers that
    /// are due.
    pub fn advance_to(&self, now: u64) {
        self.stack().advance_to(Time::since_start(now));
    }

    /// Delivers `packet`, which has arrived from the network, to this machine.
    pub fn receive(&self, packet: Packet) {
        self.stack().receive(packet);
    }

    /// Takes the packets for other machines, each with the time at which it was sent.
    pub fn take_sent(&self) -> Vec<(u64, Packet)> {
        let sent = std::mem::take(&mut self.stack().sent);
        sent.into_iter().map(|(time, packet)| (time.unsigned_nanos(), packet)).collect()
    }

    /// The time at which the next TCP timer is due, in nanoseconds since the run began.
    pub fn next_timer(&self) -> Option<u64> {
        self.stack().next_timer().map(Time::unsigned_nanos)
    }

    /// The time by which each connection that waits for an acknowledgement has retransmitted, in
    /// nanoseconds since the run began.
    pub fn end_of_backoff(&self) -> Option<u64> {
        let stack = self.stack();
        let times = stack.sockets.values().filter_map(|it| it.connection()?.next_retransmission());
        times.max().map(Time::unsigned_nanos)
    }

    /// For each connection whose SYN was answered, a packet for this machine that would reset it.
    pub fn forged_resets(&self) -> Vec<Packet> {
        let stack = self.stack();
        let all = stack.sockets.values().filter_map(|socket| socket.connection());
        all.filter(|it| matches!(it.state, State::SynReceived | State::Established))
            .map(Connection::forged_reset)
            .collect()
    }

    /// Whether the readiness of one of the program's sockets has changed, so that the program
    /// should take a step.
    pub fn has_pending_events(&self) -> bool {
        !self.stack().changed.is_empty()
    }

    /// Whether a TCP socket listens at `port`, or a UDP socket is bound to it.
    pub fn serves(&self, port: u16) -> bool {
        self.stack().served_addresses().any(|address| address.port() == port)
    }

    /// The addresses at which TCP sockets listen, and to which UDP sockets are bound.
    pub fn served_addresses(&self) -> Vec<SocketAddr> {
        self.stack().served_addresses().collect()
    }

    /// The number of sockets, including those that are closed and still deliver their data.
    pub fn socket_count(&self) -> usize {
        self.stack().sockets.len()
    }
}
