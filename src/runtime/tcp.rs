//! The connections of a deployed node: one TCP stream for each connection of the model.
//!
//! A stream carries frames, each with its length first. The client's first frame names both nodes,
//! and each further frame is a packet of the model. A stream that ends without the packet that
//! closes its connection is a reset.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::OwnedWriteHalf;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender, WeakUnboundedSender};
use tokio::task;

use crate::protocol::NodeId;
use crate::world::{Msg, PacketKind};

use super::inbox::Inbox;
use super::wire::{decode, encode, encode_msg};

/// The most bytes of a frame.
const FRAME_MAX: usize = 16 << 20;

/// The version of the format, in the first frame.
const VERSION: u8 = 1;

/// How many connections may wait to be accepted.
const BACKLOG: u32 = 1024;

/// The peer of a connection, and the number of its lanes.
type Key = (NodeId, u64);

/// The frames that wait to be written to a stream.
type Frames = UnboundedReceiver<Vec<u8>>;

/// A node's listening socket and its streams.
pub(super) struct Streams {
    me: NodeId,
    peers: Vec<SocketAddr>,
    inbox: Inbox,
    /// The open connections. Removing one shuts its stream down, after what is queued.
    writers: Mutex<BTreeMap<Key, UnboundedSender<Vec<u8>>>>,
}

/// A connection, as the task that reads it knows it.
struct Connection {
    key: Key,
    /// The packet that opened it.
    syn: Msg,
    writer: WeakUnboundedSender<Vec<u8>>,
}

impl Streams {
    /// Listens at a node's own address.
    pub(super) fn listen(me: NodeId, peers: &[SocketAddr], inbox: Inbox) -> io::Result<Arc<Self>> {
        let listener = bound(peers[me.index()])?.listen(BACKLOG)?;
        let writers = Mutex::default();
        let streams = Arc::new(Streams { me, peers: peers.to_vec(), inbox, writers });
        task::spawn(Arc::clone(&streams).accept(listener));
        Ok(streams)
    }

    /// Queues a packet. It is lost if its stream has ended.
    pub(super) fn send(self: &Arc<Self>, to: NodeId, packet: Msg) {
        let lane = self.inbox.machine().lane(packet);
        if lane.kind == PacketKind::Syn {
            let (connection, frames) = self.register(to, packet);
            task::spawn(Arc::clone(self).connect(connection, frames));
        }
        let frame = frame(&encode_msg(self.inbox.machine(), packet));
        let mut writers = self.writers();
        if let Some(writer) = writers.get(&(to, lane.number)) {
            let _ = writer.send(frame);
        }
        if matches!(lane.kind, PacketKind::Fin | PacketKind::Reset) {
            writers.remove(&(to, lane.number));
        }
    }

    fn register(&self, peer: NodeId, syn: Msg) -> (Connection, Frames) {
        let key = (peer, self.inbox.machine().lane(syn).number);
        let (writer, frames) = mpsc::unbounded_channel();
        let connection = Connection { key, syn, writer: writer.downgrade() };
        self.writers().insert(key, writer);
        (connection, frames)
    }

    async fn connect(self: Arc<Self>, connection: Connection, frames: Frames) {
        let server = connection.key.0;
        let opened = async {
            let own = SocketAddr::new(self.peers[self.me.index()].ip(), 0);
            let mut stream = bound(own)?.connect(self.peers[server.index()]).await?;
            stream.write_all(&frame(&encode(&(VERSION, self.me, server)))).await?;
            io::Result::Ok(stream)
        };
        match opened.await {
            Ok(stream) => self.carry(connection, stream, frames).await,
            Err(_) => self.end(&connection, self.inbox.machine().refusal(connection.syn)),
        }
    }

    async fn accept(self: Arc<Self>, listener: TcpListener) {
        loop {
            match listener.accept().await {
                Ok((stream, address)) => _ = task::spawn(Arc::clone(&self).serve(stream, address)),
                // The process may have no file descriptor left for a while.
                Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
            }
        }
    }

