//! A node's socket: datagrams to and from its peers.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::protocol::NodeId;

use super::peers::{Peers, Recipient};
use super::platform::{UdpSocket, sleep};
use super::wire::{decode, decode_with_rest, encode};

/// The longest datagram that UDP carries over IPv4.
const LONGEST: usize = 65_507;

/// The prefix of a datagram in the epoch 0. The first version of the format began with the number
/// of the sending node, which is always less than `0xff`.
const FIRST_EPOCH: [u8; 2] = [0xff, 2];

/// The prefix of a datagram that names its epoch. seedbed 0.3.0 drops it.
const LATER_EPOCH: [u8; 2] = [0xff, 3];

/// A bound socket.
pub(super) struct Socket {
    udp: UdpSocket,
    peers: Arc<Peers>,
}

/// A datagram from a peer.
pub(super) struct Datagram {
    pub(super) from: NodeId,
    /// The message's number on its link.
    pub(super) number: u64,
    pub(super) epoch: u64,
    /// The message. There is none if the peer only tells its epoch, or has another format.
    pub(super) bytes: Vec<u8>,
}

impl Socket {
    /// Binds a node's own address.
    pub(super) async fn bind(peers: Arc<Peers>) -> io::Result<Socket> {
        Ok(Socket { udp: UdpSocket::bind(peers.own()).await?, peers })
    }

    /// Sends a message with its number on the link. The network may lose it, so network errors are
    /// ignored.
    pub(super) async fn send(&self, to: NodeId, number: u64, epoch: u64, msg: &[u8]) {
        let me = self.peers.me;
        let recipient = self.peers.recipient(to);
        let datagram = match epoch {
            0 => [&FIRST_EPOCH[..], &encode(&(me, number, msg, recipient))].concat(),
            _ => [&LATER_EPOCH[..], &encode(&(me, number, msg, epoch, recipient))].concat(),
        };
        assert!(
            datagram.len() <= LONGEST,
            "a message of {} bytes is too long for a datagram",
            datagram.len()
        );
        if let Some(address) = self.peers.address(to) {
            let _ = self.udp.send(address, &datagram).await;
        }
    }

    /// Waits for the next datagram from a peer. Those from other addresses are dropped.
    pub(super) async fn receive(&self) -> Datagram {
        let mut buffer = vec![0; LONGEST];
        loop {
            let Ok((length, sender)) = self.udp.receive(&mut buffer).await else {
                // If the error lasts, time must pass all the same.
                sleep(Duration::from_millis(1)).await;
                continue;
            };
            let Some((datagram, recipient)) = self.parse(&buffer[..length], sender) else {
                continue;
            };
            let from = datagram.from;
            if self.peers.sends_from(from, sender) && self.peers.is_meant(from, recipient) {
                return datagram;
            }
        }
    }

    fn parse(&self, datagram: &[u8], sender: SocketAddr) -> Option<(Datagram, Option<Recipient>)> {
        if let Some(rest) = datagram.strip_prefix(&FIRST_EPOCH) {
            let ((from, number, bytes), rest) = decode_with_rest(rest)?;
            Some((Datagram { from, number, epoch: 0, bytes }, decode(rest)))
        } else if let Some(rest) = datagram.strip_prefix(&LATER_EPOCH) {
            let (from, number, bytes, epoch, recipient) = decode(rest)?;
            Some((Datagram { from, number, epoch, bytes }, Some(recipient)))
        } else {
            let from = self.peers.nodes().find(|node| self.peers.has(*node, sender))?;
            Some((Datagram { from, number: 0, epoch: 0, bytes: Vec::new() }, None))
        }
    }
}
