//! A node's socket: datagrams to and from its peers.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use crate::protocol::NodeId;

use super::platform::time::sleep;
use super::platform::{self, UdpSocket};
use super::wire::{decode, encode};

/// The longest datagram that UDP carries over IPv4.
const LONGEST: usize = 65_507;

/// The prefix of a datagram in this version of the format. The first version began with the number
/// of the sending node, which is always less than `0xff`.
const VERSION: [u8; 2] = [0xff, 2];

/// A bound socket.
pub(super) struct Socket {
    udp: UdpSocket,
    me: NodeId,
    peers: Vec<SocketAddr>,
}

impl Socket {
    /// Binds a node's own address.
    pub(super) async fn bind(me: NodeId, peers: &[SocketAddr]) -> io::Result<Socket> {
        let udp = UdpSocket::bind(peers[me.index()]).await?;
        Ok(Socket { udp, me, peers: peers.to_vec() })
    }

    /// Sends a message with its number on the link. The network may lose it, so network errors are
    /// ignored.
    pub(super) async fn send(&self, to: NodeId, number: u64, msg: &[u8]) {
        let datagram = [&VERSION[..], &encode(&(self.me, number, msg))[..]].concat();
        assert!(
            datagram.len() <= LONGEST,
            "a message of {} bytes is too long for a datagram",
            datagram.len()
        );
        let _ = platform::send(&self.udp, self.peers[to.index()], &datagram).await;
    }

    /// Waits for the next message, and returns its sender, its number and its bytes. Datagrams from
    /// other addresses are dropped. A node with another version sends no bytes.
    pub(super) async fn receive(&self) -> (NodeId, u64, Vec<u8>) {
        let mut buffer = vec![0; LONGEST];
        loop {
            let Ok((length, sender)) = self.udp.recv_from(&mut buffer).await else {
                // If the error lasts, time must pass all the same.
                sleep(Duration::from_millis(1)).await;
                continue;
            };
            let Some(datagram) = buffer[..length].strip_prefix(&VERSION) else {
                let mut peers = NodeId::all(u8::MAX).zip(&self.peers);
                match peers.find(|(_, peer)| **peer == sender) {
                    Some((from, _)) => return (from, 0, Vec::new()),
                    None => continue,
                }
            };
            let Some((from, number, msg)) = decode::<(NodeId, u64, Vec<u8>)>(datagram) else {
                continue;
            };
            if self.peers.get(from.index()) == Some(&sender) {
                return (from, number, msg);
            }
        }
    }
}
