//! The addresses of all nodes. A host name is resolved again and again, because a peer may come
//! late, or restart with another address.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::protocol::NodeId;

use super::inbox::Tell;
use super::platform::{Task, blocking, lock, sleep};

/// The time between two lookups of a host name.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);

/// The addresses of all nodes, as one of them knows them.
pub(super) struct Peers {
    pub(super) me: NodeId,
    /// The addresses of each node, in ascending order. Messages go to the first.
    addresses: Mutex<Vec<Vec<SocketAddr>>>,
}

impl Peers {
    /// Peers whose addresses never change.
    pub(super) fn fixed(me: NodeId, addresses: &[SocketAddr]) -> Arc<Peers> {
        let addresses = addresses.iter().map(|address| vec![*address]).collect();
        Arc::new(Peers { me, addresses: Mutex::new(addresses) })
    }

    /// Resolves addresses of the form `host:port`. A host with both kinds of address uses IPv4.
    ///
    /// # Errors
    /// If the node's own host is unknown, or the nodes could not reach each other.
    pub(super) async fn resolve(
        me: NodeId,
        names: &[String],
        tell: &Tell,
    ) -> io::Result<Arc<Self>> {
        let refuse = |node: NodeId, reason: &dyn std::fmt::Display| {
            let reason = format!("the address `{}` of {node} {reason}", names[node.index()]);
            io::Error::new(ErrorKind::InvalidInput, reason)
        };
        let own = look_up(&names[me.index()]).await;
        let own = own.map_err(|error| refuse(me, &format!("is no known `host:port`: {error}")))?;
        let own = own[0];
        let mut all: Vec<Vec<SocketAddr>> = Vec::new();
        for (node, name) in NodeId::all(u8::MAX).zip(names) {
            let found = if node == me { Ok(vec![own]) } else { look_up(name).await };
            let addresses = match found {
                Ok(found) => reachable(own, found, node == me).map_err(|why| refuse(node, &why))?,
                Err(error) if error.kind() == ErrorKind::InvalidInput => {
                    return Err(refuse(node, &format!("is no `host:port`: {error}")));
                }
                Err(error) => {
                    tell(&format!("the host of {node}, `{name}`, is not known yet: {error}"));
                    Vec::new()
                }
            };
            let is_shared = |other: &Vec<SocketAddr>| !other.is_empty() && *other == addresses;
            if let Some(other) = all.iter().position(is_shared) {
                return Err(refuse(node, &format!("is also that of n{other}")));
            }
            all.push(addresses);
        }
        let peers = Arc::new(Peers { me, addresses: Mutex::new(all) });
        for (node, name) in NodeId::all(u8::MAX).zip(names) {
            if node != me && name.parse::<SocketAddr>().is_err() {
                Task::spawn(Arc::clone(&peers).follow(node, name.clone()));
            }
        }
        Ok(peers)
    }

    /// Keeps a node's addresses up to date. While a lookup fails, the last ones stay.
    async fn follow(self: Arc<Self>, node: NodeId, name: String) {
        loop {
            sleep(LOOKUP_INTERVAL).await;
            let Ok(found) = look_up(&name).await else { continue };
            if let Ok(addresses) = reachable(self.own(), found, false) {
                lock(&self.addresses)[node.index()] = addresses;
            }
        }
    }

    /// All nodes, including this one.
    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        NodeId::all(u8::MAX).take(lock(&self.addresses).len())
    }

    /// The address at which this node listens.
    pub(super) fn own(&self) -> SocketAddr {
        lock(&self.addresses)[self.me.index()][0]
    }

    /// The address of a node, if it is known.
    pub(super) fn address(&self, node: NodeId) -> Option<SocketAddr> {
        lock(&self.addresses).get(node.index())?.first().copied()
    }

    /// Whether a node has this address.
    pub(super) fn has(&self, node: NodeId, address: SocketAddr) -> bool {
        lock(&self.addresses).get(node.index()).is_some_and(|known| known.contains(&address))
    }

    /// Whether a node is on the host with this address.
    pub(super) fn is_on(&self, node: NodeId, host: IpAddr) -> bool {
        let addresses = lock(&self.addresses);
        addresses.get(node.index()).is_some_and(|known| known.iter().any(|it| it.ip() == host))
    }
}

/// At least one address for a name, in ascending order, and so with those of IPv4 first.
async fn look_up(name: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = name.parse() {
        return Ok(vec![address]);
    }
    let name = name.to_owned();
    let found: std::collections::BTreeSet<SocketAddr> =
        blocking(move || Ok(name.to_socket_addrs()?.collect())).await?;
    if found.is_empty() {
        return Err(ErrorKind::NotFound.into());
    }
    Ok(Vec::from_iter(found))
}

/// Those of a node's addresses that a socket at the address `own` can reach, or why there are none.
fn reachable(
    own: SocketAddr,
    mut found: Vec<SocketAddr>,
    is_own: bool,
) -> Result<Vec<SocketAddr>, String> {
    found.retain(|address| address.is_ipv4() == own.is_ipv4());
    let reason = match found.first() {
        None => format!("has another version of IP than this node's own address, {own}"),
        Some(first) if first.port() == 0 => "has the port 0".to_owned(),
        Some(first) if first.ip().is_unspecified() && !is_own => "names no host".to_owned(),
        Some(first) if own.ip().is_loopback() && !first.ip().is_loopback() => {
            format!("can't be reached from this node's own address, {own}, which is on loopback")
        }
        Some(_) => return Ok(found),
    };
    Err(reason)
}
