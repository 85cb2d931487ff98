//! The connections of a deployed node: one TCP stream for each connection of the model.
//!
//! The client's first frame names both nodes, and each further frame is a packet of the model. A
//! stream that ends without the packet that closes its connection is a reset.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::mpsc::{self, Receiver, Sender};

use crate::protocol::NodeId;
use crate::world::{Model, Msg, PacketKind};

use super::frames::{self, frame, read_frame};
use super::inbox::{Arrival, Inbox, Message};
use super::peers::Peers;
use super::platform::{Task, lock, race};
use super::wire::{decode, decode_with_rest, encode, encode_msg};

/// The version of the format, in the first frame.
const VERSION: u8 = 1;

/// A connection breaks if more packets than this wait to be written, because its peer reads none.
const QUEUE_MAX: usize = 1 << 16;

/// The peer of a connection, and the number of its lanes.
type Key = (NodeId, u64);

/// A node's listening socket and its streams.
pub(super) struct Streams {
    peers: Arc<Peers>,
    inbox: Arc<Inbox>,
    /// The open connections. Removing one shuts its stream down, after what is queued.
    writers: Mutex<BTreeMap<Key, Writer>>,
}

/// A connection, as the node's steps know it.
struct Writer {
    /// The queue of frames; `None` once it has overflowed.
    queue: Option<Sender<Vec<u8>>>,
    overflow: Arc<Notify>,
}

/// A connection, as its tasks know it.
struct Connection {
    key: Key,
    /// The encoded packet that tells the node that the connection is refused.
    refusal: Option<Vec<u8>>,
    /// The encoded packet that tells the node that the connection is broken.
    reset: Option<Vec<u8>>,
    /// Notified when the queue overflows. Its address also identifies the connection's writer.
    overflow: Arc<Notify>,
}

impl Streams {
    /// Listens at a node's own address.
    pub(super) fn listen(peers: Arc<Peers>, inbox: Arc<Inbox>) -> io::Result<Arc<Self>> {
        let listener = frames::listen(&peers)?;
        let streams = Arc::new(Streams { peers, inbox, writers: Mutex::default() });
        Task::spawn(Arc::clone(&streams).accept(listener));
        Ok(streams)
    }

    /// Queues a packet, which is encoded as `bytes`. It is lost if its stream has ended.
    pub(super) fn send(self: &Arc<Self>, model: &dyn Model, to: NodeId, packet: Msg, bytes: &[u8]) {
        let lane = model.lane(packet);
        if lane.kind == PacketKind::Syn {
            let (connection, queue) = self.register(model, to, packet);
            Task::spawn(Arc::clone(self).connect(connection, queue));
        }
        let frame = frame(bytes);
        let mut writers = lock(&self.writers);
        if let Some(writer) = writers.get_mut(&(to, lane.number))
            && let Some(queue) = &writer.queue
            && let Err(TrySendError::Full(_)) = queue.try_send(frame)
        {
            writer.queue = None;
            writer.overflow.notify_one();
        }
        if matches!(lane.kind, PacketKind::Fin | PacketKind::Reset) {
            writers.remove(&(to, lane.number));
        }
    }

    fn register(
        &self,
        model: &dyn Model,
        peer: NodeId,
        syn: Msg,
    ) -> (Connection, Receiver<Vec<u8>>) {
        let key = (peer, model.lane(syn).number);
        let (sender, queue) = mpsc::channel(QUEUE_MAX);
        let overflow = Arc::new(Notify::new());
        let writer = Writer { queue: Some(sender), overflow: Arc::clone(&overflow) };
        lock(&self.writers).insert(key, writer);
        let refusal = model.refusal(syn);
        // Once both nodes know a connection, it gets the reset of any packet but a SYN.
        let reset = refusal.and_then(|refusal| model.refusal(refusal));
        let encoded = |packet: Option<Msg>| packet.map(|packet| encode_msg(model, packet));
        (Connection { key, refusal: encoded(refusal), reset: encoded(reset), overflow }, queue)
    }

