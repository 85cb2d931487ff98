//! How a node's messages travel: as datagrams, or over TCP if its scenario has FIFO links or
//! connections. On madsim they are always datagrams, and the simulated network keeps their order.

use std::io;
use std::sync::Arc;

use crate::protocol::NodeId;
use crate::world::{Model, Msg};

use super::fifo::FifoLinks;
use super::inbox::{Arrival, Inbox, Message};
use super::peers::Peers;
use super::platform::Task;
use super::socket::{Datagram, Socket};
use super::tcp::Streams;
use super::wire::encode_msg;

/// A node's bound socket.
pub(super) enum Transport {
    Datagrams(Arc<Socket>),
    Fifo(Arc<FifoLinks>),
    Streams(Arc<Streams>),
}

impl Transport {
    /// Binds a node's own address for datagrams, and moves what arrives there to its inbox.
    pub(super) async fn datagrams(peers: Arc<Peers>, inbox: Arc<Inbox>) -> io::Result<Self> {
        let socket = Arc::new(Socket::bind(peers).await?);
        Task::spawn(forward_datagrams(Arc::clone(&socket), inbox));
        Ok(Transport::Datagrams(socket))
    }

    /// Sends a message, and returns its length. A datagram also has its number on the link, and
    /// the sender's epoch.
    ///
    /// # Errors
    /// If a FIFO link can neither keep nor drop the message.
    pub(super) async fn send(
        &self,
        model: &dyn Model,
        to: NodeId,
        msg: Msg,
        number: u64,
        epoch: u64,
    ) -> io::Result<usize> {
        let bytes = encode_msg(model, msg);
        match self {
            Transport::Datagrams(socket) => socket.send(to, number, epoch, &bytes).await,
            Transport::Fifo(links) => links.send(to, &bytes)?,
            Transport::Streams(streams) => streams.send(model, to, msg, &bytes),
        }
        Ok(bytes.len())
    }

    /// Waits until the messages of a further call can be sent.
    pub(super) async fn room(&self) {
        if let Transport::Fifo(links) = self {
            links.room().await;
        }
    }

    /// Tells a peer this node's epoch.
    pub(super) async fn send_epoch(&self, to: NodeId, epoch: u64) {
        if let Transport::Datagrams(socket) = self {
            socket.send(to, 0, epoch, &[]).await;
        }
    }
}

/// This is a separate task, since a cancelled receive may lose a datagram.
async fn forward_datagrams(socket: Arc<Socket>, inbox: Arc<Inbox>) {
    while !inbox.arrivals.is_closed() {
        let Datagram { from, number, epoch, bytes } = socket.receive().await;
        let room = inbox.room().await;
        if bytes.is_empty() && epoch > 0 {
            inbox.put(Arrival::Epoch(epoch));
        } else if let Some(msg) = inbox.decode(from, &bytes) {
            inbox.put(Arrival::Message(Message::new(from, msg, room).with(number, epoch)));
        }
    }
}
