//! How a node's messages travel: as datagrams, or over TCP if its scenario has connections. On
//! madsim they are always datagrams, and the simulated network keeps their order.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use crate::protocol::NodeId;
use crate::world::{Model, Msg};

use super::inbox::{Arrival, Inbox};
use super::platform::task;
use super::socket::Socket;
use super::wire::encode_msg;

#[cfg(not(madsim))]
use super::tcp::Streams;

/// A node's bound socket.
pub(super) enum Transport {
    Datagrams(Arc<Socket>),
    #[cfg(not(madsim))]
    Streams(Arc<Streams>),
}

impl Transport {
    /// Binds a node's own address, and moves what arrives there to its inbox.
    pub(super) async fn bind(me: NodeId, peers: &[SocketAddr], inbox: Inbox) -> io::Result<Self> {
        #[cfg(not(madsim))]
        if inbox.machine().layers().connections.is_some() {
            return Streams::listen(me, peers, inbox).map(Transport::Streams);
        }
        let socket = Arc::new(Socket::bind(me, peers).await?);
        task::spawn(forward_datagrams(Arc::clone(&socket), inbox));
        Ok(Transport::Datagrams(socket))
    }

    /// Sends a message, which has this number on its link.
    pub(super) async fn send(&self, machine: &dyn Model, to: NodeId, number: u64, msg: Msg) {
        match self {
            Transport::Datagrams(socket) => {
                socket.send(to, number, &encode_msg(machine, msg)).await
            }
            #[cfg(not(madsim))]
            Transport::Streams(streams) => streams.send(to, msg),
        }
    }
}

/// This is a separate task, since a cancelled receive may lose a datagram.
async fn forward_datagrams(socket: Arc<Socket>, inbox: Inbox) {
    loop {
        let (from, number, bytes) = socket.receive().await;
        let Some(msg) = inbox.decode(from, &bytes) else { continue };
        if inbox.arrivals.send(Arrival::Message(from, number, msg)).is_err() {
            return;
        }
    }
}