    async fn connect(self: Arc<Self>, connection: Connection, queue: Receiver<Vec<u8>>) {
        let server = connection.key.0;
        let opened = async {
            let mut stream = frames::connect(&self.peers, server).await?;
            let hello = (VERSION, self.peers.me, server, self.peers.recipient(server));
            stream.write_all(&frame(&encode(&hello))).await?;
            io::Result::Ok(stream)
        };
        match opened.await {
            Ok(stream) => self.carry(connection, stream, queue).await,
            Err(_) => self.end(&connection, connection.refusal.as_deref()),
        }
    }

    async fn accept(self: Arc<Self>, listener: TcpListener) {
        loop {
            let (stream, address) = frames::accept(&listener, &self.peers).await;
            let streams = Arc::clone(&self);
            Task::spawn(async move { streams.serve(stream, address).await.unwrap_or_default() });
        }
    }

    /// Serves a stream if it comes from a node, and opens a connection to this one.
    async fn serve(&self, mut stream: TcpStream, address: SocketAddr) -> Option<()> {
        let hello = read_frame(&mut stream).await.ok()?;
        let ((version, client, server), rest) = decode_with_rest::<(u8, NodeId, NodeId)>(&hello)?;
        if version != VERSION || !self.peers.connects_from(client, address.ip()) {
            return None;
        }
        if !self.peers.is_meant(client, decode(rest)) || server != self.peers.me {
            return None;
        }
        let syn = self.inbox.decode(client, &read_frame(&mut stream).await.ok()?)?;
        if syn.model.lane(syn.value).kind != PacketKind::Syn {
            return None;
        }
        let (connection, queue) = self.register(&*syn.model, client, syn.value);
        self.inbox.put(Arrival::Message(Message::new(client, syn, None)));
        self.carry(connection, stream, queue).await;
        Some(())
    }

    /// Writes and reads a stream until the peer ends it. It is read even after this node has closed
    /// it, because unread bytes would make the kernel send a reset, and drop what was written.
    async fn carry(&self, connection: Connection, stream: TcpStream, queue: Receiver<Vec<u8>>) {
        let (reader, writer) = stream.into_split();
        let writing = Task::spawn(write_frames(writer, queue));
        let overflowing = async {
            connection.overflow.notified().await;
            writing.abort();
            false
        };
        let is_closed = race(overflowing, self.read_packets(reader, connection.key)).await;
        self.end(&connection, connection.reset.as_deref().filter(|_| !is_closed));
    }

    /// Moves a stream's packets to the inbox. Returns whether the peer has closed the connection.
    async fn read_packets(&self, reader: OwnedReadHalf, (peer, number): Key) -> bool {
        let mut reader = BufReader::new(reader);
        let mut is_closed = false;
        while let Ok(bytes) = read_frame(&mut reader).await {
            let room = self.inbox.room().await;
            let Some(packet) = self.inbox.decode(peer, &bytes) else { break };
            let lane = packet.model.lane(packet.value);
            if lane.number != number {
                break;
            }
            is_closed |= lane.kind == PacketKind::Fin;
            self.inbox.put(Arrival::Message(Message::new(peer, packet, room)));
        }
        is_closed
    }

    /// Forgets a connection whose stream has ended. The node gets `reset`, unless it has closed it.
    fn end(&self, connection: &Connection, reset: Option<&[u8]>) {
        let mut writers = lock(&self.writers);
        let writer = writers.get(&connection.key);
        if !writer.is_some_and(|writer| Arc::ptr_eq(&writer.overflow, &connection.overflow)) {
            return;
        }
        writers.remove(&connection.key);
        let peer = connection.key.0;
        if let Some(reset) = reset.and_then(|bytes| self.inbox.decode(peer, bytes)) {
            self.inbox.put(Arrival::Message(Message::new(peer, reset, None)));
        }
    }
}

/// Dropping the stream's half shuts it down. After an error, the task that reads gets one, too.
async fn write_frames(mut stream: OwnedWriteHalf, mut queue: Receiver<Vec<u8>>) {
    while let Some(frame) = queue.recv().await {
        if stream.write_all(&frame).await.is_err() {
            return;
        }
    }
}
