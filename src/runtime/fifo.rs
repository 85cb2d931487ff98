//! The FIFO links of a deployed node, over TCP.
//!
//! A link outlives its streams. The sender numbers its messages, keeps each until the receiver
//! acknowledges it, and sends the others again on a new stream. The receiver skips the numbers that
//! it has had. So while both nodes run, each message arrives once and in order, even if the
//! receiver has started late.
//!
//! A random *session* number identifies each process, and the first frames of a stream exchange
//! these. A sender forgets what it has written to an earlier session of the receiver, which may
//! have handled it. So a crash can lose messages, but can't duplicate any. A node greets all peers
//! when it starts, so that they don't write to streams that a power loss has left half-open.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

use crate::protocol::NodeId;

use super::frames::{self, frame, read_frame};
use super::inbox::{Arrival, Inbox, Message};
use super::peers::{Peers, Recipient};
use super::platform::{Task, lock, race, random_number, sleep};
use super::wire::{decode, encode};

/// The version of the format, in the first frame. The streams of connections have 1 there.
const VERSION: u8 = 2;

/// A link is full if its unacknowledged messages take this many bytes.
const FULL_BYTES: usize = 8 << 20;

/// A node stops if a link that may lose nothing grows to this many bytes, although calls wait.
const BYTES_MAX: usize = 64 << 20;

/// An estimate of the memory that a queued message takes besides its bytes.
const OVERHEAD: usize = 48;

/// The sender writes at most about this many bytes at once.
const BATCH_BYTES: usize = 64 << 10;

/// The receiver acknowledges at least each message whose number is a multiple of this.
const ACKNOWLEDGEMENT_INTERVAL: u64 = 64;

/// A sender opens a new stream if it gets no answer for this long.
const PATIENCE: Duration = Duration::from_secs(5);

/// The time between two attempts to open a stream.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// A node's listening socket, and its links to and from each node.
pub(super) struct FifoLinks {
    peers: Arc<Peers>,
    inbox: Arc<Inbox>,
    session: u64,
    /// Whether the protocol tolerates lost messages, so that a full link can drop new ones.
    may_lose: bool,
    outgoing: Vec<Outgoing>,
    incoming: Vec<Mutex<Incoming>>,
    /// Notified when a queue has become shorter.
    shortened: Notify,
}

#[derive(Default)]
struct Outgoing {
    queue: Mutex<Queue>,
    /// Notified when the queue has a new message.
    filled: Notify,
    /// Notified when the receiver is known to have a new session.
    restarted: Notify,
}

/// The unacknowledged messages of a link.
#[derive(Default)]
struct Queue {
    frames: VecDeque<Vec<u8>>,
    /// The number of the first frame.
    first: u64,
    /// The frames before this number have been written to a stream.
    written: u64,
    /// How many chunks of `BATCH_BYTES` have been written. A long message needs many.
    chunks: u64,
    bytes: usize,
    /// The receiver's session.
    session: Option<u64>,
    /// Whether the link has ever been full, which the log says only once.
    has_been_full: bool,
}

#[derive(Default)]
struct Incoming {
    /// The sender's session.
    session: u64,
    /// The messages before this number have arrived.
    next: u64,
    /// Ends the task that reads the link's newest stream.
    superseded: Arc<Notify>,
}

impl Queue {
    /// Whether the receiver has been greeted, and has all messages.
    fn is_idle(&self) -> bool {
        self.session.is_some() && self.frames.is_empty()
    }

    /// Forgets the frames before this number.
    fn forget_until(&mut self, number: u64) {
        while self.first < number
            && let Some(frame) = self.frames.pop_front()
        {
            self.bytes -= frame.len() + OVERHEAD;
            self.first += 1;
        }
        if self.frames.is_empty() {
            self.frames.shrink_to(1024);
        }
    }