    /// Serves a stream if it comes from a node, and opens a connection to this one.
    async fn serve(self: Arc<Self>, mut stream: TcpStream, address: SocketAddr) -> Option<()> {
        if self.peers.iter().all(|peer| peer.ip() != address.ip()) {
            return None;
        }
        let (version, client, server): (u8, NodeId, NodeId) =
            decode(&read_frame(&mut stream).await.ok()?)?;
        let is_known = self.peers.get(client.index())?.ip() == address.ip();
        if version != VERSION || server != self.me || !is_known {
            return None;
        }
        let syn = self.inbox.decode(client, &read_frame(&mut stream).await.ok()?)?;
        if self.inbox.machine().lane(syn).kind != PacketKind::Syn {
            return None;
        }
        let (connection, frames) = self.register(client, syn);
        self.inbox.packet(client, syn);
        self.carry(connection, stream, frames).await;
        Some(())
    }

    /// Writes and reads a stream until the peer ends it. It is read even after this node has closed
    /// it, because unread bytes would make the kernel send a reset, and drop what was written.
    async fn carry(&self, connection: Connection, stream: TcpStream, frames: Frames) {
        let _ = stream.set_nodelay(true);
        let (reader, writer) = stream.into_split();
        task::spawn(write_frames(writer, frames));
        let (mut reader, (peer, number)) = (BufReader::new(reader), connection.key);
        let mut is_closed = false;
        while let Ok(bytes) = read_frame(&mut reader).await {
            let Some(packet) = self.inbox.decode(peer, &bytes) else { break };
            let lane = self.inbox.machine().lane(packet);
            if lane.number != number {
                break;
            }
            is_closed |= lane.kind == PacketKind::Fin;
            self.inbox.packet(peer, packet);
        }
        // Both nodes know this connection, so it gets the reset of any packet but a SYN.
        let machine = self.inbox.machine();
        let reset = machine.refusal(connection.syn).and_then(|refusal| machine.refusal(refusal));
        self.end(&connection, reset.filter(|_| !is_closed));
    }

    /// Forgets a connection whose stream has ended. The node gets `reset`, unless it has closed it.
    fn end(&self, connection: &Connection, reset: Option<Msg>) {
        if connection.writer.upgrade().is_none() {
            return;
        }
        self.writers().remove(&connection.key);
        if let Some(reset) = reset {
            self.inbox.packet(connection.key.0, reset);
        }
    }

    fn writers(&self) -> MutexGuard<'_, BTreeMap<Key, UnboundedSender<Vec<u8>>>> {
        self.writers.lock().expect("nobody panics while holding the lock")
    }
}

fn bound(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // A restarted node listens again while the streams of its last incarnation linger.
    socket.set_reuseaddr(cfg!(unix) && address.port() != 0)?;
    socket.set_keepalive(true)?;
    socket.bind(address)?;
    Ok(socket)
}

fn frame(bytes: &[u8]) -> Vec<u8> {
    let length = bytes.len();
    assert!(length <= FRAME_MAX, "a message of {length} bytes is longer than {FRAME_MAX} bytes");
    [&(length as u32).to_le_bytes(), bytes].concat()
}

async fn read_frame(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let length = stream.read_u32_le().await? as usize;
    if length > FRAME_MAX {
        return Err(ErrorKind::InvalidData.into());
    }
    let mut bytes = vec![0; length];
    stream.read_exact(&mut bytes).await?;
    Ok(bytes)
}

/// Dropping the stream's half shuts it down. After an error, the task that reads gets one, too.
async fn write_frames(mut stream: OwnedWriteHalf, mut frames: Frames) -> io::Result<()> {
    while let Some(frame) = frames.recv().await {
        stream.write_all(&frame).await?;
    }
    Ok(())
}
