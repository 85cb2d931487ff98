//! Connections as over TCP: ordered streams of messages that can break.
//!
//! There are two ways to use them:
//!
//! - Any protocol runs over connections unchanged, with `--set connections=true` or
//!   [`Schedule::connections`](crate::world::Schedule::connections). A node then connects to
//!   each receiver when it first sends to it, and again after a break.
//! - A protocol that manages its connections declares `types!(Msg = SocketEvent<Message>)`, and
//!   calls the methods of [`Sockets`] on its context. Its scenario calls
//!   `Scenario::sockets`.
//!
//! `docs/designs/connections.md` has an example, and `docs/internals/semantics.md` has the rules.

mod table;

use std::fmt::{self, Debug, Display, Formatter};

use serde::{Deserialize, Serialize};

use super::{NamedFault, NodeId, Shown};

pub(crate) use table::{Command, CommandKind, Health, Socket, SocketTable};

/// A connection breaks: it loses a suffix of each direction, and each end learns of it later.
pub const BREAKS: NamedFault = NamedFault::new("breaks", "a broken connection");

/// The identifier of a connection. It is the same at both ends, and is used again only if the
/// connection was refused.
///
/// Traces show the first connection from `n1` to `n0` as `n1->n0#0`. After the first restart of
/// `n1`, its first connection is `n1->n0#1.0`.
#[doc(alias("socket", "TcpStream"))]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ConnectionId {
    /// The node that has opened the connection.
    pub client: NodeId,
    /// The node that accepts the connection.
    pub server: NodeId,
    /// How often the client had crashed before.
    pub(crate) incarnation: u16,
    /// How many connections this incarnation of the client had opened to the server before.
    pub(crate) number: u32,
}

impl ConnectionId {
    /// The node at the other end, as seen from the node `me`.
    pub fn peer(self, me: NodeId) -> NodeId {
        if me == self.client { self.server } else { self.client }
    }
}

impl Display for ConnectionId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let ConnectionId { client, server, incarnation, number } = self;
        match incarnation {
            0 => write!(f, "{client}->{server}#{number}"),
            _ => write!(f, "{client}->{server}#{incarnation}.{number}"),
        }
    }
}

impl Debug for ConnectionId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

/// An event on a connection that carries messages of the type `M`: the `Msg` of a protocol that
/// uses [`Sockets`]. It arrives as `Recv(peer, event)`.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum SocketEvent<M> {
    /// The peer has opened a connection.
    Accepted(ConnectionId),
    /// The next message of a connection arrives.
    Data(ConnectionId, M),
    /// The peer has closed the connection, or it is broken, or it was refused. This is the last
    /// event of the connection.
    #[doc(alias("EOF", "reset"))]
    Closed(ConnectionId),
    /// A write has failed with [`WriteError::WouldBlock`], and the window has room again.
    Writable(ConnectionId),
}

impl<M> SocketEvent<M> {
    /// Shows the event with a function for its message. Use it in
    /// `Protocol::show_msg`.
    pub fn show(&self, message: impl FnOnce(&M) -> Shown) -> Shown {
        Shown::from(match self {
            SocketEvent::Accepted(connection) => format!("Accepted({connection})"),
            SocketEvent::Data(connection, data) => format!("{} on {connection}", message(data)),
            SocketEvent::Closed(connection) => format!("Closed({connection})"),
            SocketEvent::Writable(connection) => format!("Writable({connection})"),
        })
    }
}

impl<M: Debug> Debug for SocketEvent<M> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Display::fmt(&self.show(|message| Shown::debug(message)), f)
    }
}

/// A [`SocketEvent`] without a message.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Notice {
    /// See [`SocketEvent::Accepted`].
    Accepted(ConnectionId),
    /// See [`SocketEvent::Closed`].
    Closed(ConnectionId),
    /// See [`SocketEvent::Writable`].
    Writable(ConnectionId),
}

impl Notice {
    #[doc(hidden)]
    pub fn event<M>(self) -> SocketEvent<M> {
        match self {
            Notice::Accepted(connection) => SocketEvent::Accepted(connection),
            Notice::Closed(connection) => SocketEvent::Closed(connection),
            Notice::Writable(connection) => SocketEvent::Writable(connection),
        }
    }
}

/// Why nothing was written to a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
pub enum WriteError {
    /// This node has closed the connection, or has received [`SocketEvent::Closed`]: `EPIPE`.
    #[error("the connection is closed")]
    Closed,
    /// The window is full: `EWOULDBLOCK`. [`SocketEvent::Writable`] follows when it has room.
    #[error("the window is full")]
    WouldBlock,
}

/// The operations of a step on its connections.
///
/// # Panics
/// If the scenario does not call `Scenario::sockets`.
#[doc(alias("tcp", "network"))]
pub trait Sockets<M> {
    /// Opens a connection to a node. It can be written to at once. If the node is down,
    /// [`SocketEvent::Closed`] follows.
    ///
    /// # Panics
    /// If `server` is this node.
    #[doc(alias = "dial")]
    fn connect(&mut self, server: NodeId) -> ConnectionId;

    /// Writes a message. As with a socket, success does not mean that the message will arrive.
    ///
    /// # Errors
    /// If the connection is closed, or its window is full.
    fn write(&mut self, connection: ConnectionId, message: M) -> Result<(), WriteError>;

    /// Closes both directions of a connection, unless it is closed already. What was written still
    /// arrives, unless the connection breaks. This node gets no further event of the connection.
    ///
    /// A message of the peer that this node does not read resets the connection, and so does a
    /// power loss of this node. The peer may then miss the last messages.
    fn close(&mut self, connection: ConnectionId);

    /// Stops reading from a connection, or goes on. Unread messages fill the peer's window.
    #[doc(alias = "backpressure")]
    fn set_reading(&mut self, connection: ConnectionId, is_reading: bool);
}