    /// The next frames from the number `next` on, each after its number. Advances `next`.
    fn batch(&mut self, next: &mut u64) -> Vec<u8> {
        *next = self.first.max(*next);
        let mut batch = Vec::new();
        while batch.len() < BATCH_BYTES
            && let Some(frame) = self.frames.get((*next - self.first) as usize)
        {
            batch.extend(next.to_le_bytes());
            batch.extend(frame);
            *next += 1;
        }
        self.written = self.written.max(*next);
        batch
    }
}

/// The part of the node's steps and calls.
impl FifoLinks {
    /// Listens at a node's own address.
    pub(super) fn listen(
        peers: Arc<Peers>,
        inbox: Arc<Inbox>,
        may_lose: bool,
    ) -> io::Result<Arc<Self>> {
        let listener = frames::listen(&peers)?;
        let links = Arc::new(FifoLinks {
            inbox,
            session: random_number(),
            may_lose,
            outgoing: peers.nodes().map(|_| Outgoing::default()).collect(),
            incoming: peers.nodes().map(|_| Mutex::default()).collect(),
            shortened: Notify::new(),
            peers,
        });
        Task::spawn(Arc::clone(&links).accept(listener));
        for node in links.peers.nodes().filter(|node| *node != links.peers.me) {
            Task::spawn(Arc::clone(&links).keep_sending(node));
        }
        Ok(links)
    }

    /// Queues a message.
    ///
    /// # Errors
    /// If the link can neither keep nor drop it.
    pub(super) fn send(&self, to: NodeId, msg: &[u8]) -> io::Result<()> {
        let frame = frame(msg);
        let link = &self.outgoing[to.index()];
        let mut queue = lock(&link.queue);
        if self.may_lose && queue.bytes >= FULL_BYTES {
            return Ok(());
        }
        if queue.bytes >= BYTES_MAX {
            return Err(io::Error::other(format!(
                "{to} has not acknowledged {} MiB of messages, and the scenario loses none",
                BYTES_MAX >> 20
            )));
        }
        queue.bytes += frame.len() + OVERHEAD;
        queue.frames.push_back(frame);
        link.filled.notify_one();
        if queue.bytes >= FULL_BYTES && !std::mem::replace(&mut queue.has_been_full, true) {
            let consequence = if self.may_lose { "new ones are dropped" } else { "calls wait" };
            (self.inbox.tell)(&format!(
                "{to} has not acknowledged {} MiB of messages, so {consequence}",
                FULL_BYTES >> 20
            ));
        }
        Ok(())
    }

    /// Waits until each link can take the messages of a further call.
    pub(super) async fn room(&self) {
        if !self.may_lose {
            self.shorter_than(FULL_BYTES).await;
        }
    }

    /// Waits until all messages are acknowledged.
    pub(super) async fn flush(&self) {
        self.shorter_than(1).await;
    }

    async fn shorter_than(&self, bytes: usize) {
        loop {
            let shortened = self.shortened.notified();
            if self.outgoing.iter().all(|link| lock(&link.queue).bytes < bytes) {
                return;
            }
            shortened.await;
        }
    }
}

