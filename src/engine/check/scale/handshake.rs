//! The start of a search over several processes: each pair opens two connections.
//!
//! Each process listens at its address, and dials all processes with a lower number. The caller
//! sends a greeting, and the listener replies with its own. Only then does the caller dial again,
//! so both ends agree on which connection is the first.
//!
//! Any program may connect to the port, such as a health check. So no read blocks: a connection is
//! *pending* until its greeting is complete, and it is dropped if it closes or sends anything else.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream, ToSocketAddrs};
use std::thread;
use std::time::{Duration, Instant};

use crate::process;

/// How long a process waits for the others to start.
const START_TIMEOUT: Duration = Duration::from_secs(60);

const DIAL_TIMEOUT: Duration = Duration::from_secs(1);

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The most accepted connections that are pending, so that silent ones can't use up the file
/// descriptors. The oldest is dropped first. If it was a process of the search, that dials again.
const PENDING_MAX: usize = 64;

/// The first word of a greeting.
const MAGIC: u64 = u64::from_le_bytes(*b"seedbed1");

/// The connections to one other process.
pub struct Connections {
    pub data: TcpStream,
    pub heartbeats: TcpStream,
}

/// What a process says of itself. It is sent as three little-endian words, of which the first is
/// `MAGIC`.
#[derive(Clone, Copy)]
struct Greeting {
    process: usize,
    processes: usize,
}

impl Greeting {
    /// The send buffer of a new connection has room for a greeting, so this needs no waiting.
    fn send(self, mut stream: &TcpStream) -> io::Result<()> {
        let words = [MAGIC, self.process as u64, self.processes as u64];
        stream.write_all(words.map(u64::to_le_bytes).as_flattened())
    }

    fn parse(words: [[u8; 8]; 3]) -> Option<Greeting> {
        let [magic, process, processes] = words.map(u64::from_le_bytes);
        let greeting = Greeting { process: process as usize, processes: processes as usize };
        (magic == MAGIC && process < processes).then_some(greeting)
    }
}

/// A connection on which the greeting of the other end is not yet complete.
struct Pending {
    stream: TcpStream,
    words: [[u8; 8]; 3],
    received_bytes: usize,
}

/// What has become of a pending connection.
enum Polled {
    Waiting(Pending),
    Greeted(TcpStream, Greeting),
    Dropped,
}

impl Pending {
    fn new(stream: TcpStream) -> io::Result<Pending> {
        stream.set_nonblocking(true)?;
        stream.set_nodelay(true)?;
        Ok(Pending { stream, words: [[0; 8]; 3], received_bytes: 0 })
    }

    /// Reads what has arrived of the greeting, and nothing after it.
    fn poll(mut self) -> Polled {
        match self.stream.read(&mut self.words.as_flattened_mut()[self.received_bytes..]) {
            Ok(0) => return Polled::Dropped,
            Ok(count) => self.received_bytes += count,
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
            Err(_) => return Polled::Dropped,
        }
        if self.received_bytes < size_of_val(&self.words) {
            return Polled::Waiting(self);
        }
        match Greeting::parse(self.words) {
            Some(greeting) if self.stream.set_nonblocking(false).is_ok() => {
                Polled::Greeted(self.stream, greeting)
            }
            _ => Polled::Dropped,
        }
    }
}

/// The connections of one process while it starts.
struct Handshakes {
    own: Greeting,
    listener: TcpListener,
    /// The pending connections that others have dialled, the oldest first.
    accepted: VecDeque<Pending>,
    /// The pending connection that this process has dialled. It has no timeout of its own, because
    /// the listener may already count it.
    dialled: Option<Pending>,
    /// For each process at most two connections, in the order in which they were established.
    established: Vec<Vec<TcpStream>>,
}

impl Handshakes {
    /// The first process that still lacks a connection.
    fn missing_peer(&self) -> Option<usize> {
        let is_missing =
            |peer: &usize| *peer != self.own.process && self.established[*peer].len() < 2;
        (0..self.own.processes).find(is_missing)
    }

    /// Accepts a connection if one is waiting, and returns whether it did.
    fn accept(&mut self) -> bool {
        let Ok(pending) = self.listener.accept().and_then(|(stream, _)| Pending::new(stream))
        else {
            return false;
        };
        if self.accepted.len() == PENDING_MAX {
            self.accepted.pop_front();
        }
        self.accepted.push_back(pending);
        true
    }

    /// Connects to an address and sends the greeting, if something listens there.
    fn dial(&mut self, address: &str) -> Result<(), String> {
        let mut resolved = address
            .to_socket_addrs()
            .map_err(|error| format!("{address} is not a valid address: {error}"))?;
        let stream = resolved.find_map(|to| TcpStream::connect_timeout(&to, DIAL_TIMEOUT).ok());
        if let Some(stream) = stream
            && self.own.send(&stream).is_ok()
        {
            self.dialled = Pending::new(stream).ok();
        }
        Ok(())
    }

    /// Reads from all pending connections, and establishes those whose greeting is complete.
    fn poll(&mut self) -> Result<(), String> {
        match self.dialled.take().map(Pending::poll) {
            Some(Polled::Waiting(pending)) => self.dialled = Some(pending),
            Some(Polled::Greeted(stream, greeting)) => self.establish(stream, greeting)?,
            Some(Polled::Dropped) | None => (),
        }
        for pending in std::mem::take(&mut self.accepted) {
            match pending.poll() {
                Polled::Waiting(pending) => self.accepted.push_back(pending),
                Polled::Greeted(stream, greeting) => {
                    // The reply comes first, so that both processes can report a mismatch.
                    if self.own.send(&stream).is_ok() {
                        self.establish(stream, greeting)?;
                    }
                }
                Polled::Dropped => (),
            }
        }
        Ok(())
    }

    fn establish(&mut self, stream: TcpStream, greeting: Greeting) -> Result<(), String> {
        let Greeting { process, processes } = greeting;
        let own = self.own.processes;
        if processes != own {
            return Err(format!(
                "process {process} was started as one of {processes}, but this process as one of \
                 {own}"
            ));
        }
        if process == self.own.process || self.established[process].len() == 2 {
            return Err(format!("two processes have the number {process}"));
        }
        self.established[process].push(stream);
        Ok(())
    }
}

/// The connections of process `me` to each process; `None` for itself.
pub fn connect_all(addresses: &[String], me: usize) -> Result<Vec<Option<Connections>>, String> {
    let deadline = Instant::now() + START_TIMEOUT;
    let own_address = &addresses[me];
    let listener = listen(own_address)
        .map_err(|error| format!("process {me} can't listen at {own_address}: {error}"))?;
    let mut handshakes = Handshakes {
        own: Greeting { process: me, processes: addresses.len() },
        listener,
        accepted: VecDeque::new(),
        dialled: None,
        established: addresses.iter().map(|_| Vec::new()).collect(),
    };
    while let Some(peer) = handshakes.missing_peer() {
        if process::interrupted() || Instant::now() > deadline {
            return Err(format!("process {peer} at {} did not connect", addresses[peer]));
        }
        if peer < me && handshakes.dialled.is_none() {
            handshakes.dial(&addresses[peer])?;
        }
        if !handshakes.accept() {
            thread::sleep(POLL_INTERVAL);
        }
        handshakes.poll()?;
    }
    let connections = |streams: Vec<TcpStream>| {
        let [data, heartbeats] = streams.try_into().ok()?;
        Some(Connections { data, heartbeats })
    };
    Ok(handshakes.established.into_iter().map(connections).collect())
}

fn listen(address: &str) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}
