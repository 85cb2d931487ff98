//! TCP streams between nodes. A stream carries frames, each with its length first.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

use crate::protocol::NodeId;

use super::peers::Peers;
use super::platform::sleep;

/// The most bytes of a frame.
const FRAME_MAX: usize = 16 << 20;

/// How many connections may wait to be accepted.
const BACKLOG: u32 = 1024;

/// Listens at a node's own address.
pub(super) fn listen(peers: &Peers) -> io::Result<TcpListener> {
    bound(peers.own())?.listen(BACKLOG)
}

/// Waits for the next stream from the host of a node.
pub(super) async fn accept(listener: &TcpListener, peers: &Peers) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok((stream, address)) if peers.nodes().any(|it| peers.is_on(it, address.ip())) => {
                let _ = stream.set_nodelay(true);
                return (stream, address);
            }
            Ok(_) => {}
            // The process may have no file descriptor left for a while.
            Err(_) => sleep(Duration::from_millis(10)).await,
        }
    }
}

/// Opens a stream from this node's host to another node.
pub(super) async fn connect(peers: &Peers, server: NodeId) -> io::Result<TcpStream> {
    let address = peers.address(server).ok_or(ErrorKind::NotFound)?;
    let stream = bound(SocketAddr::new(peers.own().ip(), 0))?.connect(address).await?;
    // While nobody listens, this socket may get the server's port, and so connect to itself.
    if stream.local_addr()? == address {
        return Err(ErrorKind::ConnectionRefused.into());
    }
    let _ = stream.set_nodelay(true);
    Ok(stream)
}

fn bound(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // A restarted node listens again while the streams of its last incarnation linger.
    socket.set_reuseaddr(cfg!(unix) && address.port() != 0)?;
    socket.set_keepalive(true)?;
    socket.bind(address)?;
    Ok(socket)
}

pub(super) fn frame(bytes: &[u8]) -> Vec<u8> {
    let length = bytes.len();
    assert!(length <= FRAME_MAX, "a message of {length} bytes is longer than {FRAME_MAX} bytes");
    [&(length as u32).to_le_bytes(), bytes].concat()
}

pub(super) async fn read_frame(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let length = stream.read_u32_le().await? as usize;
    if length > FRAME_MAX {
        return Err(ErrorKind::InvalidData.into());
    }
    let mut bytes = vec![0; length];
    stream.read_exact(&mut bytes).await?;
    Ok(bytes)
}