/// The sender's part.
impl FifoLinks {
    async fn keep_sending(self: Arc<Self>, to: NodeId) {
        let link = &self.outgoing[to.index()];
        loop {
            while lock(&link.queue).is_idle() {
                link.filled.notified().await;
            }
            let restarted = async {
                link.restarted.notified().await;
                Ok(())
            };
            let broken = race(restarted, watch_progress(link));
            let _ = race(broken, self.send_on_new_stream(to, link)).await;
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Opens a stream, and uses it until it fails.
    async fn send_on_new_stream(&self, to: NodeId, link: &Outgoing) -> io::Result<()> {
        let mut stream = frames::connect(&self.peers, to).await?;
        let hello = (VERSION, self.peers.me, self.peers.recipient(to), self.session);
        stream.write_all(&frame(&encode(&hello))).await?;
        let session = stream.read_u64_le().await?;
        {
            let mut queue = lock(&link.queue);
            if queue.session.replace(session) != Some(session) {
                let written = queue.written;
                queue.forget_until(written);
                self.shortened.notify_waiters();
            }
        }
        let (reader, writer) = stream.into_split();
        race(self.read_acknowledgements(reader, link), write_messages(writer, link)).await
    }

    async fn read_acknowledgements(
        &self,
        reader: OwnedReadHalf,
        link: &Outgoing,
    ) -> io::Result<()> {
        let mut reader = BufReader::new(reader);
        loop {
            let next = reader.read_u64_le().await?;
            lock(&link.queue).forget_until(next);
            self.shortened.notify_waiters();
        }
    }
}

async fn write_messages(mut writer: OwnedWriteHalf, link: &Outgoing) -> io::Result<()> {
    let mut next = 0;
    loop {
        let batch = lock(&link.queue).batch(&mut next);
        if batch.is_empty() {
            link.filled.notified().await;
        }
        for chunk in batch.chunks(BATCH_BYTES) {
            writer.write_all(chunk).await?;
            lock(&link.queue).chunks += u64::from(chunk.len() == BATCH_BYTES);
        }
    }
}

/// Fails when a link has had messages for a while, and has made no progress. TCP itself would wait
/// for minutes, also after a partition has ended.
async fn watch_progress(link: &Outgoing) -> io::Result<()> {
    let progress = || {
        let queue = lock(&link.queue);
        (!queue.is_idle()).then_some((queue.first, queue.chunks))
    };
    loop {
        let before = progress();
        sleep(PATIENCE).await;
        if before.is_some() && before == progress() {
            return Err(ErrorKind::TimedOut.into());
        }
    }
}

/// The receiver's part.
impl FifoLinks {
    async fn accept(self: Arc<Self>, listener: TcpListener) {
        loop {
            let (stream, address) = frames::accept(&listener, &self.peers).await;
            let links = Arc::clone(&self);
            Task::spawn(async move { links.serve(stream, address).await.unwrap_or_default() });
        }
    }

    /// Reads a stream if it comes from a node, until that node opens another one.
    async fn serve(&self, mut stream: TcpStream, address: SocketAddr) -> io::Result<()> {
        let hello = decode::<(u8, NodeId, Recipient, u64)>(&read_frame(&mut stream).await?);
        let Some((VERSION, from, recipient, session)) = hello else { return Ok(()) };
        if !self.peers.connects_from(from, address.ip())
            || !self.peers.is_meant(from, Some(recipient))
        {
            return Ok(());
        }
        let outgoing = &self.outgoing[from.index()];
        if lock(&outgoing.queue).session.is_some_and(|known| known != session) {
            outgoing.restarted.notify_one();
        }
        let superseded = Arc::new(Notify::new());
        let link = &self.incoming[from.index()];
        std::mem::replace(&mut lock(link).superseded, Arc::clone(&superseded)).notify_one();
        let ended = async {
            superseded.notified().await;
            Ok(())
        };
        race(ended, self.read_messages(stream, from, session)).await
    }

    async fn read_messages(&self, stream: TcpStream, from: NodeId, session: u64) -> io::Result<()> {
        let (reader, mut writer) = stream.into_split();
        let mut reader = BufReader::new(reader);
        writer.write_u64_le(self.session).await?;
        loop {
            let number = reader.read_u64_le().await?;
            let bytes = read_frame(&mut reader).await?;
            let room = self.inbox.room().await;
            // Only a message changes the session, since a dead process may still open a stream.
            if lock(&self.incoming[from.index()]).take(session, number)
                && let Some(msg) = self.inbox.decode(from, &bytes)
            {
                self.inbox.put(Arrival::Message(Message::new(from, msg, room)));
            }
            if reader.buffer().is_empty() || number.is_multiple_of(ACKNOWLEDGEMENT_INTERVAL) {
                writer.write_u64_le(number.saturating_add(1)).await?;
            }
        }
    }
}

impl Incoming {
    /// Records that a message has arrived, and returns whether it is new.
    fn take(&mut self, session: u64, number: u64) -> bool {
        if session == self.session && number < self.next {
            return false;
        }
        self.session = session;
        self.next = number.saturating_add(1);
        true
    }
}
