//! The connections between the processes of a search, and which of them is lost.
//!
//! Each pair of processes has two connections: one for timely, and one for heartbeats. timely
//! panics if a connection breaks, so it is never told.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use timely::communication::allocator::zero_copy::stream::Stream;
use timely::communication::networking::MessageHeader;

use super::handshake::{self, Connections};

/// How long a process waits for a heartbeat.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(7);

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The loss of the connection to a process.
pub struct Loss {
    pub process: usize,
    pub at: Instant,
}

/// What the threads of the connections know.
#[derive(Default)]
pub struct Watch {
    /// The first process that was lost.
    pub lost: OnceLock<Loss>,
    /// Whether the end of a connection is expected.
    pub is_closing: AtomicBool,
    /// The bytes that were sent.
    pub sent: AtomicU64,
}

pub struct Socket {
    stream: TcpStream,
    peer: usize,
    watch: Arc<Watch>,
    /// How many of the last bytes that were read are 0. timely ends with a header of zeros.
    zeros: usize,
}

impl Socket {
    /// Notes that the other process is lost, and returns only if this one ends as planned.
    fn lose(&self) {
        self.watch.lost.get_or_init(|| Loss { process: self.peer, at: Instant::now() });
        while !self.watch.is_closing.load(Ordering::Relaxed) {
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Sends a byte each second, and expects the same.
    fn exchange_heartbeats(mut self) {
        let _ = self.stream.set_read_timeout(Some(HEARTBEAT_TIMEOUT));
        while self.stream.write_all(&[0]).is_ok() && self.stream.read_exact(&mut [0]).is_ok() {
            thread::sleep(Duration::from_secs(1));
        }
        self.watch.lost.get_or_init(|| Loss { process: self.peer, at: Instant::now() });
    }
}

impl Read for Socket {
    fn read(&mut self, room: &mut [u8]) -> io::Result<usize> {
        loop {
            match self.stream.read(room) {
                Err(error) if error.kind() == ErrorKind::Interrupted => (),
                Ok(0) if self.zeros >= size_of::<MessageHeader>() => return Ok(0),
                Ok(0) | Err(_) => break,
                Ok(read) => {
                    let zeros = room[..read].iter().rev().take_while(|it| **it == 0).count();
                    self.zeros = if zeros == read { self.zeros + zeros } else { zeros };
                    return Ok(read);
                }
            }
        }
        self.lose();
        Ok(0)
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.watch.sent.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        if self.stream.write_all(bytes).is_err() {
            self.lose();
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Stream for Socket {
    fn try_clone(&self) -> io::Result<Self> {
        Ok(Socket {
            stream: self.stream.try_clone()?,
            peer: self.peer,
            watch: Arc::clone(&self.watch),
            zeros: 0,
        })
    }

    fn set_nonblocking(&self, nonblocking: bool) -> io::Result<()> {
        self.stream.set_nonblocking(nonblocking)
    }

    fn shutdown(&self, how: Shutdown) -> io::Result<()> {
        self.stream.shutdown(how).or(Ok(()))
    }
}

/// The socket for timely to each process; `None` for this one. Also starts the heartbeats.
pub fn connect(
    addresses: &[String],
    me: usize,
    watch: &Arc<Watch>,
) -> Result<Vec<Option<Socket>>, String> {
    let mut sockets = Vec::new();
    for (peer, connections) in handshake::connect_all(addresses, me)?.into_iter().enumerate() {
        let Some(Connections { data, heartbeats }) = connections else {
            sockets.push(None);
            continue;
        };
        let socket = |stream| Socket { stream, peer, watch: Arc::clone(watch), zeros: 0 };
        let heartbeats = socket(heartbeats);
        thread::spawn(|| heartbeats.exchange_heartbeats());
        sockets.push(Some(socket(data)));
    }
    Ok(sockets)
}
